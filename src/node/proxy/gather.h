/* Scatter and gather: this node sends one command to other primaries, and gets all their replies or
 * one error. Queries and definitions of indexes cross shards in this way.
 *
 * Each member's share is a *part*. Parts travel on a small pool of hops, in both cluster modes and
 * without proxy-port; this node's own part does too. A part that has not run or whose hop is lost
 * is sent again, and all parts are after a change of the slot map. So the command must be safe to
 * repeat. A part must not wait for another gather, which may need its hop: it is sent back
 * instead. docs/internals/proxy.md has the reasons. */
#ifndef EIR_NODE_PROXY_GATHER_H
#define EIR_NODE_PROXY_GATHER_H

#include "cluster/codec/types.h"
#include "engine/call.h"

struct gather;
struct node;

/* ---- at the node that asks ---- */

enum gather_reach {
    GATHER_PRIMARIES, /* each primary that has slots; together the parts cover each slot once */
    GATHER_SLOT,      /* the owner of `slot` */
    GATHER_MEMBER,    /* the primary `member`, even without slots, as the target of a migration */
};

struct gather_request {
    enum gather_reach reach;
    uint16_t slot;
    struct node_id member;
    const struct bytes *argv; /* copied */
    uint32_t argc;
    /* The client whose user, database and protocol the parts run with. Its call is woken when the
     * gather ends, if it has yielded with `is_asleep`. NULL: the node asks for itself, in database
     * 0 and RESP2, with all rights, and its service looks at gather_state in each turn. */
    struct session *session;
    /* Leaves out a primary that does not answer, where the gather would wait and then fail. It
     * still fails if no part is left. */
    bool may_omit;
    /* The parts are likely to need several slices, as for KNN. This spares them a first attempt on
     * the hop that quick parts share. */
    bool is_slow;
    /* NULL: only primaries are asked. Otherwise the command is a read that replicas may run, and
     * the gather notes here which copy of each shard it has asked. A later gather with that buffer
     * asks the same ones while they are healthy. Borrowed until the gather is destroyed. */
    struct buffer *copies;
    /* A part that a replica has not answered after so long goes to its primary too. 0: only when
     * the replica is found to hang. */
    time_ms replica_patience_ms;
};

enum gather_state { GATHER_WAITS, GATHER_DONE, GATHER_FAILED };

struct gather_part {
    struct bytes reply; /* one whole RESP value, which may be an error; borrowed from the gather */
    struct node_id member;
    bool is_myself;
};

/* Needs cluster mode. The gather waits for a missing primary up to proxy-timeout. It sets no limit
 * on a part that runs: a row has the deadline of its yield. */
struct gather *gather_create(struct node *node, const struct gather_request *request);
/* May be called at any time, and ends the parts that still run. It must be called before the
 * request's session ends, as the `destroy` of a yield is. NULL is allowed. */
void gather_destroy(struct gather *gather);

enum gather_state gather_state(const struct gather *gather);
/* After GATHER_FAILED: the error for the client, with its code. Some parts may have run. */
const char *gather_error(const struct gather *gather);
/* After GATHER_DONE: at least one. Parts that were left out are not among them. */
size_t gather_part_count(const struct gather *gather);
struct gather_part gather_part_at(const struct gather *gather, size_t index);

/* ---- at the member, for the row of an internal command, whose name begins with "ft._" ---- */

/* The row calls this first in each slice, and so in the one that replies. True: the call has come
 * on a trusted hop, and this node is a primary with its lease, or a replica that it has confirmed,
 * and has the slots that the sender believes it has. False: the call has got an error. */
bool gather_admit(struct call *call);
/* The slots for which an admitted call answers; borrowed until the permit changes. The cluster's
 * view may show more: the source of a migration learns of its end after the sender may have. */
const struct slot_set *gather_owned_slots(const struct call *call);
/* Answers an admitted call by saying that it has not run. The sender repeats it after a pause, and
 * fails with `why` (a static clause in lower case) after proxy-timeout. */
void gather_send_back(struct call *call, const char *why);
bool gather_is_at_replica(const struct call *call);
/* Answers such a call by saying that the primary has a better index for it. A query of no index is
 * mostly the client's mistake, and is not counted against the replica. */
void gather_leave_to_primary(struct call *call, bool has_index);

#endif
