/* The value of a module's type in snapshots and payloads: an id, and a list of tagged items. */
#ifndef EIR_PERSIST_RDB_MODULE_H
#define EIR_PERSIST_RDB_MODULE_H

#include "persist/internal.h"

/* A module's id has its name in the upper 54 bits, and the encoding in the lower ten. */
#define RDB_MODULE_ENCODING_MASK UINT64_C(1023)

enum rdb_item {
    RDB_ITEM_END,
    RDB_ITEM_SIGNED,
    RDB_ITEM_UNSIGNED,
    RDB_ITEM_DOUBLE = 4,
    RDB_ITEM_STRING,
};

/* Takes the tag of an item, which must be the wanted one. */
enum rdb_token rdb_take_tag(struct rdb_cursor *cursor, enum rdb_item wanted);
/* These take a whole item. */
enum rdb_token rdb_take_unsigned(struct rdb_cursor *cursor, uint64_t *number);
enum rdb_token rdb_take_double(struct rdb_cursor *cursor, double *number);
/* The last step of a module's value. */
enum rdb_token rdb_take_module_end(struct rdb_decoder *decoder, struct rdb_cursor *cursor);

/* The type number of all such values, as `encoders` in rdb_values.c asks for it. */
uint8_t rdb_module_number(const struct entry *entry, const struct value_reader *reader);
void rdb_put_unsigned(struct rdb_writer *writer, uint64_t number);
void rdb_put_double(struct rdb_writer *writer, double number);

#endif
