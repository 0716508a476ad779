/* Leases in consensus mode: voters grant them to a tenure, and the primary counts the grants.
 *
 * A voter grants a lease of one heartbeat timeout to the tenure in the metadata that it has
 * accepted. Once a majority has granted, the primary may serve for 0.8 of that time, counted from
 * when it asked; liveness/lease.c uses the same margin. Primary and voter each hash the group, the
 * voter configuration and the tenure into a token, and the voter grants only if the tokens are
 * equal. So a grant counts only for one tenure, and only if both agree on who the voters are.
 *
 * Heartbeats carry the token and renew the lease. While the lease is missing or about to end, the
 * primary also asks the voters' event loops, on the ordinary links. */
#include "cluster/group/recovery.h"

#define ASK_AGAIN_MS 10

uint64_t tenure_config_token(const struct cluster *cluster, const struct voter_config *config)
{
    uint64_t token = hash_integer(cluster->group->number);
    if (IS_PLANTED(cluster, PLANT_GRANT_ACROSS_CONFIGS)) return token;
    return hash_integer(hash_integer(token + config->id.term) + config->id.version);
}

/* Returns a hash that identifies the present tenure (period in office) of the shard's primary, or 0
 * if the metadata in `known` allow no lease grant to that primary. */
static uint64_t token_of(const struct cluster *cluster, const struct known_value *known,
                         const struct metadata_shard *shard)
{
    if (shard->state != SHARD_SERVING || group_has_ended(&known->metadata->group)) return 0;
    uint64_t token = tenure_config_token(cluster, &known->value->config);
    token = hash_integer(token + shard->primary.version);
    return hash_integer(token + shard->primary.incarnation) | 1;
}

/* --- the voter --- */

/* Updates the primaries to which this voter grants leases, from the metadata that it has just
 * accepted. The thread that answers heartbeats applies the change before the cluster core's step
 * ends (liveness/promise.c), and so before those metadata are even saved. */
void tenure_on_accepted(struct cluster *cluster)
{
    const struct known_value *accepted = &cluster->group->accepted;
    /* A primary that is also a voter grants a lease to itself. This call is made only for its side
     * effect of renewing that grant, which must happen before the newly accepted metadata change
     * which primaries get grants. */
    (void)tenure_lease_until_ms(cluster);
    PEERS_EACH(cluster, peer) peer->lease.tenure_token = 0;
    bool grants = accepted->value != NULL && !group_is_closed(cluster);
    for (size_t i = 0; grants && i < accepted->metadata->shard_count; i++) {
        const struct metadata_shard *shard = &accepted->metadata->shards[i];
        struct peer *primary = peers_find(cluster, &shard->primary.node);
        if (primary != NULL) primary->lease.tenure_token = token_of(cluster, accepted, shard);
    }
    lease_on_voters_changed(cluster);
}

static void answer(struct cluster *cluster, struct peer *asker, const struct group_message *ask)
{
    struct group_message grant = { .type = GROUP_LEASE_GRANT,
                                   .token = ask->token,
                                   .asked_ms = ask->asked_ms };
    if (promise_may_grant_tenure(asker) && asker->lease.tenure_token == ask->token) {
        tenure_watch_note_ask(asker, ask->asked_ms);
        grant.length_ms = cluster->group->accepted.value->config.silence_ms;
        asker->lease.promised_until_ms =
            MAX(asker->lease.promised_until_ms, cluster->now_ms + grant.length_ms);
    }
    group_send(cluster, asker, &grant);
}

/* --- the primary --- */

static void forget_grants(struct cluster *cluster)
{
    PEERS_EACH(cluster, peer) peer->lease.granted_until_ms = peer->group.lease_asked_ms = 0;
}

void tenure_on_committed(struct cluster *cluster)
{
    struct group *group = cluster->group;
    struct tenure_lease *lease = &group->lease;
    const struct metadata_shard *shard = group_is_started(cluster) ? group_my_shard(cluster) : NULL;
    uint64_t token = shard != NULL ? token_of(cluster, &group->committed, shard) : 0;
    if (shard == NULL || shard->primary.version != lease->version) {
        *lease = (struct tenure_lease){ .floor_ms = cluster->lease.floor_ms };
        if (shard != NULL) lease->version = shard->primary.version;
    }
    if (shard != NULL && lease->first_epoch == 0) lease->first_epoch = shard->config_epoch;
    if (token != lease->token) {
        lease->token = token;
        lease->token_ms = cluster->now_ms;
        forget_grants(cluster);
    }
    cluster->terms.tenure_token = group->standing == STANDING_IN ? token : 0;
    lease_on_voters_changed(cluster);
}

