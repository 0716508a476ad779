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
    /* Changes of the consensus state (term, vote or value) are numbered. The message is sent once
     * the change with this number is on disk. */
    uint64_t change;
};

#define UNSENT_MAX (4 * VOTERS_MAX)

/* The progress of saving the consensus state. Each change of the term, the vote or the accepted
 * value gets a number, so that a message can wait until that change is on disk. */
struct saving {
    uint64_t last_change;
    uint64_t saving_change; /* the number of the last change that the running save includes */
    uint64_t saved_change;
    /* The sequence number of the last change to the metadata file that recorded a vote. */
    uint64_t vote_change;
    /* The stamp (term and version) of the accepted consensus value that is being saved now. */
    struct stamp saving_stamp;
    struct stamp saved_stamp;
    bool is_needed; /* the consensus state has unsaved changes, if only a new commit */
    /* When the running save began, or the first of a series of failed saves. TIME_NEVER: no save
     * runs or has to be repeated. */
    time_ms began_ms;
    bool is_running;
    time_ms retry_ms; /* the earliest time at which the next save of the metadata may begin */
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
    /* Owned; NULL: none. Proposed metadata that need no other voter's acknowledgement. Saving them
     * on this node commits them, and no other node may see them before that. */
    struct consensus_value *commits_when_saved;

    enum consensus_role role;
    struct voter_identity leader; /* the leader of the current term; unset if none is known */
    struct voter_identity suspects[VOTERS_MAX];
    unsigned suspect_count;

    /* The following fields track elections. */
    /* When this node next tries to be elected; TIME_NEVER while it trusts the leader. */
    time_ms election_ms;
    unsigned attempts; /* this node's attempts to be elected since it last trusted a leader */
    /* The pre-votes won in this election attempt, as one bit for each voter in the metadata that
     * this node has last accepted. */
    unsigned prevotes;
    /* The votes won in this term: a bit for each voter listed in the metadata that this node last
     * accepted. */
    unsigned votes;

    /* Only the leader uses the following fields. */
    /* What each voter has accepted and committed, in the order in which the accepted metadata list
     * the voters. */
    struct voter_progress progress[VOTERS_MAX];
    /* When the leader sends its proposal again; TIME_NEVER if no answer is outstanding. */
    time_ms resend_ms;
    /* Since when this leader has not heard a majority of the voters; TIME_NEVER if it hears one, or
     * there are at most two voters. */
    time_ms minority_ms;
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
/* Adopts the higher term `term`, and becomes a follower. */
void consensus_enter_term(struct consensus *consensus, uint64_t term);
void consensus_stop(struct consensus *consensus, enum consensus_effect_type why,
                    struct consensus_value *value);
void consensus_vote(struct consensus *consensus, const struct voter_identity *candidate);
void consensus_accept(struct consensus *consensus, struct consensus_value *value);
/* Records that `value`, a version of the metadata, is committed. It must not be newer than the last
 * version that this node has accepted. */
void consensus_learn(struct consensus *consensus, struct consensus_value *value);

/* Returns a message with this node's term, and the stamps (term and version) of the metadata that
 * it has last accepted and committed. */
struct consensus_message consensus_message_of(const struct consensus *consensus,
                                              enum consensus_message_type type);
/* consensus_send_now and consensus_send_saved take ownership of the message. The latter delays it
 * until all consensus state that it reveals is on disk. */
void consensus_send_now(struct consensus *consensus, const struct node_id *receiver,
                        struct consensus_message message);
void consensus_send_saved(struct consensus *consensus, const struct node_id *receiver,
                          struct consensus_message message);
void consensus_send_committed(struct consensus *consensus, const struct node_id *receiver);
bool consensus_is_saved(const struct consensus *consensus);
/* Returns how long the current save of the metadata file has run. The result is capped. */
time_ms consensus_save_age_ms(const struct consensus *consensus);
void consensus_save_if_needed(struct consensus *consensus);
void consensus_on_save_ended(struct consensus *consensus, bool has_failed);

/* --- follower.c --- */

void follower_on_proposal(struct consensus *consensus, const struct consensus_message *message);
void follower_on_relay(struct consensus *consensus, const struct consensus_message *message);

/* --- leader.c --- */

void leader_begin(struct consensus *consensus);
void leader_found(struct consensus *consensus, struct consensus_value *value);
/* Whether the leader has made a proposal in its current term. */
bool leader_has_proposed(const struct consensus *consensus);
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
/* Tells a voter that takes this node for the leader that it leads no more. */
void candidate_on_status(struct consensus *consensus, const struct consensus_message *message);
void candidate_on_vote(struct consensus *consensus, const struct consensus_message *message);
void candidate_on_grant(struct consensus *consensus, const struct consensus_message *message);
void candidate_on_handover(struct consensus *consensus, const struct consensus_message *message);
/* Call this after a successful save, before consensus_on_save_ended. */
void candidate_on_saved(struct consensus *consensus);
/* Starts or continues this node's election as leader, and checks whether it has won. Runs at the
 * end of every step of the consensus core. */
void candidate_review(struct consensus *consensus);

#endif
