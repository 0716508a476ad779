/* Captures: their slices in a turn, and their rounds to the thread and back. */
#include "node/snapshot/job.h"

#include "base/ensure.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

#define SLICE_BYTES (8 * KIB) /* about 10 microseconds of small keys */
#define SLICES_MAX  256       /* a turn, whatever the clock says */
/* A round is worth the wake-up of two threads from the first size on. */
#define ROUND_BYTES_MIN (128 * KIB)
#define ROUND_BYTES_MAX (1 * MIB)
/* The walk pauses with so much unwritten. Writes do not, and from the second size on the thread
 * stops compressing to keep up with them: a larger file is better than a larger process. */
#define AHEAD_BYTES (1 * MIB)
#define HURRY_BYTES (4 * MIB)

static struct captures *captures_of(const struct node *node)
{
    return &node->snapshots->captures;
}

/* ---- Rounds ---- */

static void round_run(struct node_job *job)
{
    struct capture *capture = CONTAINER_OF(job, struct capture, job);
    const struct capture_target *target = capture->target;
    enum err err = capture->err;
    if (!err) err = press_run(capture->press, &capture->draft, capture->is_hurried);
    if (!err && capture->is_last) err = press_end(capture->press);
    if (!err && target->round != NULL) err = target->round(capture);
    capture->is_closed = err || (capture->is_last && target->wants_bytes == NULL);
    capture->err = capture->is_closed ? target->close(capture, err) : ERR_NONE;
}

static void round_done(struct node *node, struct node_job *job)
{
    struct capture *capture = CONTAINER_OF(job, struct capture, job);
    if (capture->is_closed) {
        capture_stop(node, capture);
        capture->target->ended(node, capture, capture->err);
        return;
    }
    capture->is_written |= capture->is_last;
    if (capture->target->returned != NULL) capture->target->returned(node, capture);
}

static void capture_destroy(struct capture *capture)
{
    ensure(!capture->is_out);
    list_remove(&capture->link);
    drafter_destroy(capture->drafter);
    draft_fini(&capture->draft);
    press_destroy(capture->press);
    capture->target->destroy(capture);
}

static void round_over(struct node_job *job)
{
    struct capture *capture = CONTAINER_OF(job, struct capture, job);
    capture->is_out = false;
    if (capture->is_closed) capture_destroy(capture);
}

/* Test tools slow it down by the key; a negative delay is so many keys a microsecond. */
static time_ms not_before_ms(const struct capture *capture)
{
    int64_t delay_us = capture->key_delay_us;
    if (delay_us == 0 || capture->drafter == NULL) return 0;
    int64_t keys = (int64_t)drafter_progress(capture->drafter).keys_done;
    return capture->started_ms + (delay_us > 0 ? keys * delay_us : keys / -delay_us) / 1000;
}

/* False: there is no reason for one. */
static bool round_prepare(const struct node *node, struct capture *capture)
{
    capture->err = ERR_CLOSED;
    if (capture->drafter != NULL) capture->err = drafter_check(capture->drafter, &capture->error);
    if (capture->err) return true;

    struct draft *ready = drafter_draft(capture->drafter);
    bool is_wanted = capture->target->prepare != NULL && capture->target->prepare(capture);
    bool is_ending = capture->is_read && !capture->is_written;
    bool is_delayed = ready->size > 0 && node->clock.now_ms < not_before_ms(capture);
    if (!is_wanted && !is_ending && !is_delayed && ready->size < ROUND_BYTES_MIN) return false;
    draft_move(&capture->draft, ready, ROUND_BYTES_MAX);
    capture->is_hurried = ready->size >= HURRY_BYTES;
    capture->is_last = is_ending && ready->size == 0;
    return true;
}

/* ---- One capture ---- */

void capture_begin(struct node *node, struct capture *capture, const struct capture_target *target,
                   struct sink *sink, const struct snapshot_options *options)
{
    ensure(node_data_are_whole(node));
    struct captures *captures = captures_of(node);
    *capture = (struct capture){
        .target = target,
        .drafter = drafter_create(node->keyspace, options, &node->clock.wall_ms),
        .started_ms = node->clock.now_ms,
        .key_delay_us = node->config->rdb_key_save_delay_us,
        .job = { .lane = target->lane,
                 .run = round_run,
                 .done = round_done,
                 .destroy = round_over },
        .press = press_create(sink, options),
    };
    press_set_give_way(capture->press, node->options.give_way);
    if (list_is_empty(&captures->all)) capture_pace_init(&captures->pace, node->options.ticks());
    list_append(&captures->all, &capture->link);
    captures->begun++;
}

void capture_stop(struct node *node, struct capture *capture)
{
    if (capture->drafter == NULL) return;
    captures_of(node)->keys_early += drafter_progress(capture->drafter).keys_early;
    drafter_destroy(capture->drafter);
    capture->drafter = NULL;
}

static size_t capture_memory(const struct capture *capture)
{
    if (capture->drafter == NULL) return 0;
    return drafter_draft(capture->drafter)->size + drafter_aside(capture->drafter);
}

