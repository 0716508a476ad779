/* Sets of database numbers, as options name them, and the kinds of a node's databases. */
#ifndef EIR_BASE_DATABASE_SET_H
#define EIR_BASE_DATABASE_SET_H

#include "base/buffer.h"
#include "base/err.h"

/* Database numbers in a set are below this limit. It is lower than the number of slots, because
 * some of a node's work grows with the number of databases times the number of slots. */
#define DATABASE_SET_LIMIT 1024

/* A set of databases is a plain value; all zero is the empty set. */
struct database_set {
    uint64_t words[DATABASE_SET_LIMIT / 64];
};

static inline bool database_set_contains(const struct database_set *set, uint64_t db)
{
    return db < DATABASE_SET_LIMIT && set->words[db / 64] >> db % 64 & 1;
}

void database_set_add(struct database_set *set, uint32_t db);
bool database_set_is_empty(const struct database_set *set);
bool database_set_equal(const struct database_set *a, const struct database_set *b);
/* Returns the highest database number in the set plus one, or 0 for the empty set. */
uint32_t database_set_end(const struct database_set *set);
/* Returns the lowest database number that is in both sets, or -1 if there is none. */
int32_t database_set_first_common(const struct database_set *a, const struct database_set *b);
/* Returns the database numbers that are in exactly one of the two sets. */
struct database_set database_set_differing(const struct database_set *a,
                                           const struct database_set *b);
void database_set_add_all(struct database_set *set, const struct database_set *more);

/* Reads numbers and ranges between commas, such as "1-15,20". The empty text is the empty set.
 * False leaves `set` as it was. */
NODISCARD bool database_set_parse(struct bytes text, struct database_set *set);
/* Appends the set in its shortest form, such as "1-15,20", so equal sets give equal text. */
void database_set_print(const struct database_set *set, struct buffer *into);

/* The slot of all keys of a pinned database: its number with the 14 bits reversed. Neighbouring
 * databases are thus far apart, and fall on different shards. */
uint32_t pinned_slot(uint32_t db);
/* The inverse of pinned_slot: returns the database that, if pinned, has all its keys in `slot`. */
static inline uint32_t pinned_database_of(uint32_t slot)
{
    return pinned_slot(slot);
}

enum database_kind { DATABASE_ABSENT, DATABASE_ORDINARY, DATABASE_PINNED };

/* Which databases a node has: numbers below `count`, and the pinned (single-slot) databases. */
struct database_layout {
    uint32_t count;
    struct database_set pinned;
};

static inline enum database_kind database_layout_kind(const struct database_layout *layout,
                                                      uint64_t db)
{
    if (database_set_contains(&layout->pinned, db)) return DATABASE_PINNED;
    return db < layout->count ? DATABASE_ORDINARY : DATABASE_ABSENT;
}

/* The lowest database that is pinned in one layout and ordinary in the other, or -1. */
int32_t database_layout_conflict(const struct database_layout *a, const struct database_layout *b);

#endif
