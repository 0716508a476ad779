/* Reports of usage: summing and ranking rows. */
#include "base/usage.h"

#include "base/ensure.h"
#include "base/json.h"
#include "base/memory.h"
#include <stdlib.h>

/* Shares of CPU time are of at least this much, a twentieth of a core. Otherwise the few requests
 * of an idle node would outrank its largest data. */
#define CPU_WORTH_RANKING_US_PER_S 50000
#define REDUNDANT_SHARE            0.95

const char *usage_kind_name(enum usage_kind kind)
{
    static const char *const names[USAGE_KIND_COUNT] = {
        [USAGE_DATABASE] = "databases", [USAGE_TAG] = "tags",      [USAGE_PREFIX] = "prefixes",
        [USAGE_KEY] = "keys",           [USAGE_INDEX] = "indexes", [USAGE_COMMAND] = "commands",
    };
    ensure(kind < USAGE_KIND_COUNT);
    return names[kind];
}

/* ---- adding ---- */

void usage_fini(struct usage_report *usage)
{
    memory_free(usage->rows);
    *usage = (struct usage_report){ 0 };
}

void usage_amounts_add(struct usage_amounts *sum, struct usage_amounts more)
{
    sum->bytes += more.bytes;
    sum->unevictable_bytes += more.unevictable_bytes;
    sum->key_count += more.key_count;
    sum->cpu_us_per_s += more.cpu_us_per_s;
}

void usage_add_row(struct usage_report *usage, enum usage_kind kind, uint32_t db, struct bytes name,
                   struct usage_amounts amounts)
{
    if (usage->count == usage->capacity) {
        usage->capacity += usage->capacity / 2 + 8;
        usage->rows = memory_realloc(usage->rows, usage->capacity * sizeof(*usage->rows));
    }
    struct usage_row *row = &usage->rows[usage->count++];
    *row = (struct usage_row){ .kind = kind, .db = db, .amounts = amounts };
    char scratch[USAGE_NAME_MAX];
    name = usage_shorten(kind, name, scratch);
    row->name_size = (uint8_t)name.size;
    if (name.size > 0) memcpy(row->name, name.data, row->name_size);
}

void usage_add_report(struct usage_report *usage, const struct usage_report *report, uint32_t shard)
{
    ensure(usage != report);
    usage_amounts_add(&usage->total, report->total);
    usage->error_bytes += report->error_bytes;
    for (size_t i = 0; i < report->count; i++) {
        const struct usage_row *row = &report->rows[i];
        usage_add_row(usage, row->kind, row->db, usage_row_name(row), row->amounts);
        usage->rows[usage->count - 1].shard = shard;
    }
}

static int by_name(const void *a, const void *b)
{
    const struct usage_row *left = a, *right = b;
    if (left->kind != right->kind) return left->kind < right->kind ? -1 : 1;
    if (left->db != right->db) return left->db < right->db ? -1 : 1;
    return bytes_compare(usage_row_name(left), usage_row_name(right));
}

/* A shard without the data may still spend time on a name, for example on redirects. */
static uint32_t shard_of_sum(const struct usage_row *a, const struct usage_row *b)
{
    if ((a->amounts.bytes > 0) != (b->amounts.bytes > 0))
        return a->amounts.bytes > 0 ? a->shard : b->shard;
    return a->shard == b->shard ? a->shard : USAGE_MANY_SHARDS;
}

void usage_merge(struct usage_report *usage)
{
    if (usage->count == 0) return;
    qsort(usage->rows, usage->count, sizeof(*usage->rows), by_name);
    struct usage_row *last = usage->rows;
    for (size_t i = 1; i < usage->count; i++) {
        const struct usage_row *row = &usage->rows[i];
        if (by_name(last, row) != 0) {
            *++last = *row;
            continue;
        }
        last->shard = shard_of_sum(last, row);
        usage_amounts_add(&last->amounts, row->amounts);
    }
    usage->count = (size_t)(last - usage->rows) + 1;
}

/* ---- choosing ---- */

/* In the order of names, the longer prefixes follow the one that they begin with. */
static bool is_redundant(const struct usage_report *usage, size_t at)
{
    const struct usage_row *row = &usage->rows[at];
    for (size_t i = at + 1; i < usage->count; i++) {
        const struct usage_row *next = &usage->rows[i];
        if (next->kind != USAGE_PREFIX || next->db != row->db ||
            !bytes_starts_with(usage_row_name(next), usage_row_name(row)))
            return false;
        if ((double)next->amounts.bytes >= REDUNDANT_SHARE * (double)row->amounts.bytes &&
            (double)next->amounts.cpu_us_per_s >=
                REDUNDANT_SHARE * (double)row->amounts.cpu_us_per_s)
            return true;
    }
    return false;
}

void usage_drop_redundant(struct usage_report *usage)
{
    size_t kept = 0;
    for (size_t i = 0; i < usage->count; i++)
        if (usage->rows[i].kind != USAGE_PREFIX || !is_redundant(usage, i))
            usage->rows[kept++] = usage->rows[i];
    usage->count = kept;
}

struct row_share {
    const struct usage_row *row;
    double share;
};

static int by_share(const void *a, const void *b)
{
    const struct row_share *left = a, *right = b;
    if (left->row->kind == right->row->kind && left->share != right->share)
        return left->share > right->share ? -1 : 1;
    return by_name(left->row, right->row);
}

void usage_keep_largest(struct usage_report *usage, size_t count_max)
{
    if (usage->count == 0) return;
    double bytes = (double)MAX(usage->total.bytes, 1u);
    double cpu = (double)MAX(usage->total.cpu_us_per_s, (uint64_t)CPU_WORTH_RANKING_US_PER_S);
    struct row_share *ranked = memory_alloc(usage->count * sizeof(*ranked));
    for (size_t i = 0; i < usage->count; i++) {
        const struct usage_amounts *amounts = &usage->rows[i].amounts;
        ranked[i].row = &usage->rows[i];
        ranked[i].share = MAX((double)amounts->bytes / bytes, (double)amounts->cpu_us_per_s / cpu);
    }
    qsort(ranked, usage->count, sizeof(*ranked), by_share);
    struct usage_report kept = { .total = usage->total, .error_bytes = usage->error_bytes };
    size_t counts[USAGE_KIND_COUNT] = { 0 };
    for (size_t i = 0; i < usage->count; i++) {
        const struct usage_row *row = ranked[i].row;
        if (counts[row->kind]++ >= count_max) continue;
        usage_add_row(&kept, row->kind, row->db, usage_row_name(row), row->amounts);
        kept.rows[kept.count - 1].shard = row->shard;
    }
    memory_free(ranked);
    usage_fini(usage);
    *usage = kept;
}

void usage_print_amounts(struct json *json, const struct usage_amounts *amounts)
{
    json_integer(json, "bytes", (int64_t)amounts->bytes);
    json_integer(json, "unevictable_bytes", (int64_t)amounts->unevictable_bytes);
    json_integer(json, "key_count", (int64_t)amounts->key_count);
    json_integer(json, "cpu_us_per_s", (int64_t)amounts->cpu_us_per_s);
}
