/* Epochs: whose word about slots is newer. They only ever grow. */
#include "cluster/state/rules.h"

uint64_t epochs_highest(const struct cluster *cluster)
{
    uint64_t highest = cluster->current_epoch;
    PEERS_EACH(cluster, peer) if (peer->config_epoch > highest) highest = peer->config_epoch;
    ensure(highest >= cluster->me->config_epoch);
    return highest;
}

void epochs_adopt(struct cluster *cluster)
{
    ensure(cluster->current_epoch > cluster->me->config_epoch);
    cluster->me->config_epoch = cluster->current_epoch;
    cluster_save_first(cluster);
    cluster_changed(cluster);
    cluster_emit(cluster, EVENT_EPOCH_RAISED_ALONE, .epoch = cluster->current_epoch);
}

bool epochs_bump(struct cluster *cluster)
{
    uint64_t highest = epochs_highest(cluster);
    struct peer *me = cluster->me;
    if (me->config_epoch != 0 && me->config_epoch == highest) return false;
    ensure(highest < UINT64_MAX);
    cluster->current_epoch = highest + 1;
    epochs_adopt(cluster);
    return true;
}

bool epochs_is_claim_ignored(const struct cluster *cluster, const struct cluster_message *message)
{
    if (cluster->mode->follows_claims || !node_id_is_none(&message->primary_id)) return false;
    return !slot_set_is_empty(slot_map_set(message->slots));
}

void epochs_on_header(struct cluster *cluster, struct peer *sender,
                      const struct cluster_message *message)
{
    ensure(sender != cluster->me);
    if (message->current_epoch > cluster->current_epoch) {
        cluster->current_epoch = message->current_epoch;
        cluster_save_later(cluster);
    }
    if (sender->is_member) return;
    bool is_ignored = epochs_is_claim_ignored(cluster, message);
    COVERAGE_MARK("epoch-of-ignored-claim",
                  is_ignored && cluster->mode->kind == MODE_PREPARING && peer_is_replica(sender));
    sender->claimed_epoch = is_ignored ? message->config_epoch : 0;
    if (is_ignored) return;
    /* A replica shows its primary's epoch: its own stays what it was. */
    if (message->config_epoch <= sender->config_epoch) return;
    /* A primary's epoch is taken only with its slots. A replica that knew the one without the other
     * would look current to voters, and be elected without slots that its primary has gained. */
    bool has_claim = message->type == MESSAGE_PING || message->type == MESSAGE_PONG ||
                     message->type == MESSAGE_MEET;
    if (!has_claim && peer_is_primary(sender) && !IS_CLASSIC(cluster)) return;
    sender->config_epoch = message->config_epoch;
    if (cluster->current_epoch < message->config_epoch)
        cluster->current_epoch = message->config_epoch;
    cluster_save_later(cluster);
    cluster_changed(cluster);
}

bool epochs_can_be_voted(const struct cluster *cluster)
{
    if (IS_CLASSIC(cluster)) return false;
    if (!cluster->mode->has_classic_voters) return true;
    unsigned able = 0;
    VOTERS_EACH(cluster, peer)
    {
        /* One that has not spoken in this run is waited for. */
        able += peer->is_eir || peer->answered_ms == 0;
    }
    ensure(able <= cluster->size);
    return able >= cluster_quorum(cluster);
}
