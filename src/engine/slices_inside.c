/* Slices as a script meets them: where it leaves for the loop, and learns that it must end.
 *
 * A script of an append log or of a primary's stream has no slices: it happened already, and must
 * happen again as a whole. */
#include "base/fiber.h"
#include "engine/internal.h"

#define OVERRUN_PART 10 /* of maxmemory */

/* Memory in use, without what the script gives back at its end: that of the interpreter, and what
 * it has for the stream. maxmemory-scripts bounds each of the two. */
static size_t data_memory(const struct engine *engine, const struct sliced_script *script)
{
    const struct propagation_list *list = &engine->propagation;
    size_t records = memory_class(list->bytes.capacity) +
                     memory_class(list->capacity * sizeof(*list->records)) +
                     memory_class(engine->pubsub.publication_bytes.capacity);
    size_t passing = script->own_memory(engine->scripts) + MIN(records, script->own_memory_max);
    size_t used = memory_lasting();
    return used - MIN(used, passing);
}

/* The first test is the cheap one, and nearly always the only one. */
static bool has_overrun(const struct engine *engine, const struct sliced_script *script)
{
    return script->memory_max > 0 && memory_lasting() > script->memory_max &&
           data_memory(engine, script) > script->memory_max;
}

static bool go_on_at(struct engine *engine, uint64_t ticks)
{
    struct slicer *slicer = &engine->slicer;
    if (slicer->shown.state != SLICES_INSIDE) return true;
    struct sliced_script *script = slicer->shown.script;
    if (script->ending != NULL) return false;
    if (has_overrun(engine, script))
        script->ending = "OOM Script ended: used memory passed 'maxmemory' by a tenth. What it has "
                         "written stays.";
    else if (ticks - slicer->slice_ticks >= SLICE_NS)
        fiber_yield(slicer->fiber);
    return script->ending == NULL;
}

bool slices_go_on(struct engine *engine)
{
    engine->ticks_last = engine->ticks(); /* Lua's time is not that of the next command */
    return go_on_at(engine, engine->ticks_last);
}

void slices_pause(struct engine *engine)
{
    struct slicer *slicer = &engine->slicer;
    if (slicer->shown.state != SLICES_INSIDE || slicer->shown.script == NULL) return;
    if (engine->ticks() - slicer->slice_ticks >= SLICE_NS) fiber_yield(slicer->fiber);
}

/* The command before it has read the clock. */
const char *slices_before_command(struct engine *engine)
{
    return go_on_at(engine, engine->ticks_last) ? NULL : engine->slicer.shown.script->ending;
}

void slices_script_begin(struct engine *engine, struct sliced_script *script)
{
    script->started_ms = engine->slicer.slice_ms;
    engine->slicer.shown.script = script;
    (void)go_on_at(engine, engine->ticks_last); /* short ones of a transaction count together */
}

void slices_script_end(struct engine *engine)
{
    struct slices *slices = &engine->slicer.shown;
    slices->ended_count += slices->script->ending != NULL;
    slices->script = NULL;
}

/* Nothing is evicted inside a script, so one that adds data for ever would end the process. Who
 * finds the node beyond maxmemory already has a tenth of what is in use. */
static size_t overrun_limit(size_t memory_max, size_t used)
{
    size_t start = MAX(memory_max, used);
    return start + MAX(start / OVERRUN_PART, (size_t)MIB);
}

void slices_count_write(struct engine *engine)
{
    struct slices *slices = &engine->slicer.shown;
    if (slices->state != SLICES_INSIDE) return;
    slices->write_count++;
    const struct engine_settings *settings = &engine->settings;
    if (settings->memory_max == 0 || slices->script == NULL) return;
    if (engine->permit.is_replica && settings->replica_ignores_memory) return;
    struct sliced_script *script = slices->script;
    if (script->memory_max > 0 || script->inner->flags & INNER_PASSES_MEMORY) return;
    size_t used = memory_lasting();
    if (used > settings->memory_max) used = data_memory(engine, script);
    script->memory_max = overrun_limit(settings->memory_max, used);
}
