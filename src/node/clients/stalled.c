/* Stalled clients: bounds the memory of replies that are not read and of incomplete requests.
 *
 * No key is evicted for this memory (base/memory.h), so it has its own bound while maxmemory is
 * set. Over that bound, clients are closed that have made no progress for a while. A client that
 * reads its replies may buffer as much as client-output-buffer-limit allows. Replicas have their
 * own limit (repl/primary.h), and their buffers are not counted here.
 *
 * The usual turn compares two sums and looks at no client. The cron checks the progress of each
 * client once a second, and it is checked again before the client is closed. */
#include "node/clients/stalled.h"

#include "base/log.h"
#include "base/memory.h"
#include "node/clients/client_memory.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "repl/backlog.h"
#include "script/scripts.h"
#include "search/catalog.h"
#include <stdio.h>

#define BOUND_MIN  ((size_t)64 * MIB)
#define BOUND_PART 10 /* client buffers may take a tenth of maxmemory */
/* A client counts as stalled after this long without progress. The time is longer than a brief
 * network outage or a client's pause. */
#define STALLED_MS     10000
#define LOOK_PERIOD_MS 1000

/* Returns the bound on the buffers of all clients, or 0 if there is no bound. */
static size_t bound_of(const struct node *node)
{
    size_t memory_max = node_memory_limit(node);
    return memory_max == 0 ? 0 : MAX(memory_max / BOUND_PART, BOUND_MIN);
}

static size_t client_buffer_bytes(void)
{
    return memory_waiting(MEMORY_REPLIES) + memory_waiting(MEMORY_QUERIES);
}

/* True if the server waits for the client: to read its replies, or to complete a request. */
static bool waits_for_client(const struct session *session)
{
    if (session->output.size > 0) return true;
    bool has_more_to_do =
        session->blocked.reason != BLOCK_NONE || list_link_is_in(&session->work_link);
    return !has_more_to_do && (session->input.size > 0 || session->queue_count > 0);
}

void stalled_note_progress(struct node *node, struct link *link)
{
    const struct session *session = link->session;
    uint64_t moved = session->bytes_out;
    /* A client that leaves replies unread counts as stalled even if it keeps sending, so received
     * bytes count as progress only while its output is empty. */
    if (session->output.size == 0) moved += session->bytes_in;
    if (moved == link->moved_bytes && waits_for_client(session)) return;
    link->moved_bytes = moved;
    link->stalled_since_ms = node->clock.now_ms;
}

static void close_stalled(struct node *node, struct link *link, size_t all)
{
    struct session *session = link->session;
    char cause[192];
    (void)snprintf(cause, sizeof(cause),
                   "it has not read its replies for %lld s; %zu bytes were queued for it and %zu "
                   "for all clients, more than the limit of %zu",
                   (long long)node_waited_ms(node, link->stalled_since_ms) / 1000,
                   link->memory_counted, all, bound_of(node));
    node_emit(node, EVENT_CLIENT_STALLED, .count = (int64_t)session->id, .cause = cause,
              .name = bytes_text(session->address), .quote = bytes_text(session->name));
    node->traffic.clients_stalled++;
    session_close(node->engine, session, SESSION_CLOSES_NOW);
}

void stalled_close_over_bound(struct node *node)
{
    size_t bound = bound_of(node);
    if (bound == 0 || client_buffer_bytes() <= bound) return;
    if (node->clock.now_ms < node->client_memory->stalled_due_ms) return;
    node->client_memory->stalled_due_ms = node->clock.now_ms + LOOK_PERIOD_MS;

    /* The largest clients are closed first, by the power-of-two buckets of client_memory.c. The
     * memory of a closed client is freed at the end of this turn. */
    size_t all = client_buffer_bytes();
    struct list *buckets = node->client_memory->buckets;
    for (size_t i = CLIENT_BUCKET_COUNT; i-- > 0;)
        LIST_EACH(&buckets[i], struct link, link, memory_link)
        {
            if (all <= bound) return;
            stalled_note_progress(node, link);
            if (node_waited_ms(node, link->stalled_since_ms) < STALLED_MS) continue;
            if (link->session->close == SESSION_CLOSES_NOW) continue;
            close_stalled(node, link, all);
            all -= MIN(all, link->memory_counted);
        }
}

