/* Keys as the commands that make them: the base of a log with `aof-use-rdb-preamble no`, and the
 * snapshot of a slot that moves. */
#ifndef EIR_PERSIST_ENTRY_COMMANDS_H
#define EIR_PERSIST_ENTRY_COMMANDS_H

#include "persist/snapshot.h"

#define ITEMS_PER_COMMAND 64 /* elements in one command */
/* Valkey's annotation of the time, in seconds, at which the following commands were written. */
#define TIMESTAMP_LINE_FORMAT "#TS:%lld\r\n"

/* Appends the commands of one key, its expiry included. */
void entry_commands_write(const struct entry *entry, struct buffer *into);

/* The same of a string, for who does not copy its text: all that stands before that, and after. */
void entry_commands_write_before_value(const struct entry *entry, struct buffer *into);
void entry_commands_write_after_value(const struct entry *entry, struct buffer *into);

/* The same a command at a time, for large values. The value must neither change nor move while the
 * cursor lives; key and expiry are copied. */
struct entry_commands;
struct entry_commands *entry_commands_create(const struct entry *entry, unsigned items_max);
/* For comparing: leaves out what commands that only read, or that are not logged exactly, change in
 * a stream's groups. Before the first command. */
void entry_commands_omit_unlogged(struct entry_commands *cursor);
void entry_commands_destroy(struct entry_commands *cursor);
/* Of a stream, before the first command: its consumer groups go another way. */
void entry_commands_omit_groups(struct entry_commands *cursor);
/* False: there was no command left. */
bool entry_commands_next(struct entry_commands *cursor, struct buffer *into);

/* What stands before the keys of a base (time, functions), and before those of a database. */
void entry_commands_write_header(const struct snapshot_options *options, struct buffer *into);
void entry_commands_write_select(uint32_t db, struct buffer *into);

#endif
