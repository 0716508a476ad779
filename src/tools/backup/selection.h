/* Some keys of a backup, chosen by database and name, and decoded one at a time. */
#ifndef EIR_TOOLS_BACKUP_SELECTION_H
#define EIR_TOOLS_BACKUP_SELECTION_H

#include "persist/unsupported.h"
#include "tools/backup/survey.h"

/* The reader needs memory for each database up to the highest that the backup has. */
#define SELECTION_DATABASES_MAX 65536

struct key_filter {
    int64_t database;    /* or ALL_DATABASES */
    const char *pattern; /* borrowed; as for KEYS. NULL: all names */
};

/* Borrowed for one call of a selection_visit. */
struct selected_key {
    uint32_t db;
    struct bytes name;
    time_ms expiry_ms;     /* 0: none */
    uint64_t memory_bytes; /* an estimate, with the default limits of the encodings */
    const struct entry *entry;
};

/* Returns false to stop the reading. */
typedef bool (*selection_visit)(void *context, const struct selected_key *key);

/* What a reading has found, apart from the keys that it has visited. */
struct selection_result {
    uint64_t expired_count;
    struct unsupported_keys unsupported;
    char why[320]; /* empty unless a snapshot could not be decoded */
};

struct key_selection;

/* Borrows `survey`, which must be complete and below SELECTION_DATABASES_MAX. */
struct key_selection *selection_create(const struct snapshot_survey *survey,
                                       struct key_filter filter);
void selection_destroy(struct key_selection *selection);

/* A key of a slot that was moving can be in two snapshots, and the copy of the slot's owner counts.
 * If this returns true, the first reading must have no `visit`, and only learns the owners' keys.
 */
bool selection_has_moving_slots(const struct key_selection *selection);
/* One reading of the backup. Parts may be interleaved. After false, `why` says what is wrong, or
 * else `visit` has stopped the reading. */
void selection_begin(struct key_selection *selection, selection_visit visit, void *context);
bool selection_feed(struct key_selection *selection, size_t part_index, struct bytes bytes);
bool selection_end(struct key_selection *selection);
const struct selection_result *selection_result(const struct key_selection *selection);

/* Appends the payload for RESTORE. False: the value has none. */
bool selected_key_dump(const struct selected_key *key, struct buffer *into);

#endif
