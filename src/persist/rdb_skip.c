/* Stepping over values, by a layout for each type:
 *
 *   s  a string        l  a length        8  eight bytes        t  a score as text
 *   (  a count, and so many times what stands before the matching ) */
#include "persist/rdb_skip.h"

#include "base/ensure.h"

/* clang-format off */
static const char *const layouts[RDB_TYPE_LAST + 1] = {
    [0] = "s", [1] = "(s)", [2] = "(s)", [3] = "(st)", [4] = "(ss)", [5] = "(s8)",
    [9] = "s", [10] = "s", [11] = "s", [12] = "s", [13] = "s", [14] = "(s)",
    [16] = "s", [17] = "s", [18] = "(ls)", [20] = "s", [22] = "(ss8)",
    [15] = "(ss)lll(sll(888l)(s8(88)))",
    [19] = "(ss)llllllll(slll(888l)(s8(88)))",
    [21] = "(ss)llllllll(slll(888l)(s88(88)))",
};
/* clang-format on */

void rdb_skip_begin(struct rdb_skip *skip, uint8_t type)
{
    ensure(type < COUNT_OF(layouts) && layouts[type] != NULL);
    *skip = (struct rdb_skip){ .layout = layouts[type] };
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
    if (token == RDB_OK && size < 253) skip->left = size; /* above: NaN and the infinities */
    return token;
}

static enum rdb_token begin_loop(struct rdb_skip *skip, struct rdb_cursor *cursor)
{
    uint64_t count;
    enum rdb_token token = rdb_take_length(cursor, &count);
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
    case '8': skip->left = 8; break;
    case 't': token = begin_score(skip, cursor); break;
    case '(': token = begin_loop(skip, cursor); break;
    case ')': end_loop(skip); break;
    default: ensure_unreachable();
    }
    if (token == RDB_OK) skip->layout++;
    return token;
}
