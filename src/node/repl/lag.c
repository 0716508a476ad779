/* Replication lag: the age of the oldest write that no replica has acknowledged.
 *
 * Writes are not timed. Instead, the cron samples the replication offset with the time, and adds a
 * sample only when the offset has grown. Of the acknowledged samples only the newest is kept; all
 * that the replicas lack was written after it. When the array is full, every second sample is
 * dropped, so the error stays proportional to the lag.
 *
 * A replica acknowledges once a second, so a lag of up to a second is normal. */
#include "node/repl/lag.h"

#include "node/core/state.h"
#include "repl/backlog.h"
#include "repl/primary.h"

#define LAG_SAMPLES 256

/* A replication offset, and the last time at which it was this node's current offset. */
struct lag_sample {
    int64_t offset;
    time_ms ms;
};

struct replication_lag {
    /* Samples of the replication offset, in rising order of both offset and time. */
    struct lag_sample samples[LAG_SAMPLES];
    size_t count;
    /* The replication offset up to which another node has this node's writes: a replica has
     * acknowledged them, or this node got them from a primary. */
    int64_t confirmed;
};

static void take_confirmed(void *context, const struct follower_view *view)
{
    int64_t *confirmed = context;
    *confirmed = MAX(*confirmed, view->offset);
}

static void drop_every_other(struct replication_lag *lag)
{
    size_t kept = 1;
    for (size_t i = 2; i < lag->count; i += 2) lag->samples[kept++] = lag->samples[i];
    lag->count = kept;
}

static void drop_confirmed(struct replication_lag *lag)
{
    size_t gone = 0;
    while (gone + 1 < lag->count && lag->samples[gone + 1].offset <= lag->confirmed) gone++;
    lag->count -= gone;
    memmove(lag->samples, lag->samples + gone, lag->count * sizeof(*lag->samples));
}

static void replication_lag_cron(struct node *node)
{
    struct replication_lag *lag = service_state(node, &replication_lag_service);
    const struct lag_sample sample = { backlog_lineage(node->backlog)->offset, node->clock.now_ms };
    primary_each(node->primary, node->clock.now_ms, take_confirmed, &lag->confirmed);
    /* The lag measures writes that only this node has. Reset it on a replica, whose primary has all
     * its data. Also reset it when a new replication history has moved the offset backwards. */
    if (node_is_replica(node) || lag->confirmed > sample.offset || lag->count == 0) {
        lag->confirmed = sample.offset;
        lag->count = 0;
    }
    if (lag->count > 0 && lag->samples[lag->count - 1].offset == sample.offset)
        lag->count--; /* the stream has not grown, so the new sample replaces the last */
    if (lag->count == LAG_SAMPLES) drop_every_other(lag);
    lag->samples[lag->count++] = sample;
    drop_confirmed(lag);
}

void replication_lag_look(struct node *node, struct replication_lag_view *view)
{
    replication_lag_cron(node);
    const struct replication_lag *lag = service_state(node, &replication_lag_service);
    int64_t bytes = backlog_lineage(node->backlog)->offset - lag->confirmed;
    *view = (struct replication_lag_view){ .bytes = bytes };
    if (bytes > 0) view->age_ms = node->clock.now_ms - lag->samples[0].ms;
}

const struct service replication_lag_service = {
    .name = "replication_lag",
    .size = sizeof(struct replication_lag),
    .turn[PHASE_CRON] = replication_lag_cron,
};
