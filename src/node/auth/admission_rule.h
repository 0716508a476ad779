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

/* What the other end can prove, according to its header, which may lie. So claiming an older
 * program must gain nothing. */
enum prover {
    /* The peer cannot prove a credential. This applies to Valkey and to Eir 0.1 and 0.2; also to
     * Eir 0.3 if this node has neither requirepass nor a cluster secret. */
    PROVER_NONE,
    PROVER_CALLED,  /* Eir 0.3 proves requirepass only on a link that this node has opened */
    PROVER_CURRENT, /* the peer proves its credential on every link */
};

struct admission_facts {
    enum protection protection;
    enum prover prover;
    struct acquaintance peer;
    bool has_key;    /* the peer has proved a credential earlier: member_keys.h */
    bool is_proved;  /* the peer has authenticated, on this link or one opened to verify it */
    bool is_proving; /* this node has begun an authentication, which has not ended */
    bool is_from_member_host; /* the link comes from a member's host, or from loopback */
    bool joins_its_cluster;   /* this node is in no cluster yet, and the peer is in one */
    bool is_classic_for_good; /* the cluster is built by hand, or a member needs classic mode */
};

/* Each verdict before ADMIT_END names a reason to admit. */
enum admission_verdict {
    ADMIT_UNPROTECTED,
    ADMIT_PROVED,
    ADMIT_BY_HOST,
    ADMIT_MEMBER,     /* a member that has never had to prove anything */
    ADMIT_DOWNGRADED, /* an older program runs at a member's address, with its id */
    ADMIT_INVITED,    /* an operator's MEET, or a seed, names the peer's address */
    ADMIT_AS_BY_VALKEY,
    ADMIT_END,
    HOLD_PROVING,
    HOLD_IMPOSTOR, /* the member whose id the peer claims is running elsewhere */
    HOLD_UNPROVED,
};
enum admission_verdict admission_decide(const struct admission_facts *facts);

#endif
