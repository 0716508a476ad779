/* A node whose last process has crashed while it loaded its files, as under a memory limit.
 *
 * A shard waits without a bound for a node that loads, and a supervisor that restarts it would make
 * that wait endless. So nodes.conf has a mark, `eir-loading yes`, until the load has finished or
 * the node is stopped. A process that finds the mark says so in its status, and counts as absent
 * until it has loaded. It still votes. */
#include "cluster/group/recovery.h"
#include "cluster/liveness/rules.h"

bool crashed_load_is_mine(const struct cluster *cluster)
{
    return cluster->group->load_mark == LOAD_MARK_FOUND && !cluster->positions.has_facts &&
           !IS_PLANTED(cluster, PLANT_CRASHING_LOAD_AWAITED);
}

static void review_mark(struct cluster *cluster)
{
    struct group *group = cluster->group;
    bool is_loading = !cluster->positions.has_facts && !cluster->facts.is_offloaded;
    if (is_loading == (group->load_mark != LOAD_MARK_NONE)) return;
    group->load_mark = is_loading ? LOAD_MARK_SET : LOAD_MARK_NONE;
    cluster_save_later(cluster);
}

static void set_crashed(struct cluster *cluster, struct peer *peer, bool has_crashed)
{
    if (has_crashed == (peer->crashed_load_ms != 0)) return;
    peer->crashed_load_ms = has_crashed ? cluster->now_ms : 0;
    if (has_crashed) cluster_emit(cluster, EVENT_LOAD_HAS_CRASHED, .node = event_peer(peer));
    /* A peer's PONGs do not count as signs of life while it reports that it crashed during loading.
     * When it stops reporting that, ping it soon to get a PONG that counts. */
    if (!has_crashed) peer_ping_soon(cluster, peer);
}

void crashed_load_on_status(struct cluster *cluster, struct peer *sender)
{
    set_crashed(cluster, sender, group_peer_says(cluster, sender, GROUP_HAS_CRASHED_LOAD));
}

/* Marks a primary as failed if its last process crashed while loading its data, and the new one is
 * still loading after the node timeout, which any primary gets to return. Every node that hears the
 * primary does this by itself: the primary still answers, so no voter would suspect it, and it may
 * be the sole voter. */
static void review_primary(struct cluster *cluster, struct peer *primary)
{
    const struct metadata *metadata = group_metadata(cluster);
    const struct metadata_shard *shard =
        metadata != NULL ? metadata_shard_of(metadata, &primary->id) : NULL;
    if (shard == NULL || primary->group.status_ms == 0) return;
    /* If the metadata name the primary's current process, that process has finished loading its
     * data. Its status message that says so is only delayed. */
    if (shard->primary.incarnation == primary->incarnation) set_crashed(cluster, primary, false);
    if (primary->crashed_load_ms == 0 || group_peer_is_silent(cluster, primary)) return;
    time_ms due_ms = primary->crashed_load_ms + cluster->options.node_timeout_ms;
    if (cluster->now_ms >= due_ms)
        failure_declare(cluster, primary);
    else
        group_review_at(cluster, due_ms);
}

/* A voter that keeps crashing while it loads its data may never run for a whole node timeout, yet a
 * quorum may need its failure report. So it suspects a primary after only a heartbeat timeout
 * without an answer, if another voter has reported that primary. */
static void second_reports(struct cluster *cluster)
{
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || !peer_is_owner(peer) || !peer_is_healthy(peer)) continue;
        if (peer->answered_ms != 0 || peer->ping_sent_ms == 0) continue;
        bool is_silent = cluster->now_ms - peer->ping_sent_ms > group_silence_ms(cluster);
        if (is_silent && reports_count(cluster, peer) > 0) failure_suspect(cluster, peer);
    }
    group_review_at(cluster, cluster->now_ms + TICK_MS);
}

void crashed_load_review(struct cluster *cluster)
{
    review_mark(cluster);
    if (crashed_load_is_mine(cluster) && peer_is_voter(cluster->me)) second_reports(cluster);
    PEERS_EACH(cluster, peer)
    if (peer->crashed_load_ms != 0 && peer_is_owner(peer)) review_primary(cluster, peer);
}

void group_write_loading(const struct cluster *cluster, struct buffer *into)
{
    const struct group *group = cluster->group;
    if (group->load_mark != LOAD_MARK_NONE && group->standing == STANDING_IN && !group->has_exited)
        buffer_append_text(into, "yes");
}

bool group_read_loading(struct cluster *cluster, struct bytes text)
{
    cluster->group->load_mark = LOAD_MARK_FOUND;
    return bytes_equal(text, BYTES("yes"));
}
