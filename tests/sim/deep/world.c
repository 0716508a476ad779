/* Time in the deep world: the earliest of all events and all deadlines comes next. */
#include "internal.h"

#include "backup.h"
#include "base/digest.h"
#include "base/hash.h"
#include "client.h"
#include "commits.h"
#include "copies.h"
#include "ledger.h"
#include "linear.h"
#include "listeners.h"
#include "query_client.h"
#include "restoring.h"
#include "rollbacks.h"
#include "sharing.h"
#include "sites.h"
#include "sync_client.h"
#include "trace.h"
#include <stdarg.h>
#include <stdio.h>

void deep_note(struct deep *deep, uint64_t number)
{
    deep->digest = hash_integer(deep->digest * 31 + number);
}

void deep_violate(struct deep *deep, const char *format, ...)
{
    if (deep->violation[0] != 0) return; /* the first one counts */
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(deep->violation, sizeof(deep->violation), format, arguments);
    va_end(arguments);
    trace_note(deep, "VIOLATION: %s", deep->violation);
}

/* Two events of one moment are done in the order in which they were made: the heap knows times
 * only, so the order rides in the low digits of a finer time. */
#define TICKS_A_MS ((time_ms)1 << 32)

struct deep_event *deep_schedule(struct deep *deep, time_ms in_ms, enum deep_event_type type)
{
    struct deep_event *event = memory_alloc_zero(sizeof(*event));
    event->type = type;
    event->order = deep->next_order++;
    ensure(event->order < TICKS_A_MS); /* or bytes would overtake each other on a wire */
    heap_node_init(&event->node);
    time_ms at = (deep->now_ms + MAX(in_ms, 0)) * TICKS_A_MS + (time_ms)event->order;
    heap_set(&deep->events, &event->node, at);
    return event;
}

struct deep *deep_create(const struct deep_options *options)
{
    struct deep *deep = memory_alloc_zero(sizeof(*deep));
    deep->options = *options;
    deep->now_ms = DEEP_START_MS;
    deep->running = DEEP_NOBODY;
    deep->next_wire = 1;
    prng_init(&deep->prng, options->seed);
    heap_init(&deep->events);
    list_init(&deep->wires);
    trace_begin(deep);
    deep->ledger = ledger_create(options->pins);
    deep->wants_consensus = options->has_consensus;
    commits_create(deep);
    clients_create(deep);
    if (options->has_sync_clients) {
        sync_clients_create(deep);
        linear_create(deep);
        copies_init(deep);
    }
    if (options->has_proxy) proxy_clients_create(deep);
    if (options->has_proxy) listeners_create(deep);
    if (options->has_queries) query_clients_create(deep);
    if (options->shares) sharing_create(deep);
    if (options->restores) restoring_create(deep);
    return deep;
}

void deep_destroy(struct deep *deep)
{
    for (unsigned who = 0; who < deep->node_count; who++) {
        node_shell_destroy(deep, who);
        node_effects_fini(&deep->nodes[who].effects);
        buffer_fini(&deep->nodes[who].wires);
        memory_disk_destroy(deep->nodes[who].disk);
    }
    clients_destroy(deep);
    sync_clients_destroy(deep);
    proxy_clients_destroy(deep);
    listeners_destroy(deep);
    query_clients_destroy(deep);
    buffer_fini(&deep->runs);
    rollbacks_destroy(deep);
    linear_destroy(deep);
    copies_fini(deep);
    backup_tool_destroy(deep);
    sharing_destroy(deep);
    restoring_destroy(deep);
    commits_destroy(deep);
    ledger_destroy(deep->ledger);
    wires_destroy(deep);
    trace_end();
    for (struct heap_node *at; (at = heap_peek(&deep->events)) != NULL;) {
        struct deep_event *event = CONTAINER_OF(at, struct deep_event, node);
        heap_remove(&deep->events, at);
        buffer_fini(&event->bytes);
        memory_free(event);
    }
    heap_fini(&deep->events);
    buffer_fini(&deep->answer);
    memory_free(deep);
}

