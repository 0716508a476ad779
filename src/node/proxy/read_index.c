/* Keeps reads at a replica as fresh as at its primary (docs/internals/replica-reads.md).
 *
 * A read waits until the replica has asked its primary, and has reached the answer in the stream.
 * One question is outstanding at a time. It covers all input that hops had brought before it left,
 * so a batch of reads costs one round trip. */
#include "node/proxy/internal.h"

#include "cluster/view.h"
#include "engine/wait/yield.h"
#include "keyspace/hidden.h"
#include "node/core/commit.h"
#include "node/migrate/slot_marks.h"
#include "node/repl/feed.h"
#include "node/repl/follow.h"
#include "repl/replica.h"

/* After so long, the primary would have answered the read itself. */
#define PATIENCE_MS 50

#define PLANTS(node, name) TEST_HOOK((node)->proxy->plant == PROXY_PLANT_##name)

/* ---- at the replica ---- */

void read_index_count_return(struct node *node, enum read_return why)
{
    struct read_counts *counts = &node->traffic.replica_reads;
    ensure(why != RETURN_NONE);
    counts->returned[why]++;
    counts->returned[RETURN_NONE]++;
    counts->last_return = why;
}

/* Whether the keys may differ from the primary's although the whole stream is applied. */
static bool may_differ(const struct node *node)
{
    const struct engine_settings *settings = engine_settings(node->engine);
    bool may_evict =
        settings->memory_max > 0 && settings->may_evict && !settings->replica_ignores_memory;
    return may_evict || !engine_permit(node->engine)->is_replica_read_only ||
           backlog_has_diverged(node->backlog);
}

static enum read_return why_not_read(const struct call *call)
{
    struct node *node = node_of(call);
    if (!replica_has_stream(node->replica) || node->follow->is_from_source) return RETURN_LINK;
    if (!engine_takes_reads(call->engine) || !node_keyspace_is_consistent(node) ||
        may_differ(node) || call->session->flags & (SESSION_SYNC | SESSION_TRACKING))
        return RETURN_STATE;
    return keyspace_hidden_slots(call->keyspace) != NULL ? RETURN_SLOTS : RETURN_NONE;
}

/* The stream goes on while reads run, and may delete the keys of a slot that has moved. */
static bool is_still_confirmed(struct node *node, const struct read_wait *wait)
{
    bool is_void = wait->answer.void_count != replica_read_index(node->replica)->void_count;
    return (!is_void || PLANTS(node, IGNORES_SLOT_MARK)) &&
           wait->answer.digest == owned_slots(node)->digest;
}

static bool is_answer_overdue(const struct node *node)
{
    return !read_index_is_answered(replica_read_index(node->replica)) &&
           node->clock.now_ms - node->proxy->reads.asked_ms >= PATIENCE_MS;
}

enum offer read_index_admit(struct call *call, struct read_wait *wait, enum read_return *why)
{
    struct node *node = node_of(call);
    bool is_covered = wait->covered_size > 0 || call_yielded_state(call) != NULL;
    *why = why_not_read(call);
    if (*why == RETURN_NONE) *why = wait->refusal;
    if (*why == RETURN_NONE &&
        (list_link_is_in(&wait->link) || (!is_covered && is_answer_overdue(node))))
        *why = RETURN_BEHIND;
    if (*why == RETURN_NONE && is_covered && !is_still_confirmed(node, wait)) *why = RETURN_SLOTS;
    if (*why != RETURN_NONE) return OFFER_DECLINED;
    if (!is_covered) {
        list_append(&node->proxy->reads.unasked, &wait->link);
        session_await_read_index(call->engine, call->session, call->now_ms + PATIENCE_MS);
        return OFFER_WAITS;
    }
    /* By a later clock, a key whose time to live the primary has just extended could be gone. */
    if (!PLANTS(node, REPLICAS_CLOCK)) call->wall_ms = wait->answer.wall_ms;
    COVERAGE_MARK("read-at-replica", true);
    return OFFER_CONFIRMED;
}

void read_index_pass(const struct call *call, struct read_wait *wait)
{
    if (list_link_is_in(&wait->link)) wait->covered_size = 0;
    wait->covered_size -= MIN(wait->covered_size, call_request_size(call));
    wait->refusal = RETURN_NONE;
    list_remove(&wait->link);
}

