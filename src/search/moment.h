/* The values that the keys of an index had when a query began.
 *
 * An index has no copy of texts, so a query reads those from the keys. While a moment is open, a
 * key is therefore copied before it changes, once for all queries.
 *
 * Most copies are never read. So a large value is not copied at first, and the oldest copies go
 * when memory is short. Only a query that then needs such a value is affected. It begins anew, and
 * says which keys it expects to need. */
#ifndef EIR_SEARCH_MOMENT_H
#define EIR_SEARCH_MOMENT_H

#include "base/list.h"
#include "keyspace/keyspace.h"
#include "search/limits.h"

struct old_values {
    struct keyspace *keyspace;  /* borrowed */
    struct memory_quota *quota; /* borrowed; of all indexes */
    struct table *table;        /* owned; the newest old value of each key */
    struct table_rules rules;
    struct list moments; /* the open ones, oldest first */
    uint64_t last_number;
    size_t large_count; /* of the moments that need large values */
    struct list all;    /* owns the old values, oldest first */
    /* Those that have their copy: the ones that no moment expects to need, and the others. */
    struct list copies[2];
    size_t bytes;
};

/* All zero is closed. */
struct moment {
    struct old_values *values; /* borrowed */
    struct list_link link;
    uint64_t number;
    bool needs_large;  /* it may be set while the moment is closed */
    bool has_missed;   /* a value was asked for that has not been kept */
    uint8_t *expected; /* owned; NULL, or a bit for the hash of each key that it expects to need */
};

void old_values_init(struct old_values *values, struct keyspace *keyspace,
                     struct memory_quota *quota);
/* No moment may be open. Afterwards only old_values_fini may follow, on any thread. */
void old_values_detach(struct old_values *values);
void old_values_fini(struct old_values *values);

/* Must precede each change of a key that may be a document. */
void old_values_keep(struct old_values *values, const struct key *key, const struct entry *entry);
/* Whether old_values_tidy has values to free, which no moment needs any more. */
bool old_values_are_untidy(const struct old_values *values);
void old_values_tidy(struct old_values *values, int64_t *work);

void moment_open(struct moment *moment, struct old_values *values);
void moment_close(struct moment *moment);
void moment_fini(struct moment *moment); /* it must be closed */
/* From its next opening on, this key's copy is among the last to go. */
void moment_expect(struct moment *moment, const struct key *key);

static inline bool moment_is_open(const struct moment *moment)
{
    return moment->values != NULL;
}

/* False: the key has not changed since the moment. Otherwise `*entry` is what it was, borrowed
 * until the next write, or NULL if the moment has missed that. */
bool moment_find(struct moment *moment, const struct key *key, const struct entry **entry);

#endif
