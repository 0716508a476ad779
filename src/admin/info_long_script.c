/* The INFO fields and metrics of long scripts, which run over several time slices. */
#include "admin/info.h"
#include "engine/slices.h"
#include "node/core/state.h"
#include <stdio.h>

/* Only eir_script_info has the names as labels, so that the other metrics keep one series each. */
static void add_names(struct info_sink *sink, const struct slices *slices)
{
    const struct sliced_script *script = slices->script;
    const char *kind = script->is_function ? "function" : "script";
    const struct metric_label labels[] = {
        { "kind", kind },
        { "name", script->name },
        { "client", slices->caller->address },
    };
    const struct info_row rows[] = {
        { "eir_script_kind", TEXT(kind) },
        { "eir_script_name", TEXT(script->name) },
        { "eir_script_client_id", INT(slices->caller->id) },
        { "eir_script_client_addr", TEXT(slices->caller->address) },
        { NULL, INT(1), GAUGE("eir_script_info", "The running script and its client") },
    };
    info_label(sink, labels, COUNT_OF(labels));
    info_add(sink, rows, COUNT_OF(rows));
    info_label(sink, NULL, 0);
}

void info_long_script(struct node *node, struct info_sink *sink)
{
    const struct slices *slices = engine_slices(node->engine);
    bool runs = slices->state == SLICES_SUSPENDED;
    const struct info_row rows[] = {
        { "eir_long_scripts", INT(slices->long_count),
          COUNTER("eir_long_scripts_total",
                  "Script requests that needed more than one time slice") },
        { "eir_ended_scripts", INT(slices->ended_count),
          COUNTER("eir_ended_scripts_total", "Scripts that were killed") },
        { "eir_script_running", INT(runs),
          GAUGE("eir_script_running", "1 while clients wait for a script") },
        { "eir_script_age_ms", INT(runs ? node->clock.now_ms - slices->started_ms : 0),
          MILLISECONDS, GAUGE("eir_script_age_seconds", "Age of the running script") },
        { "eir_script_writes", INT(runs ? slices->write_count : 0),
          GAUGE("eir_script_writes", "Write commands of the running script") },
    };
    info_add(sink, rows, COUNT_OF(rows));
    if (runs) add_names(sink, slices);
}
