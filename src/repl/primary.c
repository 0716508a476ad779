/* The feeding half: decides about each PSYNC, hands the stream out, and watches over replicas. */
#include "repl/primary.h"

#include "base/compress.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "base/release.h"
#include "base/number.h"
#include "repl/internal.h"

#include <inttypes.h>
#include <stdio.h>

#define KEEP_ALIVE_PERIOD_MS 1000 /* newlines to replicas that wait for a snapshot */

struct primary *primary_create(const struct primary_options *options, struct backlog *backlog,
                               uint64_t seed, time_ms now_ms)
{
    struct primary *primary = memory_alloc_zero(sizeof(*primary));
    primary->options = *options;
    primary->backlog = backlog;
    primary->generation = backlog_generation(backlog);
    prng_init(&primary->prng, seed);
    list_init(&primary->followers);
    primary->ping_due_ms = now_ms + options->ping_period_ms;
    primary->keep_alive_due_ms = now_ms + KEEP_ALIVE_PERIOD_MS;
    primary->alone_since_ms = backlog_is_started(backlog) ? now_ms : -1;
    return primary;
}

void primary_destroy(struct primary *primary)
{
    if (primary == NULL) return;
    ensure(list_is_empty(&primary->followers));
    memory_free(primary);
}

void primary_configure(struct primary *primary, const struct primary_options *options)
{
    primary->ping_due_ms += options->ping_period_ms - primary->options.ping_period_ms;
    primary->options = *options;
}

void primary_set_facts(struct primary *primary, const struct primary_facts *facts)
{
    /* The ttl of the backlog counts from the promotion, not from the last replica before it. */
    if (primary->facts.is_replica && !facts->is_replica) primary->alone_since_ms = -1;
    primary->facts = *facts;
}

void primary_allow_spilling(struct primary *primary, struct spill_queues *queues)
{
    primary->spill_queues = queues;
}

/* What is due after any change of the set of followers. */
static void followers_changed(struct primary *primary, time_ms now_ms)
{
    ensure((primary->follower_count == 0) == list_is_empty(&primary->followers));
    if (primary->follower_count > 0)
        primary->alone_since_ms = -1;
    else if (primary->alone_since_ms < 0)
        primary->alone_since_ms = now_ms;
}

/* The history was replaced below our replicas: what they hold is worth nothing any more. */
static bool has_history_changed(const struct primary *primary)
{
    return primary->generation != backlog_generation(primary->backlog);
}

void primary_drop_outdated(struct primary *primary, struct repl_effects *effects)
{
    if (!has_history_changed(primary)) return;
    primary->generation = backlog_generation(primary->backlog);
    LIST_EACH(&primary->followers, struct follower, follower, in_followers)
    {
        follower_drop(primary, follower, false, effects);
    }
}

void primary_follower_destroy(struct primary *primary, struct follower *follower, time_ms now_ms,
                              struct repl_effects *effects)
{
    if (follower == NULL) return;
    ensure(follower->magic == FOLLOWER_MAGIC);
    if (list_link_is_in(&follower->in_followers)) {
        repl_emit(effects, EVENT_REPLICA_LOST, .node = event_follower(follower));
        list_remove(&follower->in_followers);
        primary->follower_count--;
        primary->standby_count -= follower_is_standby(follower);
        backlog_cursor_clear(primary->backlog, &follower->cursor);
        catch_up_end(follower);
        follower_stop_job(follower, effects);
        followers_changed(primary, now_ms);
        repl_effect_add(effects, REPL_CHANGED);
    }
    packer_destroy(follower->packer);
    follower->magic = 0;
    memory_free(follower);
}

/* ---- PSYNC and SYNC ---- */

static enum psync_result refuse(struct follower *follower, const char *error)
{
    output_append(follower->output, BYTES("-"));
    output_append(follower->output, bytes_text(error));
    output_append(follower->output, BYTES("\r\n"));
    return PSYNC_REFUSED;
}