static size_t bus_links_memory(const struct node *node)
{
    size_t size = 0;
    for (uint32_t place = 0; node->cluster != NULL && place < node->links.count; place++) {
        const struct link *link = node->links.items[place];
        if (link->number == 0 || link->kind != CONNECTION_BUS) continue;
        size += sizeof(*link) + link->output.memory + link->input.capacity;
    }
    return size;
}

void memory_shares_measure(const struct node *node, struct memory_shares *shares)
{
    size_t stream = memory_waiting(MEMORY_STREAM);
    size_t replicas = node->client_memory->of[true];
    size_t backlog = MIN(backlog_memory(node->backlog), backlog_size_max(node->backlog));
    struct catalog_stats search;
    catalog_totals_read(node->catalog, &search);
    *shares = (struct memory_shares){
        .uncounted = client_buffer_bytes() + stream + memory_waiting(MEMORY_GARBAGE) +
                     memory_waiting(MEMORY_SNAPSHOTS) + memory_waiting(MEMORY_INDEXES),
        .indexes = search.index.bytes - MIN(search.index.dead_bytes, search.index.bytes),
        .backlog = backlog,
        .replication = backlog + stream,
        .replicas = replicas > 0 ? replicas + stream : 0,
        .clients = node->client_memory->of[false],
        .cluster_links = bus_links_memory(node),
    };
    struct scripts_view view = scripts_look(node->scripts);
    size_t scripts =
        view.eval_memory + view.functions_memory + view.texts_memory + view.libraries_memory;
    shares->overhead = scripts + node->memory_at_start + keyspace_table_memory(node->keyspace) +
                       backlog + shares->uncounted + node->clients.count * sizeof(struct session) +
                       shares->cluster_links + shares->indexes;
}

/* ---- startup ------------------------------------------------------------------------------ */

/* The suggested maxmemory leaves 1/COPIED_PART of the data size free, for fragmentation and for
 * snapshots. A snapshot copies each key that changes before it is saved. These copies pile up in
 * memory while the disk is slower than the writes. */
#define COPIED_PART 5

/* The largest maxmemory, in MiB, that leaves room for client buffers and a snapshot's copies of
 * changed keys. It is at least half of `total`, even if the minimum for client buffers (BOUND_MIN)
 * would take most of the memory. */
static size_t largest_fitting_mib(size_t total)
{
    size_t by_part = total / (100 + 100 / BOUND_PART + 100 / COPIED_PART) * 100;
    size_t by_bound = (total - MIN(total, BOUND_MIN)) / (COPIED_PART + 1) * COPIED_PART;
    return MAX(MIN(by_part, by_bound), total / 2) / MIB;
}

/* Whoever has chosen a policy expects evictions, and is warned. */
static void log_container_limit(const struct node *node, const char *all, size_t fitting_mib)
{
    char limit[NUMBER_TEXT_MAX], text[256];
    number_print_human(node_memory_limit(node), limit);
    (void)snprintf(text, sizeof(text),
                   "The container's memory limit is %s and maxmemory is not set: writes are "
                   "refused above %s, and no key is evicted. For a cache, set 'maxmemory %zumb' "
                   "and a maxmemory-policy.",
                   all, limit, fitting_mib);
    if (node->config->maxmemory_policy == CONFIG_POLICY_NOEVICTION)
        log_notice("%s", text);
    else
        log_warning("%s", text);
}

void maxmemory_warn(const struct node *node)
{
    size_t fitting = largest_fitting_mib(node->options.memory_total);
    size_t memory_max = (size_t)node->config->maxmemory_bytes;
    char all[NUMBER_TEXT_MAX], wanted[NUMBER_TEXT_MAX];
    number_print_human(node->options.memory_total, all);
    number_print_human(memory_max, wanted);
    if (container_sets_limit(node))
        log_container_limit(node, all, fitting);
    else if (node->options.memory_total > 0 && memory_max / MIB > fitting)
        log_warning("With maxmemory at %s of %s available, too little is left for buffers and "
                    "for saving: the kernel may kill the server. 'maxmemory %zumb' would fit.",
                    wanted, all, fitting);
}
