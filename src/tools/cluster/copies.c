/* Checking that each shard has the in-sync copies that cluster-sync-copies requires. Only a primary
 * knows which of them answer, so each is asked for its CLUSTER INFO. */
#include "tools/cluster/copies.h"

#include "base/number.h"

struct copies {
    int64_t present, required;
};

/* 0 if the field is missing, as with Valkey and earlier releases. */
static int64_t read_number(struct bytes info, struct bytes name)
{
    int64_t number;
    for (struct bytes line; bytes_next_part(&info, '\n', &line);)
        if (bytes_starts_with(line, name) &&
            number_parse(bytes_trim(bytes_from(line, name.size)), &number))
            return number;
    return 0;
}

static struct copies ask_copies(struct remote_node *server)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("INFO") };
    struct resp_value *info = server_try(server, COUNT_OF(argv), argv);
    struct bytes text = info != NULL ? info->text : BYTES_EMPTY;
    struct copies copies = { .present = read_number(text, BYTES("eir_in_sync_copies:")),
                             .required = read_number(text, BYTES("eir_sync_copies:")) };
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
