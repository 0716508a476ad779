/* Lineage: an owner of slots that starts without its data must not destroy the shard
 * (docs/internals/design.md, 12). */
#ifndef EIR_CLUSTER_ELECTION_LINEAGE_H
#define EIR_CLUSTER_ELECTION_LINEAGE_H

#include "base/buffer.h"
#include "base/data_epoch.h"
#include "base/err.h"
#include "cluster/codec/message.h"

struct cluster;
struct peer;
struct cluster_facts;
struct cluster_answer;
struct buffer;
struct conf;

/* What nodes.conf says about the data of this node. */
struct lineage_record {
    char replication_id[40]; /* all zero: none */
    uint64_t offset;
    bool has_keys;
    struct data_epoch epoch; /* all zero: unknown */
};

struct lineage {
    bool is_unsure;  /* the data are only perhaps lost (struct shown): a replica may be ahead */
    time_ms silent_ms; /* when a replica was last connected without having answered; 0: never */
    bool is_absence_logged; /* the log has named a replica that this check waits for */
    bool is_loss_known;     /* no node has any of the data, and the operator must consent */
    bool is_boot_unsaved; /* nodes.conf had another boot_id at the start */
    bool is_record_of_replica; /* this owner has recorded nothing since its promotion */
    uint64_t boot_id;     /* for nodes.conf; 0: the node has stopped cleanly */
    uint64_t loaded_offset; /* that of the files, if deletions have followed the load; else 0 */
    struct lineage_record record;
    time_ms recorded_ms; /* in this run */
    time_ms lost_ms;     /* since when */
    time_ms asked_ms;
    time_ms chosen_ms;     /* when that replica was first asked, */
    uint64_t chosen_epoch; /* and the current epoch then */
    time_ms questioned_ms; /* when replicas were last asked for their positions */
    uint64_t restart_ms;   /* for struct data_epoch, while I serve after a restart */
    struct node_id asked; /* the replica that was asked to take over */
    uint64_t asked_incarnation;
};

enum lineage_verdict { LINEAGE_INTACT, LINEAGE_EMPTY, LINEAGE_BEHIND };
/* What the data at hand are, beside the record: decides and changes nothing. */
enum lineage_verdict lineage_judge(const struct lineage_record *record,
                                   const struct lineage_record *data);

void lineage_init(struct cluster *cluster); /* after nodes.conf was read */
/* What it keeps in nodes.conf: conf_print_var ("eir-...") and back, see conf.h. */
void lineage_conf_write(const struct cluster *cluster, struct buffer *into);
void lineage_conf_read(struct cluster *cluster, const struct conf *conf);
void lineage_on_facts(struct cluster *cluster, const struct cluster_facts *before);
void lineage_on_deadline(struct cluster *cluster); /* DEADLINE_LINEAGE is due */
/* EIR_LINEAGE or EIR_POSITION from a known Eir node. */
void lineage_on_eir(struct cluster *cluster, struct peer *sender,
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
void lineage_on_peer_removed(struct cluster *cluster, struct peer *peer);
/* The in-sync set has decided that this node goes on with its data. */
void lineage_end_check(struct cluster *cluster, const char *why);
bool lineage_note_clean_stop(struct cluster *cluster); /* see cluster_note_clean_stop */
/* ORDER_SERVE_EMPTY. */
void lineage_on_serve_empty(struct cluster *cluster, struct cluster_answer *answer);
bool lineage_serves(const struct cluster *cluster, const char **why_not);
extern const char lineage_why_known_loss[]; /* one of those reasons */

/* Send no PING and no PONG. */
bool lineage_is_mute(const struct cluster *cluster);

/* nodes.conf: "replication id:offset:has keys"; nothing when there is no record. */
void lineage_write_record(const struct cluster *cluster, struct buffer *into);
NODISCARD bool lineage_read_record(struct cluster *cluster, struct bytes text);
/* The record's epoch. It is a variable of its own, which earlier releases skip. */
void lineage_write_epoch(const struct cluster *cluster, struct buffer *into);
NODISCARD bool lineage_read_epoch(struct cluster *cluster, struct bytes text);
void lineage_write_boot(const struct cluster *cluster, struct buffer *into);
NODISCARD bool lineage_read_boot(struct cluster *cluster, struct bytes text);

#endif
