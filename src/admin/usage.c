/* USAGE: who uses this node's memory and CPU time. `eir-cli --cluster usage` sums it up. */
#include "admin/rows.h"
#include "base/memory.h"
#include "engine/acl/acl.h"
#include "engine/wait/yield.h"
#include "node/core/load_limit.h"
#include "node/core/state.h"
#include "node/core/usage_meter.h"
#include "node/search/commands.h"
#include "search/catalog.h"

struct usage_call {
    uint64_t number; /* of the measurement that it waits for */
    struct usage_report report;
};

static void usage_call_destroy(void *state)
{
    struct usage_call *asked = state;
    usage_fini(&asked->report);
    memory_free(asked);
}

/* A prefix is for who may read all keys that begin with it. A hash tag may stand anywhere in a key,
 * and the name of a key may be shortened, so those are for who may read the whole database. */
static bool may_name(const struct call *call, const struct usage_row *row)
{
    if (row->kind == USAGE_DATABASE || row->kind == USAGE_COMMAND) return true;
    if (row->kind == USAGE_INDEX) {
        const struct catalog_entry *entry =
            catalog_find(node_of(call)->catalog, row->db, usage_row_name(row));
        if (entry != NULL) return index_may_be_named(call, entry);
    }
    struct bytes prefix = row->kind == USAGE_PREFIX ? usage_row_name(row) : BYTES("");
    struct acl_prefix_right right = { call->entry, row->db, &prefix, 1, ACL_READS };
    return acl_caller_has_right(call, &right);
}

static void reply_field(struct call *call, const char *name, uint64_t value)
{
    reply_text(call, name);
    reply_integer(call, (int64_t)value);
}

#define AMOUNT_FIELDS 4

static void reply_amounts(struct call *call, const struct usage_amounts *amounts)
{
    reply_field(call, "bytes", amounts->bytes);
    reply_field(call, "unevictable-bytes", amounts->unevictable_bytes);
    reply_field(call, "key-count", amounts->key_count);
    reply_field(call, "cpu-us-per-s", amounts->cpu_us_per_s);
}

/* Returns how many rows the caller may not see. */
static size_t reply_rows(struct call *call, const struct usage_report *report, enum usage_kind kind)
{
    size_t count = 0, hidden_count = 0;
    reply_text(call, usage_kind_name(kind));
    struct output_mark mark = resp_begin(call->writer);
    for (size_t i = 0; i < report->count; i++) {
        const struct usage_row *row = &report->rows[i];
        if (row->kind != kind) continue;
        if (!may_name(call, row)) {
            hidden_count++;
            continue;
        }
        count++;
        reply_map(call, 2 + AMOUNT_FIELDS);
        reply_text(call, "name");
        reply_bytes(call, usage_row_name(row));
        reply_field(call, "db", row->db);
        reply_amounts(call, &row->amounts);
    }
    resp_end_array(call->writer, mark, count);
    return hidden_count;
}

static void reply_report(struct call *call, const struct usage_report *report)
{
    const struct node *node = node_of(call);
    uint64_t limit_bytes = load_limit_bytes(node);
    reply_map(call, 6 + USAGE_KIND_COUNT);
    reply_field(call, "used-bytes", load_used_bytes(node));
    reply_field(call, "unevictable-bytes", usage_unevictable_bytes(node));
    reply_field(call, "limit-bytes", limit_bytes == INT64_MAX ? 0 : limit_bytes);
    reply_field(call, "error-bytes", report->error_bytes);
    reply_text(call, "total");
    reply_map(call, AMOUNT_FIELDS);
    reply_amounts(call, &report->total);
    size_t hidden_count = 0;
    for (enum usage_kind kind = 0; kind < USAGE_KIND_COUNT; kind++)
        hidden_count += reply_rows(call, report, kind);
    reply_field(call, "hides-names", hidden_count > 0);
}

static void run_usage(struct call *call)
{
    struct node *node = node_of(call);
    if (!call_may_yield(call)) {
        reply_error(call, "ERR USAGE needs a client connection of its own");
        return;
    }
    struct usage_call *asked = call_yielded_state(call);
    if (asked == NULL) {
        asked = memory_alloc_zero(sizeof(*asked));
        asked->number = usage_request_memory(node);
        usage_add_cpu(node, &asked->report); /* before the measuring adds its own time */
    }
    const struct usage_report *memory = usage_find_memory(node, asked->number);
    if (memory == NULL) {
        call_yield(call, &(struct yield){ asked, usage_call_destroy, TIME_NEVER, .is_idle = true });
        return;
    }
    usage_add_report(&asked->report, memory, 0);
    usage_merge(&asked->report);
    usage_keep_largest(&asked->report, SIZE_MAX);
    reply_report(call, &asked->report);
}

/* clang-format off */
const struct command usage_rows[] = {
    { .name = "usage", .run = run_usage, .arity = 1, .is_ours = true,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_NO_MULTI | CMD_STALE, .group = GROUP_SERVER,
      .since = "9.1.0", .complexity = "O(N) where N is the number of keys, in short slices.",
      .summary = "Estimates who uses the node's memory and CPU time.",
      .more = "It sums them by database, hash tag, key prefix, key, search index and command. "
          "Other clients are served meanwhile. See [Usage](monitoring.md#usage).",
      .tips = "nondeterministic_output" },
    { 0 },
};
/* clang-format on */
