/* The consensus core's Raft role and persistent state. No answer to another node may report state
 * that is not on disk yet.
 *
 * A node that reported a vote or an accepted proposal and then lost it in a crash could count
 * towards two conflicting majorities. Saves run in the background, so such messages wait here for
 * their save. */
#include "base/memory.h"
#include "cluster/consensus/internal.h"

#define SAVE_RETRY_MS 100
/* The cap on a save's measured duration, from which the duration of later saves is estimated. A
 * save that took longer has hung, which says nothing about the next one. */
#define SAVE_AGE_MAX_MS 10000

/* --- effects --- */

static struct consensus_effect *add_effect(struct consensus *consensus,
                                           enum consensus_effect_type type)
{
    struct consensus_effects *effects = consensus->effects;
    ensure(effects != NULL);
    if (effects->count == effects->capacity) {
        effects->capacity = MAX(2 * effects->capacity, (size_t)VOTERS_MAX);
        effects->items =
            memory_realloc(effects->items, effects->capacity * sizeof(*effects->items));
    }
    effects->items[effects->count] = (struct consensus_effect){ .type = type };
    return &effects->items[effects->count++];
}

void consensus_effects_clear(struct consensus_effects *effects)
{
    for (size_t i = 0; i < effects->count; i++) {
        buffer_fini(&effects->items[i].file);
        consensus_message_fini(&effects->items[i].message);
        consensus_value_destroy(effects->items[i].value);
    }
    effects->count = 0;
}

void consensus_effects_fini(struct consensus_effects *effects)
{
    consensus_effects_clear(effects);
    memory_free(effects->items);
    *effects = (struct consensus_effects){ 0 };
}

/* --- voters and roles --- */

int consensus_voter_index(const struct consensus *consensus, const struct voter_identity *voter)
{
    if (consensus->store.accepted == NULL) return -1;
    return voter_config_find(accepted_config(consensus), voter);
}

bool consensus_is_me(const struct consensus *consensus, const struct voter_identity *voter)
{
    return voter_identity_equal(&consensus->store.me, voter);
}

bool consensus_suspects(const struct consensus *consensus, const struct voter_identity *voter)
{
    for (unsigned i = 0; i < consensus->suspect_count; i++)
        if (voter_identity_equal(&consensus->suspects[i], voter))
            return !consensus_is_me(consensus, voter);
    return false;
}

#define FROM_ANY (1u << ROLE_FOLLOWER | 1u << ROLE_STOPPED)

static const unsigned role_may_become[ROLE_COUNT] = {
    /* A follower becomes the leader without an election when it founds a group. */
    [ROLE_FOLLOWER] = FROM_ANY | 1u << ROLE_PRECANDIDATE | 1u << ROLE_LEADER,
    [ROLE_PRECANDIDATE] = FROM_ANY | 1u << ROLE_PRECANDIDATE | 1u << ROLE_CANDIDATE,
    [ROLE_CANDIDATE] = FROM_ANY | 1u << ROLE_LEADER,
    [ROLE_LEADER] = FROM_ANY,
    [ROLE_STOPPED] = 0,
};

void consensus_become(struct consensus *consensus, enum consensus_role role)
{
    ensure(role_may_become[consensus->role] & 1u << role);
    consensus->role = role;
    consensus->prevotes = consensus->votes = 0;
    consensus->election_ms = TIME_NEVER;
}

void consensus_step_down(struct consensus *consensus)
{
    consensus_become(consensus, ROLE_FOLLOWER);
    consensus->leader = (struct voter_identity){ 0 };
}

void consensus_stop(struct consensus *consensus, enum consensus_effect_type why,
                    struct consensus_value *value)
{
    consensus_step_down(consensus);
    consensus_become(consensus, ROLE_STOPPED);
    add_effect(consensus, why)->value = consensus_value_share(value);
}

/* --- the store --- */

static void note_change(struct consensus *consensus)
{
    consensus->saving.last_change++;
    consensus->saving.is_needed = true;
}

void consensus_enter_term(struct consensus *consensus, uint64_t term)
{
    ensure(term > consensus->store.term);
    consensus_step_down(consensus);
    consensus->store.term = term;
    consensus->store.vote = (struct voter_identity){ 0 };
    note_change(consensus);
}

void consensus_vote(struct consensus *consensus, const struct voter_identity *candidate)
{
    ensure(consensus->store.vote.store_id == 0);
    consensus->store.vote = *candidate;
    note_change(consensus);
    consensus->saving.vote_change = consensus->saving.last_change;
}

void consensus_accept(struct consensus *consensus, struct consensus_value *value)
{
    ensure(stamp_compare(value->stamp, consensus_value_stamp(consensus->store.accepted)) > 0);
    ensure(value->stamp.term <= consensus->store.term);
    consensus_value_assign(&consensus->store.accepted, value);
    note_change(consensus);
}

