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

struct admission_facts {
    enum protection protection;
    /* The peer's header is that of Eir, so it can prove a credential. The header may lie, so a peer
     * must gain nothing by claiming to be Valkey. */
    bool is_eir;
    struct acquaintance peer;
    /* This node shares a key with the peer, from an earlier authentication (member_keys.h). */
    bool has_key;
    bool is_proved;  /* the peer has authenticated on this link */
    bool is_proving; /* this node has begun to authenticate with the peer, and is not done */
    bool is_from_member_host; /* the link comes from a member's host, or from loopback */
    bool joins_its_cluster;   /* this node is in no cluster yet, and the peer is in one */
    bool is_open_as_valkey;   /* see cluster_is_open_as_valkey */
};

/* The decision whether to admit a peer to the cluster bus. Each value before ADMIT_END is a reason
 * to admit it. */
enum admission_verdict {
    ADMIT_UNPROTECTED,
    ADMIT_PROVED,
    ADMIT_BY_HOST,
    ADMIT_MEMBER,     /* the peer is a cluster member that has never had to authenticate */
    ADMIT_DOWNGRADED, /* the peer has a member's id and address, but runs Valkey */
    ADMIT_INVITED,    /* an operator's MEET, or a seed, names the peer's address */
    ADMIT_AS_BY_VALKEY,
    ADMIT_END,
    HOLD_PROVING,
    HOLD_IMPOSTOR, /* the peer claims the node id of a member that is running elsewhere */
    HOLD_UNPROVED,
};
enum admission_verdict admission_decide(const struct admission_facts *facts);

#endif
