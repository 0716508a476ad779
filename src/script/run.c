/* The server side of a script run. The engine runs the whole request in a fiber
 * (engine/coroutine.h), so this code is sequential however often the script yields. */
#include "script/internal.h"

#include "base/ensure.h"
#include "base/number.h"

/* The client of a killed script gets the reason, even if the script caught the error. */
static void reply_ended(const struct script_run *run, const char *ending, struct output_mark start)
{
    struct call *call = run->call;
    struct buffer text = { 0 };
    buffer_append_text(&text, ending);
    if (run->ended_line > 0)
        buffer_printf(&text, " script: on @user_%s:%d.", run->is_function ? "function" : "script",
                      run->ended_line);
    output_rewind(call->writer->output, start);
    /* A call that has failed already is in the error statistics, and must not be counted again. */
    if (call->is_failed)
        reply_error_bytes(call, buffer_bytes(&text), false);
    else
        reply_error_format(call, "%.*s", (int)text.size, text.data);
    buffer_fini(&text);
}

static size_t own_memory(const struct scripts *scripts)
{
    size_t arguments = scripts->argv_capacity * (sizeof(*scripts->argv) + NUMBER_DOUBLE_MAX);
    return scripts->eval.footprint + scripts->functions.footprint +
           memory_class(scripts->text.capacity) + memory_class(scripts->reader.whole.capacity) +
           arguments;
}

void script_run(struct interpreter *interpreter, struct script_run *run)
{
    struct scripts *scripts = interpreter->scripts;
    struct running_script sliced = { .name = run->name,
                                     .is_function = run->is_function,
                                     .inner = &run->inner,
                                     .own_memory = own_memory,
                                     .own_memory_max = scripts->memory_max };
    struct output_mark start = resp_begin(run->call->writer);
    ensure(scripts->run == NULL);
    scripts->run = run;
    steps_watch(interpreter->lua);
    coroutine_script_begin(scripts->engine, &sliced);
    script_invoke(interpreter, run);
    if (sliced.ending != NULL) reply_ended(run, sliced.ending, start);
    /* For CLUSTER SLOT-STATS: a script that declared no key is charged to the slot that it used. */
    if (run->call->slot < 0 && !run->inner.has_crossed) run->call->slot = run->inner.slot;
    coroutine_script_end(scripts->engine);
    scripts->run = NULL;
}
