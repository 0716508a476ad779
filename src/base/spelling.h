/* Which known name a user has probably meant. Case and punctuation do not count. */
#ifndef EIR_BASE_SPELLING_H
#define EIR_BASE_SPELLING_H

#include "base/bytes.h"

enum { SPELLING_PART = 3, SPELLING_UNLIKE };

/* Lower is nearer: the number of typing errors, up to two; SPELLING_PART if only a part of the name
 * was typed; else SPELLING_UNLIKE. */
size_t spelling_rank(struct bytes typed, const char *name);

/* The first of the nearest names so far. Only `typed` is set at the start. */
struct guess {
    struct bytes typed; /* borrowed */
    const char *name;   /* borrowed; NULL: none was near */
    size_t rank;
};

/* Considers `name`, which users may also know as `synonym` (or NULL). */
void guess_offer(struct guess *guess, const char *name, const char *synonym);

#endif
