/* The ledger: every write that a client sent, its outcome, and which nodes hold it.
 *
 * A write appends its own number to a key, so a value shows which writes were applied, how often
 * and in which order. Keys come in groups that share a slot. ledger.c keeps the record, audit.c
 * compares it with what the nodes hold. The rules are in docs/internals/design.md, 18. */
#ifndef EIR_TESTS_DEEP_LEDGER_H
#define EIR_TESTS_DEEP_LEDGER_H

#include "internal.h"

#define GROUP_COUNT  32
#define KEYS_A_GROUP 4
#define KEY_COUNT    (GROUP_COUNT * KEYS_A_GROUP)
#define TOKEN_FORMAT "%06u,"
#define TOKEN_SIZE   7

enum write_state {
    WRITE_SENT,         /* no reply: the write may or may not be applied */
    WRITE_REFUSED,      /* the server refused the write, so it must not appear in the data */
    WRITE_ACKNOWLEDGED, /* the client has the reply, but the write may be lost with its primary */
    WRITE_CONFIRMED,    /* WAIT reported that every replica of the shard has the write */
    WRITE_OLD,  /* An earlier check of all data found the write on every node of its shard. */
    WRITE_GONE, /* an earlier audit did not find the write, and its loss was allowed */
};

struct write {
    enum write_state state;
    unsigned key;
    bool has_partner; /* this write and the next belong to one transaction or script */
    /* Since the last audit, a commit of the metadata has moved the written key's slot to another
     * shard. */
    bool is_moved;
    struct author author; /* the node that acknowledged the write */
    size_t end;           /* the value's size after this write, from the reply; 0: unknown */
    /* The size of the key's value that replies to synchronous commands had already shown when this
     * write was sent. The write must not appear before this offset. */
    size_t floor;
    bool is_shown; /* a reply to a synchronous client has shown this write's effect */
    time_ms sent_ms, acknowledged_ms, given_up_ms;
    /* The nodes that have held this write. A node is taken out when it restarts without the write,
     * or loses the write's slot. */
    node_set holders;
    /* Nodes that held this write when their shard went on without them, after a recovery's timeout
     * or on an operator's command. */
    node_set given_up;
    /* Nodes that have lost this write in a restart. A reply to WAIT that confirms the write may
     * still arrive after that. */
    node_set lacking;
    node_set former; /* the nodes that held the write before one of its slot's moves */
    node_set found;  /* scratch: the nodes on which the last search has found the write */
};

struct read {
    unsigned key;
    struct author author;
    time_ms sent_ms;
    size_t start, size; /* where the read's reply is in `read_values` */
};

struct ledger_counts {
    uint64_t acknowledged, confirmed, reads;
    /* How many backups tried to capture all shards at one moment (a cut), and how many of these
     * cuts were valid and checked. */
    uint64_t cut_attempts, cuts;
    uint64_t lost_unconfirmed; /* unconfirmed writes that were lost when their primary failed */
    /* Writes lost because every node that had them restarted without them. */
    uint64_t lost_in_restarts;
    uint64_t lost_given_up;
    uint64_t sync_replies;                   /* synchronous replies that were checked */
    uint64_t sync_refused, sync_unconfirmed; /* counts of NOREPLICAS and of UNCONFIRMED errors */
    /* How often a group of keys was exempt from the checks during one fault, because the guarantee
     * for synchronous writes did not cover it. */
    uint64_t sync_excuses;
    uint64_t proxy_replies, proxy_scans;
    /* How many Pub/Sub messages the proxy's clients have received, and how many of their cached
     * values the audits have checked. */
    uint64_t proxy_messages, proxy_cached;
    /* How many MASTERDOWN replies the proxy's clients got, and how many of their connections a
     * running node closed. */
    uint64_t proxy_timeouts, proxy_closed;
    uint64_t query_results, query_errors; /* replies to queries */
    uint64_t graph_rows, graph_misses;    /* rows of KNN by a graph, and those that were too far */
};

