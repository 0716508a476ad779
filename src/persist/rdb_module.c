/* The items of a module's value. Each is a tag, written as a length, and then its content. */
#include "persist/rdb_module.h"

/* Writers have mixed up the tags of signed and unsigned integers, so either tag is accepted. */
enum rdb_token rdb_take_tag(struct rdb_cursor *cursor, enum rdb_item wanted)
{
    uint64_t tag;
    enum rdb_token token = rdb_take_length(cursor, &tag);
    if (token != RDB_OK) return token;
    if ((tag == RDB_ITEM_SIGNED ? RDB_ITEM_UNSIGNED : tag) == wanted) return RDB_OK;
    return rdb_bad(cursor, ERR_MALFORMED, "a malformed value of a module");
}

enum rdb_token rdb_take_unsigned(struct rdb_cursor *cursor, uint64_t *number)
{
    enum rdb_token token = rdb_take_tag(cursor, RDB_ITEM_UNSIGNED);
    return token == RDB_OK ? rdb_take_length(cursor, number) : token;
}

enum rdb_token rdb_take_double(struct rdb_cursor *cursor, double *number)
{
    uint64_t bits = 0;
    enum rdb_token token = rdb_take_tag(cursor, RDB_ITEM_DOUBLE);
    if (token == RDB_OK) token = rdb_take_little(cursor, sizeof(bits), &bits);
    memcpy(number, &bits, sizeof(*number));
    return token;
}

enum rdb_token rdb_take_module_end(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    enum rdb_token token = rdb_take_tag(cursor, RDB_ITEM_END);
    decoder->is_done = token == RDB_OK;
    return token;
}

uint8_t rdb_module_number(const struct entry *entry, const struct value_reader *reader)
{
    return RDB_TYPE_MODULE;
}

void rdb_put_unsigned(struct rdb_writer *writer, uint64_t number)
{
    rdb_put_length(writer, RDB_ITEM_UNSIGNED);
    rdb_put_length(writer, number);
}

void rdb_put_double(struct rdb_writer *writer, double number)
{
    uint64_t bits;
    memcpy(&bits, &number, sizeof(bits));
    rdb_put_length(writer, RDB_ITEM_DOUBLE);
    rdb_put_little(writer, bits, sizeof(bits));
}