static void take_grant(struct cluster *cluster, struct peer *voter, time_ms asked_ms,
                       time_ms length_ms)
{
    if (asked_ms > cluster->now_ms || asked_ms < cluster->lease.floor_ms) return;
    voter->lease.round_trip_ms = cluster->now_ms - asked_ms;
    time_ms until_ms = asked_ms + MIN(length_ms, group_silence_ms(cluster)) * 8 / 10;
    if (length_ms == 0 || until_ms <= voter->lease.granted_until_ms) return;
    voter->lease.granted_until_ms = until_ms;
    lease_on_voters_changed(cluster);
}

void tenure_on_heartbeat(struct cluster *cluster, struct peer *peer, const struct heartbeat *answer)
{
    /* A lease is valid for one tenure of the primary and one set of voters, but a heartbeat's
     * answer names neither. So accept its lease only if the heartbeat was sent after the last
     * change of either. */
    if (answer->is_for_tenure && answer->asked_ms > cluster->group->lease.token_ms)
        take_grant(cluster, peer, answer->asked_ms, answer->tenure_ms);
}

void tenure_on_message(struct cluster *cluster, struct peer *sender,
                       const struct group_message *message)
{
    if (message->type == GROUP_LEASE_ASK) {
        answer(cluster, sender, message);
        return;
    }
    if (message->token != cluster->group->lease.token || message->token == 0) return;
    if (message->length_ms == 0) return;
    sender->group.lease_asked_ms = 0;
    take_grant(cluster, sender, message->asked_ms, message->length_ms);
    if (cluster->group->standing == STANDING_PREPARED) group_review_soon(cluster);
}

time_ms tenure_lease_until_ms(struct cluster *cluster)
{
    struct tenure_lease *lease = &cluster->group->lease;
    const struct voter_config *config = group_config(cluster);
    if (lease->floor_ms != cluster->lease.floor_ms) {
        /* The lease was voided, as after a suspension. Only the voters' later grants count. */
        lease->floor_ms = cluster->lease.floor_ms;
        lease->until_ms = 0;
        forget_grants(cluster);
    }
    if (lease->token == 0 || config == NULL) return lease->until_ms;
    bool grants_itself = cluster->me->lease.tenure_token == lease->token;
    if (grants_itself)
        cluster->me->lease.granted_until_ms =
            cluster->now_ms + (time_ms)config->silence_ms * 8 / 10;
    time_ms bounds[VOTERS_MAX];
    unsigned linked = 0;
    for (unsigned i = 0; i < config->count; i++) {
        const struct peer *voter = peers_find(cluster, &config->voters[i].node);
        bounds[i] = voter != NULL ? voter->lease.granted_until_ms : 0;
        linked += voter != NULL &&
                  (voter == cluster->me || voter->inbound != NULL || peer_is_connected(voter));
    }
    unsigned majority = voter_config_majority(config);
    lease->until_ms = MAX(lease->until_ms, lease_nth_latest_ms(bounds, config->count, majority));
    /* This primary has no lease unless it has bus links to a majority of the voters. A voter
     * without a link may conclude that the primary has crashed, and stop honouring the lease that
     * it has granted. */
    if (linked < majority) return 0;
    return config->count == 1 && grants_itself ? TIME_NEVER : lease->until_ms;
}

/* Asks a voter to renew this primary's lease. If the voter has not answered, it is asked again only
 * after some other message has come from it. Otherwise a primary that can send but not receive
 * would make the voters extend its lease for ever, and could never be replaced. */
static void ask(struct cluster *cluster, struct peer *voter)
{
    if (voter == NULL || voter == cluster->me) return;
    time_ms asked_ms = voter->group.lease_asked_ms;
    if (asked_ms != 0 && voter->data_received_ms < asked_ms) return;
    voter->group.lease_asked_ms = cluster->now_ms;
    group_send(cluster, voter,
               &(struct group_message){ .type = GROUP_LEASE_ASK,
                                        .token = cluster->group->lease.token,
                                        .asked_ms = cluster->now_ms });
}

void tenure_review(struct cluster *cluster)
{
    struct tenure_lease *lease = &cluster->group->lease;
    if (lease->token == 0 || !peer_is_owner(cluster->me)) return;
    time_ms until_ms = tenure_lease_until_ms(cluster);
    if (until_ms == TIME_NEVER) return;
    /* Ask the voters to renew the lease only when it is about to expire. While heartbeats are
     * answered, it always has more than half a heartbeat timeout left. */
    time_ms late_ms = until_ms - group_silence_ms(cluster) * 4 / 10;
    if (cluster->now_ms < late_ms) {
        lease->pause_ms = 0;
        group_review_at(cluster, late_ms);
        return;
    }
    if (lease->pause_ms == 0 || cluster->now_ms >= lease->ask_ms) {
        const struct voter_config *config = group_config(cluster);
        for (unsigned i = 0; i < config->count; i++)
            ask(cluster, peers_find(cluster, &config->voters[i].node));
        lease->pause_ms = MIN(MAX(2 * lease->pause_ms, ASK_AGAIN_MS), TICK_MS);
        lease->ask_ms = cluster->now_ms + lease->pause_ms;
    }
    group_review_at(cluster, lease->ask_ms);
}
