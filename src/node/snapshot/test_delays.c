/* Per-key delays of loading and saving (key-load-delay, rdb-key-save-delay), with which tests
 * observe a node during that work.
 *
 * SAVE sleeps, and a replica sleeps after each piece of a full sync. Loading at startup postpones
 * its next slice instead, so that clients are still answered.
 *
 * A foreground save blocks the event loop for its whole duration, so its progress callback also
 * tells the shell that the process is not hung. */
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

/* The shortest sleep for a test's per-key delay. Shorter delays are added up until they reach it,
 * because a very short sleep takes longer than requested. */
#define WAIT_US_MIN 1000

/* Returns a test's delay of saving, in microseconds per key. A negative value means keys per
 * microsecond. */
static int64_t save_delay(const struct node *node)
{
    return node->config->rdb_key_save_delay_us;
}

static int64_t load_delay(const struct node *node)
{
    return node->config->key_load_delay_us;
}

/* Returns how long to sleep for a test's per-key delay, now that `keys` keys are done. That count
 * restarts with each snapshot. */
static time_us take_owed(struct key_delay *delay, int64_t delay_us, uint64_t keys)
{
    uint64_t more = keys >= delay->keys ? keys - delay->keys : keys;
    double each_us = delay_us >= 0 ? (double)delay_us : -1.0 / (double)delay_us;
    delay->keys = keys;
    delay->owed_us += each_us * (double)more;
    if (delay->owed_us < WAIT_US_MIN) return 0;
    time_us due_us = (time_us)delay->owed_us;
    delay->owed_us = 0;
    return due_us;
}

static void saved_more(void *context, uint64_t bytes, uint64_t keys)
{
    struct node *node = context;
    (void)bytes;
    if (node->options.on_progress != NULL) node->options.on_progress(node->options.shell);
    time_us due_us = take_owed(&node->snapshots->saving_delay, save_delay(node), keys);
    if (due_us > 0 && node->options.wait_us != NULL) node->options.wait_us(due_us);
}

void test_delay_saving(struct node *node, struct snapshot_options *options)
{
    options->progress = saved_more;
    options->progress_context = node;
    options->tells_each_key = save_delay(node) != 0;
}

/* The bytes of a snapshot to load at a time when a test delays each key. They hold few keys, so
 * that each delay is short. */
#define SLOW_SLICE 256

size_t test_delay_load_slice(const struct node *node, size_t usual)
{
    return load_delay(node) == 0 ? usual : SLOW_SLICE;
}

void test_delay_loaded(struct node *node, uint64_t keys)
{
    time_us due_us = take_owed(&node->snapshots->loading_delay, load_delay(node), keys);
    if (due_us > 0) node->load_resumes_ms = node->clock.now_ms + due_us / 1000;
}

void test_delay_received(struct node *node, uint64_t keys)
{
    time_us due_us = take_owed(&node->snapshots->loading_delay, load_delay(node), keys);
    if (due_us > 0 && node->options.wait_us != NULL) node->options.wait_us(due_us);
}
