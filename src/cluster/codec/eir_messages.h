/* Payloads of MESSAGE_EIR, exchanged between proven Eir peers only: packed and unpacked here, every
 * length checked before memory is taken. Numbers are big-endian, as everywhere on the bus. */
#ifndef EIR_CLUSTER_CODEC_EIR_MESSAGES_H
#define EIR_CLUSTER_CODEC_EIR_MESSAGES_H

#include "base/buffer.h"
#include "base/err.h"
#include "base/position.h"
#include "cluster/codec/types.h"

enum eir_type {
    EIR_SUSPECT = 1,   /* payload: id (40), flags (1): my suspicion of a node, see failure.c */
    EIR_NACK = 2,      /* election: a refused vote and its reason */
    /* 3 is not used any more. */
    EIR_FORMATION = 4, /* formation: proposal, lock, formed */
    EIR_LINEAGE = 5,   /* empty restart: asks the best replica to take over */
    EIR_HAND_OVER = 6, /* a stopping primary asks a caught-up replica to take over */
    EIR_CASTS = 7,     /* before a vote: votes of the voter that may still win elsewhere */
    EIR_TOMBSTONE = 8,  /* who was forgotten for good, and who was asked back in */
    EIR_DUPLICATE_ID = 9,      /* another process has the id of this message's receiver */
    EIR_POSITION = 10, /* how far the data of the sender are, to a node of its shard */
    EIR_HEARTBEATS = 16,    /* the first message of a link for heartbeats */
    EIR_BALLOT = 17,   /* slot transfer: a question to a voter, or to the other end */
    EIR_VERDICT = 18,  /* slot transfer: a voter's answer */
    EIR_INTRODUCTION = 21, /* in front of a PONG: cluster name, shape and state of the sender */
    EIR_FAILOVER_REQUEST = 24, /* payload: the primary's id (40); see failover_request.c */
    EIR_LOSSES = 25,           /* records of losses, or their confirmation: gossip/losses.c */
};

/* EIR_NACK */
struct eir_nack {
    uint64_t epoch;   /* the one that was asked for */
    uint8_t reason;   /* enum vote */
    uint32_t wait_ms; /* asking again sooner cannot help; 0: it may */
};
void eir_nack_write(const struct eir_nack *nack, struct buffer *into);
NODISCARD enum err eir_nack_read(struct bytes payload, struct eir_nack *nack);

/* EIR_LINEAGE and EIR_HAND_OVER: where a data set ends. */
struct eir_offset {
    struct node_id primary; /* whose stream it is */
    uint64_t offset;
    bool is_eligible; /* the sender may take over */
};
void eir_offset_write(const struct eir_offset *offset, struct buffer *into);
NODISCARD enum err eir_offset_read(struct bytes payload, struct eir_offset *offset);

/* EIR_POSITION */
enum position_purpose {
    POSITION_FINAL,    /* to a sibling: this is all that I have of our failed primary */
    POSITION_QUESTION, /* of a primary that has restarted, to a replica */
    POSITION_ANSWER,
    POSITION_NOTICE, /* only for `keeps_files` */
    POSITION_PURPOSE_COUNT
};
struct eir_position {
    struct node_id primary; /* of the sender's shard */
    uint8_t purpose;        /* enum position_purpose */
    bool is_eligible;       /* the sender may take over */
    struct position position; /* without is_offset_only and the shard id */
    bool is_loading;        /* so the position says nothing yet */
    bool may_recover;       /* only the age of its data may keep it from taking over */
    bool keeps_files;       /* it has an AOF or save points */
    uint64_t needed_offset; /* made a replica of the receiver's last process up to date; or 0 */
    uint32_t priority;      /* cluster-replica-priority */
};
void eir_position_write(const struct eir_position *message, struct buffer *into);
NODISCARD enum err eir_position_read(struct bytes payload, struct eir_position *message);

/* EIR_CASTS */
#define EIR_CASTS_MAX 1024
struct eir_cast {
    struct node_id candidate;
    struct node_id primary;
    uint64_t epoch;
};
void eir_casts_write(const struct eir_cast *casts, uint32_t count, struct buffer *into);
/* On success the list is the caller's; NULL when it is empty. */
NODISCARD enum err eir_casts_read(struct bytes payload, struct eir_cast **casts, uint32_t *count);

/* EIR_TOMBSTONE */
#define EIR_TOMBSTONES_MAX 256
struct eir_tombstone {
    struct node_id id;
    uint64_t count; /* of words about it: odd, forgotten; even, wanted again */
};
void eir_tombstones_write(const struct eir_tombstone *tombstones, uint32_t count,
                          struct buffer *into);
/* On success the list is the caller's; NULL when it is empty. */
NODISCARD enum err eir_tombstones_read(struct bytes payload, struct eir_tombstone **tombstones,
                                       uint32_t *count);

/* EIR_DUPLICATE_ID: the process that is the node. */
struct eir_duplicate_id {
    uint64_t incarnation;
    struct address address; /* IP and client port */
};
void eir_duplicate_id_write(const struct eir_duplicate_id *duplicate_id, struct buffer *into);
NODISCARD enum err eir_duplicate_id_read(struct bytes payload,
                                         struct eir_duplicate_id *duplicate_id);

