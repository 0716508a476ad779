/* One query from its arrival to its rows: it waits until its index has no stale key, and then
 * reads documents and keys as they were at that moment, which lies between two commands. */
#ifndef EIR_SEARCH_RUN_H
#define EIR_SEARCH_RUN_H

#include "search/catalog.h"
#include "search/index/tag_walk.h"
#include "search/profile.h"

struct aggregation;
struct search_run;

/* Adopts the request. NULL as the request only waits, as FT.INFO does for an exact count. `slots`
 * has a bit for each slot whose documents count, and is borrowed; NULL: all count, hidden ones too.
 */
struct search_run *search_run_create(struct search_catalog *catalog, struct catalog_entry *entry,
                                     struct search_request *request, const uint8_t *slots);
void search_run_destroy(struct search_run *run); /* at any time; NULL is allowed */
/* For a run in a transaction or script, before its first step. It waits for no other run, and its
 * moment is no other's. */
void search_run_forbid_waits(struct search_run *run);
/* The run judges expiry by this time, whenever it takes its moment. */
void search_run_fix_clock(struct search_run *run, time_ms wall_ms);
/* Both may be called before the first step. The first makes a run with a request list the tags of
 * a field, in place of its scan. The second has the steps measured, and borrows the profile. */
void search_run_list_tags(struct search_run *run, uint32_t field);
void search_run_measure(struct search_run *run, struct query_profile *profile);
/* So may this, which adopts the aggregation of the run's request. The run is done when that is. */
void search_run_aggregate(struct search_run *run, struct aggregation *aggregation);
/* For a shard, after those. If the request's result depends on statistics, the first makes the run
 * only count this shard's, and returns true. The second gives it the sums over all shards. */
bool search_run_count_terms(struct search_run *run);
void search_run_set_statistics(struct search_run *run, struct bytes statistics);
/* A query counts once on each shard, however many rounds it takes. */
void search_run_leave_uncounted(struct search_run *run);

enum run_state {
    RUN_MORE,
    /* For a backfill, which catalog_work has to finish. A run with a request may also wait for the
     * memory of others. */
    RUN_WAITS,
    RUN_DONE,
    RUN_FAILED, /* `error` says why: a limit, or the index was dropped or altered meanwhile */
};
enum run_state search_run_step(struct search_run *run, time_ms wall_ms, int64_t *work,
                               struct search_error *error);

/* The outcome is borrowed from a step that has returned RUN_DONE until the next write. The run may
 * then be stepped again. If its count of attempts is the same afterwards, so is its outcome. */
uint64_t search_run_attempt(const struct search_run *run);
const struct search_scan *search_run_scan(const struct search_run *run);
/* For search_scope_find. If that returns NULL, the next step begins another attempt, or fails. */
const struct search_scope *search_run_scope(const struct search_run *run);
const struct tag_walk *search_run_tags(const struct search_run *run);
struct bytes search_run_statistics(const struct search_run *run); /* empty unless it has counted */
/* Both return NULL if the run has none. After the second, the run may only be destroyed. */
struct aggregation *search_run_aggregation(const struct search_run *run);
struct aggregation *search_run_take_aggregation(struct search_run *run);
const struct search_request *search_run_request(const struct search_run *run);
/* NULL once the run has failed because of its index. */
struct catalog_entry *search_run_entry(const struct search_run *run);

#endif