/* True when nobody, or not this one, may be fed now; the error is answered. */
static bool is_refused(const struct primary *primary, struct follower *follower, time_ms now_ms)
{
    const struct primary_facts *facts = &primary->facts;
    char line[256];
    const char *error = NULL;
    if (facts->refusal != NULL) {
        (void)snprintf(line, sizeof(line), "NOMASTERLINK %s", facts->refusal);
        error = line;
    } else if (facts->is_replica && !facts->link_is_up && !facts->follows_source) {
        /* A cluster's replicas have nobody else to ask, and must stay fit to take over. */
        error = "NOMASTERLINK Can't SYNC while not connected with my master";
    } else if (backlog_has_diverged(primary->backlog)) {
        error = "NOMASTERLINK Can't SYNC while my data differ from my primary's";
    } else if (older_replica_must_wait(primary, follower, now_ms)) {
        error = "NOMASTERLINK Can't SYNC while my primary sends writes of Redis that you lack";
    } else if (follower->output->size > 0) {
        error = "ERR SYNC and PSYNC are invalid with pending output";
    }
    if (error != NULL) (void)refuse(follower, error);
    return error != NULL;
}

/* From here on the connection is a replica's. */
static void follower_enlist(struct primary *primary, struct follower *follower,
                            enum follower_state state, time_ms now_ms)
{
    ensure(!has_history_changed(primary));
    backlog_start(primary->backlog);
    follower_move(follower, state);
    if (follower_takes_packed(primary, follower)) follower_begin_packing(follower);
    list_append(&primary->followers, &follower->in_followers);
    primary->follower_count++;
    primary->standby_count += follower_is_standby(follower);
    if (!follower->is_rdb_only && !follower_is_standby(follower) && !primary->facts.is_replica)
        primary->owes_epoch = true;
    if (follower->version < VERSION_9_0_0 && !follower->is_rdb_only)
        primary->knew_old_replica = true;
    follower->since_ms = now_ms;
    follower->progress_ms = now_ms;
    followers_changed(primary, now_ms);
}

/* `kind` tells whether the replica asked for a full sync, or was refused a partial one. */
static void sync_in_full(struct primary *primary, struct follower *follower, enum event_kind kind,
                         const char *why, time_ms now_ms, struct repl_effects *effects)
{
    primary->counts.sync_full++;
    follower_enlist(primary, follower, FOLLOWER_WAITING, now_ms);
    if (follower->is_rdb_only) {
        repl_emit(effects, EVENT_SNAPSHOT_REQUESTED, .node = event_follower(follower));
    } else {
        repl_emit(effects, EVENT_SYNC_REQUESTED, .node = event_follower(follower));
        repl_emit(effects, kind, .node = event_follower(follower), .cause = why);
    }
    repl_effect_add(effects, REPL_CHANGED);
    snapshot_consider(primary, now_ms, effects);
}

static void sync_in_part(struct primary *primary, struct follower *follower, int64_t offset,
                         time_ms now_ms, struct repl_effects *effects)
{
    primary->counts.sync_partial_ok++;
    memcpy(follower->told_id, backlog_lineage(primary->backlog)->id, REPL_ID_SIZE);
    char line[64];
    int size = snprintf(line, sizeof(line), "+CONTINUE %.*s\r\n", REPL_ID_SIZE,
                        backlog_lineage(primary->backlog)->id);
    if (follower->capabilities & CAPABILITY_PSYNC2)
        follower_write(follower, bytes_of(line, (size_t)size));
    else
        follower_write(follower, BYTES("+CONTINUE\r\n"));
    repl_effect_link(effects, REPL_SEND, follower->link);

    follower_enlist(primary, follower, FOLLOWER_ONLINE, now_ms);
    follower->acked_ms = now_ms;
    backlog_cursor_set(primary->backlog, &follower->cursor, offset - 1);
    repl_emit(effects, EVENT_PARTIAL_SYNC_ACCEPTED, .node = event_follower(follower),
              .count = backlog_lineage(primary->backlog)->offset + 1 - offset, .offset = offset);
    follower_hand_out(primary, follower, effects);
    repl_effect_add(effects, REPL_CHANGED);
}

