/* The stream of a replica in a full sync: from the start of its snapshot until it has caught up.
 *
 * The writes that it cannot take yet stay in the backlog at first. Beyond some megabytes they go
 * through a spill queue, and so to the disk:
 *
 *   backlog -> cursor -> spill queue -> output, as fast as the link takes it
 *
 * The queue is closed when it is empty. Until the replica has acknowledged the offset of that
 * moment, it may be gigabytes behind, so the rest of the node does not see it as online. */
#include "base/ensure.h"
#include "base/spill_queue.h"
#include "base/test_hooks.h"
#include "repl/internal.h"

#include <stdio.h>

static int64_t end_offset(const struct primary *primary)
{
    return backlog_lineage(primary->backlog)->offset;
}

void catch_up_begin(const struct primary *primary, struct follower *follower)
{
    /* A standby gets the stream beside its snapshot. A client of SYNC never acknowledges, so no
     * timeout would ever free its files. */
    follower->catch_up.may_spill =
        primary->spill_queues != NULL && !follower_is_standby(follower) && !follower->is_plain_sync;
}

void catch_up_end(struct follower *follower)
{
    spill_queue_close(follower->catch_up.queue);
    follower->catch_up = (struct catch_up){ .queue = NULL };
}

/* How many bytes the follower's output may hold: a megabyte or so to keep the link busy, and as
 * much as this turn has written, so that no load outruns the queue. */
static size_t output_size_max(const struct primary *primary)
{
    int64_t fresh = end_offset(primary) - MIN(end_offset(primary), primary->flushed_offset);
    return primary->spill_queues->memory_usual / 4 + (size_t)fresh;
}

bool catch_up_holds_stream(const struct primary *primary, const struct follower *follower)
{
    if (!follower->catch_up.may_spill) return false;
    /* A replica that loads its snapshot from a file reads nothing meanwhile. */
    return follower->catch_up.queue != NULL ||
           follower->output->size > primary->spill_queues->memory_usual;
}

void catch_up_fill(struct primary *primary, struct follower *follower)
{
    struct catch_up *catch_up = &follower->catch_up;
    if (!catch_up->may_spill) return;
    uint64_t behind = (uint64_t)(end_offset(primary) - follower->cursor.offset);
    if (catch_up->queue == NULL && behind <= primary->spill_queues->memory_usual) return;
    if (catch_up->queue == NULL) catch_up->queue = spill_queue_open(primary->spill_queues);
    catch_up->has_spilled = true;
    catch_up->queue->refused_size_max = primary_limit(primary, primary->options.output_hard_bytes);
    (void)backlog_cursor_hand_out(primary->backlog, &follower->cursor, &catch_up->queue->back);
}

bool catch_up_can_drain(const struct primary *primary, const struct follower *follower)
{
    const struct spill_queue *queue = follower->catch_up.queue;
    return queue != NULL && spill_queue_is_readable(queue) &&
           follower->output->size < output_size_max(primary);
}

void catch_up_drain(struct primary *primary, struct follower *follower, struct sink *to)
{
    struct catch_up *catch_up = &follower->catch_up;
    if (!catch_up_can_drain(primary, follower)) return;
    /* Count the bytes before compression, which is the work that a turn must limit. */
    for (size_t room = output_size_max(primary) - follower->output->size; room > 0;) {
        struct bytes bytes = spill_queue_peek(catch_up->queue);
        if (bytes.size == 0) break;
        bytes.size = MIN(bytes.size, room);
        COVERAGE_MARK("replica-gets-spilled-stream", catch_up->queue->front.size > 0);
        enum err err = to->write(to, bytes);
        ensure(!err);
        spill_queue_consume(catch_up->queue, bytes.size);
        room -= bytes.size;
    }
    if (spill_queue_size(catch_up->queue) > 0) return;
    spill_queue_close(catch_up->queue);
    catch_up->queue = NULL;
    catch_up->drained_offset = follower->cursor.offset;
    primary->wants_acks = true;
}

void catch_up_on_ack(struct follower *follower, struct repl_effects *effects)
{
    const struct catch_up *catch_up = &follower->catch_up;
    if (!catch_up->may_spill || follower->state != FOLLOWER_ONLINE) return;
    if (catch_up->queue != NULL || follower->acked_offset < catch_up->drained_offset) return;
    if (catch_up->has_spilled) {
        repl_emit(effects, EVENT_REPLICA_CAUGHT_UP, .node = event_follower(follower));
        repl_effect_add(effects, REPL_ACKED);
        repl_effect_add(effects, REPL_CHANGED);
    }
    catch_up_end(follower);
}

uint64_t catch_up_pending(const struct follower *follower)
{
    const struct spill_queue *queue = follower->catch_up.queue;
    if (queue == NULL) return 0;
    return queue->refusal ? spill_queue_size(queue) : spill_queue_unspilled(queue);
}

bool catch_up_is_lost(const struct follower *follower)
{
    return follower->catch_up.queue != NULL && follower->catch_up.queue->is_lost;
}

void catch_up_report_failure(const struct follower *follower, struct repl_effects *effects)
{
    const struct spill_queue *queue = follower->catch_up.queue;
    char fault[SPILL_TEXT_MAX], why[2 * SPILL_TEXT_MAX];
    spill_queue_explain(queue, fault);
    (void)snprintf(why, sizeof(why), "the writes since its snapshot %s%s", fault,
                   queue->read_error ? "" : ", and exceed client-output-buffer-limit");
    COVERAGE_MARK("spill-ends-full-sync", queue->is_lost);
    repl_emit(effects, EVENT_FULL_SYNC_FAILED, .node = event_follower(follower), .cause = why);
}
