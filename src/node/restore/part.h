/* Loads the parts of a backup, which are RDB files, into the keyspace. Their keys are replicated as
 * ordinary writes. */
#ifndef EIR_NODE_RESTORE_PART_H
#define EIR_NODE_RESTORE_PART_H

#include "cluster/codec/types.h"
#include "node/restore/footprint.h"

/* The most snapshots in a backup: it has one for each shard, and a shard has at least one slot. */
#define RESTORE_PARTS_MAX SLOT_COUNT

struct call;
struct node;
struct restore_part;
struct restore_parts;

/* In a dry run each key is built as this node would keep it, measured, and dropped. */
struct restore_parts *restore_parts_create(struct node *node, bool is_dry_run);
void restore_parts_destroy(struct restore_parts *parts); /* does nothing if `parts` is NULL */
/* Returns the state of the backup file with this index, borrowed. Returns NULL unless reading that
 * file has begun and not ended. */
struct restore_part *restore_parts_find(const struct restore_parts *parts, size_t index);
bool restore_parts_have_ended(const struct restore_parts *parts);
/* Returns the memory needed by all keys that were read from the backup so far, including those
 * evicted since. */
const struct footprint *restore_parts_footprint(const struct restore_parts *parts);
/* The same for the keys of one slot. Only for a dry run. */
const struct footprint *restore_parts_slot_footprint(const struct restore_parts *parts,
                                                     unsigned slot);
/* Returns the memory that the backup's databases take even without keys, which the footprint leaves
 * out. Only for a dry run. */
size_t restore_parts_database_bytes(const struct restore_parts *parts);

/* Begins to load a part (one RDB file) of a backup. Only keys of `slots` and `open` are loaded, and
 * no functions or auxiliary fields. Slots in `open` were moving, and have keys in two parts. If
 * both parts have a key, the one with the key's slot in `slots` wins.
 *
 * Both sets name the slots that keys had in the backup. A key's slot changes if its database is
 * pinned only in the backup or only here. With `is_whole`, every primary gets the whole part, and
 * keeps the keys that it owns now. Otherwise a changed slot is an error, unless this node has all
 * slots. */
void restore_part_begin(struct restore_parts *parts, size_t index, const struct slot_set *slots,
                        const struct slot_set *open, bool is_whole);
/* Loads the next bytes of one of a backup's RDB files. Like restore_part_end, it replies to `call`,
 * and returns false after an error. */
bool restore_part_feed(struct restore_part *part, struct call *call, struct bytes bytes);
/* Finishes loading one snapshot of a backup, and destroys `part` on success. Replies with the
 * number of keys that were loaded, and the number that had expired. */
bool restore_part_end(struct restore_part *part, struct call *call);
/* Returns the memory that loading this backup file uses for buffers and for a partly read value.
 * That memory does not count towards maxmemory. */
size_t restore_part_unfinished_bytes(const struct restore_part *part);

#endif
