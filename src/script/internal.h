/* Types and functions that the files of script/ share. */
#ifndef EIR_SCRIPT_INTERNAL_H
#define EIR_SCRIPT_INTERNAL_H

#include "base/list.h"
#include "base/table.h"
#include "engine/inner.h"
#include "resp/tape.h"
#include "script/libraries.h"
#include "script/libs.h"
#include "script/run.h"
#include "script/scripts.h"
#include "script/steps.h"

#define DIGEST_SIZE 40 /* the length of a script's SHA-1 digest, in hexadecimal digits */
#define MEMORY_HINT " (see script-memory-limit)"

/* --- cache.c: the script cache --------------------------------------------------------------- */

struct script {
    char digest[DIGEST_SIZE + 1];
    char *text; /* owned; the script's source code */
    size_t size;
    int function;   /* the compiled script, as a reference into Lua's registry */
    uint32_t flags; /* the script's flags, as bits of enum script_flag */
    bool is_kept;   /* the script came from SCRIPT LOAD, so it is cached until SCRIPT FLUSH */
    struct list_link recent;
};

enum script_flag {
    SCRIPT_NO_WRITES = 1 << 0,
    SCRIPT_ALLOW_OOM = 1 << 1,
    SCRIPT_ALLOW_STALE = 1 << 2,
    SCRIPT_NO_CLUSTER = 1 << 3,
    SCRIPT_CROSSES_SLOTS = 1 << 4,
    /* The script starts with a shebang line. Without one, the rules from before Redis 7.0 apply. */
    SCRIPT_HAS_FIRST_LINE = 1 << 5,
};
#define SCRIPT_FLAGS_NAMED 5

struct cache {
    struct table *scripts; /* the cached scripts by their SHA-1 digest; owned */
    struct table_rules rules;
    struct script *found_last; /* borrowed; the script found last, which pipelines usually repeat */
    struct list recent;        /* evictable scripts, most recently used first */
    size_t recent_count;
    size_t recent_memory;
    size_t recent_memory_max; /* the memory limit for evictable scripts (maxmemory-scripts) */
    size_t memory;
    uint64_t evicted;
};

void script_digest(struct bytes text, char digest[DIGEST_SIZE + 1]);
void cache_init(struct cache *cache, struct hash_key hash_key);
void cache_clear(struct cache *cache);
/* Finds a cached script by its case-insensitive digest, or returns NULL. */
struct script *cache_find(struct cache *cache, struct bytes digest);
/* Adds a script to the cache, which then owns it. May evict the least recently used scripts. */
void cache_add(struct cache *cache, struct interpreter *interpreter, struct script *script);
/* Sets the memory limit of the scripts that EVAL has cached, and evicts those beyond it. */
void cache_limit(struct cache *cache, struct interpreter *interpreter, size_t bytes);
/* cache_use marks a script as recently used; cache_keep exempts it from eviction. */
void cache_use(struct cache *cache, struct script *script);
void cache_keep(struct cache *cache, struct script *script);

/* --- first_line.c: "#!lua flags=..." --------------------------------------------------------- */

/* Parses a script's shebang. `flags` is 0 if there is none; *code is the source to compile. On
 * failure, returns false and appends to `error`. */
bool first_line_read(struct bytes text, uint32_t *flags, struct bytes *code, struct buffer *error);

/* Like first_line_read, but parses a library's shebang, "#!lua name=...". */
bool first_line_read_library(struct bytes text, struct buffer *name, struct bytes *code,
                             struct buffer *error);
/* The names of the script flags, indexed by their bit number in enum script_flag. */
extern const char *const script_flag_names[SCRIPT_FLAGS_NAMED];
/* Returns the bit of the script flag with this name, or 0 for an unknown name. */
uint32_t script_flag_named(struct bytes name, bool ignores_case);
/* Checks the name of a library or a function. */
bool script_name_is_valid(struct bytes name);
#define NAME_RULE                                                                                  \
    "names can only contain letters, numbers, or underscores(_) and must be at least one "         \
    "character long"

/* --- the state of scripting ------------------------------------------------------------------- */

/* The function library that is being loaded, and the set of libraries that it belongs to. */
struct loading {
    struct libraries *set;
    struct library *library;
};

struct scripts {
    struct engine *engine;
    uint64_t (*ticks)(void);
    struct interpreter eval;
    struct interpreter functions;
    struct cache cache;
    struct libraries libraries;
    struct script_random random;
    /* May take over a FUNCTION command that changes libraries, by returning true. May be NULL. */
    bool (*take_change)(struct call *call, const struct library_command *command);

    size_t memory_max; /* the memory limit for both Lua interpreters and all source code together */
    unsigned limit_lifts; /* while above 0, Lua has no memory limit, for code that must not fail */
    bool has_lacked_memory;