/* After a transfer that fails, Redis asks again at once, hundreds of times a second. After this
 * answer it keeps its data, logs the reason, and waits for a second. */
static enum psync_result answer_in_full(struct primary *primary, struct follower *follower,
                                        enum event_kind kind, const char *why, time_ms now_ms,
                                        struct repl_effects *effects)
{
    if (snapshot_would_fail(primary, follower))
        return refuse(follower, "NOMASTERLINK Can't SYNC: you need a full sync, and Eir cannot "
                                "write expiring hash fields in a format that Redis reads");
    sync_in_full(primary, follower, kind, why, now_ms, effects);
    return PSYNC_TAKEN;
}

enum psync_result primary_psync(struct primary *primary, struct follower *follower, size_t argc,
                                const struct bytes *argv, time_ms now_ms,
                                struct repl_effects *effects)
{
    ensure(follower->magic == FOLLOWER_MAGIC);
    ensure(argc >= 3); /* by the arity of the row */
    primary_drop_outdated(primary, effects);
    if (follower_is_replica(follower)) return PSYNC_TAKEN;

    struct bytes id = argv[1];
    if (argc > 3 && bytes_is_word(argv[3], "failover")) {
        const struct lineage *lineage = backlog_lineage(primary->backlog);
        if (!primary->facts.is_replica)
            return refuse(follower, "ERR PSYNC FAILOVER can't be sent to a master.");
        if (!bytes_equal_nocase(id, bytes_of(lineage->id, REPL_ID_SIZE)))
            return refuse(follower, "ERR PSYNC FAILOVER replid must match my replid.");
        return PSYNC_PROMOTE;
    }
    if (is_refused(primary, follower, now_ms)) return PSYNC_REFUSED;
    int64_t offset;
    if (!number_parse(argv[2], &offset))
        return refuse(follower, "ERR value is not an integer or out of range");

    if (bytes_equal(id, BYTES("?")) || follower->is_rdb_only)
        return answer_in_full(primary, follower, EVENT_FULL_SYNC_REQUESTED,
                              "it has no replication history", now_ms, effects);
    if (follower->no_partial_sync != NULL) {
        sync_in_full(primary, follower, EVENT_PARTIAL_SYNC_REFUSED, follower->no_partial_sync,
                     now_ms, effects);
        return PSYNC_TAKEN;
    }
    enum backlog_verdict verdict = backlog_check(primary->backlog, id, offset);
    if (verdict == BACKLOG_CONTINUES && !older_replica_may_differ(primary, follower, offset - 1)) {
        sync_in_part(primary, follower, offset, now_ms, effects);
        return PSYNC_TAKEN;
    }
    primary->counts.sync_partial_err++;
    const char *why = verdict == BACKLOG_CONTINUES ? "it may have skipped writes of Redis"
                                                   : backlog_verdict_text(verdict);
    return answer_in_full(primary, follower, EVENT_PARTIAL_SYNC_REFUSED, why, now_ms, effects);
}

enum psync_result primary_sync(struct primary *primary, struct follower *follower, time_ms now_ms,
                               struct repl_effects *effects)
{
    ensure(follower->magic == FOLLOWER_MAGIC);
    primary_drop_outdated(primary, effects);
    if (follower_is_replica(follower)) return PSYNC_TAKEN;
    if (is_refused(primary, follower, now_ms)) return PSYNC_REFUSED;
    follower->is_plain_sync = true;
    sync_in_full(primary, follower, EVENT_FULL_SYNC_REQUESTED, "it sent SYNC instead of PSYNC",
                 now_ms, effects);
    return PSYNC_TAKEN;
}

/* ---- the stream ---- */

/* Its output with what it will get, past what this limit allows. */
static bool is_over(const struct primary *primary, const struct follower *follower, uint64_t limit)
{
    return limit > 0 && follower_pending(primary, follower) > primary_limit(primary, limit);
}

static void dismiss(struct primary *primary, struct follower *follower, const char *why,
                    struct repl_effects *effects)
{
    repl_emit(effects, EVENT_REPLICA_DROPPED, .node = event_follower(follower), .cause = why);
    follower_drop(primary, follower, false, effects);
}

