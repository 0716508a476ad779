/* The INFO fields and metrics of long scripts, which run over several time slices. */
#include "admin/info.h"
#include "engine/coroutine.h"
#include "node/core/state.h"
#include <stdio.h>

/* Only eir_script_info has the names of the script and its client as labels, so that the other
 * metrics keep one series each. */
static void add_names(struct info_sink *sink, const struct script_coroutine *coroutine)
{
    const struct running_script *script = coroutine->script;
    const char *kind = script->is_function ? "function" : "script";
    const struct metric_label labels[] = {
        { "kind", kind },
        { "name", script->name },
        { "client", coroutine->caller->address },
    };
    const struct info_row rows[] = {
        { "eir_script_kind", TEXT(kind), ABOUT("script or function, while a long one runs") },
        { "eir_script_name", TEXT(script->name), ABOUT("The name of that script") },
        { "eir_script_client_id", INT(coroutine->caller->id), ABOUT("The id of its client") },
        { "eir_script_client_addr", TEXT(coroutine->caller->address),
          ABOUT("The address of its client") },
        { NULL, INT(1), GAUGE("eir_script_info", "The running script and its client") },
    };
    info_label(sink, labels, COUNT_OF(labels));
    info_add(sink, rows, COUNT_OF(rows));
    info_label(sink, NULL, 0);
}

void info_long_script(struct node *node, struct info_sink *sink)
{
    const struct script_coroutine *coroutine = engine_coroutine(node->engine);
    bool runs = coroutine->state == COROUTINE_SUSPENDED;
    const struct info_row rows[] = {
        { "eir_long_scripts", INT(coroutine->long_count),
          COUNTER("eir_long_scripts_total",
                  "Script requests that needed more than one time slice") },
        { "eir_ended_scripts", INT(coroutine->ended_count),
          COUNTER("eir_ended_scripts_total", "Scripts that were stopped early") },
        { "eir_script_running", INT(runs),
          GAUGE("eir_script_running", "1 while clients wait for a script") },
        { "eir_script_age_ms", INT(runs ? node->clock.now_ms - coroutine->started_ms : 0),
          MILLISECONDS, GAUGE("eir_script_age_seconds", "Age of the running script") },
        { "eir_script_writes", INT(runs ? coroutine->write_count : 0),
          GAUGE("eir_script_writes", "Write commands of the running script") },
    };
    info_add(sink, rows, COUNT_OF(rows));
    if (runs) add_names(sink, coroutine);
}
