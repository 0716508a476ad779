/* Lineage: an owner of slots that starts without its data must not destroy the shard
 * (docs/internals/design.md, 12). */
#ifndef EIR_CLUSTER_ELECTION_LINEAGE_H
#define EIR_CLUSTER_ELECTION_LINEAGE_H

#include "base/buffer.h"
#include "base/data_epoch.h"
#include "base/err.h"
#include "cluster/codec/eir_messages.h"
#include "cluster/codec/message.h"

struct cluster;
struct peer;
struct cluster_facts;

/* What nodes.conf says about the data of this node. */
struct lineage_record {
    char replication_id[40]; /* all zero: none */
    uint64_t offset;
    bool has_keys;
    struct data_epoch epoch; /* all zero: unknown */
};

struct lineage {
    bool is_unsure;  /* the data are only perhaps lost (struct shown): a replica may be ahead */
    bool others_keep_files; /* another node of the shard has an AOF or save points */
    bool is_boot_unsaved; /* nodes.conf had another boot_id at the start */
    bool has_stopped_cleanly;
    bool has_crashed_safely; /* the last process crashed, and an AOF would have all its writes */
    bool is_record_of_replica; /* this owner has recorded nothing since its promotion */
    uint64_t boot_id;     /* for nodes.conf; 0: the node has stopped cleanly */
    uint64_t start_epoch; /* this node's config epoch in nodes.conf, when the process started */
    uint64_t loaded_offset; /* that of the files, if deletions have followed the load; else 0 */
    struct lineage_record record;
    time_ms recorded_ms; /* in this run */
    uint64_t restart_ms;   /* for struct data_epoch, while I serve after a restart */
    /* Of a replica, about the messages of its primary. */
    uint64_t heard_incarnation;
    time_ms heard_ms;
    time_ms delayed_until_ms; /* those that are read until then may have been sent long ago */
};

enum lineage_verdict { LINEAGE_INTACT, LINEAGE_EMPTY, LINEAGE_BEHIND };
/* What the data at hand are, beside the record: decides and changes nothing. */
enum lineage_verdict lineage_judge(const struct lineage_record *record,
                                   const struct lineage_record *data);

void lineage_init(struct cluster *cluster); /* after nodes.conf was read */
void lineage_on_facts(struct cluster *cluster, const struct cluster_facts *before);
void lineage_on_deadline(struct cluster *cluster); /* DEADLINE_LINEAGE is due */
/* For each full message of a known node, before its handler. */
void lineage_on_header(struct cluster *cluster, const struct peer *sender,
                       const struct cluster_message *message);
/* EIR_LINEAGE: a restarted primary asks a replica with more data to take over. */
void lineage_send_request(struct cluster *cluster, struct peer *replica);
void lineage_on_request(struct cluster *cluster, struct peer *sender,
                        const struct cluster_message *message);
/* My role or my primary changed. */
void lineage_on_role_changed(struct cluster *cluster);
/* Slots are mine that my nodes.conf did not know: what it knows of the data is as old. */
void lineage_on_slots_restored(struct cluster *cluster);
/* This node owns slots that another process may have served since: the check of a restart. */
void lineage_check_again(struct cluster *cluster);
/* The same for slots that nodes.conf did not know of: its record is not that of an owner. */
void lineage_on_slots_committed(struct cluster *cluster);
/* Before the first check: a replica may have been promoted, so the check waits for all of them. */
void lineage_await_replicas(struct cluster *cluster);
void lineage_doubt(struct cluster *cluster); /* the copy is not complete after all */
bool lineage_may_be_replaced(const struct cluster *cluster); /* so no wait may have a bound */
/* The recovery has decided that this node goes on with its data. */
void lineage_end_check(struct cluster *cluster, const char *why);
bool lineage_note_clean_stop(struct cluster *cluster); /* see cluster_note_exit */
bool lineage_serves(const struct cluster *cluster);    /* no check runs or is due */
/* During a check: what was loaded has every write of the process that last served. */
bool lineage_is_complete(const struct cluster *cluster);
/* The same: the record shows writes that neither this node nor that position has. */
bool lineage_is_ahead_of(const struct cluster *cluster, const struct position *position);
/* Of this node's data, without the deletions that have followed the load. */
struct position lineage_position(const struct cluster *cluster);

/* Send no PING and no PONG. */
bool lineage_is_mute(const struct cluster *cluster);

/* nodes.conf: "replication id:offset:has keys"; nothing when there is no record. */
bool lineage_has_record(const struct cluster *cluster);
void lineage_write_record(const struct cluster *cluster, struct buffer *into);
NODISCARD bool lineage_read_record(struct cluster *cluster, struct bytes text);
/* The record's epoch. It is a variable of its own, which earlier releases skip. */
void lineage_write_epoch(const struct cluster *cluster, struct buffer *into);
NODISCARD bool lineage_read_epoch(struct cluster *cluster, struct bytes text);
void lineage_write_boot(const struct cluster *cluster, struct buffer *into);
NODISCARD bool lineage_read_boot(struct cluster *cluster, struct bytes text);
void lineage_write_files(const struct cluster *cluster, struct buffer *into);
NODISCARD bool lineage_read_files(struct cluster *cluster, struct bytes text);

#endif
