/* Keys of types that Eir does not have: arrays, vector sets, and the values of most modules.
 *
 * Whoever meets them counts them here, so that a refusal, the log and eir-check say the same: how
 * many there are of each type, and a few names. A tally has a fixed size, whatever a file holds. */
#ifndef EIR_PERSIST_UNSUPPORTED_H
#define EIR_PERSIST_UNSUPPORTED_H

#include "base/buffer.h"

/* How many unsupported data types are counted separately. The last entry is "other", and counts all
 * further types. */
#define UNSUPPORTED_TYPES_MAX 16
#define UNSUPPORTED_TYPE_SIZE 16
#define UNSUPPORTED_NAMES_MAX 3
#define UNSUPPORTED_NAME_SIZE 48 /* longer names of unsupported keys are truncated */

struct unsupported_name {
    char start[UNSUPPORTED_NAME_SIZE];
    size_t size; /* the full length of the key's name, which `start` may hold only in part */
};

struct unsupported_type {
    char name[UNSUPPORTED_TYPE_SIZE]; /* the type's name in plain ASCII, zero-terminated */
    uint64_t count;
    size_t example_count;
    /* The names of the first few distinct keys that have this unsupported type. */
    struct unsupported_name examples[UNSUPPORTED_NAMES_MAX];
};

/* The tally of keys with unsupported types. A zeroed struct is empty. */
struct unsupported_keys {
    uint64_t count;
    size_t type_count;
    struct unsupported_type types[UNSUPPORTED_TYPES_MAX];
};

/* Counts one key of an unsupported type. The type's name must be plain ASCII. */
void unsupported_keys_add(struct unsupported_keys *keys, const char *type, struct bytes key);
/* Returns the start of a key's name: as much of it as was kept. */
struct bytes unsupported_name_start(const struct unsupported_name *name);
/* Appends a type's example keys, quoted and escaped: "a", "b", "c", ... */
void unsupported_type_list(const struct unsupported_type *type, struct buffer *into);
/* Describes the unsupported keys in one line for an error: their total, the option that skips them,
 * and as many counts and names as fit. */
void unsupported_keys_summarize(const struct unsupported_keys *keys, char *text, size_t capacity);

#endif
