/* The sections of a crash report that describe the node. */
#include "admin/admin.h"
#include "admin/info.h"
#include "node/core/events.h"
#include "node/core/state.h"

static void report_running(struct node *node, struct buffer *into)
{
    engine_report_running(node->engine, into);
}

static void report_events(struct node *node, struct buffer *into)
{
    for (size_t i = 0; i < events_count(node->events); i++) {
        const struct event_record *record = events_at(node->events, i);
        buffer_printf(into, "%lld %s\n", (long long)record->wall_ms, record->message);
    }
}

static void report_info(struct node *node, struct buffer *into)
{
    static const struct bytes all = { .data = "everything", .size = 10 };
    info_print(node, &all, 1, into);
}

static void report_clients(struct node *node, struct buffer *into)
{
    engine_report_clients(node->engine, into);
}

static void report_config(struct node *node, struct buffer *into)
{
    config_print_changed(node->config, into);
}

bool admin_report(struct node *node, unsigned part, struct buffer *into)
{
    /* The crash report begins with its most useful section, since printing any section may crash
     * again. */
    static const struct {
        const char *title;
        void (*print)(struct node *node, struct buffer *into);
    } parts[] = {
        { "CURRENT CLIENT INFO", report_running },
        { "RECENT EVENTS", report_events },
        { "INFO OUTPUT", report_info },
        { "CLIENT LIST OUTPUT", report_clients },
        { "CONFIG OUTPUT", report_config },
    };
    if (part >= COUNT_OF(parts)) return false;
    buffer_printf(into, "\n------ %s ------\n", parts[part].title);
    parts[part].print(node, into);
    return true;
}