void consensus_learn(struct consensus *consensus, struct consensus_value *value)
{
    struct consensus_store *store = &consensus->store;
    ensure(stamp_compare(value->stamp, consensus_value_stamp(store->accepted)) <= 0);
    if (stamp_compare(value->stamp, consensus_value_stamp(store->committed)) <= 0) return;
    consensus_value_assign(&store->committed, value);
    /* Ask for the newly committed value to be saved. Outgoing messages need not wait for this
     * save. */
    consensus->saving.is_needed = true;
    add_effect(consensus, CONSENSUS_COMMITTED)->value = consensus_value_share(value);
}

/* --- sending and saving --- */

struct consensus_message consensus_message_of(const struct consensus *consensus,
                                              enum consensus_message_type type)
{
    const struct consensus_store *store = &consensus->store;
    return (struct consensus_message){ .type = type,
                                       .sender = store->me,
                                       .term = store->term,
                                       .accepted = consensus_value_stamp(store->accepted),
                                       .committed = consensus_value_stamp(store->committed) };
}

void consensus_send_now(struct consensus *consensus, const struct node_id *receiver,
                        struct consensus_message message)
{
    struct consensus_effect *effect = add_effect(consensus, CONSENSUS_SEND);
    effect->receiver = *receiver;
    effect->message = message;
}

bool consensus_is_saved(const struct consensus *consensus)
{
    ensure(consensus->saving.saved_change <= consensus->saving.last_change);
    return consensus->saving.saved_change == consensus->saving.last_change;
}

void consensus_send_saved(struct consensus *consensus, const struct node_id *receiver,
                          struct consensus_message message)
{
    struct saving *saving = &consensus->saving;
    ensure(message.value == NULL);
    if (consensus_is_saved(consensus) || CONSENSUS_HAS_PLANT(consensus, ANSWER_BEFORE_SAVE)) {
        consensus_send_now(consensus, receiver, message);
        return;
    }
    /* Messages are queued until the consensus state is saved. If the queue is full because the disk
     * hangs, drop the oldest. That is safe, since the network may drop messages too. */
    if (saving->unsent_count == UNSENT_MAX)
        memmove(saving->unsent, saving->unsent + 1,
                --saving->unsent_count * sizeof(*saving->unsent));
    saving->unsent[saving->unsent_count++] =
        (struct unsent_message){ *receiver, message, saving->last_change };
}

void consensus_send_committed(struct consensus *consensus, const struct node_id *receiver)
{
    struct consensus_store *store = &consensus->store;
    if (store->committed == NULL) return;
    consensus_send_now(
        consensus, receiver,
        (struct consensus_message){ .type = CONSENSUS_RELAY,
                                    .sender = store->me,
                                    .value = consensus_value_share(store->committed) });
}

void consensus_save_if_needed(struct consensus *consensus)
{
    struct saving *saving = &consensus->saving;
    if (!saving->is_needed || saving->is_running || consensus->now_ms < saving->retry_ms) return;
    /* A proposal whose commit needs no other voter is saved as already committed. That matters if
     * the proposal names other voters: after a restart this node could not get it committed, and
     * those voters would never hear of it. */
    struct consensus_store saved = consensus->store;
    struct stamp committed = consensus_value_stamp(saved.committed);
    if (stamp_compare(consensus_value_stamp(consensus->commits_when_saved), committed) > 0)
        saved.committed = consensus->commits_when_saved;
    consensus_store_write(&saved, &add_effect(consensus, CONSENSUS_SAVE)->file);
    saving->is_needed = false;
    saving->is_running = true;
    saving->began_ms = MIN(saving->began_ms, consensus->now_ms);
    saving->saving_change = saving->last_change;
    saving->saving_stamp = consensus_value_stamp(saved.accepted);
}

time_ms consensus_save_age_ms(const struct consensus *consensus)
{
    const struct saving *saving = &consensus->saving;
    ensure(saving->began_ms != TIME_NEVER);
    return MIN(consensus->now_ms - MAX(saving->began_ms, saving->retry_ms), SAVE_AGE_MAX_MS);
}

void consensus_on_save_ended(struct consensus *consensus, bool has_failed)
{
    struct saving *saving = &consensus->saving;
    ensure(saving->is_running);
    saving->is_running = false;
    if (has_failed) {
        saving->is_needed = true;
        saving->retry_ms = consensus->now_ms + SAVE_RETRY_MS;
        return;
    }
    saving->takes_ms = MAX(consensus_save_age_ms(consensus), saving->takes_ms * 3 / 4);
    saving->began_ms = TIME_NEVER;
    saving->saved_change = saving->saving_change;
    saving->saved_stamp = saving->saving_stamp;
    unsigned kept = 0;
    for (unsigned i = 0; i < saving->unsent_count; i++) {
        const struct unsent_message *unsent = &saving->unsent[i];
        if (unsent->change <= saving->saved_change)
            consensus_send_now(consensus, &unsent->receiver, unsent->message);
        else
            saving->unsent[kept++] = *unsent;
    }
    saving->unsent_count = kept;
}
