/* Decides what a replica saves before a full sync, by finding where its history and its primary's
 * have forked. Each of the two knows its present replication id and the one before. */
#include "repl/rollback.h"

#include "base/ensure.h"

static const struct rollback_fork unknown = { .offset = -1, .db = BACKLOG_DB_UNKNOWN };

int64_t rollback_shared_offset(const char *wanted_id, const char *id, const char *former_id,
                               int64_t former_end)
{
    if (memcmp(wanted_id, id, REPL_ID_SIZE) == 0) return INT64_MAX;
    return former_end > 0 && memcmp(wanted_id, former_id, REPL_ID_SIZE) == 0 ? former_end - 1 : -1;
}

/* Where the primary, or else the shard by its record of a loss, has left the history `id`. */
static struct rollback_fork end_in_shard(const struct rollback_facts *facts, const char *id)
{
    const struct lineage *primary = facts->primary;
    int64_t end = rollback_shared_offset(id, primary->id, primary->former_id, primary->former_end);
    if (end == INT64_MAX) return (struct rollback_fork){ primary->offset, BACKLOG_DB_UNKNOWN };
    if (end >= 0) return (struct rollback_fork){ end, primary->former_db };
    if (facts->record_id == NULL || memcmp(id, facts->record_id, REPL_ID_SIZE) != 0) return unknown;
    return (struct rollback_fork){ facts->record_offset, BACKLOG_DB_UNKNOWN };
}

static struct rollback_fork find_fork(const struct rollback_facts *facts)
{
    const struct lineage *own = facts->own;
    struct rollback_fork fork = end_in_shard(facts, own->id);
    if (fork.offset >= 0 || own->former_end <= 0) return fork;
    fork = end_in_shard(facts, own->former_id);
    /* A replica that has skipped a write has a new id, but its bytes are still the old id's. */
    if (fork.offset < own->former_end || backlog_id_has_diverged(own->id)) return fork;
    return (struct rollback_fork){ own->former_end - 1, own->former_db };
}

/* Offsets go on growing when the id changes. So even a node of an unknown history has certainly
 * more than its shard if it is beyond the offset at which the primary began to write. */
static int64_t latest_possible_fork(const struct rollback_facts *facts)
{
    const struct lineage *primary = facts->primary;
    /* The node has followed this very primary, and has lost the id with a part of its AOF. */
    bool has_followed = data_epoch_is_known(&primary->epoch) &&
                        data_epoch_equal(&facts->own->epoch, &primary->epoch);
    return primary->former_end > 0 && !has_followed ? primary->former_end - 1 : primary->offset;
}

static bool is_of_other_shard(const struct rollback_facts *facts)
{
    const char *own = facts->own->epoch.shard_id, *primary = facts->primary->epoch.shard_id;
    return own[0] != 0 && primary[0] != 0 &&
           memcmp(own, primary, sizeof(facts->own->epoch.shard_id)) != 0;
}

struct rollback rollback_decide(const struct rollback_facts *facts)
{
    ensure(facts->acknowledged_offset <= facts->written_offset);
    struct rollback rollback = { .file = ROLLBACK_NOTHING, .fork = find_fork(facts) };
    bool is_known = rollback.fork.offset >= 0;
    int64_t kept_offset = is_known ? rollback.fork.offset : latest_possible_fork(facts);
    bool is_ahead = facts->written_offset > kept_offset;
    if (facts->is_copy && !facts->is_given_up) return rollback;
    /* An old snapshot from before the point where the shard went on has none of the lost writes. It
     * would only use up the limit of files. */
    bool is_outdated = facts->has_loaded_less && facts->written_offset <= facts->record_offset;
    if (is_known && is_ahead)
        rollback.file = ROLLBACK_COMMANDS;
    else if (is_known || !facts->has_data)
        return rollback;
    else if ((facts->is_given_up && !is_outdated) || (is_ahead && !is_of_other_shard(facts)))
        rollback.file = ROLLBACK_SNAPSHOT;
    else
        return rollback;

    if (facts->accepts_loss) rollback.file = ROLLBACK_ACCEPTED;
    rollback.needs_record =
        !facts->accepts_loss && !facts->is_given_up && facts->acknowledged_offset > kept_offset;
    return rollback;
}
