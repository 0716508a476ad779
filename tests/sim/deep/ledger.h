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
    WRITE_SENT,         /* no reply: it may or may not be applied */
    WRITE_REFUSED,      /* it must not be applied */
    WRITE_ACKNOWLEDGED, /* it may be lost with its primary */
    WRITE_CONFIRMED,    /* WAIT counted every replica of its shard */
    WRITE_OLD,          /* an earlier audit found it on every node of its shard */
    WRITE_GONE,         /* an earlier audit did not find it, and that was allowed */
};

struct write {
    enum write_state state;
    unsigned key;
    bool has_partner;     /* the next write is of the same transaction or script */
    bool is_moved;        /* a commit has given its slot to another shard since the last audit */
    struct author author; /* the node that acknowledged it */
    size_t end;           /* the value's size after it, from the reply; 0: unknown */
    size_t floor;         /* the size that synchronous replies had shown when it was sent */
    bool is_shown;        /* by a synchronous reply */
    time_ms sent_ms, acknowledged_ms, given_up_ms;
    node_set holders;  /* nodes that had it, unless they restarted without it or lost the slot */
    node_set given_up; /* holders that a bound of the recovery, or an operator, has given up */
    node_set lacking;  /* have restarted without it, perhaps before a late reply to WAIT */
    node_set former;   /* its holders before any move */
    node_set found;    /* scratch of a search */
};

struct read {
    unsigned key;
    struct author author;
    time_ms sent_ms;
    size_t start, size; /* of its reply, in `read_values` */
};

struct ledger_counts {
    uint64_t acknowledged, confirmed, reads;
    uint64_t cut_attempts, cuts; /* of backups; the latter were valid, and checked */
    uint64_t lost_unconfirmed;   /* lost with a primary that failed */
    uint64_t lost_in_restarts;   /* every holder restarted without them */
    uint64_t lost_given_up;
    uint64_t sync_replies;                   /* that were checked */
    uint64_t sync_refused, sync_unconfirmed; /* NOREPLICAS, UNCONFIRMED */
    uint64_t sync_excuses; /* of a group in one episode: the promise did not cover it */
    uint64_t proxy_replies, proxy_scans;
    uint64_t proxy_messages, proxy_cached; /* that have arrived; values that audits have checked */
    uint64_t proxy_timeouts, proxy_closed; /* MASTERDOWN; connections that a running node closed */
};

struct ledger {
    char keys[KEY_COUNT][16];
    unsigned slots[GROUP_COUNT];
    struct buffer writes;             /* struct write, by number */
    struct buffer reads, read_values; /* since the last audit */
    struct {
        struct author author; /* the latest owner that has acknowledged a write */
        time_ms since_ms;
    } writers[GROUP_COUNT];
    node_set failed;             /* since the last audit: their unconfirmed writes may be lost */
    node_set ended;              /* since the last audit: a process of theirs has ended */
    bool was_split[GROUP_COUNT]; /* its keys have once moved one by one */
    /* Until the next audit: */
    bool moves_by_keys;    /* single keys move, which no commit protects */
    unsigned forced_group; /* an operator has moved it without its keys; GROUP_COUNT: none */
    bool has_void_leases;  /* clocks or evidence are false, so two primaries may serve */
    bool has_lost_voters;  /* most of them, and maybe the newest in-sync sets with them */
    bool is_rolling;       /* nodes restart one by one, which excuses no loss */
    node_set unawaited[GROUP_COUNT]; /* outside the in-sync set when a recovery replaced it */
    struct ledger_counts counts;
};

struct ledger *ledger_create(bool pins);
/* The database of the key that this text names. A key of pinned database 17 begins with "@17:". */
unsigned ledger_database(const char *text);
void ledger_destroy(struct ledger *ledger);
unsigned ledger_write_count(const struct ledger *ledger);
/* Borrowed until the next write is added. */
struct write *ledger_write_at(const struct ledger *ledger, unsigned number);
/* Returns the number of the write at this offset of a value, or UINT32_MAX if it is not a write to
 * this key. */
unsigned ledger_token(const struct ledger *ledger, unsigned key, struct bytes value, size_t at);

/* ---- what clients see ---- */

/* Returns its number. */
unsigned ledger_sent(struct deep *deep, unsigned key, bool has_partner);
void ledger_acknowledged(struct deep *deep, unsigned number, struct author author, size_t end);
void ledger_confirmed(struct deep *deep, unsigned number, node_set shard);
void ledger_read(struct deep *deep, unsigned key, struct author author, time_ms sent_ms,
                 struct bytes value);
/* A node served a request as the owner of the group's slot. A violation if a later owner had
 * acknowledged a write before the request was sent. `sent_epoch` is the node's of that time. */
void ledger_served(struct deep *deep, unsigned group, struct author author, time_ms sent_ms,
                   uint64_t sent_epoch, bool is_write);

/* ---- what happens to nodes ---- */

/* Allows these nodes to lose writes that they acknowledged but that were not confirmed. */
void ledger_excuse(struct deep *deep, node_set nodes);
/* Allows the loss of the writes so far that only these nodes hold, confirmed or not. */
void ledger_give_up(struct deep *deep, node_set nodes);
/* What all of these nodes hold now counts as confirmed, though other replicas are away. */
void ledger_protect(struct deep *deep, node_set nodes);
/* A commit has moved the group from the primary `source` to the primary `target` of `shard`. */
void ledger_group_moved(struct deep *deep, unsigned group, struct author source, unsigned target,
                        node_set shard);
/* Called before a process ends. */
void ledger_note_holders(struct deep *deep);
/* Called when a process has loaded its files. */
void ledger_node_loaded(struct deep *deep, unsigned who);

/* With the cluster at rest: checks all that happened since the last audit (audit.c). */
void ledger_audit(struct deep *deep);

#endif
