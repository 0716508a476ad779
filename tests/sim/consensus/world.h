/* The consensus simulator runs a few consensus cores in virtual time. Its network loses, repeats
 * and reorders messages, and its disks are slow and fail. Nodes crash, lose their saved state, and
 * wrongly suspect each other of having failed. */
#ifndef EIR_TESTS_SIM_CONSENSUS_WORLD_H
#define EIR_TESTS_SIM_CONSENSUS_WORLD_H

#include "base/prng.h"
#include "cluster/consensus/consensus.h"

#define NODES_MAX  9
#define SILENCE_MS 200

enum invariant {
    INVARIANT_NONE,
    /* Commits never fork: of any two committed consensus values, one descends from the other. */
    INVARIANT_ONE_CHAIN,
    INVARIANT_ONE_LEADER_A_TERM,
    /* A node saves its term, its vote and each value that it accepts before other nodes learn of
     * them. */
    INVARIANT_SAVED_BEFORE_SHOWN,
    /* A consensus core halts when it detects that an assumption of the protocol is broken. It must
     * never halt while the assumptions hold. */
    INVARIANT_NO_FALSE_ALARM,
    INVARIANT_PROGRESS, /* after healing, new values commit and reach every node */
    INVARIANT_QUIET,    /* once the healed cluster is at rest, nothing is sent or saved */
    INVARIANT_COUNT
};

struct world_node {
    struct consensus *core;         /* the node's consensus core; NULL while the node is down */
    struct voter_identity identity; /* the node's identity as a voter, as in its nodes.conf */
    struct buffer disk;             /* the saved contents of the node's metadata file */
    struct buffer saving;           /* the file content that the save in progress is writing */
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

/* An entry in the simulator's list of all values ever proposed for consensus. The payload of each
 * value is its index in that list. */
struct proposal {
    /* The index of the proposal from which this proposal was derived. The first proposal is its own
     * parent. */
    size_t parent;
    struct stamp stamp;
    struct voter_config config;
};

struct world {
    struct prng prng;
    time_ms now_ms;
    bool is_traced;
    enum consensus_plant plant;
    /* A deliberate bug: a node that has lost its saved consensus state keeps its voter identity. */
    bool keeps_lost_identity;

    struct world_node nodes[NODES_MAX];
    unsigned node_count;
    struct buffer packets; /* the messages in transit, as an array of struct packet */
    /* The share of messages that are lost, of messages that are repeated, and of saves that
     * fail. */
    unsigned loss_percent;
    time_ms delay_ms;        /* the maximum delay of a message */
    unsigned change_percent; /* the percentage of proposals that try to change the voters */

    struct buffer proposals; /* the proposals so far, as an array of struct proposal */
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
/* If the node is the leader and is allowed to, it makes a proposal, which may also change the
 * voters. */
void world_propose(struct world *world, unsigned index);
enum proposal_verdict world_propose_config(struct world *world, unsigned index,
                                           const struct voter_config *config);
void world_relay(struct world *world, unsigned sender, unsigned receiver);
void world_hand_over(struct world *world, unsigned index);

#endif
