/* Decides whether a standby's shard follows, or keeps its copy. */
#include "repl/pair_copy.h"

#include "base/ensure.h"
#include "repl/rollback.h"

/* The clocks of two nodes of the active cluster are taken to agree within this time. */
#define CLOCKS_AGREE_MS 60000

/* The mark changes in two other ways, neither of which is a decision against the copy. A switch
 * gives a new one to the cluster that has taken over. And a cluster that is started from old disks
 * resumes with an old one, in the same generation. Generation 1 has only one mark, so another one
 * there is from an earlier pair. */
bool copy_is_overruled(const struct pair_heartbeat *heartbeat, uint64_t mark, uint64_t generation)
{
    if (heartbeat->mark == mark) return false;
    if (heartbeat->yield != 0 && heartbeat->yield + 1 == generation) return false;
    return heartbeat->generation != generation || generation == 1;
}

/* The digest changes with a loss in any shard, so the time must fit too. Until the first heartbeat
 * after a switch, the copy has the digest of its own cluster, which tells nothing. */
static bool has_new_loss(const struct pair_heartbeat *copy, const struct pair_heartbeat *active)
{
    if (active->loss_ms == 0 || active->losses == copy->losses) return false;
    if (copy->yield != 0 && copy->mark != active->mark) return false;
    if (active->loss_ms == PAIR_LOSS_UNDATED) return true;
    return active->loss_ms != copy->loss_ms && active->loss_ms + CLOCKS_AGREE_MS > copy->wall_ms;
}

/* The active shard's history has left that of the copy before the copy's last write. */
static enum copy_verdict judge_fork(const struct standby_copy *facts)
{
    const struct active_data *active = facts->active;
    ensure(facts->written_offset >= active->former_end);
    if (active->origin == DATA_FROM_FILES) return COPY_OLDER_FILES;
    if (facts->settled_offset >= active->former_end) return COPY_LONG_GAP;
    /* A replica that takes over records a loss if it knows of any byte that it lacks. So there a
     * record does not show that more than the last moments are missing. */
    if (active->origin == DATA_FROM_STREAM) return COPY_LAST_MOMENTS;
    return has_new_loss(&facts->own->heartbeat, &active->heartbeat) ? COPY_LOSS_RECORDED
                                                                    : COPY_LAST_MOMENTS;
}

/* Whether the active shard has taken its present id after the copy was made, and yet at a lower
 * offset. That shows a loss after any number of failovers and restarts, unless the shard has first
 * written as much again. */
static bool has_later_id_at_lower_offset(const struct standby_copy *facts)
{
    const struct active_data *active = facts->active;
    int64_t offset = facts->settled_offset != 0 ? facts->settled_offset : facts->written_offset;
    return active->id_wall_ms > facts->own->heartbeat.wall_ms && active->former_end >= 0 &&
           active->former_end <= offset;
}

/* The active shard does not know the copy's replication id. It has lost it with its data, or has
 * changed its own twice, or the standby has taken one to move slots. */
static enum copy_verdict judge_other_history(const struct standby_copy *facts)
{
    const struct active_data *active = facts->active;
    bool has_restarted = active->origin >= DATA_FROM_WHOLE_AOF;
    /* A shard's offsets go on growing under a new id, but those of other shards tell nothing. */
    bool has_same_slots = facts->own->heartbeat.slots == active->heartbeat.slots;
    if (has_restarted && has_same_slots && active->loaded_offset < facts->written_offset)
        return COPY_OLDER_FILES;
    if (has_same_slots && has_later_id_at_lower_offset(facts)) return COPY_LONG_GAP;
    if (has_new_loss(&facts->own->heartbeat, &active->heartbeat)) return COPY_LOSS_RECORDED;
    /* A cluster that was started from old disks has an old mark, and may have other slots too. */
    bool has_same_mark = facts->own->heartbeat.mark == facts->mark;
    return has_restarted || has_same_slots || !has_same_mark ? COPY_INCOMPARABLE : COPY_RESHAPED;
}

enum copy_verdict copy_decide(const struct standby_copy *facts)
{
    const struct lineage *own = facts->own;
    const struct active_data *active = facts->active;
    ensure(facts->written_offset <= own->offset);

    if (!facts->has_data) return COPY_EMPTY;
    /* This comes first, so that a stop ends when the active shard has found its newest files. */
    int64_t shared_offset =
        rollback_shared_offset(own->id, active->id, active->former_id, active->former_end);
    if (facts->written_offset <= shared_offset) return COPY_CONTAINED;
    bool has_forked = shared_offset >= 0;
    if (copy_is_overruled(&own->heartbeat, facts->mark, facts->generation)) return COPY_OVERRULED;
    /* Failovers and slot moves at either site destroy the evidence, so the verdict stands. */
    enum copy_verdict verdict = own->heartbeat.is_kept ? COPY_STILL_KEPT
                                : has_forked           ? judge_fork(facts)
                                                       : judge_other_history(facts);
    return copy_is_kept(verdict) && facts->accepts_loss ? COPY_LOSS_ACCEPTED : verdict;
}

const char *copy_why_kept(enum copy_verdict verdict)
{
    static const char *const texts[] = {
        [COPY_OLDER_FILES] = "the active shard has started from older files, or with no data",
        [COPY_LOSS_RECORDED] = "the active cluster has recorded a loss of data in these slots",
        [COPY_LONG_GAP] = "the active shard has lost more than its last moments",
        [COPY_STILL_KEPT] = "the active shard has lost data",
    };
    ensure(copy_is_kept(verdict) && verdict < COUNT_OF(texts));
    return texts[verdict];
}
