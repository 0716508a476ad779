/* Marks in the replication stream say when it had which length.
 *
 * Writes are not touched by this: the cron makes the marks, and only while the stream grows. The
 * first one is the last that replicas have confirmed, so what they lack was written after it. When
 * there is no room, every other one of the rest is dropped: long ages are known as well as short
 * ones, in proportion.
 *
 * A replica confirms once a second, so an age of up to a second is nothing but that. */
#include "node/repl/lag.h"

#include "node/core/state.h"
#include "repl/backlog.h"
#include "repl/primary.h"

static void take_confirmed(void *context, const struct follower_view *view)
{
    int64_t *confirmed = context;
    *confirmed = MAX(*confirmed, view->offset);
}

static void drop_every_other(struct exposure *exposure)
{
    size_t kept = 1;
    for (size_t i = 2; i < exposure->count; i += 2) exposure->marks[kept++] = exposure->marks[i];
    exposure->count = kept;
}

static void drop_confirmed(struct exposure *exposure)
{
    size_t gone = 0;
    while (gone + 1 < exposure->count && exposure->marks[gone + 1].offset <= exposure->confirmed)
        gone++;
    exposure->count -= gone;
    memmove(exposure->marks, exposure->marks + gone, exposure->count * sizeof(*exposure->marks));
}

void exposure_cron(struct node *node)
{
    struct exposure *exposure = node->exposure;
    const struct exposure_mark mark = { backlog_lineage(node->backlog)->offset,
                                        node->clock.now_ms };
    primary_each(node->primary, node->clock.now_ms, take_confirmed, &exposure->confirmed);
    /* What came from a primary is there as well; another stream may be shorter. */
    if (node_is_replica(node) || exposure->confirmed > mark.offset || exposure->count == 0) {
        exposure->confirmed = mark.offset;
        exposure->count = 0;
    }
    if (exposure->count > 0 && exposure->marks[exposure->count - 1].offset == mark.offset)
        exposure->count--; /* still of this length: the next byte is younger than now */
    if (exposure->count == EXPOSURE_MARKS) drop_every_other(exposure);
    exposure->marks[exposure->count++] = mark;
    drop_confirmed(exposure);
}

void exposure_look(struct node *node, struct exposure_view *view)
{
    exposure_cron(node);
    const struct exposure *exposure = node->exposure;
    int64_t bytes = backlog_lineage(node->backlog)->offset - exposure->confirmed;
    *view = (struct exposure_view){ .bytes = bytes };
    if (bytes > 0) view->age_ms = node->clock.now_ms - exposure->marks[0].ms;
}
