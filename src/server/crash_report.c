/* The server's part of a crash report: the state of its node. Also arms the watchdog. */
#include "server/internal.h"
#include "server/log_file.h"

#include "admin/admin.h"
#include "base/buffer.h"
#include "os/crash.h"

static bool is_wanted(void *context)
{
    const struct server *server = context;
    return server->node == NULL || node_config(server->node)->crash_log_enabled;
}

/* Writes one section at a time, so that earlier ones are in the log if a later one crashes. */
static void write_state(void *context)
{
    struct server *server = context;
    struct buffer text = { 0 };
    if (server->node != NULL && node_config(server->node)->debug_context[0] != 0)
        buffer_printf(&text, "\ndebug-context: %s\n", node_config(server->node)->debug_context);
    for (unsigned part = 0; server->node != NULL && admin_report(server->node, part, &text);
         part++) {
        crash_write(buffer_bytes(&text));
        buffer_clear(&text);
    }
}

void crash_report_delays(struct server *server, bool is_working)
{
    time_ms period_ms = is_working ? node_config(server->node)->watchdog_period_ms : 0;
    if (period_ms == 0 && !server->watches_delay) return;
    crash_watch_for_delay(period_ms);
    server->watches_delay = period_ms > 0;
}

void crash_report_begin(struct server *server)
{
    server->crash_watcher = (struct crash_watcher){
        .program = "Eir " EIR_VERSION,
        .log_path = log_file_path(server->log_file),
        .log_spare = log_file_spare(server->log_file),
        .is_wanted = is_wanted,
        .write_state = write_state,
        .context = server,
    };
    crash_watch(&server->crash_watcher);
}