/* For a follower that is over an output limit. If it has a spill queue, the disk is the cause. */
static void dismiss_as_behind(struct primary *primary, struct follower *follower, const char *why,
                              struct repl_effects *effects)
{
    if (follower->catch_up.queue == NULL) {
        dismiss(primary, follower, why, effects);
        return;
    }
    catch_up_report_failure(follower, effects);
    follower_drop(primary, follower, false, effects);
}

static void say_getack(struct primary *primary)
{
    struct bytes words[] = { BYTES("REPLCONF"), BYTES("GETACK"), BYTES("*") };
    backlog_append_control(primary->backlog, COUNT_OF(words), words);
}

static void say_redis_end(struct primary *primary)
{
    struct bytes words[] = { BYTES("PING"), BYTES(STREAM_REDIS_END) };
    backlog_append_control(primary->backlog, COUNT_OF(words), words);
    backlog_end_redis(primary->backlog);
}

static bool may_ping(const struct primary *primary)
{
    return !primary->facts.is_replica && !primary->facts.is_paused &&
           primary->follower_count > primary->standby_count;
}

static void flush(struct primary *primary, time_ms now_ms, struct repl_effects *effects)
{
    if (backlog_lineage(primary->backlog)->is_of_redis && may_ping(primary)) say_redis_end(primary);
    if (primary->wants_acks && may_ping(primary)) say_getack(primary);
    primary->wants_acks = false;
    older_replicas_review(primary, now_ms, effects);
    LIST_EACH(&primary->followers, struct follower, follower, in_followers)
    {
        if (follower_is_fed(follower))
            follower_hand_out(primary, follower, effects);
        else
            catch_up_fill(primary, follower);
        if (follower->state == FOLLOWER_LEAVING) continue;
        /* Now, not by a timer: bulk writes pass any limit within a second. */
        if (is_over(primary, follower, primary->options.output_hard_bytes) ||
            catch_up_is_lost(follower))
            dismiss_as_behind(
                primary, follower,
                "its output buffer is over the hard limit of client-output-buffer-limit", effects);
    }
    primary->flushed_offset = backlog_lineage(primary->backlog)->offset;
}

/* ---- watching ---- */

static const char over_soft_limit[] =
    "its output buffer was over the soft limit of client-output-buffer-limit for too long";

/* Why this replica must go by now, or NULL. */
static const char *follower_fault(struct primary *primary, struct follower *follower,
                                  const struct pauses *pauses, time_ms now_ms)
{
    const struct primary_options *options = &primary->options;
    uint64_t taken = follower->given - MIN(follower->given, follower->output->size);
    if (taken != follower->taken || follower->output->size == 0) {
        follower->taken = taken;
        follower->progress_ms = now_ms;
    }
    if (follower->state == FOLLOWER_SENDING &&
        pauses_running_ms(pauses, follower->progress_ms, now_ms) >= options->timeout_ms)
        return "it has stopped reading the snapshot";
    if (follower->state == FOLLOWER_ONLINE && !follower->is_plain_sync &&
        pauses_running_ms(pauses, follower->acked_ms, now_ms) >= options->timeout_ms)
        return "it sent no acknowledgement within repl-timeout";

    if (!is_over(primary, follower, options->output_soft_bytes)) {
        follower->soft_since_ms = -1;
        return NULL;
    }
    if (follower->soft_since_ms < 0) follower->soft_since_ms = now_ms;
    if (pauses_running_ms(pauses, follower->soft_since_ms, now_ms) < options->output_soft_ms)
        return NULL;
    return over_soft_limit;
}

static void watch(struct primary *primary, const struct pauses *pauses, time_ms now_ms,
                  struct repl_effects *effects)
{
    LIST_EACH(&primary->followers, struct follower, follower, in_followers)
    {
        const char *fault = follower_fault(primary, follower, pauses, now_ms);
        if (fault == over_soft_limit) {
            dismiss_as_behind(primary, follower, fault, effects);
        } else if (fault != NULL) {
            dismiss(primary, follower, fault, effects);
        } else if (follower->state == FOLLOWER_WAITING) {
            follower_write(follower, BYTES("\n"));
            repl_effect_link(effects, REPL_SEND, follower->link);
        }
    }
    followers_changed(primary, now_ms);
}

