/* One summary of heavy hitters for each kind of row. */
#include "node/core/usage_tally.h"

#include "base/digest.h"

/* A sum lacks at most about 0.2 % of the total, or 0.6 % for prefixes, since a key has up to three.
 * A full summary takes 150 KB. */
#define COUNTERS 1024
/* Smaller keys are nobody's problem one by one, and are too many to count in that way. */
#define LARGE_KEY_BYTES (16 * KIB)

void tally_init(struct usage_tally *tally, enum tally_unit unit, struct hash_key hash_key)
{
    *tally = (struct usage_tally){ .unit = unit, .hash_key = hash_key };
    for (size_t kind = 0; kind < USAGE_KIND_COUNT; kind++) tally->kinds[kind].capacity = COUNTERS;
}

void tally_fini(struct usage_tally *tally)
{
    for (size_t kind = 0; kind < USAGE_KIND_COUNT; kind++) heavy_hitters_fini(&tally->kinds[kind]);
}

void tally_add(struct usage_tally *tally, enum usage_kind kind, struct bytes name,
               const struct tallied *tallied)
{
    char scratch[USAGE_NAME_MAX];
    name = usage_shorten(kind, name, scratch);
    struct weighted_name added = { .hash = name.size > 0 ? hash_bytes(&tally->hash_key, name) : 0,
                                   .db = tallied->db,
                                   .name = name,
                                   .weight = tallied->amount,
                                   .is_marked = tallied->is_unevictable };
    heavy_hitters_add(&tally->kinds[kind], &added);
}

size_t tally_add_key(struct usage_tally *tally, struct bytes key, const struct tallied *tallied)
{
    /* A sample of CPU time has only the shortened key, and must get the same rows. */
    char scratch[USAGE_NAME_MAX];
    key = usage_shorten(USAGE_KEY, key, scratch);
    struct bytes tag = key_hash_tag(key), prefixes[USAGE_PREFIXES_MAX];
    size_t count = usage_find_prefixes(key, prefixes);
    bool is_large = tally->unit != TALLY_BYTES || tallied->amount >= LARGE_KEY_BYTES;
    for (size_t i = 0; i < count; i++) tally_add(tally, USAGE_PREFIX, prefixes[i], tallied);
    if (tag.size > 0) tally_add(tally, USAGE_TAG, tag, tallied);
    if (is_large) tally_add(tally, USAGE_KEY, key, tallied);
    return count + (tag.size > 0) + is_large;
}

static struct usage_amounts amounts_of(const struct heavy_hitter *item, enum tally_unit unit)
{
    if (unit == TALLY_NS_PER_S)
        return (struct usage_amounts){ .cpu_us_per_s = (item->weight + 500) / 1000 };
    return (struct usage_amounts){ item->weight, item->marked_weight, item->count, 0 };
}

void tally_take_rows(struct usage_tally *tally, struct usage_report *report)
{
    for (enum usage_kind kind = 0; kind < USAGE_KIND_COUNT; kind++) {
        struct heavy_hitters *summary = &tally->kinds[kind];
        heavy_hitters_sort(summary);
        size_t count = MIN(summary->count, TALLY_ROWS_MAX);
        for (size_t i = 0; i < count; i++) {
            const struct heavy_hitter *item = summary->items[i];
            usage_add_row(report, kind, item->db, bytes_of(item->name, item->name_size),
                          amounts_of(item, tally->unit));
        }
        uint64_t left_out = count < summary->count ? summary->items[count]->weight : 0;
        if (tally->unit == TALLY_BYTES)
            report->error_bytes = MAX(report->error_bytes, summary->error + left_out);
    }
    tally_fini(tally);
}
