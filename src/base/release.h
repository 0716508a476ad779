/* The number by which a node tells its release to others, and the oldest release that it works
 * with. A rolling upgrade works from one release back, so an older node, replica or standby is
 * refused. Stored data are not concerned: those of every release open.
 *
 * The number of 0.N is N. Release 0.6 tells none, and is recognized by what it can do. */
#ifndef EIR_BASE_RELEASE_H
#define EIR_BASE_RELEASE_H

#define RELEASE_OLDEST 6
#define RELEASE        (RELEASE_OLDEST + 1)

#define RELEASE_QUOTE(number) #number
#define RELEASE_NAME(number)  "0." RELEASE_QUOTE(number)
#define RELEASE_OLDEST_NAME   RELEASE_NAME(RELEASE_OLDEST)

/* How a refusal ends, after the name of who is refused. The events say the same. */
#define RELEASE_REFUSAL                                                                            \
    "runs a release of Eir before " RELEASE_OLDEST_NAME ". Either upgrade to " RELEASE_OLDEST_NAME \
    " first or stop all nodes and start all with this release"

#endif