static time_ms backlog_free_ms(const struct primary *primary)
{
    if (primary->alone_since_ms < 0 || primary->options.backlog_ttl_ms == 0) return TIME_NEVER;
    if (primary->facts.is_replica || !backlog_is_started(primary->backlog)) return TIME_NEVER;
    if (backlog_is_logged(primary->backlog)) return TIME_NEVER;
    return primary->alone_since_ms + primary->options.backlog_ttl_ms;
}

static void timeout(struct primary *primary, const struct pauses *pauses, time_ms now_ms,
                    struct repl_effects *effects)
{
    if (now_ms >= primary->keep_alive_due_ms) {
        primary->keep_alive_due_ms = now_ms + KEEP_ALIVE_PERIOD_MS;
        watch(primary, pauses, now_ms, effects);
    }
    if (now_ms >= primary->ping_due_ms) {
        primary->ping_due_ms = now_ms + primary->options.ping_period_ms;
        struct bytes ping = BYTES("ping");
        if (may_ping(primary)) backlog_append_control(primary->backlog, 1, &ping);
    }
    if (now_ms >= backlog_free_ms(primary)) {
        backlog_stop(primary->backlog);
        primary->generation = backlog_generation(primary->backlog);
        primary->alone_since_ms = -1;
        repl_emit(effects, EVENT_BACKLOG_FREED,
                  .name = bytes_of(backlog_lineage(primary->backlog)->id, REPL_ID_SIZE));
        repl_effect_add(effects, REPL_CHANGED);
    }
    snapshot_consider(primary, now_ms, effects);
    flush(primary, now_ms, effects);
}

void primary_step(struct primary *primary, const struct primary_event *event,
                  struct repl_effects *effects)
{
    primary_drop_outdated(primary, effects);
    switch (event->type) {
    case PRIMARY_TIMEOUT: timeout(primary, event->pauses, event->now_ms, effects); break;
    case PRIMARY_FLUSH: flush(primary, event->now_ms, effects); break;
    case PRIMARY_SNAPSHOT_STARTED:
    case PRIMARY_SNAPSHOT_SIZE:
    case PRIMARY_SNAPSHOT_BYTES:
    case PRIMARY_SNAPSHOT_DONE:
    case PRIMARY_SNAPSHOT_FAILED: snapshot_event(primary, event, effects); break;
    }
    followers_changed(primary, event->now_ms);
}

time_ms primary_deadline(const struct primary *primary)
{
    LIST_EACH(&primary->followers, const struct follower, follower, in_followers)
    {
        if (follower_can_take_more(primary, follower)) return 0;
    }
    time_ms due = MIN(snapshot_due_ms(primary), backlog_free_ms(primary));
    if (primary->follower_count > 0) due = MIN(due, primary->keep_alive_due_ms);
    if (may_ping(primary)) due = MIN(due, primary->ping_due_ms);
    return due;
}

/* ---- what others ask ---- */

void primary_write_epoch(struct primary *primary, const struct data_epoch *epoch)
{
    struct data_epoch named = { .config_epoch = epoch->config_epoch,
                                .restart_ms = epoch->restart_ms };
    char word[sizeof(STREAM_EPOCH_PREFIX) + DATA_EPOCH_TEXT_MAX] = STREAM_EPOCH_PREFIX;
    data_epoch_print(&named, word + strlen(STREAM_EPOCH_PREFIX));
    struct bytes words[] = { BYTES("PING"), bytes_text(word) };
    backlog_append_control(primary->backlog, COUNT_OF(words), words);
    backlog_set_epoch(primary->backlog, epoch);
    /* A replica that has just come says at once that it has caught up, not a second later. */
    primary->wants_acks |= primary->owes_epoch;
    primary->owes_epoch = false;
}

bool primary_owes_epoch(const struct primary *primary)
{
    return primary->owes_epoch;
}

