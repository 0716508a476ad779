/* Decides which traffic the proxy or the relay stops sending to a member that is silent. This code
 * is pure.
 *
 * One verdict holds for all clients, so that no request has to find out anew that a member is gone.
 * Closing a connection to the member leaves it unknown whether the writes sent on it have run. So
 * connections to a member that may only be busy stay open. */
#ifndef EIR_NODE_RELAY_VERDICT_H
#define EIR_NODE_RELAY_VERDICT_H

#include "base/units.h"

/* How responsive a member is, as judged by a proxy or relay, from best to worst. Each level also
 * has the consequences of the levels before it. */
enum verdict {
    VERDICT_ANSWERS,
    VERDICT_LATE, /* the member's answer is overdue, so requests that go to all members skip it */
    /* No new connection to the member is opened, and a request that needs one fails at once. */
    VERDICT_SILENT,
    /* The member counts as gone: the proxy gives up its connections to it, and a relay refuses the
     * clients that wait for it. */
    VERDICT_GONE,
};

/* A member counts as late after this long without an answer. A healthy member answers much sooner,
 * however far away it is. */
#define VERDICT_LATE_MS 1000
/* How long to wait for a member that does not answer but still accepts TCP connections. It may only
 * be running a long command, while its kernel accepts the connections. The voters wait equally long
 * before they fail such a primary. */
#define VERDICT_BUSY_MS 30000

struct verdict_facts {
    /* How long the member has owed an answer, without sending a byte on any connection that
     * forwards requests to it. */
    time_ms silent_ms;
    /* How long the member may take to answer: proxy-timeout, or a constant for primary-port. */
    time_ms timeout_ms;
    bool accepts;   /* this node's last attempt to connect to the member was accepted by its host */
    bool is_failed; /* the cluster bus reports that the member is down */
};

enum verdict verdict_decide(const struct verdict_facts *facts);

#endif