static void do_event(struct deep *deep, struct deep_event *event)
{
    deep_note(deep, (uint64_t)deep->now_ms);
    deep_note(deep, (uint64_t)event->type << 32 | event->who);
    deep_note(deep, crc64(0, buffer_bytes(&event->bytes)));
    switch (event->type) {
    case DEEP_BYTES:
    case DEEP_OPENED:
    case DEEP_ENDED:
    case DEEP_CLOSED: wire_event(deep, event); break;
    case DEEP_CLIENT_TURN:
        if (deep->sites != NULL)
            sites_client_turn(deep->sites, event->who);
        else if (event->who >= FIRST_QUERY_CLIENT)
            query_client_turn(deep, event->who);
        else if (event->who >= FIRST_LISTENER)
            listener_turn(deep, event->who);
        else if (event->who >= FIRST_PROXY_CLIENT)
            proxy_client_turn(deep, event->who);
        else
            (event->who < FIRST_SYNC_CLIENT ? client_turn : sync_client_turn)(deep, event->who);
        break;
    case DEEP_RESTORING_TURN: restoring_turn(deep); break;
    case DEEP_SHARING_TURN: sharing_turn(deep, event->who); break;
    case DEEP_BACKUP_TURN: backup_tool_turn(deep); break;
    case DEEP_START: deep_start(deep, event->who); break;
    case DEEP_RESOLVED:
    case DEEP_JOB:
    case DEEP_RESUME: node_shell_event(deep, event); break;
    }
}

/* The node whose deadline is first, or NULL; its time in *due_ms. */
static struct deep_node *next_deadline(struct deep *deep, time_ms *due_ms)
{
    struct deep_node *next = NULL;
    *due_ms = TIME_NEVER;
    for (unsigned who = 0; who < deep->node_count; who++) {
        struct deep_node *shell = &deep->nodes[who];
        if (!node_shell_runs(shell)) continue;
        time_ms at_ms = shell->due_ms;
        if (at_ms >= *due_ms) continue;
        *due_ms = at_ms;
        next = shell;
    }
    return next;
}

/* One step; false when nothing happens before `until_ms`. */
static bool deep_step(struct deep *deep, time_ms until_ms)
{
    time_ms due_ms;
    struct deep_node *shell = next_deadline(deep, &due_ms);
    struct heap_node *first = heap_peek(&deep->events);
    time_ms event_ms = first != NULL ? first->due_ms / TICKS_A_MS : TIME_NEVER;
    if (MIN(due_ms, event_ms) > until_ms) return false;
    if (event_ms <= due_ms) {
        struct deep_event *event = CONTAINER_OF(first, struct deep_event, node);
        heap_remove(&deep->events, first);
        deep->now_ms = MAX(deep->now_ms, event_ms);
        do_event(deep, event);
        buffer_fini(&event->bytes);
        memory_free(event);
    } else {
        /* A turn takes time: a node that is always due must not stop the clock. */
        deep->now_ms = MAX(deep->now_ms, due_ms);
        deep_note(deep, shell->number);
        node_shell_turn(deep, shell, NULL, 0);
    }
    if (deep->watch != NULL) deep->watch(deep, deep->watch_context);
    return true;
}

/* Far more than any burst of work takes: somebody is always due, and the clock would stand. */
#define STEPS_A_MS_MAX 200000
#define POLL_MS        20

void deep_run(struct deep *deep, time_ms duration_ms)
{
    time_ms until_ms = deep->now_ms + duration_ms;
    time_ms last_ms = deep->now_ms;
    unsigned steps = 0;
    while (deep->violation[0] == 0 && deep_step(deep, until_ms)) {
        steps = deep->now_ms == last_ms ? steps + 1 : 0;
        last_ms = deep->now_ms;
        if (steps > STEPS_A_MS_MAX) deep_violate(deep, "a node spins without waiting");
    }
    if (deep->violation[0] == 0) deep->now_ms = MAX(deep->now_ms, until_ms);
}

bool deep_run_until(struct deep *deep, bool (*holds)(struct deep *deep), time_ms duration_ms)
{
    time_ms until_ms = deep->now_ms + duration_ms;
    while (deep->violation[0] == 0) {
        if (holds(deep)) return true;
        if (deep->now_ms >= until_ms) break;
        deep_run(deep, POLL_MS);
    }
    return false;
}

bool deep_await(struct deep *deep, bool (*holds)(struct deep *deep, unsigned which), unsigned which,
                time_ms duration_ms)
{
    time_ms until_ms = deep->now_ms + duration_ms;
    while (deep->violation[0] == 0) {
        if (holds(deep, which)) return true;
        if (deep->now_ms >= until_ms) break;
        deep_run(deep, POLL_MS);
    }
    return false;
}

const char *deep_violation(const struct deep *deep)
{
    return deep->violation[0] ? deep->violation : NULL;
}
