/* Stepping over values, by a layout for each type:
 *
 *   s  a string        l  a length        4, 8  so many bytes        t  a score as text
 *   (  a count, and so many times what stands before the matching )
 *   [  the same, but the count is followed by an array's insert position, if a flag says so
 *   v  an element of an array: a tag, and a string or eight bytes
 *   m  the data of a module: tagged items up to the tag 0 */
#include "persist/rdb_skip.h"

#include "base/ensure.h"

enum array_tag { ARRAY_STRING, ARRAY_INTEGER, ARRAY_DOUBLE, ARRAY_SHORT_STRING };
enum module_tag {
    MODULE_END,
    MODULE_SIGNED,
    MODULE_UNSIGNED,
    MODULE_FLOAT,
    MODULE_DOUBLE,
    MODULE_STRING
};

void rdb_skip_begin(struct rdb_skip *skip, const char *layout)
{
    ensure(layout != NULL);
    *skip = (struct rdb_skip){ .layout = layout };
}

bool rdb_skip_is_done(const struct rdb_skip *skip)
{
    return *skip->layout == '\0' && skip->left == 0;
}

static enum rdb_token pass_bytes(struct rdb_skip *skip, struct rdb_cursor *cursor)
{
    struct bytes passed;
    size_t size = (size_t)MAX(MIN(skip->left, cursor->input.size - cursor->at), 1);
    enum rdb_token token = rdb_take_bytes(cursor, size, &passed);
    if (token == RDB_OK) skip->left -= size;
    return token;
}

static enum rdb_token begin_string(struct rdb_skip *skip, struct rdb_cursor *cursor)
{
    struct rdb_string_head head;
    enum rdb_token token = rdb_take_string_head(cursor, &head);
    if (token != RDB_OK) return token;
    skip->left = head.stored_size;
    skip->size += head.size;
    return RDB_OK;
}

static enum rdb_token begin_score(struct rdb_skip *skip, struct rdb_cursor *cursor)
{
    uint8_t size;
    enum rdb_token token = rdb_take_byte(cursor, &size);
    /* A score's length bytes 253 to 255 stand for NaN and the infinities, and no text follows. */
    if (token == RDB_OK && size < 253) skip->left = size;
    return token;
}

static enum rdb_token begin_element(struct rdb_skip *skip, struct rdb_cursor *cursor)
{
    uint64_t tag;
    enum rdb_token token = rdb_take_length(cursor, &tag);
    if (token != RDB_OK) return token;
    if (tag == ARRAY_STRING || tag == ARRAY_SHORT_STRING) return begin_string(skip, cursor);
    if (tag != ARRAY_INTEGER && tag != ARRAY_DOUBLE)
        return rdb_bad(cursor, ERR_MALFORMED, "an array element of unknown kind");
    skip->left = 8;
    return RDB_OK;
}

/* Skips one item of a module's data. `skip->layout`, the list of fields still to skip, has one
 * entry for all the items, so it advances only at their end marker. */
static enum rdb_token begin_module_item(struct rdb_skip *skip, struct rdb_cursor *cursor)
{
    uint64_t tag, number;
    enum rdb_token token = rdb_take_length(cursor, &tag);
    if (token != RDB_OK) return token;
    switch (tag) {
    case MODULE_END: skip->layout++; return RDB_OK;
    case MODULE_SIGNED:
    case MODULE_UNSIGNED: return rdb_take_length(cursor, &number);
    case MODULE_FLOAT: skip->left = 4; return RDB_OK;
    case MODULE_DOUBLE: skip->left = 8; return RDB_OK;
    case MODULE_STRING: return begin_string(skip, cursor);
    default: return rdb_bad(cursor, ERR_MALFORMED, "an unknown item in the data of a module");
    }
}

static enum rdb_token take_insert_position(struct rdb_cursor *cursor)
{
    uint64_t flag, position;
    enum rdb_token token = rdb_take_length(cursor, &flag);
    if (token != RDB_OK || flag == 0) return token;
    if (flag != 1) return rdb_bad(cursor, ERR_MALFORMED, "an array with an unknown flag");
    return rdb_take_length(cursor, &position);
}

static enum rdb_token begin_loop(struct rdb_skip *skip, struct rdb_cursor *cursor)
{
    uint64_t count;
    enum rdb_token token = rdb_take_length(cursor, &count);
    if (token == RDB_OK && *skip->layout == '[') token = take_insert_position(cursor);
    if (token != RDB_OK) return token;
    if (count > 0) {
        ensure(skip->depth < RDB_SKIP_DEPTH);
        skip->loops[skip->depth].start = skip->layout;
        skip->loops[skip->depth++].count = count;
        return RDB_OK;
    }
    for (int open = 1; open > 0;) {
        skip->layout++;
        open += (*skip->layout == '(') - (*skip->layout == ')');
    }
    return RDB_OK;
}

static void end_loop(struct rdb_skip *skip)
{
    ensure(skip->depth > 0);
    if (--skip->loops[skip->depth - 1].count > 0)
        skip->layout = skip->loops[skip->depth - 1].start;
    else
        skip->depth--;
}

enum rdb_token rdb_skip_step(struct rdb_skip *skip, struct rdb_cursor *cursor)
{
    if (skip->left > 0) return pass_bytes(skip, cursor);
    enum rdb_token token = RDB_OK;
    uint64_t length;
    switch (*skip->layout) {
    case 's': token = begin_string(skip, cursor); break;
    case 'l': token = rdb_take_length(cursor, &length); break;
    case '4': skip->left = 4; break;
    case '8': skip->left = 8; break;
    case 't': token = begin_score(skip, cursor); break;
    case 'v': token = begin_element(skip, cursor); break;
    case 'm': return begin_module_item(skip, cursor);
    case '[':
    case '(': token = begin_loop(skip, cursor); break;
    case ')': end_loop(skip); break;
    default: ensure_unreachable();
    }
    if (token == RDB_OK) skip->layout++;
    return token;
}
