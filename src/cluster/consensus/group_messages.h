/* Group messages: all that nodes tell each other about consensus mode, as plain structs and as the
 * payload of MESSAGE_GROUP. */
#ifndef EIR_CLUSTER_CONSENSUS_GROUP_MESSAGES_H
#define EIR_CLUSTER_CONSENSUS_GROUP_MESSAGES_H

#include "base/err.h"
#include "cluster/consensus/requests.h"

/* The comments name the fields that each type uses. The numbers are on the wire. */
enum group_message_type {
    /* Tells the sender's state regarding consensus mode. Uses `status`, `shard.id`, `wants_reply`,
     * `name` and `cluster_name_hash`. */
    GROUP_STATUS = 1,
    /* Carries a message of the consensus core (messages.h) in `body`. */
    GROUP_CONSENSUS,
    /* Carries a committed value in `body`, encoded as a delta (delta.h). */
    GROUP_DELTA,
    GROUP_FETCH, /* asks for the receiver's committed value */
    /* Asks for the metadata change in `request`. If the sender only forwards the request, `node` is
     * its author. */
    GROUP_REQUEST,
    /* A voter confirms that its lease grants for a tenure have expired. Uses `shard.id`,
     * `shard.revision` for the tenure's version, and `token` for the set of voters. */
    GROUP_FENCE,
    /* A primary asks a voter for a lease grant. Uses `token` for the tenure, and `asked_ms`. */
    GROUP_LEASE_ASK,
    /* A voter grants a lease for `length_ms` (0: refused). Repeats the request's `token` and
     * `asked_ms`. */
    GROUP_LEASE_GRANT,
    /* For a slot move or planned failover: the primary of `shard` has paused `slots`, or all its
     * writes at `offset` if `slots` is empty. */
    GROUP_OFFER,
    /* Tells the owner of `slots` that an operator wants them to go to `node`. Uses `shard` too. */
    GROUP_RELEASE,
    /* The owner of `slots` refuses to give them away, because it has keys in them. */
    GROUP_RELEASE_REFUSED,
    /* Asks for a vote in a rescue. Uses `token` for the ballot, and `stamp` for the sender's
     * accepted value. */
    GROUP_RESCUE_ASK,
    /* Tells the highest rescue ballot that the sender has voted for (`token`), and that ballot's
     * candidate (`node`). */
    GROUP_RESCUE_VOTE,
    /* Asks a member for its report to the planner. The message's `token` field is 1 if the report
     * should include the member's load: how full and how busy it is. */
    GROUP_REPORT_ASK,
    /* Carries a member's report to the planner (planner/messages.h) in `body`. */
    GROUP_REPORT,
    /* Carries a step of the planner in `body`, to the node that performs the step. */
    GROUP_STEP,
    /* Refuses a rescue, because the candidate lacks the commit whose version is in `token`. */
    GROUP_RESCUE_REFUSAL,
    /* What data the sender has of `shard`: its position in the body, and flags in the token. */
    GROUP_COPY,
    /* The messages about tenures pass only between nodes with EIR_CAN_AGE
     * (group/voter_answers.c). */
    /* Asks a voter what it remembers of a shard's last tenure. Uses `shard.id`, and
     * `shard.revision` for the tenure's version. */
    GROUP_TENURE_ASK,
    /* Tells in `body` what a voter remembers of the tenure that `shard` names. */
    GROUP_TENURE_ANSWER,
    GROUP_MESSAGE_END
};

/* A node's relation to the group whose number it announces. These values are in nodes.conf and on
 * the wire. */
enum group_standing {
    STANDING_NONE,      /* the node was never in a group */
    STANDING_PREPARED,  /* the node waits for the decision whether the group begins */
    STANDING_IN,        /* consensus mode */
    STANDING_OFF,       /* the group has ended by a commit */
    STANDING_CANCELLED, /* the group never began */
    STANDING_ABANDONED, /* the group has ended without a commit */
    STANDING_COUNT
};

enum group_flag {
    GROUP_SAYS_YES = 1 << 0, /* the node has cluster-consensus yes */
    GROUP_SAYS_NO = 1 << 1,
    GROUP_IS_WITNESS = 1 << 2,
    GROUP_IS_SELF_FORMED = 1 << 3,
    GROUP_IS_STOPPING = 1 << 4,
    GROUP_IS_QUIET = 1 << 5,     /* the node is in no group, and free to prepare for one */
    GROUP_IS_READY = 1 << 6,     /* the node is prepared, and agrees that the group begins */
    GROUP_IS_APPLICANT = 1 << 7, /* the node keeps its role until a commit admits it */
    GROUP_IS_REPLICA = 1 << 8,
    GROUP_HAS_LEADER = 1 << 9, /* the node is a voter, and trusts a leader */
    /* The node hears a peer that lacks consensus mode: Valkey or an older Eir. */
    GROUP_KNOWS_INCAPABLE = 1 << 10,
    GROUP_IS_RESETTING = 1 << 11,   /* CLUSTER RESET waits until the node votes no more */
    GROUP_IS_UNSYNCED = 1 << 12,    /* a replica whose data are of unknown age, or being replaced */
    GROUP_IS_IN_MINORITY = 1 << 13, /* a primary with slots that hears no majority of voters */
    GROUP_HEARS_ALL = 1 << 14,      /* the sender hears all voters, and none is being removed */
    GROUP_IS_FRESH = 1 << 15,       /* a named node that is no member, and has no data to lose */
    /* The node is loading its files, and its last process crashed while loading. Only nodes with
     * EIR_CAN_AGE get this flag. */
    GROUP_HAS_CRASHED_LOAD = 1 << 16,
};

struct group_status {
    uint64_t store_id;
    /* The number of the latest consensus group that the node has prepared to enter, or has
     * refused. */
    uint64_t answered;
    /* A hash of the node's view of members, roles, epochs and slots; used while it is in no
     * group. */
    uint64_t digest;
    uint32_t flags;   /* enum group_flag; others are ignored */
    uint8_t standing; /* enum group_standing */
};

struct group_message {
    enum group_message_type type;
    /* Every message carries the sender's incarnation, group number and version. */
    uint64_t incarnation;
    uint64_t group_number; /* of the sender's present or last group; 0: none */
    uint64_t version;      /* of the committed value that the sender can pass on; 0: none */

    struct group_status status;
    bool wants_reply;
    char name[MEMBER_NAME_MAX + 1]; /* cluster-member-name; empty: it has none */
    uint64_t cluster_name_hash;     /* sent only if `name` is not empty */
    struct bytes body;              /* borrowed from the payload */
    struct metadata_request request;
    struct node_id node;
    struct shard_revision shard;
    uint64_t token;
    uint64_t offset;
    struct stamp stamp;
    time_ms asked_ms; /* when the primary asked for a lease grant, by its own clock */
    uint32_t length_ms;
    struct slot_set slots;
};

void group_message_write(const struct group_message *message, struct buffer *into);
NODISCARD enum err group_message_read(struct bytes payload, struct group_message *message);

#endif
