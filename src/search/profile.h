/* Where the time of one query went, for FT.PROFILE. The clock only measures, and decides nothing.
 */
#ifndef EIR_SEARCH_PROFILE_H
#define EIR_SEARCH_PROFILE_H

#include "base/units.h"

enum query_stage {
    STAGE_PARSING,
    STAGE_INDEXING, /* the keys that were stale when the query began */
    STAGE_PLANNING,
    STAGE_MATCHING,
    STAGE_SORTING,
    STAGE_REPLYING,
    STAGE_COUNT,
};

/* All zero measures nothing. */
struct query_profile {
    uint64_t (*ticks)(void);
    uint64_t first_ticks, last_ticks;
    uint64_t elapsed_ns; /* with the time between the slices, which no stage has */
    uint64_t stage_ns[STAGE_COUNT];
    uint64_t slice_count, match_count;
};

static inline void profile_begin_slice(struct query_profile *profile)
{
    if (profile->ticks == NULL) return;
    profile->last_ticks = profile->ticks();
    if (profile->slice_count++ == 0) profile->first_ticks = profile->last_ticks;
}

/* Charges the time since the last call, or since the slice began, to the stage. */
static inline void profile_charge(struct query_profile *profile, enum query_stage stage)
{
    if (profile->ticks == NULL) return;
    uint64_t now = profile->ticks();
    profile->stage_ns[stage] += now - profile->last_ticks;
    profile->elapsed_ns = now - profile->first_ticks;
    profile->last_ticks = now;
}

#endif