/* EIR_HEARTBEATS: the process that is called. */
void eir_heartbeats_write(uint64_t incarnation, struct buffer *into);
NODISCARD enum err eir_heartbeats_read(struct bytes payload, uint64_t *incarnation);

/* EIR_BALLOT */
enum ballot_kind {
    BALLOT_VOTE,    /* may I claim my slots and these with this epoch? */
    BALLOT_CONFIRM, /* have you saved that these slots are mine with this epoch? */
    BALLOT_INQUIRE, /* to the other end: has a majority confirmed you? */
    BALLOT_SETTLED, /* its answer */
    BALLOT_KIND_COUNT
};
struct eir_ballot {
    uint8_t kind;
    uint32_t round;
    uint64_t epoch;
    uint64_t known_epoch;          /* a vote overrules no claim to these slots that is newer */
    struct node_id source, target; /* both the sender, when it only wants a new epoch */
    struct slot_set slots;
};
void eir_ballot_write(const struct eir_ballot *ballot, struct buffer *into);
NODISCARD enum err eir_ballot_read(struct bytes payload, struct eir_ballot *ballot);

/* EIR_VERDICT */
enum ballot_verdict {
    BALLOT_AGREED,
    BALLOT_REFUSED,   /* for now */
    BALLOT_OVERTAKEN, /* only a higher epoch can succeed */
    BALLOT_VERDICT_COUNT
};
struct eir_verdict {
    uint32_t round;
    uint8_t verdict;
};
void eir_verdict_write(const struct eir_verdict *verdict, struct buffer *into);
NODISCARD enum err eir_verdict_read(struct bytes payload, struct eir_verdict *verdict);

/* The body of a MESSAGE_RENEWAL. */
struct eir_renewal {
    bool is_answer;
    uint32_t sequence;   /* of the question */
    uint32_t promise_ms; /* answer: binds so long; 0: no promise */
};
void eir_renewal_write(const struct eir_renewal *renewal, struct buffer *into);
NODISCARD enum err eir_renewal_read(struct bytes payload, struct eir_renewal *renewal);

/* EIR_FORMATION. What a node says of itself, of the nodes that it has heard, and of one set. */
#define FORMATION_MEMBERS_MAX 4096 /* of a set; also of nodes heard. 16384 slots / 4 */
#define FORMATION_REFUSED_MAX 32
#define FORMATION_NAME_MAX    255

enum formation_phase {
    FORMATION_LISTENS,  /* has heard fewer than a set, or not for long enough */
    FORMATION_PROPOSES, /* would lock this set */
    FORMATION_LOCKED,   /* has locked it, durably */
    FORMATION_FORMED,   /* every lock of the set is known: it is the cluster */
    FORMATION_PHASE_COUNT
};

struct formation_heard {
    struct node_id id;
    struct address address;
};

struct formation_member {
    struct node_id id;
    bool has_locked;
    char host[ADDRESS_IP_SIZE]; /* as the member's own lock says; empty before */
};

struct formation_message {
    uint8_t phase;
    char name[FORMATION_NAME_MAX + 1];
    uint32_t shards;
    uint32_t replicas_per_shard;
    uint64_t set;   /* its number: plan_number in plan.h; 0: none */
    uint32_t round; /* the same nodes try again under another number after a refusal */
    uint64_t refused[FORMATION_REFUSED_MAX]; /* sets that the sender will never lock */
    uint32_t refused_count;
    bool brings_data; /* the sender must be the primary */
    uint32_t heard_count;
    uint32_t member_count;            /* of `set`; 0 when only its number is said */
    struct formation_heard *heard;    /* owned when read */
    struct formation_member *members; /* owned when read; sorted by id, none twice */
};
void formation_message_write(const struct formation_message *message, struct buffer *into);
/* On success the lists are the caller's: formation_message_fini. */
NODISCARD enum err formation_message_read(struct bytes payload, struct formation_message *message);
void formation_message_fini(struct formation_message *message);

/* EIR_INTRODUCTION */
enum introduction_flag {
    INTRODUCTION_FORMING = 1,
    INTRODUCTION_FORMED = 2,       /* answers formation messages of this name and shape */
    INTRODUCTION_REMOVED = 4,      /* was reset, and waits for an operator's MEET */
    INTRODUCTION_KNOWS_OWNERS = 8, /* of slots, itself or others */
    INTRODUCTION_HAS_DATA = 16,
    INTRODUCTION_IMPORTING = 32,
    INTRODUCTION_NAME_UNKNOWN = 64, /* was added by hand to a cluster that may have a name */
    INTRODUCTION_WITNESS = 128,
};

struct eir_introduction {
    uint8_t flags; /* enum introduction_flag; others are ignored */
    char name[FORMATION_NAME_MAX + 1];
    uint32_t shards;
    uint32_t replicas_per_shard;
};
void eir_introduction_write(const struct eir_introduction *introduction, struct buffer *into);
NODISCARD enum err eir_introduction_read(struct bytes payload,
                                         struct eir_introduction *introduction);

#endif
