/* Where the time of one query went, for FT.PROFILE. The clock only measures, and decides nothing.
 */
#ifndef EIR_SEARCH_PROFILE_H
#define EIR_SEARCH_PROFILE_H

#include "base/bytes.h"

struct query_node;

enum query_stage {
    STAGE_PARSING,
    STAGE_INDEXING, /* the keys that were stale when the query came */
    STAGE_PLANNING,
    STAGE_MATCHING,
    STAGE_SORTING,
    STAGE_REPLYING,
    STAGE_COUNT,
};

/* What a query is working on. The clock is read after each short step, whose time goes to that. */
struct query_probe {
    enum query_stage stage;
    const struct query_node *clause; /* borrowed; NULL: none, or KNN */
};

static inline void probe_enter(struct query_probe *probe, enum query_stage stage,
                               const struct query_node *clause)
{
    if (probe != NULL) *probe = (struct query_probe){ stage, clause };
}

#define PROFILE_CLAUSES_MAX 5

struct clause_time {
    uint64_t time_ns;
    uint8_t size;
    char text[87]; /* a longer one is cut short */
};

/* All zero measures nothing. */
struct query_profile {
    uint64_t (*ticks)(void);
    uint64_t first_ticks, last_ticks;
    uint64_t elapsed_ns; /* with the time between the slices, which no stage has */
    uint64_t stage_ns[STAGE_COUNT];
    uint64_t slice_count, match_count;
    size_t clause_count;
    struct clause_time clauses[PROFILE_CLAUSES_MAX]; /* the slowest first */
};

/* Adds the time to the clause with this text, if that is among the slowest. */
void profile_add_clause(struct query_profile *profile, struct bytes text, uint64_t time_ns);

static inline void profile_begin_slice(struct query_profile *profile)
{
    if (profile->ticks == NULL) return;
    profile->last_ticks = profile->ticks();
    if (profile->slice_count++ == 0) profile->first_ticks = profile->last_ticks;
}

/* Charges the time since the last call, or since the slice began, to the stage, and returns it. */
static inline uint64_t profile_charge(struct query_profile *profile, enum query_stage stage)
{
    if (profile->ticks == NULL) return 0;
    uint64_t now = profile->ticks(), time_ns = now - profile->last_ticks;
    profile->stage_ns[stage] += time_ns;
    profile->elapsed_ns = now - profile->first_ticks;
    profile->last_ticks = now;
    return time_ns;
}

/* ---- The times of all clauses of one query ---- */

struct clause_times;
struct search_definition;
struct search_request;

struct clause_times *clause_times_create(void);
void clause_times_destroy(struct clause_times *times); /* NULL is allowed */
/* NULL stands for KNN. */
void clause_times_add(struct clause_times *times, const struct query_node *clause,
                      uint64_t time_ns);
/* Gives the profile the slowest of them, in place of those that it has. */
void clause_times_report(const struct clause_times *times,
                         const struct search_definition *definition,
                         const struct search_request *request, struct query_profile *profile);

#endif
