/* Sets in snapshots: member by member, as the block of an integer set, as a listpack.
 *
 * A set that comes member by member is built as if SADD had been called, so it takes the form
 * that the rules of this process want, whatever it had where it was written; but one of more
 * members than an integer set may have stays a table, as in Valkey. */
#include "persist/rdb_set.h"
#include "base/ensure.h"
#include "types/listpack.h"
#include "types/set.h"

static enum rdb_token finish(struct rdb_decoder *decoder, struct set *set)
{
    decoder->value.object = set;
    decoder->is_done = true;
    return RDB_OK;
}

static enum rdb_token begin_members(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    enum rdb_token token = rdb_take_length(cursor, &decoder->left);
    if (token != RDB_OK) return token;
    decoder->phase = 1;
    decoder->value.type = VALUE_SET;
    decoder->is_done = decoder->left == 0;
    return RDB_OK;
}

enum rdb_token rdb_set_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct bytes member;
    if (decoder->phase == 0) return begin_members(decoder, cursor);
    enum rdb_token token = rdb_take_string(cursor, &decoder->room, &member);
    if (token != RDB_OK) return token;

    struct set *set = decoder->value.object;
    if (set == NULL) {
        bool is_long = decoder->left > decoder->rules->set_max_intset_entries;
        set = set_create(decoder->rules, member, is_long ? SIZE_MAX : (size_t)decoder->left);
    }
    bool is_new = set_add(&set, decoder->rules, member);
    decoder->value.object = set;
    if (!is_new) return rdb_bad(cursor, ERR_MALFORMED, "a set with the same member twice");
    if (--decoder->left > 0) return RDB_OK;
    set_settle(&set, decoder->rules);
    return finish(decoder, set);
}

static enum rdb_token finish_packed(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                    struct set *set, const char *why)
{
    if (set == NULL) return rdb_bad(cursor, ERR_MALFORMED, why);
    decoder->value.type = VALUE_SET;
    return finish(decoder, set);
}

enum rdb_token rdb_set_intset_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct bytes raw;
    enum rdb_token token = rdb_take_string(cursor, &decoder->room, &raw);
    if (token != RDB_OK) return token;
    return finish_packed(decoder, cursor, set_create_from_intset(raw, decoder->rules),
                         "an invalid intset");
}

enum rdb_token rdb_set_listpack_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct bytes framed;
    enum rdb_token token = rdb_take_listpack(decoder, cursor, &decoder->room, &framed);
    if (token != RDB_OK) return token;
    return finish_packed(decoder, cursor, set_create_from_listpack(framed, decoder->rules),
                         "a set with an invalid listpack");
}

/* ---- writing ---- */

enum { NUMBER_TABLE = 2, NUMBER_INTSET = 11, NUMBER_LISTPACK = 20 };

/* Every program reads a text with two forms (listpack.h) if it comes outside a listpack. */
static bool is_written_packed(const struct set *set)
{
    return set_form(set) == SET_PACK && !listpack_has_two_forms(set_raw(set));
}

uint8_t rdb_set_number(const struct entry *entry, const struct value_reader *reader)
{
    const struct set *set = entry_value(entry);
    if (set_form(set) == SET_INTSET) return NUMBER_INTSET;
    return is_written_packed(set) ? NUMBER_LISTPACK : NUMBER_TABLE;
}

bool rdb_set_put(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk)
{
    const struct set *set = entry_value(entry);
    if (set_form(set) == SET_INTSET) {
        rdb_put_string(writer, set_raw(set));
        return true;
    }
    if (is_written_packed(set)) {
        rdb_put_listpack(writer, set_raw(set), set_count(set));
        return true;
    }
    struct scratch scratch;
    struct bytes member;
    struct value_reader *reader = walk->reader;
    if (!walk->is_begun) rdb_put_length(writer, reader != NULL ? reader->count : set_count(set));
    while (reader != NULL ? set_reader_next(reader, &member)
                          : set_walk_next(set, &walk->set, &scratch, &member)) {
        rdb_put_string(writer, member);
        if (rdb_piece_is_full(writer, walk)) return false;
    }
    return true;
}