/* Lets the sessions of a list go on: with the answer, or else with a refusal. */
static void end_waits(struct node *node, struct list *list, struct read_answer answer,
                      enum read_return refusal)
{
    LIST_EACH(list, struct read_wait, wait, link)
    {
        list_remove(&wait->link);
        wait->answer = answer;
        wait->refusal = refusal;
        if (refusal != RETURN_NONE) wait->covered_size = 0;
        if (wait->session->blocked.reason == BLOCK_READ)
            session_unblock(node->engine, wait->session);
    }
}

void read_index_resume(struct node *node)
{
    struct list *asked = &node->proxy->reads.asked;
    if (list_is_empty(asked)) return;
    const struct read_index *index = replica_read_index(node->replica);
    if (read_index_is_answered(index))
        end_waits(node, asked, index->answer,
                  index->answer.digest != 0 ? RETURN_NONE : RETURN_DECLINED);
    else if (PLANTS(node, AHEAD_OF_STREAM) && node->follow->has_more_stream)
        end_waits(node, asked,
                  (struct read_answer){ 0, owned_slots(node)->digest, node->clock.wall_ms,
                                        index->void_count },
                  RETURN_NONE);
}

static bool primary_knows_question(const struct node *node)
{
    ptrdiff_t primary = cluster_peer_primary(node->cluster, 0);
    /* Only for 0.6: the last condition. */
    return primary >= 0 && !cluster_peer_lacks_search(node->cluster, (size_t)primary) &&
           !cluster_has_older_member(node->cluster);
}

static void ask(struct node *node)
{
    struct proxy_reads *reads = &node->proxy->reads;
    if (!read_index_is_answered(replica_read_index(node->replica))) return;
    read_index_resume(node); /* the link may have ended in this turn */
    if (!replica_has_stream(node->replica) || !primary_knows_question(node)) {
        end_waits(node, &reads->unasked, (struct read_answer){ 0 }, RETURN_LINK);
        return;
    }
    LIST_EACH(&reads->unasked, struct read_wait, wait, link)
    {
        wait->covered_size = session_unread(wait->session);
        if (PLANTS(node, EARLIER_QUESTION)) wait->covered_size = SIZE_MAX;
        list_remove(&wait->link);
        list_append(&reads->asked, &wait->link);
    }
    reads->asked_ms = node->clock.now_ms;
    replica_ask_read_index(node->replica, node->repl_effects);
}

/* ---- at the primary ---- */

/* A replica's read must be as good as one that this node would run now. */
static bool may_confirm(struct node *node)
{
    struct engine *engine = node->engine;
    const struct permit *permit = engine_permit(engine);
    if (!permit->is_cluster || permit->is_replica || node->permit_is_stale) return false;
    if (!(cluster_peer_flags(node->cluster, 0) & NODE_PRIMARY)) return false;
    /* That includes a planned failover, whose successor may write before this node hears of it. */
    if (engine_is_paused(engine) && !PLANTS(node, CONFIRMS_LEASELESS)) return false;
    if (engine_stream_is_paused(engine) || !node_keyspace_is_consistent(node)) return false;
    if ((!engine_takes_reads(engine) || !permit_has_lease(permit, node->clock.now_ms)) &&
        !PLANTS(node, CONFIRMS_LEASELESS))
        return false;
    if (wait_is_set(engine, WAIT_SLOT_UNDECIDED) && !PLANTS(node, CONFIRMS_UNDECIDED)) return false;
    /* Replies wait for the disk or for copies then, and the stream does not. */
    if (commit_syncs_always(node) || permit->is_sync_default) return false;
    return keyspace_hidden_slots(node->keyspace) == NULL &&
           slots_digest_at_rest(node) != PAIR_SLOTS_MOVING;
}

/* The record of the slots goes ahead of the answer, so that any later one means a change. */
static void answer(struct node *node)
{
    uint64_t digest = may_confirm(node) ? owned_slots(node)->digest : 0;
    if (digest != 0) {
        slot_marks_switch(node, MARKS_FOR_READS, true);
        slot_marks_write(node);
        node->traffic.replica_reads.confirmations++;
    }
    feed_flush(node);
    primary_answer_reads(node->primary, digest, node->clock.wall_ms, node->repl_effects);
}

void read_index_turn(struct node *node)
{
    if (!list_is_empty(&node->proxy->reads.unasked)) ask(node);
    if (primary_has_read_questions(node->primary)) answer(node);
}
