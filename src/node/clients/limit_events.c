/* Events for limits (limit_events.h). The cron reads the counters that exist anyway, so a request
 * costs no more, and a limit that stays reached makes one event in ten minutes. */
#include "node/clients/limit_events.h"

#include "engine/wait/statistics.h"
#include "node/core/events.h"
#include "node/core/state.h"

#define REPEAT_MS    (10 * 60 * 1000)
#define AOF_STALL_MS 1000
/* A shortage of a kernel resource for connections is over when the shell has not reported it for
 * this long. The shell retries a paused listener ten times in that time. */
#define SHORTAGE_OVER_MS 1000

struct limit_watch {
    uint64_t told; /* how often the limit had been hit when that was last reported */
    time_ms quiet_until_ms;
};

struct limit_events {
    struct limit_watch rejected, evicted, refused, aof, descriptors;
    time_ms aof_waits_since_ms; /* since when writes have been waiting for the AOF; 0: none waits */
    uint64_t given_up;          /* connections closed or not opened for lack of descriptors */
    size_t descriptor_limit;
    enum err shortage; /* the kernel resource that connections have lacked since the last cron */
    bool is_short;
    time_ms short_since_ms, short_seen_ms;
};

void limit_events_on_given_up(struct node *node, size_t descriptor_limit)
{
    struct limit_events *watches = service_state(node, &limit_events_service);
    watches->given_up++;
    watches->descriptor_limit = descriptor_limit;
}

void limit_events_on_shortage(struct node *node, enum err cause)
{
    struct limit_events *watches = service_state(node, &limit_events_service);
    watches->shortage = cause;
}

/* Returns by how much `counter` has grown since an event last reported it, or 0 if it is too early
 * for another event. */
static int64_t take_growth(const struct node *node, struct limit_watch *watch, uint64_t counter)
{
    /* Count from zero again if CONFIG RESETSTAT has reset the counter. */
    if (counter < watch->told) watch->told = 0;
    if (counter == watch->told || node->clock.now_ms < watch->quiet_until_ms) return 0;
    int64_t growth = (int64_t)(counter - watch->told);
    *watch = (struct limit_watch){ counter, node->clock.now_ms + REPEAT_MS };
    return growth;
}

static void count_refusals(void *context, const char *code, uint64_t count)
{
    if (strcmp(code, "OOM") == 0) *(uint64_t *)context = count;
}

static void watch_memory(struct node *node, struct limit_events *watches)
{
    int64_t limit = (int64_t)node_memory_limit(node);
    if (limit == 0) return;
    struct keyspace_stats stats;
    keyspace_stats_read(node->keyspace, &stats);
    int64_t count = take_growth(node, &watches->evicted, stats.evicted);
    if (count > 0) node_emit(node, EVENT_MAXMEMORY_EVICTS, .count = count, .total = limit);

    uint64_t refused = 0;
    engine_visit_errors(node->engine, count_refusals, &refused);
    count = take_growth(node, &watches->refused, refused);
    if (count > 0 && container_sets_limit(node))
        node_emit(node, EVENT_CONTAINER_FULL, .count = count,
                  .total = (int64_t)node->options.memory_total);
    else if (count > 0)
        node_emit(node, EVENT_MAXMEMORY_REFUSES, .count = count, .total = limit);
}

static void watch_aof(struct node *node, struct limit_events *watches)
{
    time_ms now_ms = node->clock.now_ms;
    uint64_t clients = wait_totals(node->engine, WAIT_AOF_BACKLOG).clients;
    if (clients == 0 || watches->aof_waits_since_ms == 0)
        watches->aof_waits_since_ms = clients > 0 ? now_ms : 0;
    if (clients == 0 || node_waited_ms(node, watches->aof_waits_since_ms) < AOF_STALL_MS) return;
    if (now_ms < watches->aof.quiet_until_ms) return;
    watches->aof.quiet_until_ms = now_ms + REPEAT_MS;
    node_emit(node, EVENT_AOF_STALLS_WRITES, .count = (int64_t)clients,
              .duration_ms = now_ms - watches->aof_waits_since_ms);
}

static const char *shortage_text(enum err cause)
{
    if (cause == ERR_NO_FILES) return "too many open files. Check 'ulimit -n' and fs.file-max";
    if (cause == ERR_NO_SPACE) return "epoll is full. Raise fs.epoll.max_user_watches";
    return "the kernel is out of memory";
}

static void watch_descriptors(struct node *node, struct limit_events *watches)
{
    time_ms now_ms = node->clock.now_ms;
    int64_t count = take_growth(node, &watches->descriptors, watches->given_up);
    if (count > 0)
        node_emit(node, EVENT_DESCRIPTORS_SHORT, .count = count,
                  .total = (int64_t)watches->descriptor_limit);
    if (watches->shortage) {
        if (!watches->is_short) {
            node_emit(node, EVENT_ACCEPTS_PAUSED, .cause = shortage_text(watches->shortage));
            watches->short_since_ms = now_ms;
        }
        watches->is_short = true;
        watches->short_seen_ms = now_ms;
        watches->shortage = ERR_NONE;
    } else if (watches->is_short && now_ms - watches->short_seen_ms >= SHORTAGE_OVER_MS) {
        watches->is_short = false;
        node_emit(node, EVENT_ACCEPTS_RESUMED,
                  .duration_ms = watches->short_seen_ms - watches->short_since_ms);
    }
}

static void limit_events_cron(struct node *node)
{
    struct limit_events *watches = service_state(node, &limit_events_service);
    int64_t count = take_growth(node, &watches->rejected, node->traffic.connections_rejected);
    if (count > 0) node_emit(node, EVENT_CONNECTIONS_REJECTED, .count = count);
    watch_descriptors(node, watches);
    watch_memory(node, watches);
    watch_aof(node, watches);
}

const struct service limit_events_service = {
    .name = "limit_events",
    .size = sizeof(struct limit_events),
    .turn[PHASE_CRON] = limit_events_cron,
};
