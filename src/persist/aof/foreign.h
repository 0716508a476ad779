/* Commands in an AOF or a primary's stream that write what Eir cannot hold: Redis's arrays and
 * vector sets, and the data of modules. They are known by their names alone. */
#ifndef EIR_PERSIST_AOF_FOREIGN_H
#define EIR_PERSIST_AOF_FOREIGN_H

#include "persist/unsupported.h"

struct set;

enum foreign_kind {
    FOREIGN_KEYS, /* the command writes only keys of a type that Eir recognizes but lacks */
    /* A command of an unknown module: the first argument is only presumed to be its key. */
    FOREIGN_MODULE,
    FOREIGN_INDEX, /* a command of a search module that writes no key (search/foreign.h) */
};

struct foreign_write {
    enum foreign_kind kind;
    const char *type;  /* the name of the data type that Eir lacks; a static string */
    uint32_t key_step; /* the distance between key arguments, from the first on; 0: no keys */
};

/* Whether a command writes data that Eir cannot hold. If so, `write` describes it. */
bool aof_foreign_write(const struct bytes *argv, uint32_t argc, struct foreign_write *write);
/* aof_foreign_write treats every JSON write as written by Redis. Callers must exclude the JSON
 * writes in a file or stream of Valkey or Eir, and those whose command name begins with
 * JSON_OWN_SPELLING, which marks them as Eir's. */
bool aof_is_json_write(struct bytes name);
bool aof_json_write_is_ours(struct bytes name);

/* The FT commands that Eir writes for replicas with valkey-search begin in this spelling. Valkey
 * ignores case. Eir passes over them, because its records say the same. */
#define SEARCH_OWN_SPELLING "fT."
bool aof_index_write_is_ours(struct bytes name);

/* The keys of unsupported types that replayed commands have written. Each counts once, however
 * often it is written, and even if it is deleted later. All zero is empty. */
struct aof_foreign_keys {
    struct unsupported_keys tally;
    struct set *seen;      /* owned; the keys counted so far, as "db:key"; NULL: none */
    uint64_t index_writes; /* the commands of search modules that were skipped (FOREIGN_INDEX) */
};

void aof_foreign_keys_add(struct aof_foreign_keys *keys, const char *type, uint32_t db,
                          struct bytes key);
/* Frees the tally of unsupported keys, and leaves it empty. */
void aof_foreign_keys_fini(struct aof_foreign_keys *keys);

#endif
