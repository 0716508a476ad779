/* Asking one thing at a time, without a word about failures: the caller knows what they mean. */
#include "tools/benchmark/link.h"

#include "base/memory.h"
#include "os/channel.h"
#include "resp/reply.h"
#include "tools/common/info_reply.h"
#include "tools/common/resp_client.h"
#include <stdarg.h>
#include <stdlib.h>

#define CONNECT_MS 10000

enum err benchmark_link_open_within(struct benchmark_link *link,
                                    const struct socket_address *address,
                                    const struct channel_tls *tls, time_ms limit_ms)
{
    *link = (struct benchmark_link){ .channel.patience_ms = limit_ms };
    struct resp_endpoint to = { .socket_path = address->is_unix ? address->ip : NULL,
                                .host = address->ip, .port = address->port,
                                .family = CONNECT_ANY, .tls = tls, .timeout_ms = limit_ms };
    enum err err = resp_client_open(&link->channel, &link->reader, &to);
    if (err) benchmark_link_close(link);
    return err;
}

enum err benchmark_link_open(struct benchmark_link *link, const struct socket_address *address,
                             const struct channel_tls *tls)
{
    enum err err = benchmark_link_open_within(link, address, tls, CONNECT_MS);
    link->channel.patience_ms = 0;
    return err;
}

void benchmark_link_close(struct benchmark_link *link)
{
    resp_client_close(&link->channel, &link->reader);
}

static enum err read_reply(struct benchmark_link *link, struct resp_value **value)
{
    for (;;) {
        enum err err = resp_client_read(&link->channel, link->reader, value);
        if (err || (*value)->type != RESP_PUSH) return err;
        resp_value_destroy(*value);
    }
}

struct resp_value *benchmark_link_send(struct benchmark_link *link, struct bytes requests,
                                       size_t reply_count)
{
    struct resp_value *kept = NULL;
    enum err err = channel_send(&link->channel, requests);
    for (size_t i = 0; i < reply_count && !err; i++) {
        struct resp_value *value;
        err = read_reply(link, &value);
        if (err) break;
        struct resp_value *dropped = kept;
        if (kept != NULL && kept->type == RESP_ERROR)
            dropped = value;
        else
            kept = value;
        resp_value_destroy(dropped);
    }
    if (!err) return kept;
    resp_value_destroy(kept);
    return NULL;
}

struct resp_value *benchmark_link_ask(struct benchmark_link *link, ...)
{
    struct bytes argv[16];
    size_t argc = 0;
    va_list words;
    va_start(words, link);
    for (const char *word; (word = va_arg(words, const char *)) != NULL && argc < COUNT_OF(argv);)
        argv[argc++] = bytes_text(word);
    va_end(words);
    struct buffer request = { 0 };
    resp_write_command(&request, argc, argv);
    struct resp_value *value = benchmark_link_send(link, buffer_bytes(&request), 1);
    buffer_fini(&request);
    return value;
}

bool benchmark_link_order(struct benchmark_link *link, size_t argc, const struct bytes *argv)
{
    struct buffer request = { 0 };
    resp_write_command(&request, argc, argv);
    struct resp_value *value = benchmark_link_send(link, buffer_bytes(&request), 1);
    buffer_fini(&request);
    bool is_good = value != NULL && value->type != RESP_ERROR;
    resp_value_destroy(value);
    return is_good;
}

/* The start of the field's value; empty if INFO has no such field. */
static void read_info(struct benchmark_link *link, const char *name, char *value, size_t capacity)
{
    struct resp_value *info = benchmark_link_ask(link, "INFO", NULL);
    (void)bytes_to_text(info_reply_find(info, name), value, capacity);
    resp_value_destroy(info);
}

uint64_t benchmark_link_info(struct benchmark_link *link, const char *name)
{
    char value[40];
    read_info(link, name, value, sizeof(value));
    return strtoull(value, NULL, 10);
}

double benchmark_link_info_real(struct benchmark_link *link, const char *name)
{
    char value[40];
    read_info(link, name, value, sizeof(value));
    return strtod(value, NULL);
}
