/* Checks that each shard has as many in-sync nodes as cluster-sync-copies requires. Only a shard's
 * primary knows which of those nodes answer, so every primary is asked for its CLUSTER INFO. */
#include "tools/cluster/copies.h"

#include "tools/common/info_reply.h"

struct copies {
    int64_t present, required;
};

static struct copies ask_copies(struct remote_node *server)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("INFO") };
    struct resp_value *info = server_try(server, COUNT_OF(argv), argv);
    /* Valkey and earlier releases of Eir lack these CLUSTER INFO fields, so both counts default to
     * 0. */
    struct copies copies = { .present = info_reply_integer(info, "eir_in_sync_copies", 0),
                             .required = info_reply_integer(info, "eir_sync_copies", 0) };
    resp_value_destroy(info);
    return copies;
}

static void print_copies(const struct remote_node *server, struct copies copies)
{
    bool is_short = copies.present < copies.required;
    const char *remark = "";
    if (copies.present == copies.required) remark = " It has none to spare.";
    if (is_short) remark = " It refuses synchronous commands.";
    console_print(server->console, is_short ? CONSOLE_BAD : CONSOLE_PLAIN,
                  "%sThe shard of %s has %lld in-sync copies and needs %lld.%s\n",
                  is_short ? "[ERR] " : "", server->address, (long long)copies.present,
                  (long long)copies.required, remark);
}

bool check_copies(struct view *view, struct json *json)
{
    if (ask_copies(view->servers[0]).required == 0) return true;
    bool is_good = true;
    json_open(json, "in_sync", '[');
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        if (server->self.is_replica || server->self.slots.count == 0) continue;
        struct copies copies = ask_copies(server);
        print_copies(server, copies);
        json_open(json, NULL, '{');
        json_text(json, "primary", server->address);
        json_integer(json, "copies", copies.present);
        json_integer(json, "required", copies.required);
        json_close(json, '}');
        is_good = is_good && copies.present >= copies.required;
    }
    json_close(json, ']');
    return is_good;
}
