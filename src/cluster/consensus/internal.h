/* The state of the consensus core, and what its files share.
 *
 *   consensus.c   takes events, and ends each step
 *   candidate.c   elections: pre-votes and votes, asked for and given
 *   leader.c      proposals, and counting their acknowledgements
 *   follower.c    accepting proposals and relayed values
 *   state.c       roles, terms, effects, and the order of saving and sending */
#ifndef EIR_CLUSTER_CONSENSUS_INTERNAL_H
#define EIR_CLUSTER_CONSENSUS_INTERNAL_H

#include "base/prng.h"
#include "cluster/consensus/consensus.h"

#define CONSENSUS_MAGIC 0x52616674u

#define CONSENSUS_HAS_PLANT(consensus, bug)                                                        \
    TEST_HOOK((consensus)->options.plant == CONSENSUS_PLANT_##bug)

enum consensus_role {
    ROLE_FOLLOWER,
    ROLE_PRECANDIDATE,
    ROLE_CANDIDATE,
    ROLE_LEADER,
    ROLE_STOPPED,
    ROLE_COUNT
};

/* What the leader knows of one voter, in this term. */
struct voter_progress {
    struct voter_identity voter;
    struct stamp accepted;
    struct stamp committed;
};

/* A consensus message that is held back, because it reveals state that is not saved yet. */
struct unsent_message {
    struct node_id receiver;
    struct consensus_message message;
    /* The message is sent once the change of term, vote or value with this number is on disk. */
    uint64_t change;
};

#define UNSENT_MAX (4 * VOTERS_MAX)

/* The progress of saving the consensus state. Each change of the term, the vote or the accepted
 * value gets a number, so that a message can wait until that change is on disk. */
struct saving {
    uint64_t last_change;
    uint64_t saving_change; /* the last change in the save that is under way */
    uint64_t saved_change;
    uint64_t vote_change; /* the sequence number of the store's last change that recorded a vote */
    struct stamp saving_stamp; /* of the accepted value in the save that is under way */
    struct stamp saved_stamp;
    bool is_needed; /* the store has unsaved changes; a new commit alone counts as a change */
    /* When the running save began, or the first of a series of failed saves. TIME_NEVER: no save
     * runs or has to be repeated. */
    time_ms began_ms;
    bool is_running;
    time_ms retry_ms; /* no save begins before this */
    time_ms takes_ms; /* the duration of the longest recent save; older saves count less */
    struct unsent_message unsent[UNSENT_MAX];
    unsigned unsent_count;
};

struct consensus {
    uint32_t magic;
    struct consensus_options options;
    struct prng prng;
    time_ms now_ms;
    struct consensus_effects *effects; /* borrowed; where the current step adds its effects */

    struct consensus_store store;
    struct saving saving;
    /* Owned. A value that needs no other voter: it is committed by being saved here, and no other
     * node may see it before that. NULL: there is none. */
    struct consensus_value *commits_when_saved;

    enum consensus_role role;
    struct voter_identity leader; /* this term's leader; no identity: none is known */
    struct voter_identity suspects[VOTERS_MAX];
    unsigned suspect_count;

    /* The following fields track elections. */
    /* When this node next tries to be elected; TIME_NEVER while it trusts the leader. */
    time_ms election_ms;
    unsigned attempts; /* election attempts since a leader was last trusted */
    /* The pre-votes won in this attempt, as a bit for each voter of the accepted value. */
    unsigned prevotes;
    /* The votes won in this term, as a bit for each voter of the accepted value. */
    unsigned votes;

    /* Only the leader uses the following fields. */
    struct voter_progress progress[VOTERS_MAX]; /* in the order of the accepted value's voters */
    time_ms resend_ms;                          /* TIME_NEVER: nothing is outstanding */
    time_ms minority_ms; /* since when most voters are suspected; TIME_NEVER: they are not */
};

/* --- state.c --- */

static inline const struct voter_config *accepted_config(const struct consensus *consensus)
{
    ensure(consensus->store.accepted != NULL);
    return &consensus->store.accepted->config;
}

/* Returns the index of `voter` among the voters of this node's accepted value, or -1. */
int consensus_voter_index(const struct consensus *consensus, const struct voter_identity *voter);
bool consensus_is_me(const struct consensus *consensus, const struct voter_identity *voter);
bool consensus_suspects(const struct consensus *consensus, const struct voter_identity *voter);
void consensus_become(struct consensus *consensus, enum consensus_role role);
/* Becomes a follower that knows no leader. */
void consensus_step_down(struct consensus *consensus);
/* Steps down, into a higher term. */
void consensus_enter_term(struct consensus *consensus, uint64_t term);
void consensus_stop(struct consensus *consensus, enum consensus_effect_type why,
                    struct consensus_value *value);
void consensus_vote(struct consensus *consensus, const struct voter_identity *candidate);
void consensus_accept(struct consensus *consensus, struct consensus_value *value);
/* Records that `value` is committed. It must not be newer than this node's accepted value. */
void consensus_learn(struct consensus *consensus, struct consensus_value *value);

/* A message that shows this node's term and stamps. */
struct consensus_message consensus_message_of(const struct consensus *consensus,
                                              enum consensus_message_type type);
/* Both sending functions adopt the message. consensus_send_saved holds it back until all state that
 * it reveals is durable. */
void consensus_send_now(struct consensus *consensus, const struct node_id *receiver,
                        struct consensus_message message);
void consensus_send_saved(struct consensus *consensus, const struct node_id *receiver,
                          struct consensus_message message);
void consensus_send_committed(struct consensus *consensus, const struct node_id *receiver);
bool consensus_is_saved(const struct consensus *consensus);
/* How long the save under way has run, up to a limit. */
time_ms consensus_save_age_ms(const struct consensus *consensus);
void consensus_save_if_needed(struct consensus *consensus);
void consensus_on_save_ended(struct consensus *consensus, bool has_failed);

/* --- follower.c --- */

void follower_on_proposal(struct consensus *consensus, const struct consensus_message *message);
void follower_on_relay(struct consensus *consensus, const struct consensus_message *message);

/* --- leader.c --- */

void leader_begin(struct consensus *consensus);
void leader_found(struct consensus *consensus, struct consensus_value *value);
bool leader_has_proposed(const struct consensus *consensus); /* in the leader's current term */
enum proposal_verdict leader_judge(const struct consensus *consensus,
                                   const struct voter_config *config);
void leader_propose(struct consensus *consensus, struct bytes data,
                    const struct voter_config *config);
bool leader_hand_over(struct consensus *consensus, const struct voter_identity *preferred);
void leader_on_status(struct consensus *consensus, const struct consensus_message *message);
/* Makes this leader known to a voter that is unaware of it. Returns false if nothing was sent. */
bool leader_announce(struct consensus *consensus, const struct voter_identity *voter);
/* Runs at the end of every step. The leader commits, resends proposals or resigns, as needed. */
void leader_review(struct consensus *consensus);
time_ms leader_deadline(const struct consensus *consensus);

/* --- candidate.c --- */

void candidate_on_prevote(struct consensus *consensus, const struct consensus_message *message);
void candidate_on_vote(struct consensus *consensus, const struct consensus_message *message);
void candidate_on_grant(struct consensus *consensus, const struct consensus_message *message);
void candidate_on_handover(struct consensus *consensus, const struct consensus_message *message);
/* Call this after a successful save, before consensus_on_save_ended. */
void candidate_on_saved(struct consensus *consensus);
/* At the end of every step: starts, continues and wins elections. */
void candidate_review(struct consensus *consensus);

#endif