static bool may_read(const struct node *node, const struct capture *capture)
{
    if (capture->drafter == NULL || capture->is_read) return false;
    if (node->clock.now_ms < not_before_ms(capture)) return false;
    if (drafter_draft(capture->drafter)->size >= AHEAD_BYTES) return false;
    /* What is set aside leaves memory only behind the large value that is under way. */
    if (drafter_aside(capture->drafter) >= AHEAD_BYTES) return true;
    return capture->target->wants_bytes == NULL || capture->target->wants_bytes(capture);
}

static bool has_work(const struct node *node, const struct capture *capture)
{
    return capture->target->has_work != NULL && capture->target->has_work(node, capture);
}

/* ---- All of them ---- */

void captures_init(struct node *node)
{
    list_init(&captures_of(node)->all);
}

void captures_fini(struct node *node)
{
    LIST_EACH(&captures_of(node)->all, struct capture, capture, link) capture_destroy(capture);
}

/* A slice for each that can use one; false when none can. */
static bool captures_step(struct node *node)
{
    bool has_moved = false;
    LIST_EACH(&captures_of(node)->all, struct capture, capture, link)
    {
        if (has_work(node, capture))
            capture->target->work(node, capture);
        else if (may_read(node, capture))
            capture->is_read =
                drafter_read(capture->drafter, capture->key_delay_us ? 1 : SLICE_BYTES);
        else
            continue;
        has_moved = true;
    }
    return has_moved;
}

static struct capture_shares shares_of(const struct node *node, const struct capture *capture)
{
    /* Behind a large value, memory grows with every write until that is read. */
    if (drafter_aside(capture->drafter) >= HURRY_BYTES || capture->target->is_urgent(node, capture))
        return (struct capture_shares){ .due_percent = 25, .spare_percent = 90 };
    return capture->target->shares;
}

static int64_t credit_now(struct node *node, uint64_t now)
{
    struct captures *captures = captures_of(node);
    uint64_t before = captures->commands;
    captures->commands = engine_counters(node->engine)->commands;
    struct capture_shares shares = { 0 };
    LIST_EACH(&captures->all, struct capture, capture, link)
    {
        if (capture->drafter == NULL) continue;
        struct capture_shares own = shares_of(node, capture);
        if (own.due_percent > shares.due_percent) shares = own;
    }
    return capture_pace_begin(&captures->pace, shares, now, captures->commands != before);
}

void captures_turn(struct node *node)
{
    struct captures *captures = captures_of(node);
    if (list_is_empty(&captures->all)) return;
    node_mark(node, "propagation");
    uint64_t start = node->options.ticks(), now = start;
    int64_t credit_ns = credit_now(node, start);
    for (unsigned i = 0; i < SLICES_MAX && (int64_t)(now - start) <= credit_ns; i++) {
        if (!captures_step(node)) break;
        now = node->options.ticks();
    }
    capture_pace_end(&captures->pace, now);
    LIST_EACH(&captures->all, struct capture, capture, link)
    {
        capture->memory_peak = MAX(capture->memory_peak, capture_memory(capture));
        if (capture->is_out || !round_prepare(node, capture)) continue;
        capture->is_out = true;
        node_run_beside(node, &capture->job);
    }
    node_mark(node, "snapshots");
}

static bool can_step(const struct node *node, const struct capture *capture)
{
    return may_read(node, capture) || has_work(node, capture);
}

bool captures_are_busy(const struct node *node)
{
    LIST_EACH(&captures_of(node)->all, const struct capture, capture, link)
    {
        bool must_close = capture->drafter == NULL && !capture->is_out;
        if (must_close) return true;
        if (!capture_pace_rests(&captures_of(node)->pace) && can_step(node, capture)) return true;
    }
    return false;
}

bool captures_are_moving(const struct node *node)
{
    LIST_EACH(&captures_of(node)->all, const struct capture, capture, link)
    {
        if (capture->is_out || can_step(node, capture)) return true;
    }
    return false;
}

time_ms captures_deadline(const struct node *node)
{
    time_ms due_ms = TIME_NEVER;
    LIST_EACH(&captures_of(node)->all, const struct capture, capture, link)
    {
        /* One that could go on rests, or the loop would not wait at all. */
        time_ms next_ms = can_step(node, capture) ? node->clock.now_ms + 1 : not_before_ms(capture);
        if (next_ms > node->clock.now_ms) due_ms = MIN(due_ms, next_ms);
    }
    return due_ms;
}

struct captures_view captures_look(const struct node *node)
{
    struct captures_view view = { .memory = 0 };
    LIST_EACH(&captures_of(node)->all, const struct capture, capture, link)
    {
        if (capture->drafter == NULL) continue;
        struct picture_progress progress = drafter_progress(capture->drafter);
        view.progress.keys += progress.keys;
        view.progress.keys_done += progress.keys_done;
        view.progress.keys_early += progress.keys_early;
        view.memory += capture_memory(capture);
        view.memory_peak += MAX(capture->memory_peak, capture_memory(capture));
    }
    return view;
}
