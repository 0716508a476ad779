/* Keys as the commands that make them: the base of a log with `aof-use-rdb-preamble no`, and the
 * snapshot of a slot that moves. */
#ifndef EIR_PERSIST_AOF_ENTRY_H
#define EIR_PERSIST_AOF_ENTRY_H

#include "persist/snapshot.h"

#define AOF_ITEMS_A_COMMAND 64

/* Appends the commands of one key, its expiry included. */
void aof_entry_write(const struct entry *entry, struct buffer *into);

/* The same of a string, for who does not copy its text: all that stands before that, and after. */
void aof_string_write_before(const struct entry *entry, struct buffer *into);
void aof_string_write_after(const struct entry *entry, struct buffer *into);

/* The same a command at a time, for large values. The value must neither change nor move while the
 * cursor lives; key and expiry are copied. */
struct aof_entry_cursor;
struct aof_entry_cursor *aof_entry_cursor_create(const struct entry *entry, unsigned items_max);
/* For comparing: leaves out what commands that only read, or that are not logged exactly, change in
 * a stream's groups. Before the first command. */
void aof_entry_cursor_omit_unlogged(struct aof_entry_cursor *cursor);
void aof_entry_cursor_destroy(struct aof_entry_cursor *cursor);
/* Of a stream, before the first command: its consumer groups go another way. */
void aof_entry_cursor_omit_groups(struct aof_entry_cursor *cursor);
/* False: there was no command left. */
bool aof_entry_next(struct aof_entry_cursor *cursor, struct buffer *into);

/* What stands before the keys of a base (time, functions), and before those of a database. */
void aof_head_write(const struct snapshot_options *options, bool has_timestamp,
                    struct buffer *into);
void aof_select_write(uint32_t db, struct buffer *into);

#endif
