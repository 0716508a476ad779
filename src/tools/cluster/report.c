/* The read-only subcommands: info and check. */
#include "tools/cluster/check.h"
#include "tools/cluster/check_indexes.h"
#include "tools/cluster/copies.h"
#include "tools/cluster/json.h"
#include "tools/cluster/replicas.h"
#include "tools/cluster/run.h"
#include "tools/cluster/shape.h"
#include "tools/cluster/standby_report.h"

struct report_totals {
    int64_t keys;
    size_t primaries;
};

static void write_server(const struct remote_node *server, int64_t keys, struct json *json)
{
    const struct member *self = &server->self;
    json_open(json, NULL, '{');
    json_text(json, "id", self->id);
    json_text(json, "address", server->address);
    json_text(json, "role", self->is_replica ? "replica" : "primary");
    if (self->is_replica) {
        json_text(json, "primary_id", self->primary_id);
    } else {
        json_integer(json, "keys", keys);
        json_integer(json, "replicas", (int64_t)server->replica_count);
        json_integer(json, "slot_count", (int64_t)self->slots.count);
        json_slots(json, "slots", &self->slots);
    }
    json_close(json, '}');
}

/* Prints a line per primary and the totals, and writes the same to the JSON list "nodes". */
static bool report(struct view *view, struct json *json)
{
    struct report_totals totals = { 0 };
    json_open(json, "nodes", '[');
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        int64_t keys = 0;
        if (!server->self.is_replica) {
            keys = server_database_size(server);
            if (keys < 0) {
                json_close(json, ']');
                return false;
            }
            totals.keys += keys;
            ++totals.primaries;
            console_print(view->console, CONSOLE_PLAIN,
                          "%s (%.8s...) -> %lld keys | %zu slots | %zu replicas.\n",
                          server->address, server->self.id, (long long)keys,
                          server->self.slots.count, server->replica_count);
        }
        write_server(server, keys, json);
    }
    json_close(json, ']');
    json_integer(json, "keys", totals.keys);
    json_integer(json, "unreachable_primaries", (int64_t)view->unreachable_primaries);
    console_print(view->console, CONSOLE_GOOD, "[OK] %lld keys in %zu primaries.\n",
                  (long long)totals.keys, totals.primaries);
    console_print(view->console, CONSOLE_PLAIN, "%.2f keys per slot on average.\n",
                  (double)totals.keys / SLOT_COUNT);
    return true;
}

/* Prints which failures the cluster survives, as the entry node's CLUSTER CONSENSUS describes it.
 * Prints nothing if that command fails: on Valkey, on earlier releases, or if the user lacks the
 * permission. */
static void report_survival(struct view *view, struct json *json)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("CONSENSUS") };
    struct resp_value *value = server_try(view->servers[0], COUNT_OF(argv), argv);
    for (size_t i = 0; value != NULL && i + 1 < value->count; i += 2) {
        const struct resp_value *sentence = &value->items[i + 1];
        if (!bytes_is_word(value->items[i].text, "survives") || sentence->type != RESP_BULK)
            continue;
        console_print(view->console, CONSOLE_PLAIN, "%s\n", sentence->text.data);
        json_text(json, "survives", sentence->text.data);
        break;
    }
    resp_value_destroy(value);
}

static void finish(const struct view *view, struct json *json)
{
    json_close(json, '}');
    if (view->console->is_json) console_print_json(view->console, json);
    json_fini(json);
}

bool subcommand_report(struct view *view)
{
    struct json json = { 0 };
    bool is_good = report(view, &json);
    json_fini(&json);
    return is_good;
}

int subcommand_info(struct cluster_run *run)
{
    if (!view_load(&run->view, run->host, run->port)) return 1;
    struct json json = { 0 };
    json_open(&json, NULL, '{');
    bool is_good = report(&run->view, &json);
    if (view_reports_any_missed(&run->view, NEEDS_HEARD)) is_good = false;
    finish(&run->view, &json);
    return is_good ? 0 : 1;
}

int subcommand_check(struct cluster_run *run)
{
    struct view *view = &run->view;
    if (!view_load(view, run->host, run->port)) return 1;
    struct json json = { 0 };
    struct findings findings;
    json_open(&json, NULL, '{');
    bool is_good = report(view, &json);
    /* Report early which node failures the cluster would survive. That must not be the last line of
     * output, because scripts read the check's result from there. */
    report_survival(view, &json);
    shape_report(view->servers[0], &json);
    (void)standby_report(view, &json);
    if (!check_copies(view, &json)) is_good = false;
    bool indexes_agree = check_indexes(view, &json);
    bool serves = check_service(view, &json);
    is_good = cluster_is_healthy(view, true, &findings) && is_good;
    if (!(run->options->searches_owners ? check_owners : check_orphaned_keys)(view, &findings))
        is_good = false;
    bool pins_agree = check_pinned(view);
    json_boolean(&json, "pinned_databases_agree", pins_agree);
    is_good = is_good && pins_agree;
    if (!check_replicas(view, &json)) is_good = false;
    /* Report unreachable nodes only if all checks have passed so far: an unreachable node that owns
     * slots has already been reported with those slots. */
    if (is_good && view_reports_any_missed(view, NEEDS_HEARD)) is_good = false;
    if (is_good && !serves) {
        console_print(view->console, CONSOLE_BAD, "[ERR] Not all %d slots are served.\n",
                      SLOT_COUNT);
        is_good = false;
    }
    if (is_good && !indexes_agree) {
        console_print(view->console, CONSOLE_BAD, "[ERR] The shards differ in search indexes.\n");
        is_good = false;
    }
    json_boolean(&json, "ok", is_good);
    findings_write(&findings, &json);
    finish(view, &json);
    return is_good ? 0 : 1;
}
