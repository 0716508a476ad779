/* The consensus simulator: a few cores in virtual time, with a network that loses, repeats and
 * reorders messages, disks that are slow and fail, crashes, lost stores and false suspicions. */
#ifndef EIR_TESTS_SIM_CONSENSUS_WORLD_H
#define EIR_TESTS_SIM_CONSENSUS_WORLD_H

#include "base/prng.h"
#include "cluster/consensus/consensus.h"

#define NODES_MAX  9
#define SILENCE_MS 200

enum invariant {
    INVARIANT_NONE,
    INVARIANT_ONE_CHAIN, /* of any two committed values, one was made from the other */
    INVARIANT_ONE_LEADER_A_TERM,
    /* Terms, votes and acceptances are saved before others see them. */
    INVARIANT_SAVED_BEFORE_SHOWN,
    INVARIANT_NO_FALSE_ALARM, /* no core stops while the protocol's assumptions hold */
    INVARIANT_PROGRESS,       /* after healing, new values commit and reach every node */
    INVARIANT_QUIET,          /* once the healed cluster is at rest, nothing is sent or saved */
    INVARIANT_COUNT
};

struct world_node {
    struct consensus *core;         /* NULL: down */
    struct voter_identity identity; /* as the node's nodes.conf records it */
    struct buffer disk;             /* the store's file */
    struct buffer saving;           /* what the save under way writes */
    time_ms saved_ms;               /* when the current save ends; TIME_NEVER: there is none */
    time_ms save_takes_ms;          /* the longest time that a save takes */
    unsigned unreachable;           /* a bit for each node that this node's messages do not reach */
    unsigned slandered;             /* a bit for each node that this node suspects without cause */
};

struct packet {
    time_ms arrives_ms;
    unsigned sender, receiver;
    struct buffer bytes;
};

/* Every value that was ever proposed. Its data are its index here. */
struct proposal {
    /* The index of the proposal that this was made from; the first is its own parent. */
    size_t parent;
    struct stamp stamp;
    struct voter_config config;
};

struct world {
    struct prng prng;
    time_ms now_ms;
    bool is_traced;
    enum consensus_plant plant;
    /* A planted bug: a node that has lost its store keeps its voter identity. */
    bool keeps_lost_identity;

    struct world_node nodes[NODES_MAX];
    unsigned node_count;
    struct buffer packets; /* of struct packet */
    /* The share of messages that are lost, of messages that are repeated, and of saves that
     * fail. */
    unsigned loss_percent;
    time_ms delay_ms;        /* of a message, at most */
    unsigned change_percent; /* the percentage of proposals that try to change the voters */

    struct buffer proposals; /* of struct proposal */
    struct buffer leaders;   /* the leader of each term, as a struct voter_identity */
    size_t newest_committed; /* the index in `proposals` of the newest committed proposal */
    uint64_t commits, activity, digest;
    enum invariant violated;
    char violation[200];
};

/* Node 0 founds a group with the first `voter_count` nodes as voters. */
struct world *world_create(uint64_t seed, unsigned node_count, unsigned voter_count,
                           enum consensus_plant plant, bool is_traced);
void world_destroy(struct world *world);
void world_trace(const struct world *world, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void world_violate(struct world *world, enum invariant invariant, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
const struct proposal *world_proposal(const struct world *world, size_t index);
size_t world_proposal_count(const struct world *world);

/* Runs the simulation for this long, or until an invariant is violated. */
void world_run(struct world *world, time_ms for_ms);
void world_crash(struct world *world, unsigned index);
void world_start(struct world *world, unsigned index);
/* Tells the node which voters it should suspect now. */
void world_detect_failures(struct world *world, unsigned index);
/* If the node leads and may: proposes a value, perhaps with other voters. */
void world_propose(struct world *world, unsigned index);
enum proposal_verdict world_propose_config(struct world *world, unsigned index,
                                           const struct voter_config *config);
void world_relay(struct world *world, unsigned sender, unsigned receiver);
void world_hand_over(struct world *world, unsigned index);

#endif
