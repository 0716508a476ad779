/* A node's statistics for the status page, and the bus messages that ask for and carry them.
 *
 * They are only shown. The cluster core never sees these messages (node/bus/peer_stats.c), so no
 * decision depends on whether somebody has the page open. */
#ifndef EIR_CLUSTER_CODEC_STATS_H
#define EIR_CLUSTER_CODEC_STATS_H

#include "base/buffer.h"
#include "base/err.h"
#include "base/usage.h"
#include "cluster/codec/types.h"

/* Lists and texts in the statistics are truncated to these limits. */
#define STATS_REPLICAS_MAX 8
#define STATS_MOVES_MAX    4
#define STATS_RANGES_MAX   8
#define STATS_TEXT_MAX     160 /* size limit of a text field, including its zero byte */
#define STATS_VERSION_MAX  32  /* the maximum size of a version string, including its NUL */

/* The numeric values of the following enums are sent on the cluster bus. */
enum stream_phase {
    STREAM_NONE, /* the node is not a replica */
    STREAM_DOWN,
    STREAM_SYNCING, /* the replica is in a full sync */
    STREAM_UP,
    STREAM_PHASE_COUNT
};

enum move_phase {
    MOVE_WAITING,
    MOVE_COPYING,
    MOVE_CATCHING_UP,
    MOVE_HANDING_OVER,
    MOVE_BY_KEY, /* the slot moves key by key, after CLUSTER SETSLOT MIGRATING */
    MOVE_PHASE_COUNT
};

/* An online replica, as its primary sees it. */
struct replica_stats {
    struct node_id id;
    uint64_t lag_bytes;  /* replication stream bytes that the replica has not acknowledged */
    uint32_t ack_age_ms; /* time since the replica's last ACK; it sends one each second */
};

/* The progress of a slot migration from the reporting node to another node. */
struct move_stats {
    struct node_id target;
    enum move_phase phase;
    uint64_t keys_copied, keys_total;
    uint16_t slot_count;
    uint8_t range_count;
    struct {
        uint16_t first, last;
    } ranges[STATS_RANGES_MAX];
};

/* The statistics that only the status page's details show. */
struct node_details {
    char version[STATS_VERSION_MAX];
    uint64_t errors_per_s;
    uint64_t command_ns;    /* the mean duration of recent commands; 0: there were none */
    uint64_t last_backup_s; /* the Unix time of the last backup; 0: none is known */
    bool has_aof, has_save_points;
    uint16_t page_port; /* of the sender's status page, or 0 */
};

#define STATS_STANDBY_STATES 6

/* What a node of a paired cluster knows of the other site; see node/standby/standby.h. */
struct standby_stats {
    uint8_t state; /* an enum standby_state */
    bool has_age;
    uint64_t age_ms;
    char obstacle[STATS_TEXT_MAX], contact_error[STATS_TEXT_MAX];
};

struct stats_question {
    /* The id of the newest event that the asking node already has. */
    uint64_t known_event_id;
};

/* The reads that other nodes forward to a replica. */
struct read_stats {
    uint64_t served_per_s, returned_per_s;
    char why_returned[STATS_TEXT_MAX];
};

struct node_stats {
    uint64_t used_bytes;
    uint64_t maxmemory_bytes; /* the node's maxmemory; 0: no limit */
    uint64_t key_count;
    uint64_t commands_per_s; /* clients' commands per second */
    uint32_t client_count;
    uint32_t uptime_s;
    bool evicts; /* the node evicts keys, so full memory is normal */
    bool is_loading;
    enum stream_phase stream;
    uint64_t synced_key_count;    /* in STREAM_SYNCING: the keys received so far */
    char problem[STATS_TEXT_MAX]; /* why the node refuses keys or writes; empty: it does not */
    uint8_t replica_count, move_count;
    struct replica_stats replicas[STATS_REPLICAS_MAX];
    struct move_stats moves[STATS_MOVES_MAX];
    struct node_details details;
    bool has_standby;
    struct standby_stats standby;
    struct read_stats reads;
    /* A list of shares (index_format/share.h). It is borrowed, and after a read it points into
     * the message. */
    struct bytes indexes;
};

void move_stats_add_slots(struct move_stats *move, unsigned first, unsigned last);

/* Statistics are written and read as whole messages, including the bus header. `events` are opaque
 * here. After a read they point into the message. */
void stats_write_question(const struct stats_question *question, struct buffer *into);
void stats_write_answer(const struct node_stats *stats, struct bytes events, struct buffer *into);
NODISCARD enum err stats_read_question(struct bytes message, struct stats_question *question);
NODISCARD enum err stats_read_answer(struct bytes message, struct node_stats *stats,
                                     struct bytes *events);

#define STATS_USAGE_ROWS_MAX 128

/* Who uses a primary's memory and CPU time is asked apart, since that makes it measure its keys.
 * The answer does not carry `error_bytes`. After a read without an error the caller owns `usage`.
 */
void stats_write_usage_question(struct buffer *into);
void stats_write_usage(const struct usage_report *usage, struct buffer *into);
bool stats_is_usage_question(struct bytes message);
NODISCARD enum err stats_read_usage(struct bytes message, struct usage_report *usage);

#endif
