/* The crash report's sections on clients and on the running request.
 *
 * They show lengths instead of contents, because a report is sent to third parties. */
#include "engine/builtin/client.h"
#include "engine/internal.h"

static bool is_secret(struct bytes word)
{
    return bytes_starts_with(word, BYTES("name=")) || bytes_starts_with(word, BYTES("user="));
}

/* Prints the line of CLIENT LIST with the client name and the user name redacted. */
static void print_client(struct engine *engine, struct session *session, struct buffer *into)
{
    struct call call;
    struct buffer line = { 0 };
    call_init(&call, engine, session, NULL, NULL, 0);
    client_print(&call, session, &line);
    struct bytes rest = buffer_bytes(&line);
    while (rest.size > 0) {
        ptrdiff_t space = bytes_index_of(rest, ' ');
        size_t size = space < 0 ? rest.size : (size_t)space + 1;
        struct bytes word = bytes_of(rest.data, size);
        ptrdiff_t equals = bytes_index_of(word, '=');
        bool is_empty = equals >= 0 && (size_t)equals + 2 >= size;
        if (is_secret(word) && !is_empty) {
            buffer_append(into, bytes_of(word.data, (size_t)equals + 1));
            buffer_append_text(into, "*redacted* ");
        } else {
            buffer_append(into, word);
        }
        rest = bytes_from(rest, size);
    }
    buffer_fini(&line);
}

void engine_report_clients(struct engine *engine, struct buffer *into)
{
    for (struct session *session = engine_session_next(engine, NULL); session != NULL;
         session = engine_session_next(engine, session))
        print_client(engine, session, into);
}

/* The running request is the first batch item of the running session that has not been executed. */
static const struct batch_item *running_item(const struct engine *engine)
{
    const struct batch *batch = &engine->batch;
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct batch_item *item = &batch->items[i];
        if (item->feed->session == engine->running && item->end > item->feed->executed) return item;
    }
    return NULL;
}

void engine_report_running(struct engine *engine, struct buffer *into)
{
    if (engine->running == NULL) return;
    print_client(engine, engine->running, into);
    const struct batch_item *item = running_item(engine);
    if (item == NULL) return;
    const struct bytes *argv = engine->batch.argv + item->argv_at;
    buffer_printf(into, "argc: %u\n", item->argc);
    buffer_printf(into, "argv[0]: \"%s\"\n", item->entry != NULL ? item->entry->name : "?");
    for (uint32_t i = 1; i < item->argc && i < 64; i++)
        buffer_printf(into, "argv[%u]: %zu bytes\n", i, argv[i].size);
}
