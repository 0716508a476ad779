/* Prints the trace of a simulated run, one line per event (trace.h). */
#include "trace.h"

#include "base/log.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "internal.h"
#include "keyspace/keyspace.h"
#include "node/core/state.h"
#include "repl/replica.h"
#include <stdarg.h>
#include <stdio.h>

/* Logs name a node by its whole id, or by the beginning of it. */
#define ID_SHOWN_MIN 8

static size_t id_length_at(const char *text, const struct node_id *id)
{
    size_t length = 0;
    while (length < NODE_ID_SIZE && text[length] != 0 && text[length] == id->hex[length]) length++;
    return length >= ID_SHOWN_MIN ? length : 0;
}

static void print_line(const struct deep *deep, const char *text)
{
    printf("%7lld ", (long long)(deep->now_ms - DEEP_START_MS));
    if (deep->running == DEEP_NOBODY)
        printf("--- ");
    else
        printf("n%-2u ", deep->running);
    while (*text != 0) {
        size_t length = 0;
        for (unsigned who = 0; who < deep->node_count && length == 0; who++) {
            length = id_length_at(text, &deep->nodes[who].id);
            if (length > 0) printf("n%u", who);
        }
        if (length == 0 && *text != '\r') putchar(*text == '\n' ? ' ' : *text);
        text += MAX(length, 1);
    }
    putchar('\n');
    fflush(stdout); /* flush now, or a failed assertion could abort before the line is written */
}

static void on_log(void *context, enum log_level level, const char *message)
{
    static const char *const routine[] = { "Saving...",
                                           "Background saving",
                                           "DB saved on disk",
                                           "protected mode is off",
                                           "Cluster state changed",
                                           "automatic rewriting" };
    (void)level;
    for (size_t i = 0; i < COUNT_OF(routine); i++)
        if (strstr(message, routine[i]) != NULL) return;
    print_line(context, message);
}

void trace_begin(struct deep *deep)
{
    log_set_sink(on_log, deep);
    log_set_level(deep->options.trace == TRACE_NOTHING ? LOG_LEVEL_NOTHING : LOG_LEVEL_NOTICE);
}

void trace_end(void)
{
    log_set_sink(NULL, NULL);
}

void trace_note(struct deep *deep, const char *format, ...)
{
    if (deep->options.trace == TRACE_NOTHING) return;
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    print_line(deep, text);
}

static void trace_store(struct deep *deep, const struct node *node)
{
    struct group_view view;
    cluster_group_view(node->cluster, &view);
    struct buffer text = { 0 };
    buffer_printf(&text, "mode %d (%s), committed %llu", (int)view.mode, view.reason,
                  (unsigned long long)view.version);
    const struct consensus_value *accepted = view.store != NULL ? view.store->accepted : NULL;
    if (accepted != NULL)
        buffer_printf(&text, ", term %llu, accepted %llu with the voters",
                      (unsigned long long)view.store->term,
                      (unsigned long long)accepted->stamp.version);
    for (unsigned i = 0; accepted != NULL && i < accepted->config.count; i++)
        buffer_printf(&text, " %.8s", accepted->config.voters[i].node.hex);
    trace_note(deep, "    %.*s", (int)text.size, text.data);
    buffer_fini(&text);
}

static void trace_node(struct deep *deep, unsigned who)
{
    const struct node *node = deep->nodes[who].node;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    struct replica_view replica;
    replica_look(node->replica, &replica);
    trace_note(deep, "n%u: %s, %s, epoch %llu, %zu keys, offset %lld, link to its primary: %s", who,
               status.is_ok ? "ok" : "down", status.serves ? "serves" : status.why_not,
               (unsigned long long)status.current_epoch, keyspace_count(node->keyspace, 0),
               (long long)backlog_lineage(node->backlog)->offset,
               replica_state_text(replica.state));
    trace_store(deep, node);
    for (size_t i = 0; i < cluster_peer_count(node->cluster); i++) {
        struct buffer line = { 0 };
        cluster_print_node(node->cluster, i, &line);
        trace_note(deep, "      %.*s", (int)line.size, line.data);
        buffer_fini(&line);
    }
}

void trace_nodes(struct deep *deep)
{
    if (deep->options.trace == TRACE_NOTHING) return;
    for (unsigned who = 0; who < deep->node_count; who++)
        if (deep_is_up(deep, who) && deep->nodes[who].node->cluster != NULL) trace_node(deep, who);
}
