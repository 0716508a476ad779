/* A bus message with its bytes understood: what the rules of this folder see. */
#ifndef EIR_CLUSTER_CODEC_MESSAGE_H
#define EIR_CLUSTER_CODEC_MESSAGE_H

#include "base/database_set.h"
#include "base/units.h"
#include "cluster/codec/slot_map.h"

enum message_type {
    MESSAGE_PING = 0,
    MESSAGE_PONG = 1,
    MESSAGE_MEET = 2,
    MESSAGE_FAIL = 3,
    MESSAGE_PUBLISH = 4,
    MESSAGE_AUTH_REQUEST = 5,
    MESSAGE_AUTH_ACK = 6,
    MESSAGE_UPDATE = 7,
    MESSAGE_MFSTART = 8,
    MESSAGE_MODULE = 9,
    MESSAGE_PUBLISHSHARD = 10,
    MESSAGE_AUTH_NACK = 11, /* of Valkey 9.2, to nodes with NODE_READS_NACK */
    /* Ours, sent only to proven Eir peers; the codec maps them to numbers far above. Their kinds
     * stand in eir_messages.h. */
    MESSAGE_EIR = 12,
    MESSAGE_RENEWAL = 13, /* always light: liveness/renewal.c */
    MESSAGE_HEARTBEAT = 14,   /* always light: liveness/heartbeat.c */
    MESSAGE_GROUP = 15,       /* always light; its payload is a group message (consensus/) */
    MESSAGE_TYPE_COUNT
};

enum message_flag {
    MESSAGE_PAUSED = 1,
    MESSAGE_FORCEACK = 2,
    MESSAGE_HAS_EXTENSIONS = 4,
};

struct gossip {
    struct node_id id;
    uint32_t ping_sent_s; /* Unix seconds; 0: none pending */
    uint32_t pong_received_s;
    struct address address;
    uint16_t flags;
};

#define CLUSTER_TEXT_MAX 256 /* host names and the like, terminator included */

struct forgotten {
    struct node_id id;
    uint64_t ttl_s;
};

/* What a node in standalone client mode says of itself, for the other nodes' Sentinel ports. */
struct standalone_info {
    bool is_present; /* the sender also understands EIR_FAILOVER_REQUEST */
    bool is_hidden;  /* replica-announced no */
    uint16_t sentinel_port;
    struct node_id run_id; /* as in INFO */
};

/* Ping extensions; empty text or 0 means not sent. */
struct extensions {
    uint32_t references; /* owners beyond the first; the packets of a node share them */
    char hostname[CLUSTER_TEXT_MAX];
    char nodename[CLUSTER_TEXT_MAX];
    char client_ipv4[ADDRESS_IP_SIZE];
    char client_ipv6[ADDRESS_IP_SIZE];
    uint16_t client_port;
    uint16_t client_tls_port;
    char zone[CLUSTER_TEXT_MAX];
    struct node_id shard_id;
    struct standalone_info standalone;
    struct database_set pinned;
    uint32_t forgotten_count;
    struct forgotten *forgotten; /* owned */
};

/* What an Eir node says in the reserved header bytes (2216-2245). Absent from Valkey nodes. */
struct eir_header {
    bool is_present;
    uint8_t release;      /* as in base/release.h; 0: one before 0.6 */
    bool has_heartbeats;  /* the sender has a silence timeout, and answers heartbeats */
    bool has_indexes;     /* it has a search index at present, so a new primary fetches them */
    uint8_t flags;        /* enum eir_flag */
    uint64_t incarnation; /* another one at every start of the process */
    uint64_t cluster_id;  /* first 8 bytes of the cluster id; 0 while unset */
    uint32_t sequence;    /* of this PING. In a PONG with EIR_PROMISE: how many ms it binds. In a
                             vote: promises_longest_ms, or 0 */
    uint32_t echo;        /* in a PONG: the sequence that it answers; 0 when unsolicited */
};

