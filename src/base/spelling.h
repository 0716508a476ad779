/* Which known name a user has probably meant. Case and punctuation do not count. */
#ifndef EIR_BASE_SPELLING_H
#define EIR_BASE_SPELLING_H

#include "base/bytes.h"

enum { SPELLING_PART = 3, SPELLING_UNLIKE };

/* Rates how near a typed word is to a name; lower is nearer. Returns the number of typing errors,
 * up to two, or SPELLING_PART if only a part of the name was typed, or SPELLING_UNLIKE. */
size_t spelling_rank(struct bytes typed, const char *name);

/* The state of a search for the known name that is nearest to a mistyped word. In a tie the first
 * name wins. The caller sets only `typed`. */
struct guess {
    struct bytes typed; /* borrowed; the word that the user typed */
    const char *name;   /* the nearest known name; borrowed; NULL: none was near */
    size_t rank;
};

/* Offers `name` as the correction of a mistyped word. It replaces the best guess so far if it, or
 * its `synonym` (may be NULL), is nearer to that word. */
void guess_offer(struct guess *guess, const char *name, const char *synonym);

#endif