void primary_ask_acks(struct primary *primary)
{
    primary->wants_acks = true;
}

/* GETACK is answered with the offset before it. After a turn without writes a replica may have
 * acknowledged that offset long ago, which proves nothing about now. The PING makes it new. */
int64_t primary_write_barrier(struct primary *primary)
{
    const struct lineage *lineage = backlog_lineage(primary->backlog);
    if (primary->follower_count == primary->standby_count) return lineage->offset;
    struct bytes ping = BYTES("ping");
    backlog_append_control(primary->backlog, 1, &ping);
    int64_t offset = lineage->offset;
    say_getack(primary);
    primary->wants_acks = false;
    return offset;
}

/* A standby is no replica: nothing waits for it, and it cannot succeed this node. A replica that
 * is about to be dropped has acknowledged offsets of other data. */
static bool counts(const struct primary *primary, const struct follower *follower)
{
    if (has_history_changed(primary)) return false;
    return !follower_is_standby(follower) || TEST_HOOK(primary->options.counts_standby);
}

enum mark { MARK_ACKED, MARK_DURABLE, MARK_HEARD };

static bool has_reached(const struct primary *primary, const struct follower *follower,
                        enum mark mark, int64_t least)
{
    if (!follower_is_online(follower) || !counts(primary, follower)) return false;
    if (mark == MARK_HEARD) return follower->acked_ms >= least;
    return (mark == MARK_DURABLE ? follower->durable_offset : follower->acked_offset) >= least;
}

/* A node has two links if it has reconnected before its old link has timed out, or if a copy of it
 * runs. It counts once. Replicas that have named no node id cannot be told apart, and all count. */
static unsigned count_nodes(const struct primary *primary, enum mark mark, int64_t least)
{
    unsigned count = 0;
    LIST_EACH(&primary->followers, const struct follower, follower, in_followers)
    {
        bool is_new = has_reached(primary, follower, mark, least);
        LIST_EACH(&primary->followers, const struct follower, earlier, in_followers)
        {
            if (earlier == follower || !is_new || follower->node_id[0] == 0) break;
            is_new = strcmp(earlier->node_id, follower->node_id) != 0 ||
                     !has_reached(primary, earlier, mark, least);
        }
        count += is_new;
    }
    return count;
}

unsigned primary_count_acked(const struct primary *primary, int64_t offset)
{
    return count_nodes(primary, MARK_ACKED, offset);
}

unsigned primary_count_durable(const struct primary *primary, int64_t offset)
{
    return count_nodes(primary, MARK_DURABLE, offset);
}

bool primary_knew_old_replica(const struct primary *primary)
{
    return primary->knew_old_replica;
}

unsigned primary_count_online(const struct primary *primary)
{
    return primary_count_acked(primary, INT64_MIN);
}

unsigned primary_count_good(const struct primary *primary, time_ms now_ms)
{
    return count_nodes(primary, MARK_HEARD, now_ms - primary->options.lag_max_ms);
}

bool primary_may_write(const struct primary *primary, time_ms now_ms)
{
    const struct primary_options *options = &primary->options;
    if (options->replicas_min == 0 || options->lag_max_ms == 0 || primary->facts.is_replica)
        return true;
    return primary_count_good(primary, now_ms) >= options->replicas_min;
}

void primary_each(const struct primary *primary, time_ms now_ms,
                  void (*visit)(void *context, const struct follower_view *view), void *context)
{
    LIST_EACH(&primary->followers, const struct follower, follower, in_followers)
    {
        if (!counts(primary, follower)) continue;
        struct follower_view view;
        follower_look(follower, now_ms, &view);
        visit(context, &view);
    }
}

bool primary_has_older_follower(const struct primary *primary)
{
    LIST_EACH(&primary->followers, const struct follower, follower, in_followers)
    {
        if (follower->release != 0 && follower->release < RELEASE) return true;
    }
    return false;
}

const struct primary_counts *primary_counts(const struct primary *primary)
{
    return &primary->counts;
}

void primary_counts_reset(struct primary *primary)
{
    primary->counts = (struct primary_counts){ 0 };
}
