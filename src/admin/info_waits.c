/* INFO and /metrics: waiting clients and their time by wait reason (engine/wait/reasons.c). */
#include "admin/info.h"
#include "engine/wait/statistics.h"
#include "node/core/state.h"

/* clang-format off */

static void print_reason(struct info_sink *sink, const char *name, struct wait_totals totals)
{
    const struct info_row rows[] = {
        { "clients", INT(totals.clients),
          GAUGE("eir_waiting_clients", "Clients that are waiting, by reason") },
        { "requests", INT(totals.requests),
          COUNTER("eir_wait_requests_total", "Requests that had to wait, by reason") },
        { "ms", INT(totals.waited_ms),
          COUNTER("eir_wait_seconds_total", "Time that clients have waited, by reason"),
          MILLISECONDS },
    };
    const struct metric_label label = { "reason", name };
    info_label(sink, &label, 1);
    info_add_line(sink, "eir_wait_", name /* as "REASON" */, rows, COUNT_OF(rows));
}

/* clang-format on */

/* INFO omits unused reasons, as it omits unused commands. /metrics has all of them: a counter that
 * first appears with its first event hides that event from rate(). */
void info_waits(struct node *node, struct info_sink *sink)
{
    for (enum wait_reason reason = WAIT_NONE + 1; reason < WAIT_REASON_COUNT; reason++) {
        struct wait_totals totals = wait_totals(node->engine, reason);
        bool is_used = totals.clients > 0 || totals.requests > 0 || totals.waited_ms > 0;
        if (is_used || sink->page != NULL) print_reason(sink, wait_row(reason)->name, totals);
    }
    info_label(sink, NULL, 0);
}