enum eir_flag {
    EIR_PROMISE = 1, /* this PONG is a promise not to vote against you for so long */
    EIR_ELIGIBLE = 2, /* a replica that has completed a sync and may take over */
    EIR_HARD = 4, /* this FAIL rests on hard evidence */
    EIR_NO_ROOM = 4, /* in other messages: the sender's disk or maxmemory would stop its writes */
    EIR_FORCED = 8,   /* this AUTH_REQUEST was ordered by an operator, or by its own primary */
    EIR_LINK_UP = 8,  /* in other messages: the replication link of this replica is open */
    EIR_STANDING = 16, /* an election of the sender runs: it may still win */
    EIR_AGAIN = 32,   /* this MEET is the node's own idea: it knows the receiver already */
    EIR_BUILDS_INDEXES = 32, /* in other messages: queries would wait for this replica */
    EIR_BRIEF = 64,   /* this PING says little about others, and its PONG need not say more */
    EIR_IMPORTS = 128, /* a primary without slots that is importing its first one */
};

#define HEARTBEAT_NO_SUCCESSOR UINT64_MAX

/* What a voter keeps of a primary's last heartbeat. */
struct heartbeat_offsets {
    uint64_t successor, present;
};

/* A light heartbeat, or its answer. */
struct heartbeat {
    time_ms asked_ms;    /* by the asker's clock; the answer repeats it */
    uint32_t promise_ms; /* answer: binds so long; 0: no promise */
    uint16_t busy_ms;    /* answer: the loop is overdue by so much */
    bool is_answer;
    /* The longer form, to a node that is known to have heartbeats, and in its answer: */
    bool is_extended;
    uint64_t successor_offset; /* question: a successor needs it; or HEARTBEAT_NO_SUCCESSOR */
    uint32_t long_ms;          /* answer: binds so long, until the asker names a successor */
    /* A longer form, which includes that one, in consensus mode: */
    bool is_for_tenure;
    uint64_t tenure_token; /* question: names the asker's tenure and its voters; never 0 */
    uint32_t tenure_ms;    /* answer: the length of the grant to that tenure; 0: none */
    /* With either of them: */
    uint64_t present_offset; /* question: a successor needs it after a crash; 0: not named */
};

struct cluster_message {
    enum message_type type;
    uint32_t references; /* owners beyond the first; a sent message never changes */
    bool is_light; /* sent with the 16-byte header: only types 4, 9, 10 */

    struct node_id sender;
    uint64_t current_epoch;
    uint64_t config_epoch;
    uint64_t offset;
    struct slot_map *slots; /* owned, shared with others; NULL: none */
    struct node_id primary_id;
    struct address address; /* ip empty: use the address you see */
    uint16_t flags;
    uint8_t message_flags;
    bool cluster_is_down;
    struct eir_header eir;

    uint32_t gossip_count;
    struct gossip *gossip;           /* owned */
    struct extensions *extensions;   /* owned, shared; NULL when none was sent */

    struct node_id subject;          /* FAIL: the failed node; UPDATE: the owner */
    uint64_t subject_epoch;          /* UPDATE */
    struct slot_set *subject_slots;  /* UPDATE; owned */
    struct bytes channel;            /* PUBLISH, PUBLISHSHARD; with payload in `body` */
    struct bytes payload;            /* also MODULE and EIR */
    struct heartbeat heartbeat;                /* BEAT */
    uint64_t module_id;
    uint8_t module_type;
    uint8_t eir_type;                /* EIR: enum eir_type */
    uint8_t reason;                  /* AUTH_NACK: as 9.2 numbers them; with subject_epoch */
    char *body;                      /* owned: holds channel and payload */
};

struct cluster_message *message_create(enum message_type type);
struct cluster_message *message_create_heartbeat(struct heartbeat heartbeat);
/* Whether its header is that of a release of Eir that is too old to share a cluster. */
bool message_is_outdated(const struct cluster_message *message);
struct cluster_message *message_create_group(struct bytes payload); /* copies it */
/* Copies both into the message, which must have no body yet. */
void message_set_body(struct cluster_message *message, struct bytes channel, struct bytes payload);
struct cluster_message *message_clone(const struct cluster_message *message);
/* One more owner of the same message, for a broadcast to a thousand links: it is read-only from
 * now on, and message_destroy frees it with its last owner. */
struct cluster_message *message_share(struct cluster_message *message);
void message_destroy(struct cluster_message *message); /* NULL is allowed */

struct extensions *extensions_share(struct extensions *extensions); /* one more owner */
void extensions_destroy(struct extensions *extensions);              /* NULL is allowed */

#endif
