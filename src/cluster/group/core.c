/* Embeds the consensus core in the cluster core: passes events to it, and turns its effects into
 * effects of the cluster core.
 *
 * Metadata that the consensus core accepts or commits are applied later in the same step
 * (switch_absorb), before any of its messages leaves the process. */
#include "cluster/group/internal.h"

#define WATCHES_PER_TIMEOUT 20

void known_value_fini(struct known_value *known)
{
    if (known->metadata != NULL) metadata_destroy(known->metadata);
    consensus_value_destroy(known->value);
    *known = (struct known_value){ 0 };
}

void known_value_learn(struct known_value *known, struct consensus_value *value)
{
    known_value_fini(known);
    if (value == NULL) return;
    known->value = consensus_value_share(value);
    enum err err = metadata_read(consensus_value_bytes(value), &known->metadata);
    ensure(!err); /* metadata are always validated before the consensus core gets them */
}

void core_create(struct cluster *cluster, struct consensus_store *store)
{
    struct group *group = cluster->group;
    ensure(group->core == NULL);
    ensure(store->me.store_id == group->store_id);
    struct consensus_options options = { .seed = prng_next(&cluster->prng) };
    group->core = consensus_create(&options, store, cluster->now_ms);
    group->began_ms = group->quorum_ms = cluster->now_ms;
    group->suspect_count = 0;
    group->is_stale = group->is_forked = false;
}

void core_create_empty(struct cluster *cluster)
{
    core_create(cluster, &(struct consensus_store){ .me = group_identity(cluster) });
}

void core_destroy(struct cluster *cluster)
{
    struct group *group = cluster->group;
    if (group->core != NULL) consensus_destroy(group->core);
    group->core = NULL;
    group->saves_unwanted = group->saves_running;
    group->config_id = (struct stamp){ 0 };
    known_value_fini(&group->accepted);
    known_value_fini(&group->committed);
    consensus_value_assign(&group->previous, NULL);
}

static void save(struct cluster *cluster, struct buffer *file)
{
    struct cluster_effect *effect = effects_add(cluster, CLUSTER_SAVE_METADATA);
    /* The metadata file is saved even if saving nodes.conf fails. */
    effect->needs_save = false;
    effect->file = *file;
    *file = (struct buffer){ 0 };
    cluster->group->saves_running++;
}

void core_save_last(struct cluster *cluster, struct consensus_value *value)
{
    ensure(cluster->group->core == NULL);
    struct buffer file = { 0 };
    if (value != NULL) {
        struct consensus_store store = { .me = group_identity(cluster),
                                         .term = value->stamp.term,
                                         .accepted = value,
                                         .committed = value };
        consensus_store_write(&store, &file);
    }
    save(cluster, &file);
    cluster->group->saves_unwanted++;
}

/* Whether a consensus message is obsolete because this node has since voted for a rescue: a restart
 * of consensus by the remaining members after most voters were lost (rescue.c). */
static bool is_superseded(const struct cluster *cluster, const struct consensus_message *message)
{
    if (IS_PLANTED(cluster, PLANT_HEARING_THE_GONE) && message->type == CONSENSUS_RELAY)
        return false;
    uint64_t number = message->value != NULL ? message->value->stamp.version : message->term;
    return number < cluster->group->rescue.promised;
}

static void send(struct cluster *cluster, const struct consensus_effect *effect)
{
    if (is_superseded(cluster, &effect->message)) return;
    struct buffer body = { 0 };
    consensus_message_write(&effect->message, &body);
    group_send(cluster, peers_find(cluster, &effect->receiver),
               &(struct group_message){ .type = GROUP_CONSENSUS, .body = buffer_bytes(&body) });
    buffer_fini(&body);
}

void core_perform(struct cluster *cluster, struct consensus_effects *effects)
{
    struct group *group = cluster->group;
    for (size_t i = 0; i < effects->count; i++) {
        struct consensus_effect *effect = &effects->items[i];
        switch (effect->type) {
        case CONSENSUS_SAVE: save(cluster, &effect->file); break;
        case CONSENSUS_SEND: send(cluster, effect); break;
        /* A commit needs no action here: switch_absorb later reads the committed metadata from the
         * consensus store. */
        case CONSENSUS_COMMITTED: break;
        case CONSENSUS_STORE_IS_STALE: group->is_stale = true; break;
        case CONSENSUS_FORKED:
            group->is_forked = true;
            cluster_emit(cluster, EVENT_METADATA_FORKED,
                         .count = (int64_t)effect->value->stamp.version);
            cluster_changed(cluster);
            break;
        }
    }
    consensus_effects_fini(effects);
}

void core_step(struct cluster *cluster, struct consensus_event event)
{
    struct consensus_effects effects = { 0 };
    event.now_ms = cluster->now_ms;
    consensus_step(cluster->group->core, &event, &effects);
    core_perform(cluster, &effects);
}

