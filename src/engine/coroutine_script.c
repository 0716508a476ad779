/* The script coroutine as the interpreter sees it: yielding, and learning that the script must end.
 *
 * A script from the AOF or the replication stream never yields: it was already executed once, and
 * must be repeated as a whole. */
#include "base/error_text.h"
#include "base/fiber.h"
#include "engine/internal.h"

#define OVERRUN_PART 10 /* a script's writes may exceed maxmemory by a tenth */

/* Memory in use, without what the script frees when it ends: the interpreter's memory and the
 * records for the replication stream. script-memory-limit bounds each of the two. */
static size_t data_memory(const struct engine *engine, const struct running_script *script)
{
    size_t records =
        propagation_memory(engine) + memory_class(engine->pubsub.publication_bytes.capacity);
    size_t transient = script->own_memory(engine->scripts) + MIN(records, script->own_memory_max);
    size_t used = memory_lasting();
    return used - MIN(used, transient);
}

/* Whether a script has exceeded its memory limit. The limit applies to data_memory, which never
 * exceeds the total memory in use. The total is tested first, because it is cheap to get and nearly
 * always within the limit. */
static bool has_overrun(const struct engine *engine, const struct running_script *script)
{
    return script->memory_max > 0 && memory_lasting() > script->memory_max &&
           data_memory(engine, script) > script->memory_max;
}

static bool poll_at(struct engine *engine, uint64_t ticks)
{
    struct coroutine_runner *runner = &engine->runner;
    if (runner->coroutine.state != COROUTINE_RUNNING) return true;
    struct running_script *script = runner->coroutine.script;
    if (script->ending != NULL) return false;
    if (has_overrun(engine, script))
        script->ending =
            engine->settings.is_container_limit ? error_script_container : error_script_memory;
    else if (ticks - runner->slice_ticks >= SLICE_NS)
        fiber_yield(runner->fiber);
    return script->ending == NULL;
}

bool coroutine_poll(struct engine *engine)
{
    /* Restart the timer, so that time spent in Lua does not count in the next command's
     * duration. */
    engine->ticks_last = engine->ticks();
    return poll_at(engine, engine->ticks_last);
}

void coroutine_yield_if_due(struct engine *engine)
{
    struct coroutine_runner *runner = &engine->runner;
    if (runner->coroutine.state != COROUTINE_RUNNING || runner->coroutine.script == NULL) return;
    if (engine->ticks() - runner->slice_ticks >= SLICE_NS) fiber_yield(runner->fiber);
}

const char *coroutine_before_command(struct engine *engine)
{
    return coroutine_poll(engine) ? NULL : engine->runner.coroutine.script->ending;
}

void coroutine_script_begin(struct engine *engine, struct running_script *script)
{
    script->started_ms = engine->runner.slice_ms;
    engine->runner.coroutine.script = script;
    /* Check whether the time slice is used up before this script starts. All scripts of a
     * transaction share one slice, so earlier scripts may have spent it. */
    (void)poll_at(engine, engine->ticks_last);
}

void coroutine_script_end(struct engine *engine)
{
    struct script_coroutine *coroutine = &engine->runner.coroutine;
    coroutine->ended_count += coroutine->script->ending != NULL;
    coroutine->script = NULL;
}

/* Returns the limit on used memory while a script writes: a tenth above maxmemory, or above the
 * current use if that is higher. Nothing is evicted during a script, so without a limit a script
 * that keeps adding data would exhaust the memory. */
static size_t overrun_limit(size_t memory_max, size_t used)
{
    size_t start = MAX(memory_max, used);
    return start + MAX(start / OVERRUN_PART, (size_t)MIB);
}

void coroutine_count_write(struct engine *engine)
{
    struct script_coroutine *coroutine = &engine->runner.coroutine;
    if (coroutine->state != COROUTINE_RUNNING) return;
    coroutine->write_count++;
    const struct engine_settings *settings = &engine->settings;
    if (settings->memory_max == 0 || coroutine->script == NULL) return;
    if (engine->permit.is_replica && settings->replica_ignores_memory) return;
    struct running_script *script = coroutine->script;
    if (script->memory_max > 0 || script->inner->flags & INNER_PASSES_MEMORY) return;
    size_t used = memory_lasting();
    if (used > settings->memory_max) used = data_memory(engine, script);
    script->memory_max = overrun_limit(settings->memory_max, used);
}
