/* Words that agree with a count, in messages for people.
 *
 * Lines that Valkey's tools also print keep their "1 keys", because scripts match them. */
#ifndef EIR_TOOLS_COMMON_PLURAL_H
#define EIR_TOOLS_COMMON_PLURAL_H

#include <stdint.h>

static inline const char *plural_choose(uint64_t count, const char *one, const char *several)
{
    return count == 1 ? one : several;
}

/* Returns the plural ending of a regular noun: "s", or "" for a count of 1. */
static inline const char *plural(uint64_t count)
{
    return plural_choose(count, "", "s");
}

#endif