void core_hand_over(struct cluster *cluster, const struct voter_identity *preferred)
{
    struct group *group = cluster->group;
    /* Wait a tick before asking a voter again to take over as leader, because a second request
     * would restart that voter's election. */
    if (group->handed_ms != 0 && cluster->now_ms - group->handed_ms < TICK_MS) return;
    struct consensus_effects effects = { 0 };
    if (consensus_hand_over(group->core, preferred, cluster->now_ms, &effects))
        group->handed_ms = cluster->now_ms;
    core_perform(cluster, &effects);
}

bool core_is_of_group(const struct cluster *cluster, const struct consensus_value *value)
{
    struct metadata *metadata;
    if (value == NULL) return true;
    if (metadata_read(consensus_value_bytes(value), &metadata)) return false;
    bool is_mine = metadata->group.number == cluster->group->number;
    metadata_destroy(metadata);
    return is_mine;
}

static bool removes_me(const struct cluster *cluster, const struct consensus_value *value)
{
    const struct group *group = cluster->group;
    if (value == NULL || group->standing != STANDING_IN) return false;
    if (value->stamp.version <= MAX(group->applied_version, group_version(cluster))) return false;
    if (group_metadata(cluster) != NULL && !cluster->me->is_member) return false;
    struct metadata *metadata;
    if (metadata_read(consensus_value_bytes(value), &metadata)) return false;
    bool is_member = metadata_find_member(metadata, &cluster->me->id) != NULL;
    metadata_destroy(metadata);
    return !is_member;
}

/* Whether this node must ignore, for now, metadata that remove it from the cluster. A removed node
 * drops its slots and follows another primary, which erases its data. So it first sets a copy of
 * its data aside, and then fetches the metadata again. A replica that is connected to its primary
 * has no data of its own to keep. */
static bool awaits_setting_aside(struct cluster *cluster, const struct consensus_value *value)
{
    struct group *group = cluster->group;
    const struct cluster_facts *facts = &cluster->facts;
    bool may_have_own = facts->has_keys && !facts->link_is_up && !facts->is_in_full_sync;
    if ((cluster->positions.has_facts && !may_have_own) || !removes_me(cluster, value))
        return false;
    if (!cluster->positions.has_facts) return true;
    if (group->set_aside_awaited == 0) {
        group->set_aside_awaited = facts->set_aside_count + 1;
        effects_add(cluster, CLUSTER_SET_ASIDE)->needs_save = false;
    }
    if (facts->set_aside_count < group->set_aside_awaited) return true;
    group->set_aside_awaited = 0;
    return false;
}

void core_receive(struct cluster *cluster, const struct consensus_message *message)
{
    if (is_superseded(cluster, message) || !core_is_of_group(cluster, message->value)) return;
    if (awaits_setting_aside(cluster, message->value)) return;
    core_step(cluster, (struct consensus_event){ .type = CONSENSUS_RECEIVED, .message = message });
}

/* Tells the consensus core which voters are suspected to be down, if that set has changed. */
static void watch_voters(struct cluster *cluster, const struct voter_config *config)
{
    struct group *group = cluster->group;
    struct voter_identity suspects[VOTERS_MAX] = { 0 };
    unsigned count = 0;
    for (unsigned i = 0; i < config->count; i++) {
        struct peer *peer = peers_find(cluster, &config->voters[i].node);
        bool is_silent =
            group_peer_is_silent(cluster, group_find_voter(cluster, &config->voters[i]));
        if (is_silent) suspects[count++] = config->voters[i];
        if (peer == NULL || is_silent == (peer->group.silent_ms != 0)) continue;
        peer->group.silent_ms = is_silent ? cluster->now_ms : 0;
        group->is_survey_due = true;
    }
    if (count == group->suspect_count && memcmp(suspects, group->suspects, sizeof(suspects)) == 0)
        return;
    memcpy(group->suspects, suspects, sizeof(suspects));
    group->suspect_count = count;
    core_step(cluster, (struct consensus_event){ .type = CONSENSUS_SUSPECTS,
                                                 .suspects = suspects,
                                                 .suspect_count = count });
}

void core_review(struct cluster *cluster)
{
    struct group *group = cluster->group;
    if (group->accepted.value != NULL) {
        const struct voter_config *config = &group->accepted.value->config;
        watch_voters(cluster, config);
        time_ms period_ms = MIN(MAX(config->silence_ms / WATCHES_PER_TIMEOUT, 5u), 100u);
        group_review_at(cluster, cluster->now_ms + period_ms);
    }
    if (consensus_deadline(group->core) <= cluster->now_ms)
        core_step(cluster, (struct consensus_event){ .type = CONSENSUS_TIMEOUT });
}