struct ledger {
    char keys[KEY_COUNT][16];
    unsigned slots[GROUP_COUNT];
    struct buffer writes; /* an array of struct write, indexed by write number */
    /* Clients' reads that have not been checked yet, and the values that they returned. */
    struct buffer reads, read_values;
    struct {
        struct author author; /* the slot's latest owner that has acknowledged a write */
        time_ms since_ms;
    } writers[GROUP_COUNT];
    /* Nodes that have failed since the last audit; their unconfirmed writes may be lost. */
    node_set failed;
    /* The primary whose failure is the only fault since the last audit, if it had a successor and
     * sent heartbeats. Its lost writes must all be from one short moment. */
    node_set bounded;
    node_set ended; /* nodes whose process has ended at least once since the last audit */
    /* For each group of keys: its keys have at some time been migrated one by one. */
    bool was_split[GROUP_COUNT];
    /* The following fields are reset by each audit, the simulator's check of the nodes' keys. */
    /* Whether a slot has been migrated key by key. If so, the checks do not demand the guarantees
     * that hold when a metadata commit moves a whole slot. */
    bool moves_by_keys;
    /* The index of the group of test keys whose slot an operator has reassigned without moving the
     * keys. GROUP_COUNT if there is none. */
    unsigned forced_group;
    /* A fault has falsified clocks or crash detection, so two primaries may serve the same slot. */
    bool has_void_leases;
    /* A majority of the voters is lost, so the latest changes to the in-sync sets may be lost
     * too. */
    bool has_lost_voters;
    bool is_rolling; /* a rolling restart is under way; the checks allow it to lose no write */
    /* For each group of keys, the nodes that were outside the in-sync set when a recovery replaced
     * that set. */
    node_set unawaited[GROUP_COUNT];
    struct ledger_counts counts;
};

struct ledger *ledger_create(bool pins);
/* The database of the key that this text names. A key of pinned database 17 begins with "@17:". */
unsigned ledger_database(const char *text);
void ledger_destroy(struct ledger *ledger);
unsigned ledger_write_count(const struct ledger *ledger);
/* Returns the write with this number, borrowed until the next write is added. */
struct write *ledger_write_at(const struct ledger *ledger, unsigned number);
/* Each simulated write appends its number to a key's value. Returns the number found at offset `at`
 * of `value`, or UINT32_MAX if that is not the number of a write to `key`. */
unsigned ledger_token(const struct ledger *ledger, unsigned key, struct bytes value, size_t at);

/* ---- what clients see ---- */

/* Records a write that a client has sent, and returns the write's number. */
unsigned ledger_sent(struct deep *deep, unsigned key, bool has_partner);
void ledger_acknowledged(struct deep *deep, unsigned number, struct author author, size_t end);
void ledger_confirmed(struct deep *deep, unsigned number, node_set shard);
void ledger_read(struct deep *deep, unsigned key, struct author author, time_ms sent_ms,
                 struct bytes value);
/* Records that a node served a request as the owner of the slot of key group `group`. Reports a
 * violation if a later owner had acknowledged a write before the request was sent. `sent_epoch` is
 * the serving node's config epoch when the request was sent. */
void ledger_served(struct deep *deep, unsigned group, struct author author, time_ms sent_ms,
                   uint64_t sent_epoch, bool is_write);

/* ---- what happens to nodes ---- */

/* Allows these nodes to lose writes that they have acknowledged to clients, unless the writes were
 * also confirmed, as by WAIT. */
void ledger_excuse(struct deep *deep, node_set nodes);
/* Tells the checker that any write so far which only `nodes` hold may be lost, even if it was
 * confirmed, as by WAIT. */
void ledger_give_up(struct deep *deep, node_set nodes);
/* Marks as confirmed each acknowledged write that all of `nodes` hold now, even though other
 * replicas are away. */
void ledger_protect(struct deep *deep, node_set nodes);
/* Records that a commit has moved the slot of a group of keys from the primary `source` to
 * `target`, the primary of `shard`. */
void ledger_group_moved(struct deep *deep, unsigned group, struct author source, unsigned target,
                        node_set shard);
/* Records which nodes hold each write. Call this before a node's process ends. */
void ledger_note_holders(struct deep *deep);
/* Call this when a restarted node has loaded its data files. Records which writes the node no
 * longer has. */
void ledger_node_loaded(struct deep *deep, unsigned who);

/* Checks everything that has happened since the last call (audit.c). The simulated cluster must be
 * at rest. */
void ledger_audit(struct deep *deep);

#endif