    struct script_run *run;  /* the state of the running script; NULL: none runs */
    struct loading *loading; /* the function library that is being loaded; NULL: none */
    uint64_t deadline_ticks; /* the deadline for compiling a script or loading a library */
    uint64_t steps_untimed;

    /* State for the commands that scripts call, reused between runs. */
    /* Owned by the engine; the session in which scripts run commands. NULL until a script has
     * run. */
    struct session *session;
    struct output replies;
    struct tape_reader reader;
    struct bytes *argv; /* owned; the arguments of the command that a script calls */
    char *digits; /* owned; the numbers that a script passes to a command, converted to text */
    size_t argv_capacity;

    struct buffer text;  /* scratch buffer for temporary text, such as a library's name */
    struct buffer error; /* the error reply of a failed run, compilation or load */
    bool error_is_counted;
    struct reply_frame *frames; /* the stack of nested Lua tables being written as a reply; owned */
    size_t frame_capacity;
};

static inline struct scripts *call_scripts(const struct call *call)
{
    return engine_scripts(call->engine);
}

static inline void script_begin_error(struct scripts *scripts, const char *text)
{
    buffer_clear(&scripts->error);
    buffer_append_text(&scripts->error, text);
}

/* Counts a script's work in a C loop that creates Lua strings. Such a loop can be slow, if many
 * strings have the same hash. */
static inline void steps_at_item(lua_State *lua, size_t index)
{
    if (index % 64 == 63) script_steps(lua, STEPS_BATCH);
}

/* sandbox.c: creates the interpreter's Lua state, unless it exists. */
void sandbox_start(struct interpreter *interpreter);
/* guards.c: replaces functions of Lua's standard library with the sandbox's wrappers, in Lua's
 * original global table. */
void guards_install(lua_State *lua);
/* server_table.c: pushes the `server` table, with the members available in that context. */
enum server_use {
    SERVER_IN_EVAL = 1 << 0,
    SERVER_IN_FUNCTION = 1 << 1,
    SERVER_IN_LOADING = 1 << 2
};
void server_table_push(lua_State *lua, enum server_use use);
/* register.c: the Lua function server.register_function. */
int register_function(lua_State *lua);

/* long_brackets.c: pushes the Lua source with its long brackets [[...]] rewritten to a higher
 * level, such as [=[...]=]. */
void long_brackets_push_raised(lua_State *lua, struct bytes code);
/* compile.c: pushes the compiled function, or pushes an error message and returns false. */
bool script_compile(lua_State *lua, struct bytes code, const char *name);
/* Runs `work` in the interpreter with a timeout, outside of a script run. On failure, appends the
 * message to `error` and returns false. */
bool script_prepare(struct interpreter *interpreter, lua_CFunction work, void *context,
                    time_ms timeout_ms);

/* loading.c: loads all libraries or none. On failure, `error` says why. */
struct load_request {
    const struct bytes *codes;
    size_t count;
    /* What happens to the libraries that are loaded already. LIBRARIES_LOAD and LIBRARIES_APPEND
     * both refuse a name that is taken, but LIBRARIES_LOAD does so before it compiles the code. */
    enum library_action policy;
    /* The libraries were already loaded successfully once: by a primary, or by this node before a
     * restart. */
    bool was_accepted;
    library_visit visit; /* if set, each library is passed to this callback, and not kept */
    void *context;
};
bool libraries_load(struct scripts *scripts, const struct load_request *request);

/* Runs a script in the Lua interpreter, and writes its reply (invoke.c). */
void script_invoke(struct interpreter *interpreter, struct script_run *run);
/* The entry point and error handler of a script run, which an interpreter keeps in its registry. */
int run_in_lua(lua_State *lua);
int run_on_error(lua_State *lua);

/* values_in.c: reads the next command reply, and pushes it on the Lua stack. */
void push_reply(lua_State *lua, struct tape_reader *reader);
/* Pushes { err = text }. `is_counted`: the error statistics already include it. */
void push_error(lua_State *lua, struct bytes text, bool is_counted);
/* Pushes the text "ERR " plus the Lua error value at `index`, which must not be a table. */
void push_error_text(lua_State *lua, int index);
/* values_out.c: pops the top value of the Lua stack, and writes it as the script's reply. */
void reply_value(lua_State *lua, struct script_run *run);

/* eval.c: compiles a script and caches it. On failure, replies with the error and returns NULL. */
struct script *script_make(struct call *call, struct bytes text, const char *digest, bool is_kept);

extern const struct command eval_rows[];
extern const struct command function_rows[];
extern const struct command script_rows[];

#endif
