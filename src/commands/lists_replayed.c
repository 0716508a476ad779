/* LMOVEM of Redis 8.10, which moves several elements between lists. It runs only when replayed from
 * a primary's stream or an AOF, so nobody reads its reply. BLMOVEM is replicated as LMOVEM. */
#include "base/memory.h"
#include "base/number.h"
#include "commands/lists.h"
#include "commands/rows.h"

struct batch_move {
    bool from_head, to_head;
    int64_t count;
    bool is_exact; /* EXACTLY: nothing moves unless the source has `count` elements */
    bool is_bulk;  /* BULK keeps the elements' order; OBO pushes them in the order of taking */
};

/* LMOVEM source destination LEFT|RIGHT LEFT|RIGHT [COUNT|EXACTLY count OBO|BULK] */
static bool batch_move_parse(struct call *call, struct batch_move *move)
{
    *move = (struct batch_move){ .count = 1 };
    if (!list_end_parse(call, 3, &move->from_head) || !list_end_parse(call, 4, &move->to_head))
        return false;
    if (call->argc == 5) return true;
    move->is_exact = call_arg_is(call, 5, "exactly");
    move->is_bulk = call_arg_is(call, call->argc - 1, "bulk");
    if (call->argc != 8 || !(move->is_exact || call_arg_is(call, 5, "count")) ||
        !(move->is_bulk || call_arg_is(call, 7, "obo"))) {
        reply_syntax_error(call);
        return false;
    }
    if (number_parse(call_arg(call, 6), &move->count) && move->count > 0) return true;
    reply_error(call, "ERR count should be greater than 0");
    return false;
}

/* Copies the elements that move into `room`, and returns them in the order in which they are to be
 * pushed. The caller frees the array. */
static struct bytes *copy_elements(const struct quicklist *list, const struct batch_move *move,
                                   size_t count, struct buffer *room)
{
    /* Pushing to the head reverses the elements, so a block for the head is read backwards. */
    bool is_backward = move->is_bulk ? move->to_head : !move->from_head;
    size_t first = list_end_index(list, move->from_head, count);
    struct bytes *texts = memory_alloc(count * sizeof(*texts));
    struct quicklist_cursor cursor;
    quicklist_cursor_init(&cursor, list, is_backward ? first + count - 1 : first, is_backward);
    (void)buffer_reserve(room, 1); /* an empty element must not be a null pointer */
    for (size_t i = 0; i < count; i++) {
        struct listpack_item item;
        struct scratch scratch;
        bool is_there = quicklist_next(&cursor, &item);
        ensure(is_there);
        texts[i] = listpack_text(&item, &scratch);
        buffer_append(room, texts[i]);
    }
    quicklist_cursor_fini(&cursor);
    for (size_t i = 0, at = 0; i < count; at += texts[i++].size) texts[i].data = room->data + at;
    return texts;
}

/* The copies are pushed before the originals are removed. So a list that moves into itself is never
 * empty, and keeps its expiry. */
static void move_elements(struct call *call, const struct batch_move *move, size_t count)
{
    struct key from = call_key(call, 1), to = call_key(call, 2);
    struct entry *target;
    if (!call_find_for_write(call, &to, VALUE_LIST, &target)) return;
    /* A look-up or a new key may move other entries, so the source is looked up after each. */
    struct entry *source = keyspace_find_for_write(call->keyspace, call->access, &from);
    bool is_same_end = source == target && move->from_head == move->to_head;
    struct buffer room = { 0 };
    struct bytes *texts = copy_elements(entry_list(source), move, count, &room);
    list_push(call, &to, target, move->to_head, texts, count);
    memory_free(texts);
    buffer_fini(&room);

    source = keyspace_find_for_write(call->keyspace, call->access, &from);
    size_t copies = is_same_end ? count : 0; /* they stand between that end and the originals */
    size_t index = move->from_head ? copies : quicklist_count(entry_list(source)) - copies - count;
    list_cut(call, &from, source, index, count, list_pop_event(move->from_head));
    reply_ok(call);
}

static void lmovem(struct call *call)
{
    call_note_redis_write(call);
    struct batch_move move;
    struct key from = call_key(call, 1);
    struct entry *source;
    if (!batch_move_parse(call, &move)) return;
    if (!call_find_for_write(call, &from, VALUE_LIST, &source)) return;
    uint64_t length = source != NULL ? quicklist_count(entry_list(source)) : 0;
    if (length == 0 || (move.is_exact && length < (uint64_t)move.count))
        reply_null_array(call);
    else
        move_elements(call, &move, (size_t)MIN(length, (uint64_t)move.count));
}

/* clang-format off */
const struct command list_replayed_commands[] = {
    { .name = "lmovem", .run = lmovem, .arity = -5, .flags = CMD_WRITE,
      .keys = KEYS(SPEC_AT(1, .flags = KEY_RW | KEY_ACCESS | KEY_DELETE),
                   SPEC_AT(2, .flags = KEY_RW | KEY_INSERT)) },
    { 0 },
};
/* clang-format on */
