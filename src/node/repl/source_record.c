/* Converts to and from text the metadata record that names the outside server which a cluster
 * replicates. The record holds no password, because the metadata are in a file on every node, and
 * may cross the bus unencrypted. */
#include "node/repl/source_record.h"

#include "base/number.h"

/* A host must be printable and have no space or comma, because it appears in INFO and in errors. */
static bool is_host(struct bytes host)
{
    for (size_t i = 0; i < host.size; i++)
        if (host.data[i] <= ' ' || host.data[i] > '~' || host.data[i] == ',') return false;
    return host.size > 0;
}

bool source_parse_address(struct bytes host, struct bytes port, struct source *source)
{
    uint64_t number;
    *source = (struct source){ .port = 0 };
    if (!number_parse_unsigned(port, &number) || number == 0 || number > UINT16_MAX) return false;
    if (!is_host(host) || !bytes_to_text(host, source->host, sizeof(source->host))) return false;
    source->port = (uint16_t)number;
    return true;
}

bool source_parse(struct bytes text, struct source *source)
{
    struct bytes port, mark;
    uint64_t mark_ms;
    *source = (struct source){ .port = 0 };
    if (text.size == 0 || !bytes_next_part(&text, ' ', &port)) return false;
    if (text.size == 0 || !bytes_next_part(&text, ' ', &mark)) return false;
    if (!number_parse_unsigned(mark, &mark_ms) || mark_ms == 0 || mark_ms > INT64_MAX) return false;
    if (!source_parse_address(text, port, source)) return false;
    source->mark_ms = mark_ms;
    return true;
}

void source_print(const struct source *source, struct buffer *into)
{
    if (source->port == 0) return;
    buffer_printf(into, "%u %llu %s", source->port, (unsigned long long)source->mark_ms,
                  source->host);
}

bool source_equal(const struct source *a, const struct source *b)
{
    return a->port == b->port && a->mark_ms == b->mark_ms && strcmp(a->host, b->host) == 0;
}
