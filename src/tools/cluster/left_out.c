/* Asking nodes about types and versions that Eir does not know, and reporting such keys. */
#include "tools/cluster/left_out.h"

#include <inttypes.h>

#define SUMMARY_SIZE 1024

static enum skipping ask_option(struct remote_node *server, const char *name, const char *on)
{
    struct bytes argv[] = { BYTES("CONFIG"), BYTES("GET"), bytes_text(name) };
    struct resp_value *reply = server_try(server, COUNT_OF(argv), argv);
    enum skipping skipping = SKIPPING_UNKNOWN;
    if (reply != NULL && reply->type != RESP_ERROR && reply->count == 2)
        skipping = bytes_is_word(reply->items[1].text, on) ? SKIPPING_ON : SKIPPING_OFF;
    resp_value_destroy(reply);
    return skipping;
}

enum skipping left_out_ask(struct remote_node *server)
{
    return ask_option(server, "skip-unsupported-keys", "yes");
}

bool left_out_accepts_version(struct console *console, struct remote_node *server, int version)
{
    if (ask_option(server, "rdb-version-check", "relaxed") == SKIPPING_ON) return true;
    console_print(console, CONSOLE_BAD,
                  "[ERR] RDB version %d is not supported. To load it all the same, set "
                  "'rdb-version-check relaxed' on every primary.\n",
                  version);
    return false;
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
