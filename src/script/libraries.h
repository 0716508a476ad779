/* Function libraries and their functions, indexed by name.
 *
 * A change is atomic: new libraries are loaded into a separate set, which is merged into the
 * server's only if all of them are valid and no name collides. */
#ifndef EIR_SCRIPT_LIBRARIES_H
#define EIR_SCRIPT_LIBRARIES_H

#include "base/buffer.h"
#include "base/list.h"
#include "base/table.h"
#include "script/interpreter.h"

struct library {
    struct bytes name; /* owned; the library's name */
    struct bytes code; /* owned; the library's Lua source, including its shebang line */
    struct list functions;
    size_t function_count;
    size_t memory;
    struct list_link link;
};

struct function {
    struct bytes name;        /* owned; the function's name, NUL-terminated */
    struct bytes key;         /* owned; the function's name in lower case, for lookups */
    struct bytes description; /* owned; the function's description; data is NULL if it has none */
    uint32_t flags;           /* the function's flags: bits of enum script_flag */
    int callback;             /* the Lua function, as a reference into Lua's registry */
    struct library *library;  /* borrowed; the library that has registered this function */
    struct list_link link;
};

struct libraries {
    struct interpreter *interpreter; /* borrowed; the Lua interpreter that runs the libraries */
    struct list all;                 /* the libraries in the order of loading; owned */
    struct table *by_name;           /* the libraries by name; owned */
    struct table *functions;         /* the functions by lower-case name; owned */
    struct table_rules library_rules, function_rules;
    struct bytes *codes; /* owned: the cached result of libraries_codes */
    size_t memory;
};

void libraries_init(struct libraries *set, struct interpreter *interpreter, struct hash_key key);
void libraries_clear(struct libraries *set);

struct library *libraries_find(const struct libraries *set, struct bytes name);
/* Finds a function by its case-insensitive name. */
struct function *libraries_find_function(const struct libraries *set, struct bytes name);
/* Returns the source code of each function library in `set`; borrowed until `set` changes. */
const struct bytes *libraries_codes(struct libraries *set);

/* These add a library or a function to `set`, and copy its strings. The name must be new in
 * `set`. */
struct library *libraries_add(struct libraries *set, struct bytes name, struct bytes code);
void libraries_add_function(struct libraries *set, const struct function *model);
void libraries_remove(struct libraries *set, struct library *library);

bool libraries_may_join(const struct libraries *set, const struct libraries *added, bool replaces,
                        struct buffer *error);
/* Moves all of `added` into `set`. False: nothing was moved, and `error` names what collides. */
bool libraries_join(struct libraries *set, struct libraries *added, bool replaces,
                    struct buffer *error);

#endif
