/* Encoding keys as the commands that recreate them. This is the format of an AOF base with
 * `aof-use-rdb-preamble no`, and of the snapshot of a migrating slot. */
#ifndef EIR_PERSIST_ENTRY_COMMANDS_H
#define EIR_PERSIST_ENTRY_COMMANDS_H

#include "persist/snapshot.h"

#define ITEMS_PER_COMMAND 64 /* the most elements of a collection that one command adds */
/* Valkey's annotation of the time, in seconds, at which the following commands were written. */
#define TIMESTAMP_LINE_FORMAT "#TS:%lld\r\n"

/* Eir marks the JSON commands that it writes to an AOF or replication stream by this mixed-case
 * prefix; servers ignore the case. Redis has commands of the same names with other effects, and
 * after a move from Redis one AOF may hold both. The prefix alone shows who wrote each. */
#define JSON_OWN_SPELLING "jSoN"

/* Appends the commands of one key, its expiry included. */
void entry_commands_write(const struct entry *entry, struct buffer *into);

/* For a string key whose value the caller sends without copying, these functions append the bytes
 * of its commands before the value, and those after it. */
void entry_commands_write_before_value(const struct entry *entry, struct buffer *into);
void entry_commands_write_after_value(const struct entry *entry, struct buffer *into);

/* A cursor that yields one command at a time, for large values. The value must not change or move
 * while the cursor exists. The key and the expiry are copied. */
struct entry_commands;
struct entry_commands *entry_commands_create(const struct entry *entry, unsigned items_max);
/* The same for a value that may change: its content comes from `reader`, unless that is NULL. */
struct entry_commands *entry_commands_create_with(const struct entry *entry,
                                                  struct value_reader *reader, unsigned items_max);
/* Omits consumer group state that is changed by reads or is not logged exactly, so that the
 * generated commands can go into a digest of the data. Call it before taking the first command from
 * `cursor`. */
void entry_commands_omit_unlogged(struct entry_commands *cursor);
void entry_commands_destroy(struct entry_commands *cursor);
/* Omits a stream's consumer groups, which the caller sends separately. Call it before the first
 * command. */
void entry_commands_omit_groups(struct entry_commands *cursor);
/* Appends the next command. Returns false if there is none left. */
bool entry_commands_next(struct entry_commands *cursor, struct buffer *into);

/* The next two functions write the start of an AOF base file (its time and function libraries), and
 * the SELECT before a database's keys. */
void entry_commands_write_header(const struct snapshot_options *options, struct buffer *into);
void entry_commands_write_select(uint32_t db, struct buffer *into);
/* The AOF record that says which databases are pinned from here on, in one word such as
 * EIR-PINNED:1-15. It has the form of a command, so that Valkey and earlier releases refuse the
 * file; they would skip a comment. */
#define PINNED_RECORD "EIR-PINNED:"
void entry_commands_write_pinned(const struct database_set *pinned, struct buffer *into);

#endif
