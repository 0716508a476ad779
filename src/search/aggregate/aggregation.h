/* One FT.AGGREGATE from its rows to its result, in slices. It knows nothing of indexes or keys.
 *
 * Across shards, each shard runs the steps up to the first one that collects, and writes what that
 * has collected as its *part*. The coordinator merges the parts, and runs the other steps.
 *
 * A key of a slot that moves key by key may be found by two shards, and no sum could take it out
 * again. So its row is sent *loose*, and the coordinator collects the first row of each such key.
 */
#ifndef EIR_SEARCH_AGGREGATE_AGGREGATION_H
#define EIR_SEARCH_AGGREGATE_AGGREGATION_H

#include "search/aggregate/pipeline.h"
#include "search/index/scan.h"

struct aggregation;

struct aggregation_options {
    struct memory_quota *quota; /* borrowed */
    struct hash_key hash_key;
    uint64_t seed; /* of RANDOM_SAMPLE */
    unsigned default_dialect;
    bool is_hybrid;        /* the arguments are those of FT.HYBRID */
    bool has_older_member; /* Only for 0.6: see struct workspace */
};

/* Reads the arguments from the query on. The caller owns `*request`, which finds the documents.
 * NULL: `error` says why. */
struct aggregation *aggregation_create(const struct search_definition *definition,
                                       const struct bytes *argv, size_t argc,
                                       const struct aggregation_options *options,
                                       struct search_request **request, struct search_error *error);
void aggregation_destroy(struct aggregation *aggregation); /* at any time; NULL is allowed */
const struct aggregate_pipeline *aggregation_pipeline(const struct aggregation *aggregation);
struct workspace *aggregation_workspace(struct aggregation *aggregation);
/* Makes a part its outcome. `loose_slots` has a bit for each slot whose rows are sent loose, and is
 * borrowed; NULL: there is none. */
void aggregation_make_part(struct aggregation *aggregation, const uint8_t *loose_slots);
/* Forgets all rows. */
void aggregation_rewind(struct aggregation *aggregation);

/* ---- Rows. The caller ends each in the workspace ---- */

/* Returns the slots of a new row, which are all missing. The caller sets the LOAD_EARLY ones. */
struct datum *aggregation_begin_row(struct aggregation *aggregation);
/* True: the caller sets the LOAD_LATE ones, and calls aggregation_keep_row. */
bool aggregation_add_row(struct aggregation *aggregation, struct bytes key, uint32_t slot);
void aggregation_keep_row(struct aggregation *aggregation, struct bytes key);
/* Whether the first step that collects only counts. Rows with equal values may then be begun once,
 * and added together. */
bool aggregation_only_counts(const struct aggregation *aggregation);
void aggregation_add_equal_rows(struct aggregation *aggregation, uint64_t count);
/* For one that only counts. If each loaded value is a group of its own, and only those with the n
 * highest counts can be in the result, this returns n, and else UINT64_MAX. The caller may then
 * leave out groups with lower counts, and says how many, because the total has them. */
uint64_t aggregation_wanted_group_count(const struct aggregation *aggregation);
void aggregation_skip_groups(struct aggregation *aggregation, uint64_t count);

/* Adds a shard's part in place of rows. It takes from `rest` what it has read. */
enum scan_state aggregation_merge(struct aggregation *aggregation, struct bytes *rest,
                                  int64_t *work, struct search_error *error);
/* Follows the last row or part. */
enum scan_state aggregation_finish(struct aggregation *aggregation, int64_t *work,
                                   struct search_error *error);
/* Whoever adds rows returns through this. It accounts for the memory, and reports any failure. */
enum scan_state aggregation_end_slice(struct aggregation *aggregation, bool is_done,
                                      struct search_error *error);

/* ---- The outcome. All is borrowed ---- */

struct bytes aggregation_part(const struct aggregation *aggregation);
/* The rows that the last SORTBY or LIMIT after the last GROUPBY has got, or else all rows. */
uint64_t aggregation_total(const struct aggregation *aggregation);
size_t aggregation_row_count(const struct aggregation *aggregation);
/* Returns the row's slots, until the next call. */
const struct datum *aggregation_row_at(struct aggregation *aggregation, size_t index);

#endif
