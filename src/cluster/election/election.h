/* Election: a replica stands for its failed primary (docs/internals/design.md, 10). */
#ifndef EIR_CLUSTER_ELECTION_ELECTION_H
#define EIR_CLUSTER_ELECTION_ELECTION_H

#include "cluster/codec/eir_messages.h"
#include "cluster/codec/message.h"
#include "cluster/state/eligibility.h"
#include "cluster/state/status.h"

struct cluster;
struct peer;
struct cluster_facts;

enum election_state {
    ELECTION_IDLE,
    ELECTION_DRAINING,   /* applying what the dead primary still sent */
    ELECTION_COLLECTING, /* told the siblings my offset, hearing theirs */
    ELECTION_WAITING,    /* for my turn: by rank, or to try again */
    ELECTION_STANDING,   /* asked for votes */
    ELECTION_REQUESTING, /* consensus mode: group/promotion.c requests the promotion */
    ELECTION_STATE_COUNT
};

enum election_kind {
    ELECTION_FAILURE, /* my primary is FAIL */
    ELECTION_PAUSED,  /* my primary is paused and I have everything */
    ELECTION_FORCED,  /* an operator, or my primary itself, orders it */
};

struct election {
    uint64_t epoch; /* of the running candidature; 0: none */
    enum election_state state;
    enum election_kind kind;
    enum takeover_reason reason; /* a manual one */
    time_ms due_ms;     /* when the state ends by itself */
    time_ms until_ms;   /* a manual one: when it is given up; TIME_NEVER otherwise */
    struct node_id primary; /* whom it is to replace */
    uint64_t lost_epoch; /* TAKEOVER_LOST_DATA: the config epoch whose primary lacked the data */
    time_ms asked_ms;   /* when the votes were asked for */
    bool has_slow_voters; /* a vote came too late, or no quorum answered a PING in time */
    bool is_saving;     /* STANDING: the requests may still wait for the disk */
    unsigned attempts;  /* of this election so far, mine and those of better siblings */
    time_ms bound_ms;   /* the last start of it, or of a voter: promises may bind since then */
    unsigned rank_shown; /* the last rank that was traced */
    bool is_preceded;   /* a sibling asked for votes before the ranks were known here */
    bool is_refused;    /* the reason why I do not stand was traced */
    const char *obstacle; /* static text: what last kept me from winning; NULL: nothing yet */
};

enum files { FILES_UNKNOWN, FILES_NONE, FILES_KEPT }; /* an AOF or save points */

/* What an election keeps about each node. A simulation holds a million of these: keep it small. */
struct election_peer {
    uint64_t vote_epoch;   /* the last epoch in which this node voted for me */
    uint64_t nack_epoch;   /* the last epoch in which it refused */
    time_ms quiet_ms; /* a PING sent then was answered by a replica whose elections were over */
    unsigned asked_at_alarm;   /* my last disk alarm at which it was to take over; 0: none */
    uint8_t files, files_told; /* enum files: of its process, and as I have told that of mine */
};

void election_init(struct cluster *cluster);
/* DEADLINE_ELECTION is due (set it with cluster_deadline_set). */
void election_on_deadline(struct cluster *cluster);
/* My primary was just marked FAIL, or turned out FAIL when I became its replica. */
void election_on_primary_failed(struct cluster *cluster);
/* My primary lost its FAIL flag, or I follow another one, or lead: forget what runs. */
void election_on_primary_back(struct cluster *cluster);
/* Without delay, until it wins or `until_ms` passes; for manual.c and lineage.c. */
void election_start_manual(struct cluster *cluster, enum election_kind kind,
                           enum takeover_reason reason, time_ms until_ms);
/* A forced one for a recovery. It ends if the primary serves again, in a later config epoch. */
void election_start_recovery(struct cluster *cluster, uint64_t config_epoch);
/* AUTH_ACK from a known node outside handshake; its header is already applied. */
void election_on_vote(struct cluster *cluster, struct peer *voter,
                      const struct cluster_message *message);
void election_on_position(struct cluster *cluster, struct peer *sender,
                          const struct eir_position *final);
/* EIR_NACK from a known Eir node. */
void election_on_nack(struct cluster *cluster, struct peer *sender,
                      const struct cluster_message *message);
/* It has started anew, and votes for nobody for a while (vote.c). */
void election_on_new_incarnation(struct cluster *cluster, struct peer *peer);
/* A header of this known node was applied: epochs, flags or offset may be new. */
void election_on_header(struct cluster *cluster, struct peer *sender,
                        const struct cluster_message *message);
/* cluster->facts changed; `before` is what they were. */
void election_on_facts(struct cluster *cluster, const struct cluster_facts *before);
/* CLUSTER_SUSPENDED: votes that waited meanwhile must not make me win. */
void election_on_suspended(struct cluster *cluster);
void election_on_primary_grew(struct cluster *cluster, struct peer *primary);
/* The node is about to be forgotten: drop every pointer to it. */
void election_on_peer_removed(struct cluster *cluster, struct peer *peer);
/* For struct mode: by the votes of the primaries, or by a request to the consensus leader. */
enum obstacle election_obstacle_to_votes(const struct cluster *cluster, bool is_automatic);
void election_ask_for_votes(struct cluster *cluster);
enum obstacle election_obstacle_to_request(const struct cluster *cluster, bool is_automatic);
void election_request_promotion(struct cluster *cluster);
/* No promotion was possible until now: better replicas get their head start anew. */
void election_restart_ranks(struct cluster *cluster);
/* Whether this replica may stand against a failed primary, without the exception below. */
bool election_may_stand(const struct cluster *cluster);
/* This replica may still be applying what a former process of its primary has sent. */
bool election_is_draining(const struct cluster *cluster);
/* The recovery has chosen a replica whose data are too old for that: age counts no more. */
void election_waive_age(struct cluster *cluster, bool is_waived);
/* `is_recent`: the voters know of no write that this replica has missed, so it has no age.
 * `is_stopped`: the primary was stopped, and keeps files. A replica that has never caught up then
 * counts as restarted: otherwise a mere series of stops and starts would lose writes. */
void election_note_age(struct cluster *cluster, bool is_recent, bool is_stopped);
/* The mode has changed, or an obstacle has arisen: a running election looks at its rules anew. */
void election_hold_back(struct cluster *cluster);
enum takeover_reason election_takeover_reason(const struct cluster *cluster);
/* Why an election of this kind cannot be won now. */
enum obstacle election_obstacle(const struct cluster *cluster, enum election_kind kind);
/* For my Eir header: EIR_STANDING and EIR_ELIGIBLE. */
bool election_is_standing(const struct cluster *cluster);
bool election_is_eligible(const struct cluster *cluster);

#endif
