/* Sets of database numbers: their text, and the slot of a pinned database. */
#include "base/database_set.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/number.h"

void database_set_add(struct database_set *set, uint32_t db)
{
    ensure(db < DATABASE_SET_LIMIT);
    set->words[db / 64] |= UINT64_C(1) << db % 64;
}

bool database_set_is_empty(const struct database_set *set)
{
    return database_set_end(set) == 0;
}

bool database_set_equal(const struct database_set *a, const struct database_set *b)
{
    return memcmp(a->words, b->words, sizeof(a->words)) == 0;
}

uint32_t database_set_end(const struct database_set *set)
{
    for (uint32_t i = COUNT_OF(set->words); i > 0; i--)
        if (set->words[i - 1] != 0) return 64 * i - (uint32_t)__builtin_clzll(set->words[i - 1]);
    return 0;
}

int32_t database_set_first_common(const struct database_set *a, const struct database_set *b)
{
    for (size_t i = 0; i < COUNT_OF(a->words); i++) {
        uint64_t common = a->words[i] & b->words[i];
        if (common != 0) return (int32_t)(64 * i) + __builtin_ctzll(common);
    }
    return -1;
}

struct database_set database_set_differing(const struct database_set *a,
                                           const struct database_set *b)
{
    struct database_set differing;
    for (size_t i = 0; i < COUNT_OF(a->words); i++) differing.words[i] = a->words[i] ^ b->words[i];
    return differing;
}

void database_set_add_all(struct database_set *set, const struct database_set *more)
{
    for (size_t i = 0; i < COUNT_OF(set->words); i++) set->words[i] |= more->words[i];
}

static bool range_parse(struct bytes text, struct database_set *set)
{
    ptrdiff_t dash = bytes_index_of(text, '-');
    struct bytes low = dash < 0 ? text : bytes_of(text.data, (size_t)dash);
    struct bytes high = dash < 0 ? text : bytes_from(text, (size_t)dash + 1);
    uint64_t first, last;
    if (!number_parse_unsigned(low, &first) || !number_parse_unsigned(high, &last)) return false;
    if (first > last || last >= DATABASE_SET_LIMIT) return false;
    for (uint64_t db = first; db <= last; db++) database_set_add(set, (uint32_t)db);
    return true;
}

bool database_set_parse(struct bytes text, struct database_set *set)
{
    /* Limit the text's length, so that repeated ranges cannot make parsing slow. The limit still
     * allows listing every database, at five bytes for each number and its comma. */
    if (text.size > 5 * DATABASE_SET_LIMIT) return false;
    struct database_set parsed = { 0 };
    struct bytes part;
    for (struct bytes rest = text; text.size > 0 && bytes_next_part(&rest, ',', &part);)
        if (!range_parse(part, &parsed)) return false;
    *set = parsed;
    return true;
}

void database_set_print(const struct database_set *set, struct buffer *into)
{
    const char *separator = "";
    for (uint32_t db = 0; db < DATABASE_SET_LIMIT; db++) {
        if (!database_set_contains(set, db)) continue;
        uint32_t first = db;
        while (database_set_contains(set, db + 1)) db++;
        buffer_printf(into, "%s%u", separator, first);
        if (db > first) buffer_printf(into, "-%u", db);
        separator = ",";
    }
}

uint32_t pinned_slot(uint32_t db)
{
    static_assert(SLOT_COUNT == 1 << 14, "a slot has 14 bits");
    ensure(db < SLOT_COUNT);
    db = (db & 0x5555) << 1 | (db >> 1 & 0x5555);
    db = (db & 0x3333) << 2 | (db >> 2 & 0x3333);
    db = (db & 0x0f0f) << 4 | (db >> 4 & 0x0f0f);
    db = (db & 0x00ff) << 8 | db >> 8;
    return db >> 2;
}

int32_t database_layout_conflict(const struct database_layout *a, const struct database_layout *b)
{
    uint32_t end = MAX(database_set_end(&a->pinned), database_set_end(&b->pinned));
    for (uint32_t db = 0; db < end; db++) {
        enum database_kind here = database_layout_kind(a, db);
        enum database_kind there = database_layout_kind(b, db);
        if (here != there && here != DATABASE_ABSENT && there != DATABASE_ABSENT)
            return (int32_t)db;
    }
    return -1;
}
