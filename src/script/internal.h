/* What the files of this folder share. */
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

#define DIGEST_SIZE 40 /* hexadecimal digits */
#define MEMORY_HINT " (see maxmemory-scripts)"

/* --- cache.c: scripts by the digest of their text ----------------------------------------- */

struct script {
    char digest[DIGEST_SIZE + 1];
    char *text; /* owned */
    size_t size;
    int function;   /* reference in the interpreter */
    uint32_t flags; /* enum script_flag */
    bool is_kept;   /* came by SCRIPT LOAD: stays until SCRIPT FLUSH */
    struct list_link recent;
};

enum script_flag {
    SCRIPT_NO_WRITES = 1 << 0,
    SCRIPT_ALLOW_OOM = 1 << 1,
    SCRIPT_ALLOW_STALE = 1 << 2,
    SCRIPT_NO_CLUSTER = 1 << 3,
    SCRIPT_CROSSES_SLOTS = 1 << 4,
    SCRIPT_HAS_FIRST_LINE = 1 << 5, /* without one it runs as scripts did of old */
};
#define SCRIPT_FLAGS_NAMED 5

struct cache {
    struct table *scripts; /* owned; struct script by digest */
    struct table_rules rules;
    struct script *found_last; /* borrowed; a pipeline mostly repeats one */
    struct list recent;        /* those that may go, the last used first */
    size_t recent_count;
    size_t recent_memory;
    size_t memory;
    uint64_t evicted;
};

void script_digest(struct bytes text, char digest[DIGEST_SIZE + 1]);
void cache_init(struct cache *cache, struct hash_key hash_key);
void cache_clear(struct cache *cache);
/* NULL: not there. Digits may be of either case. */
struct script *cache_find(struct cache *cache, struct bytes digest);
/* Adopts the script; the one that was used least recently may go for it. */
void cache_add(struct cache *cache, struct interpreter *interpreter, struct script *script);
/* It runs, or is to be kept from now on. */
void cache_use(struct cache *cache, struct script *script);
void cache_keep(struct cache *cache, struct script *script);

/* --- first_line.c: "#!lua flags=..." --------------------------------------------------------- */

/* False: `error` says what is wrong. `flags` is 0 where there is no such line; *code is what is to
 * be compiled. */
bool first_line_read(struct bytes text, uint32_t *flags, struct bytes *code, struct buffer *error);

/* The same for "#!lua name=...". */
bool first_line_read_library(struct bytes text, struct buffer *name, struct bytes *code,
                             struct buffer *error);
extern const char *const script_flag_names[SCRIPT_FLAGS_NAMED]; /* by the number of the bit */
/* 0: there is none of this name. */
uint32_t script_flag_named(struct bytes name, bool ignores_case);
/* Of a library or a function. */
bool script_name_is_valid(struct bytes name);
#define NAME_RULE                                                                                  \
    "names can only contain letters, numbers, or underscores(_) and must be at least one "         \
    "character long"

/* --- the whole ----------------------------------------------------------------------------- */

/* The library whose code runs, and the set that it is in. */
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

    size_t memory_max;    /* of both interpreters and all code together */
    unsigned limit_lifts; /* above 0: code of our own runs, which must not fail */
    bool has_lacked_memory;

    struct run *run;         /* the one at hand; NULL: none */
    struct loading *loading; /* NULL: no library loads */
    uint64_t deadline_ticks; /* of script_prepare */
    uint64_t steps_untimed;

    /* What commands run with that a script calls; kept from run to run. */
    struct session *session; /* owned by the engine; NULL: no script ran yet */
    struct output replies;
    struct tape_reader reader;
    struct bytes *argv; /* owned */
    char *digits;       /* owned: places for the arguments that were numbers */
    size_t argv_capacity;

    struct buffer text;  /* for whoever puts one together */
    struct buffer error; /* why a run, a compilation or a load failed: the whole reply */
    bool error_is_counted;
    struct reply_frame *frames; /* owned; of values_out.c */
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

/* In loops that make strings, which is slow when many of them have the same hash. */
static inline void steps_at_item(lua_State *lua, size_t index)
{
    if (index % 64 == 63) script_steps(lua, STEPS_GATHERED);
}

/* sandbox.c: makes the interpreter's state if there is none. */
void sandbox_start(struct interpreter *interpreter);
/* guards.c: replaces functions among Lua's own globals. */
void guards_install(lua_State *lua);
/* server_table.c: pushes `server`, with the members that it has there. */
enum server_use {
    SERVER_IN_EVAL = 1 << 0,
    SERVER_IN_FUNCTION = 1 << 1,
    SERVER_IN_LOADING = 1 << 2
};
void server_table_push(lua_State *lua, enum server_use use);
/* register.c */
int register_function(lua_State *lua);

/* long_brackets.c: pushes the same code without long brackets of level 0. */
void long_brackets_push_raised(lua_State *lua, struct bytes code);
/* compile.c: pushes the function; false: a message instead. */
bool script_compile(lua_State *lua, struct bytes code, const char *name);
/* Does work in Lua that is no run, with a deadline. False: its message was appended to `error`. */
bool script_prepare(struct interpreter *interpreter, lua_CFunction work, void *context,
                    time_ms patience_ms);

/* loading.c: all of them or none. False: `error` says why. */
struct load_request {
    const struct bytes *codes;
    size_t count;
    /* LOAD_NEW is LOAD_APPEND that looks at the name before it looks at the code. */
    enum { LOAD_NEW, LOAD_APPEND, LOAD_REPLACE, LOAD_FLUSH } policy;
    bool was_accepted; /* by a primary, or before a restart */
};
bool libraries_load(struct scripts *scripts, const struct load_request *request);

/* invoke.c: all that Lua does for a run, up to the reply. */
void script_invoke(struct interpreter *interpreter, struct run *run);
/* The functions by which it does so, for a new interpreter to keep. */
int run_in_lua(lua_State *lua);
int run_on_error(lua_State *lua);

/* values_in.c: pushes the next reply. */
void push_reply(lua_State *lua, struct tape_reader *reader);
/* Pushes { err = text }. What a command answered is counted already. */
void push_error(lua_State *lua, struct bytes text, bool is_counted);
/* Pushes "ERR " and the value that was raised, which is no table. */
void push_error_text(lua_State *lua, int index);
/* values_out.c: answers with the value on top, and pops it. */
void reply_value(lua_State *lua, struct run *run);

/* eval.c: compiles a script and puts it into the cache; NULL: answered why not. */
struct script *script_make(struct call *call, struct bytes text, const char *digest, bool is_kept);

extern const struct command eval_rows[];
extern const struct command function_rows[];
extern const struct command script_rows[];

#endif
