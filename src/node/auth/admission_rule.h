/* Whom a node lets speak on a bus link: one pure function. See docs/internals/security.md. */
#ifndef EIR_NODE_AUTH_ADMISSION_RULE_H
#define EIR_NODE_AUTH_ADMISSION_RULE_H

#include "cluster/admission_view.h"

enum protection {
    PROTECTION_NONE,
    /* Protected mode without credentials: admission depends on the peer's host. */
    PROTECTION_BY_HOST,
    PROTECTION_BY_CREDENTIAL, /* this node has a password or a cluster secret */
};

/* How a peer on the bus is able to authenticate, according to its message header. The header may
 * lie, so a peer must gain nothing by claiming to run an older release. */
enum prover {
    /* The peer cannot prove a credential. This applies to Valkey and to Eir 0.1 and 0.2; also to
     * Eir 0.3 if this node has neither requirepass nor a cluster secret. */
    PROVER_NONE,
    /* The peer runs Eir 0.3, which proves that it knows requirepass only on a link that this node
     * has opened. */
    PROVER_CALLED,
    PROVER_CURRENT, /* the peer authenticates on every bus link, whichever side opened it */
};

struct admission_facts {
    enum protection protection;
    enum prover prover;
    struct acquaintance peer;
    /* This node shares a key with the peer, from an earlier authentication (member_keys.h). */
    bool has_key;
    bool is_proved;  /* the peer has authenticated, on this link or one opened to verify it */
    bool is_proving; /* this node has begun to authenticate with the peer, and is not done */
    bool is_from_member_host; /* the link comes from a member's host, or from loopback */
    bool joins_its_cluster;   /* this node is in no cluster yet, and the peer is in one */
    /* The cluster will stay in classic mode: it was built by hand, or a member needs that mode. */
    bool is_classic_for_good;
};

/* The decision whether to admit a peer to the cluster bus. Each value before ADMIT_END is a reason
 * to admit it. */
enum admission_verdict {
    ADMIT_UNPROTECTED,
    ADMIT_PROVED,
    ADMIT_BY_HOST,
    ADMIT_MEMBER,     /* the peer is a cluster member that has never had to authenticate */
    ADMIT_DOWNGRADED, /* the peer has a member's id and address, but runs an older program */
    ADMIT_INVITED,    /* an operator's MEET, or a seed, names the peer's address */
    ADMIT_AS_BY_VALKEY,
    ADMIT_END,
    HOLD_PROVING,
    HOLD_IMPOSTOR, /* the peer claims the node id of a member that is running elsewhere */
    HOLD_UNPROVED,
};
enum admission_verdict admission_decide(const struct admission_facts *facts);

#endif
