/* Group messages: all that nodes tell each other about consensus mode, as plain structs and as the
 * payload of MESSAGE_GROUP. */
#ifndef EIR_CLUSTER_CONSENSUS_GROUP_MESSAGES_H
#define EIR_CLUSTER_CONSENSUS_GROUP_MESSAGES_H

#include "base/err.h"
#include "cluster/consensus/requests.h"

/* The types of the bus messages of consensus mode. Each type's comment names the message fields
 * that it uses. The numbers are part of the wire format. */
enum group_message_type {
    /* Tells the sender's state regarding consensus mode. Uses `status`, `shard.id`, `wants_reply`,
     * `name` and `cluster_name_hash`. */
    GROUP_STATUS = 1,
    /* Carries a message of the consensus core (messages.h) in `body`. */
    GROUP_CONSENSUS,
    /* Carries the committed consensus value (the metadata) in `body`, as a difference from an
     * earlier value (delta.h). */
    GROUP_DELTA,
    GROUP_FETCH, /* asks the receiver for its committed version of the metadata */
    /* Asks for the metadata change in `request`. If the sender only forwards the request, `node` is
     * its author. */
    GROUP_REQUEST,
    /* A voter confirms that the leases that it granted to a primary have expired. `shard.id` is the
     * primary's shard, `shard.revision` is the version of the primary's tenure, and `token`
     * identifies the set of voters. */
    GROUP_FENCE,
    /* A primary asks a voter for a lease. Uses `asked_ms`; `token` names the primary's tenure. */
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
    /* Asks for a vote in a rescue, by which the remaining members go on after most voters are gone.
     * `token` is the ballot number, and `stamp` the term and version of the sender's accepted
     * metadata. */
    GROUP_RESCUE_ASK,
    /* A vote in a rescue, in which the remaining members agree to go on after most voters are gone.
     * `token` is the highest ballot that the sender has voted for, and `node` is that ballot's
     * candidate. */
    GROUP_RESCUE_VOTE,
    /* Asks a member for its report to the planner. The message's `token` field is 1 if the report
     * should include the member's load: how full and how busy it is. */
    GROUP_REPORT_ASK,
    /* Carries a member's report to the planner (planner/messages.h) in `body`. */
    GROUP_REPORT,
    /* Carries a step of the planner in `body`, to the node that performs the step. */
    GROUP_STEP,
    /* Refuses a vote in a rescue (the election held when no majority of voters remains), because
     * the candidate lacks the commit whose version is in `token`. */
    GROUP_RESCUE_REFUSAL,
    /* Describes the sender's copy of the data of `shard`: `body` holds its replication position,
     * and `token` holds flags. */
    GROUP_COPY,
    /* The next messages are about a tenure, one process's time as a shard's primary
     * (group/voter_answers.c). */
    /* Asks a voter what it remembers of a shard's last tenure, one process's time as primary.
     * `shard.id` names the shard, and `shard.revision` holds the tenure's version. */
    GROUP_TENURE_ASK,
    /* A voter's answer to GROUP_TENURE_ASK. `shard` names a tenure (one process's time as the
     * shard's primary), and `body` holds what the voter remembers of it. */
    GROUP_TENURE_ANSWER,
    GROUP_MESSAGE_END
};

/* A node's relation to the group (one period of consensus mode) whose number it announces. These
 * enum values appear in nodes.conf and in bus messages. */
enum group_standing {
    STANDING_NONE,      /* the node has never taken part in consensus mode */
    STANDING_PREPARED,  /* the node waits for the decision whether consensus mode begins */
    STANDING_IN,        /* the node is in the group, and so in consensus mode */
    STANDING_OFF,       /* consensus mode was ended by a committed decision */
    STANDING_CANCELLED, /* the switch to consensus mode was cancelled before the mode began */
    STANDING_ABANDONED, /* consensus mode has ended without a commit by the voters */
    STANDING_COUNT
};

enum group_flag {
    GROUP_SAYS_YES = 1 << 0, /* the node has cluster-consensus yes */
    GROUP_SAYS_NO = 1 << 1,
    GROUP_IS_WITNESS = 1 << 2,
    GROUP_IS_SELF_FORMED = 1 << 3,
    GROUP_IS_STOPPING = 1 << 4,
    GROUP_IS_QUIET = 1 << 5, /* the node is in no group, and free to prepare for one */
    /* The node has prepared for the switch to consensus mode, and agrees that it happens. */
    GROUP_IS_READY = 1 << 6,
    /* The sender asks to join the consensus group, and keeps its role until its admission is
     * committed. */
    GROUP_IS_APPLICANT = 1 << 7,
    GROUP_IS_REPLICA = 1 << 8,
    GROUP_HAS_LEADER = 1 << 9, /* the sender is a voter, and hears the consensus leader */
    /* The sender is in contact with a node without consensus support: Valkey. */
    GROUP_KNOWS_INCAPABLE = 1 << 10,
    GROUP_IS_RESETTING = 1 << 11, /* the node's CLUSTER RESET waits until it is no longer a voter */
    /* The sender is a replica whose data are of unknown age, or are being replaced. */
    GROUP_IS_UNSYNCED = 1 << 12,
    /* The sender is a primary with slots, and does not hear from a majority of the voters. */
    GROUP_IS_IN_MINORITY = 1 << 13,
    GROUP_HEARS_ALL = 1 << 14, /* the sender hears from all voters; no voter is being removed */
    /* The sender has a cluster-member-name, is not a member, and has no data to lose. */
    GROUP_IS_FRESH = 1 << 15,
    /* The node is loading its files, and its last process crashed while loading. */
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
    uint32_t flags;   /* bits of enum group_flag; unknown bits are ignored */
    uint8_t standing; /* the node's relation to consensus mode: enum group_standing */
};

struct group_message {
    enum group_message_type type;
    /* Every message has the next three fields. They identify the sender's process (incarnation),
     * its period in consensus mode, and its metadata version. */
    uint64_t incarnation;
    uint64_t group_number; /* numbers the sender's latest period in consensus mode; 0: none */
    uint64_t version;      /* the committed metadata version that the sender can pass on; 0: none */

    struct group_status status;
    bool wants_reply;
    char name[MEMBER_NAME_MAX + 1]; /* the sender's cluster-member-name; empty if it has none */
    /* A hash of the cluster's name; sent only if the sender has a cluster-member-name. */
    uint64_t cluster_name_hash;
    struct bytes body; /* the type-specific content; borrowed from the bus message's payload */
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
