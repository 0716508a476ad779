/* Formation: fresh nodes find each other by seeds and agree on one plan
 * (docs/internals/design.md, 11). */
#ifndef EIR_CLUSTER_PLACEMENT_FORMATION_H
#define EIR_CLUSTER_PLACEMENT_FORMATION_H

#include "base/err.h"
#include "cluster/codec/message.h"
#include "cluster/placement/agreement.h"
#include "cluster/placement/introduction.h"
#include "cluster/placement/seeds.h"

struct cluster;
struct peer;
struct cluster_event;
struct buffer;
struct conf;

/* Durable: how a node that holds no lock stands to its cluster. */
enum membership {
    MEMBERSHIP_NONE,
    MEMBERSHIP_JOINED,  /* came empty to a cluster that was there: it looks for a shard */
    MEMBERSHIP_REMOVED, /* was reset as a member: it stays out until an operator says MEET */
};

/* Why a node with a shape takes no part in forming. */
enum exclusion { EXCLUSION_NONE, EXCLUSION_DATA, EXCLUSION_PAST };

struct formation_report {
    char text[480]; /* why this node neither forms nor joins; empty: no such reason */
    bool needs_operator;
    time_ms log_due_ms; /* 0: logged */
};

/* The part of struct peer that belongs to formation.c, introduction.c and spare.c. */
struct formation_peer {
    time_ms filled_ms; /* when it last imported or gained slots; 0: never seen to */
    time_ms told_ms;   /* when it was last sent a formation message */
    link_number told_link, heard_link; /* of the last such message in each direction */
    struct introduction introduction;
    uint16_t watched_slots; /* its slots at the last look, */
    bool was_primary;       /* if it was a primary then */
    bool had_replica;       /* says its own header */
    bool may_be_member;     /* of a cluster that this node cannot join yet */
};

struct formation {
    bool is_fresh;   /* placed by a plan in this run */
    bool is_blocked; /* the lock is of another name or shape than the options */
    bool has_agreement;
    struct agreement agreement; /* while has_agreement */
    time_ms said_ms;            /* when the lists were last sent round; 0: never */
    uint32_t list_turn;         /* which peers get them next */
    enum membership membership;
    enum exclusion exclusion;
    bool has_run_before; /* with this nodes.conf */
    struct seeds seeds;
    time_ms owner_awaited_until_ms; /* an owner of slots has called; 0: none has */
    time_ms started_ms;
    time_ms joined_ms;    /* late comer: since when it is a member */
    time_ms place_due_ms; /* ... and when it looks for a place again */
    bool found_no_place;  /* ... when it last looked: it is a spare */
    time_ms place_open_ms; /* ... since when a place is open that no spare takes; 0: none is */
    const struct peer *awaited_primary; /* ... whom it waits to follow; only compared */
    struct formation_report report;
};

void formation_init(struct cluster *cluster); /* after nodes.conf was read */
/* What it keeps in nodes.conf: conf_print_var ("eir-...") and back, see conf.h. */
void formation_conf_write(const struct cluster *cluster, struct buffer *into);
void formation_conf_read(struct cluster *cluster, const struct conf *conf);
void formation_fini(struct cluster *cluster);
void formation_on_deadline(struct cluster *cluster); /* DEADLINE_FORMATION is due */
/* A PING or MEET; `sender` is NULL when it is unknown. */
void formation_on_ping(struct cluster *cluster, const struct peer *sender,
                       const struct cluster_message *message);
/* A known node has answered a PING: it may turn out to be a member of the cluster to join. */
void formation_on_answer(struct cluster *cluster, struct peer *peer,
                         const struct cluster_message *message);
/* Whether this node was removed from a cluster, so that only an operator's MEET counts. */
bool formation_is_removed(const struct cluster *cluster);
/* EIR_FORMATION from a known Eir node. */
void formation_on_eir(struct cluster *cluster, struct peer *sender,
                      const struct cluster_message *message);
/* A node became known under its real id, or its Eir header was seen for the first time. */
void formation_on_peer(struct cluster *cluster, struct peer *peer);
void formation_on_peer_removed(struct cluster *cluster, struct peer *peer);
/* Whether this node shares a cluster with others. */
bool formation_is_member(const struct cluster *cluster);
/* CLUSTER RESET, and options that changed at run time. */
void formation_on_reset(struct cluster *cluster, bool was_member);
void formation_on_configure(struct cluster *cluster);
/* True between fresh nodes that have not formed yet: they have no epochs to collide. */
bool formation_is_open(const struct cluster *cluster);
/* An order that gives slots or a primary to a witness, or to a node that has locked a set, is
 * refused: the text of the error, or NULL. Otherwise it ends the formation here. */
const char *formation_on_manual_order(struct cluster *cluster);
/* A reset keeps no lock, so it must not keep the id either. */
bool formation_needs_new_id(const struct cluster *cluster);
/* False while it can neither form nor join; *why_not is borrowed until the next step. */
bool formation_serves(const struct cluster *cluster, const char **why_not);
/* A member without a part that may be given one at any moment. */
bool formation_looks_for_place(const struct cluster *cluster);

/* nodes.conf; writing appends nothing when there is nothing to keep. */
void formation_write_lock(const struct cluster *cluster, struct buffer *into);
void formation_write_refused(const struct cluster *cluster, struct buffer *into);
void formation_write_membership(const struct cluster *cluster, struct buffer *into);
NODISCARD bool formation_read_membership(struct cluster *cluster, struct bytes text);
NODISCARD bool formation_read_lock(struct cluster *cluster, struct bytes text);
NODISCARD bool formation_read_refused(struct cluster *cluster, struct bytes text);

#endif
