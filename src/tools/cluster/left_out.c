/* Asking nodes about keys of types that Eir lacks, and reporting such keys. */
#include "tools/cluster/left_out.h"

#include <inttypes.h>

#define SUMMARY_SIZE 1024

enum skipping left_out_ask(struct server *server)
{
    struct bytes argv[] = { BYTES("CONFIG"), BYTES("GET"), BYTES("skip-unsupported-keys") };
    struct resp_value *reply = server_try(server, COUNT_OF(argv), argv);
    enum skipping skipping = SKIPPING_UNKNOWN;
    if (reply != NULL && reply->type != RESP_ERROR && reply->count == 2)
        skipping = bytes_is_word(reply->items[1].text, "yes") ? SKIPPING_ON : SKIPPING_OFF;
    resp_value_destroy(reply);
    return skipping;
}

void left_out_refuse(struct console *console, const char *place,
                     const struct unsupported_keys *keys)
{
    char summary[SUMMARY_SIZE];
    unsupported_keys_summarize(keys, summary, sizeof(summary));
    console_print(console, CONSOLE_BAD,
                  "[ERR] %s: %s. To leave them out, set that option on every primary.\n", place,
                  summary);
}

void left_out_warn(struct console *console, const char *place, const struct unsupported_keys *keys)
{
    for (size_t i = 0; i < keys->type_count; i++) {
        const struct unsupported_type *type = &keys->types[i];
        struct buffer names = { 0 };
        unsupported_type_list(type, &names);
        console_print(console, CONSOLE_WARNING,
                      "*** Left out of %s: %" PRIu64 " of type %s (%.*s)\n", place, type->count,
                      type->name, (int)names.size, names.data);
        buffer_fini(&names);
    }
}
