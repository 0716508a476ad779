/* Lua scripts and functions: the only interface to the Lua interpreter.
 *
 * A script is identified by the digest of its source, runs in an interpreter that all scripts
 * share, and calls commands through the engine's table. The interpreter is created on first use. */
#ifndef EIR_SCRIPT_SCRIPTS_H
#define EIR_SCRIPT_SCRIPTS_H

#include "base/hash.h"
#include "engine/engine.h"

struct scripts;

/* Creates the state of scripting, and registers the scripting commands with the engine. */
struct scripts *scripts_create(struct engine *engine, struct hash_key hash_key,
                               uint64_t (*ticks)(void));
void scripts_destroy(struct scripts *scripts);

/* Limits the memory of interpreters and sources to `bytes`. 0 means 1 GiB, or a quarter of
 * `memory_total` if that is less, but at least `cache_bytes`. Sources that EVAL has cached are
 * evicted beyond `cache_bytes`, unless that is 0. */
void scripts_limit_memory(struct scripts *scripts, size_t bytes, size_t cache_bytes,
                          size_t memory_total);

/* The EVAL or FCALL whose script is running. There must be one. */
const struct call *scripts_running_call(const struct scripts *scripts);

/* Caches a script as EVAL would, and returns false if it does not compile. No script may be
 * suspended. */
bool scripts_add_source(struct scripts *scripts, struct bytes text);
/* Finds the source of a cached script, borrowed until the cache changes. The script then counts as
 * recently used. */
bool scripts_find_source(struct scripts *scripts, struct bytes digest, struct bytes *text);

/* Function libraries are part of the dataset: they are saved, loaded and dropped with the keys. */
/* Returns the source of each library; borrowed until a library changes. */
const struct bytes *scripts_libraries(struct scripts *scripts, size_t *count);
/* Replaces all libraries. On failure, keeps the old ones, fills in `reason` and returns false. */
bool scripts_load_libraries(struct scripts *scripts, const struct bytes *codes, size_t count,
                            char *reason, size_t capacity);
void scripts_drop_libraries(struct scripts *scripts);
/* Compares a library's source `code` with the loaded library of the same name. Appends the name
 * that `code` declares to `name`. */
enum library_match { LIBRARY_ABSENT, LIBRARY_SAME, LIBRARY_DIFFERS };
enum library_match scripts_match_library(struct scripts *scripts, struct bytes code,
                                         struct buffer *name);
/* Loads a library as FUNCTION LOAD does, but does not replicate it. On failure, appends the reason
 * to `error`. */
bool scripts_add_library(struct scripts *scripts, struct bytes code, struct buffer *error);

/* The kinds of change that a FUNCTION command can make to the function libraries. */
enum library_action {
    LIBRARIES_LOAD, /* FUNCTION LOAD; `words` has the library's code */
    LIBRARIES_LOAD_REPLACE,
    LIBRARIES_APPEND, /* FUNCTION RESTORE with the policy APPEND: adds any number of libraries */
    LIBRARIES_REPLACE,
    LIBRARIES_FLUSH,  /* replaces all libraries with those in `words`; FUNCTION FLUSH gives none */
    LIBRARIES_DELETE, /* FUNCTION DELETE; `words` holds the name of the library to delete */
};

struct library_command {
    enum library_action action;
    const struct bytes *words;
    size_t count;
};

/* Offers each FUNCTION command that changes libraries to `take` first. If `take` returns true, it
 * is responsible for the reply. */
void scripts_divert_changes(struct scripts *scripts,
                            bool (*take)(struct call *call, const struct library_command *command));
typedef void (*library_visit)(void *context, struct bytes name, struct bytes code);
void scripts_visit_libraries(struct scripts *scripts, library_visit visit, void *context);
/* A dry run of a FUNCTION command: calls `visit` for each library that it would load. If it would
 * fail, appends its error reply to `error` and returns false. Not for LIBRARIES_DELETE. */
bool scripts_try_libraries(struct scripts *scripts, const struct library_command *command,
                           library_visit visit, void *context, struct buffer *error);
/* Loads libraries in place of those with the same names. Unlike scripts_load_libraries, it keeps
 * libraries with other names. */
bool scripts_replace_libraries(struct scripts *scripts, const struct bytes *codes, size_t count,
                               char *reason, size_t capacity);
/* Deletes a function library. Returns false if no library has this name. */
bool scripts_delete_library(struct scripts *scripts, struct bytes name);

struct scripts_view {
    size_t eval_memory; /* memory of the Lua interpreter that runs EVAL */
    size_t functions_memory;
    size_t texts_memory; /* memory of the source code of cached scripts */
    size_t libraries_memory;
    size_t memory_max;
    size_t script_count;
    size_t library_count;
    size_t function_count;
    uint64_t evicted;
};
struct scripts_view scripts_look(const struct scripts *scripts);
void scripts_reset_counters(struct scripts *scripts);

#endif
