/* Does the snapshot beside an AOF come before it, or continue it? Here only what the files say
 * counts: copies and restored volumes change their dates. */
#ifndef EIR_PERSIST_AOF_AGE_H
#define EIR_PERSIST_AOF_AGE_H

#include "persist/snapshot.h"

/* What a log has said of itself so far. All zero: nothing. */
struct aof_summary {
    struct snapshot_lineage lineage;
    struct snapshot_lineage former; /* where the id before ended */
    int64_t written_s;              /* the last second that it names; 0: none */
    bool is_dated;                  /* and no record came later than that */
    uint64_t commands;
};

void aof_summary_set_time(struct aof_summary *summary, int64_t wall_s);
void aof_summary_set_id(struct aof_summary *summary, const char *id);

enum aof_age {
    AOF_IS_NEWER,
    AOF_SNAPSHOT_DESCENDS, /* it has all that the AOF has, and what came later */
    AOF_AGE_UNKNOWN,       /* also of a later snapshot that may come from other data */
};
/* `created_s` (0: not told) and `lineage` are the snapshot's. Of two equals the log is younger. */
enum aof_age aof_age_compare(const struct aof_summary *log, int64_t created_s,
                             const struct snapshot_lineage *lineage);

/* Where age cannot be told it does not matter if both hold the same. This is equal for equal keys
 * and functions, in whatever order and encoding, and leaves out what Valkey does not log. `about`
 * brings the functions and hears of progress. */
uint64_t aof_data_digest(const struct keyspace *keyspace, const struct snapshot_options *about,
                         struct buffer *terms);
/* `terms` above (may be NULL) gets the digest of each key and library. Is each of `part` in
 * `whole`? Sorts both. */
bool aof_digests_contain(struct buffer *whole, struct buffer *part);

#endif
