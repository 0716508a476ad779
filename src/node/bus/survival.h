/* Survival: which losses of nodes a cluster heals by itself, as a number and as one sentence. */
#ifndef EIR_NODE_BUS_SURVIVAL_H
#define EIR_NODE_BUS_SURVIVAL_H

#include "base/event.h"

struct survival_node {
    struct event_node name; /* identifies the node; its host field is an IP address, or empty */
    const char *zone;       /* the node's zone; empty if it has none */
    bool is_voter;
    bool is_up;
    bool cannot_save;    /* the node cannot save its nodes.conf or metadata, and so cannot vote */
    bool has_disk_error; /* the node's AOF or snapshots fail; as primary it would refuse writes */
    bool has_no_failover_replica; /* a replica of this node has the flag nofailover */
    /* The index of the primary with slots that this node is, or that it could replace; else -1. */
    ptrdiff_t owner;
};

struct survival_facts {
    const struct survival_node *nodes;
    size_t count;
    unsigned replicas_min; /* this node's value of min-replicas-to-write, if that option applies */
    unsigned sync_copies;  /* the value of cluster-sync-copies; the primary counts as one copy */
    bool is_classic;
    /* Whether the text that says which node losses the cluster survives should end with what
     * consensus mode would change. */
    bool advises_consensus;
    bool is_down_for_slots; /* some slots have no owner, and full coverage is required */
};

struct survival {
    unsigned voters, voters_reachable;
    /* How many nodes the cluster can lose at once, whichever they are, so that failovers still
     * restore every slot. */
    unsigned losses;
    /* Which failures the cluster survives, as the words that complete the sentence "This cluster
     * ...", without the full stop. */
    char clause[EVENT_TEXT_MAX];
};

void survival_judge(const struct survival_facts *facts, struct survival *survival);

#endif
