/* Creates and destroys the state of scripting, and implements scripts.h. */
#include "script/internal.h"

#include "base/ensure.h"
#include "base/memory.h"

#define MEMORY_MAX_DEFAULT GIB
/* The lowest memory limit for scripts; the two empty interpreters take a tenth of that. */
#define MEMORY_MAX_LEAST MIB

static void add_rows(struct engine *engine, const struct command *rows)
{
    for (; rows->name != NULL; rows++) engine_register(engine, rows, 1);
}

struct scripts *scripts_create(struct engine *engine, struct hash_key hash_key,
                               uint64_t (*ticks)(void))
{
    struct scripts *scripts = memory_alloc_zero(sizeof(*scripts));
    scripts->engine = engine;
    scripts->memory_max = MEMORY_MAX_DEFAULT;
    scripts->eval.scripts = scripts->functions.scripts = scripts;
    scripts->functions.is_for_functions = true;
    scripts->ticks = ticks;
    scripts->random = SCRIPT_RANDOM_START;
    libraries_init(&scripts->libraries, &scripts->functions, hash_key);
    cache_init(&scripts->cache, hash_key);
    output_init(&scripts->replies);
    tape_begin(&scripts->reader, &scripts->replies);
    engine_set_scripts(engine, scripts);
    add_rows(engine, eval_rows);
    add_rows(engine, function_rows);
    add_rows(engine, script_rows);
    return scripts;
}

void scripts_destroy(struct scripts *scripts)
{
    if (scripts == NULL) return;
    ensure(scripts->run == NULL);
    cache_clear(&scripts->cache);
    interpreter_stop(&scripts->eval);
    scripts_drop_libraries(scripts);
    engine_set_scripts(scripts->engine, NULL);
    if (scripts->session != NULL) session_destroy(scripts->engine, scripts->session);
    output_fini(&scripts->replies);
    buffer_fini(&scripts->reader.whole);
    buffer_fini(&scripts->text);
    buffer_fini(&scripts->error);
    memory_free(scripts->argv);
    memory_free(scripts->digits);
    memory_free(scripts->frames);
    memory_free(scripts);
}

void scripts_limit_memory(struct scripts *scripts, size_t bytes, size_t cache_bytes,
                          size_t memory_total)
{
    if (bytes == 0) {
        bytes = memory_total > 0 ? MIN(MEMORY_MAX_DEFAULT, memory_total / 4) : MEMORY_MAX_DEFAULT;
        /* The default memory limit of scripts is at least maxmemory-scripts, because up to Eir 0.4
         * that option was the way to give scripts more memory. */
        bytes = MAX(bytes, cache_bytes);
    }
    scripts->memory_max = MAX(bytes, MEMORY_MAX_LEAST);
    cache_limit(&scripts->cache, &scripts->eval, cache_bytes > 0 ? cache_bytes : SIZE_MAX);
}

const struct call *scripts_running_call(const struct scripts *scripts)
{
    ensure(scripts->run != NULL);
    return scripts->run->call;
}

const struct bytes *scripts_libraries(struct scripts *scripts, size_t *count)
{
    *count = table_count(scripts->libraries.by_name);
    return libraries_codes(&scripts->libraries);
}

static bool load_accepted(struct scripts *scripts, struct load_request request, char *reason,
                          size_t capacity)
{
    ensure(scripts->run == NULL);
    request.was_accepted = true;
    if (libraries_load(scripts, &request)) return true;
    struct bytes error = bytes_from(buffer_bytes(&scripts->error), strlen("ERR "));
    struct buffer text = { 0 };
    buffer_append_text(&text, "failed to load a function library: ");
    buffer_append_quoted(&text, bytes_of(error.data, MIN(error.size, capacity)));
    bytes_to_text(bytes_of(text.data, MIN(text.size, capacity - 1)), reason, capacity);
    buffer_fini(&text);
    return false;
}

bool scripts_load_libraries(struct scripts *scripts, const struct bytes *codes, size_t count,
                            char *reason, size_t capacity)
{
    return load_accepted(scripts, (struct load_request){ codes, count, LIBRARIES_FLUSH }, reason,
                         capacity);
}

bool scripts_replace_libraries(struct scripts *scripts, const struct bytes *codes, size_t count,
                               char *reason, size_t capacity)
{
    return load_accepted(scripts, (struct load_request){ codes, count, LIBRARIES_REPLACE }, reason,
                         capacity);
}

bool scripts_try_libraries(struct scripts *scripts, const struct library_command *command,
                           library_visit visit, void *context, struct buffer *error)
{
    ensure(scripts->run == NULL && command->action != LIBRARIES_DELETE);
    struct load_request request = { command->words, command->count, command->action, .visit = visit,
                                    .context = context };
    if (libraries_load(scripts, &request)) return true;
    buffer_append(error, buffer_bytes(&scripts->error));
    return false;
}

void scripts_visit_libraries(struct scripts *scripts, library_visit visit, void *context)
{
    LIST_EACH(&scripts->libraries.all, struct library, library, link)
    {
        visit(context, library->name, library->code);
    }
}

void scripts_divert_changes(struct scripts *scripts,
                            bool (*take)(struct call *call, const struct library_command *command))
{
    scripts->take_change = take;
}

enum library_match scripts_match_library(struct scripts *scripts, struct bytes code,
                                         struct buffer *name)
{
    struct bytes body;
    buffer_clear(&scripts->error);
    if (!first_line_read_library(code, name, &body, &scripts->error)) return LIBRARY_ABSENT;
    const struct library *library = libraries_find(&scripts->libraries, buffer_bytes(name));
    if (library == NULL) return LIBRARY_ABSENT;
    return bytes_equal(library->code, code) ? LIBRARY_SAME : LIBRARY_DIFFERS;
}

bool scripts_add_library(struct scripts *scripts, struct bytes code, struct buffer *error)
{
    ensure(scripts->run == NULL);
    struct load_request request = { &code, 1, LIBRARIES_LOAD };
    if (libraries_load(scripts, &request)) return true;
    buffer_append(error, buffer_bytes(&scripts->error));
    return false;
}

void scripts_drop_libraries(struct scripts *scripts)
{
    libraries_clear(&scripts->libraries);
    interpreter_stop(&scripts->functions);
}

void scripts_reset_counters(struct scripts *scripts)
{
    scripts->cache.evicted = 0;
}

struct scripts_view scripts_look(const struct scripts *scripts)
{
    return (struct scripts_view){ .eval_memory = scripts->eval.memory,
                                  .functions_memory = scripts->functions.memory,
                                  .texts_memory = scripts->cache.memory,
                                  .libraries_memory = scripts->libraries.memory,
                                  .memory_max = scripts->memory_max,
                                  .script_count = table_count(scripts->cache.scripts),
                                  .library_count = table_count(scripts->libraries.by_name),
                                  .function_count = table_count(scripts->libraries.functions),
                                  .evicted = scripts->cache.evicted };
}
