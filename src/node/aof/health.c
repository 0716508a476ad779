/* AOF health: how far the disk is behind, and whether it is failing. Both are derived from the
 * writer's last status and the jobs in progress, so a failure ends by itself when the disk
 * recovers. */
#include "base/log.h"
#include "node/aof/jobs.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include <stdio.h>

/* ---- the queue ---------------------------------------------------------------------------- */

bool aof_is_writer_busy(const struct aof *aof)
{
    return aof->jobs > aof->postponed;
}

uint64_t aof_queued(const struct node *node)
{
    const struct aof *aof = node->aof;
    return aof->status.queued + aof->out_bytes +
           (aof->recorder.batch ? aof->recorder.batch->size : 0);
}

uint64_t aof_unwritten(const struct node *node)
{
    return aof_queued(node) - (node->aof->status.err ? 0 : node->aof->status.queued);
}

time_ms aof_oldest_age_ms(const struct node *node)
{
    const struct aof *aof = node->aof;
    time_ms oldest_ms = MIN(aof->status.oldest_ms, aof->out_oldest_ms);
    if (aof->recorder.batch != NULL) oldest_ms = MIN(oldest_ms, aof->recorder.batch->since_ms);
    if (aof->policy != CONFIG_FSYNC_NO) oldest_ms = MIN(oldest_ms, aof->status.oldest_dropped_ms);
    return oldest_ms == TIME_NEVER ? 0 : node->clock.now_ms - oldest_ms;
}

bool aof_is_all_synced(const struct node *node)
{
    const struct aof *aof = node->aof;
    return aof->state == AOF_ON && !aof->status.err && !aof->status.is_unsynced &&
           aof_queued(node) == 0;
}

static void check_lag(struct node *node)
{
    struct aof *aof = node->aof;
    time_ms age_ms = aof_oldest_age_ms(node);
    bool is_behind = age_ms >= AOF_BEHIND_MS &&
                     node_waited_ms(node, node->clock.now_ms - age_ms) >= AOF_BEHIND_MS;
    if (is_behind && !aof->is_behind) {
        log_notice("The disk is slow: the AOF is %lld ms behind the writes", (long long)age_ms);
        aof->delays++;
    }
    aof->is_behind = is_behind;
}

/* The lag is rounded down to a power of two, because each new text is sent to all nodes. */
bool aof_print_lag(const struct node *node, char *text, size_t size)
{
    if (!node->aof->is_behind) return false;
    time_ms shown_ms = AOF_BEHIND_MS;
    while (2 * shown_ms <= aof_oldest_age_ms(node)) shown_ms *= 2;
    snprintf(text, size, "at least %lld seconds", (long long)(shown_ms / 1000));
    return true;
}

/* ---- failures ----------------------------------------------------------------------------- */

#define NO_ANSWER_TEXT "The disk does not answer"

/* Returns since when the AOF has been waiting for the disk, or TIME_NEVER. A background sync counts
 * from its start, because successful appends do not show that the sync is making progress. */
static time_ms waits_since_ms(const struct aof *aof)
{
    time_ms since_ms = aof_is_writer_busy(aof) ? aof->moved_ms : TIME_NEVER;
    return aof->is_syncing ? MIN(since_ms, aof->sync_began_ms) : since_ms;
}

bool aof_is_stalled(const struct node *node)
{
    time_ms since_ms = waits_since_ms(node->aof);
    return since_ms != TIME_NEVER && node_waited_ms(node, since_ms) >= AOF_TIMEOUT_MS;
}

/* Whether a stall keeps writes from being answered. One that holds only a background sync does not,
 * unless replies wait for syncs, or writers for a base. */
static bool is_blocked(const struct node *node)
{
    const struct aof *aof = node->aof;
    if (aof->policy == CONFIG_FSYNC_ALWAYS || aof->state != AOF_ON) return aof_is_stalled(node);
    return aof_is_writer_busy(aof) && node_waited_ms(node, aof->moved_ms) >= AOF_TIMEOUT_MS;
}

/* Returns the message for an AOF error. Where Valkey prints strerror's text, so does Eir. */
static const char *text_of(enum err err)
{
    if (err == ERR_NO_SPACE) return "No space left on device";
    if (err == ERR_TOO_LARGE) return "File too large";
    return err == ERR_IO ? "Input/output error" : err_text(err);
}

static const char *find_failure(const struct node *node)
{
    const struct aof *aof = node->aof;
    if (!aof->is_relied_on) return NULL;
    if (aof->status.err) return text_of(aof->status.err);
    if (is_blocked(node)) return NO_ANSWER_TEXT;
    if (aof->state == AOF_NEEDS_BASE)
        return aof->rewrite.last_err ? text_of(aof->rewrite.last_err) : aof->failure;
    return aof->status.is_short ? text_of(ERR_NO_SPACE) : NULL;
}

/* Returns why keys that move to this node would not be safe in its AOF, or NULL. */
static const char *why_unsafe(const struct node *node, const char *failure)
{
    const struct aof *aof = node->aof;
    if (failure != NULL) return failure;
    if (aof->is_relied_on && aof_is_stalled(node)) return NO_ANSWER_TEXT;
    bool lacks_base = aof->state == AOF_NEEDS_BASE && aof->rewrite.last_err;
    return lacks_base ? text_of(aof->rewrite.last_err) : NULL;
}

void aof_check_health(struct node *node)
{
    struct aof *aof = node->aof;
    uint64_t steps = aof_writer_steps(aof->writer);
    if (steps != aof->steps) aof->moved_ms = node->clock.now_ms;
    aof->steps = steps;
    check_lag(node);
    const char *failure = find_failure(node);
    engine_permit(node->engine)->lacks_aof = why_unsafe(node, failure);
    bool takes_deletions =
        failure != NULL && aof->state == AOF_ON && !aof->status.err && !is_blocked(node);
    if (failure == aof->failure && takes_deletions == aof->takes_deletions) return;
    if (failure != NULL) {
        node_emit(node, takes_deletions ? EVENT_AOF_WRITE_FAILED_DELETES : EVENT_AOF_WRITE_FAILED,
                  .cause = failure);
        snprintf(aof->misconf, sizeof(aof->misconf), "MISCONF Errors writing to the AOF file: %s",
                 failure);
    } else if (aof->state != AOF_OFF) {
        node_emit(node, EVENT_AOF_WRITE_RECOVERED);
    }
    if (aof->failure == NULL)
        aof->failure_since_ms = aof_is_stalled(node) ? waits_since_ms(aof) : node->clock.now_ms;
    aof->failure = failure;
    aof->takes_deletions = takes_deletions;
    bool can_write = failure == NULL || takes_deletions;
    commit_on_aof_failure(node, can_write ? TIME_NEVER : aof->failure_since_ms);
    engine_set_misconf(node->engine, MISCONF_AOF, failure != NULL ? aof->misconf : NULL,
                       takes_deletions);
}

unsigned aof_alarms(const struct node *node)
{
    const struct aof *aof = node->aof;
    time_ms since_ms = aof->failure != NULL ? aof->failure_since_ms
                       : aof->is_relied_on  ? waits_since_ms(aof)
                                            : TIME_NEVER;
    if (since_ms == TIME_NEVER) return 0;
    /* Shared storage stalls for a primary and its replica at about the same time. The replica must
     * have its alarm first, or it would accept the hand-over and hang in its promotion. */
    time_ms lead_ms = node_is_replica(node) && aof->failure == NULL ? AOF_TIMEOUT_MS / 2 : 0;
    return (unsigned)((node_waited_ms(node, since_ms) + lead_ms) / AOF_TIMEOUT_MS);
}
