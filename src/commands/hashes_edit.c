/* Editing a hash, and naming fields by FIELDS n field ..., for all commands that do so. */
#include "base/memory.h"
#include "base/number.h"
#include "commands/hashes.h"
#include "keyspace/inline.h"

bool hash_edit_begin(struct call *call, struct hash_edit *edit)
{
    edit->key = call_key(call, 1);
    if (!call_find_for_write(call, &edit->key, VALUE_HASH, &edit->entry)) return false;
    edit->hash = edit->entry == NULL ? NULL : entry_value(edit->entry);
    edit->rules = keyspace_value_rules(call->keyspace);
    edit->now_ms = hash_now(call);
    return true;
}

void hash_edit_open(struct hash_edit *edit)
{
    if (edit->hash == NULL) edit->hash = hash_create();
}

bool hash_edit_has_times(const struct hash_edit *edit)
{
    return edit->entry != NULL && entry_has_items(edit->entry);
}

void hash_edit_told(struct call *call, struct hash_edit *edit)
{
    if (edit->entry == NULL) {
        edit->entry = keyspace_put_value(call->keyspace, call->access, &edit->key, VALUE_HASH,
                                         edit->hash, PUT_PLAIN);
        return;
    }
    call_edited(call, &edit->key, edit->entry, edit->hash);
    if (!hash_is_small(edit->hash)) keyspace_items_changed(call->keyspace, &edit->key, edit->entry);
}

void hash_edit_end(struct call *call, struct hash_edit *edit)
{
    if (edit->hash != NULL && hash_count(edit->hash) == 0) call_emptied(call, &edit->key);
}

void hash_edit_expired(struct call *call, const struct hash_edit *edit, uint64_t count)
{
    if (count == 0) return;
    keyspace_count_expired_fields(call->keyspace, count);
    call_notify(call, NOTIFY_HASH, "hexpired", &edit->key);
}

void hash_edit_drop_ended(struct call *call, struct hash_edit *edit,
                          const struct field_words *words)
{
    if (!hash_edit_has_times(edit)) return;
    for (uint32_t i = 0; i < words->count; i++)
        hash_remove(&edit->hash, field_word(call, words, i), HASH_SEES_ALL);
}

/* ---- FIELDS n field ... ---- */

const char fields_error[] =
    "ERR numfields should be greater than 0 and match the provided number of fields";

uint32_t fields_word_find(const struct call *call, uint32_t at)
{
    while (at < call->argc && !call_arg_is(call, at, "fields")) at++;
    return at;
}

bool field_words_parse(struct call *call, uint32_t at, uint32_t step, const char *error,
                       struct field_words *words)
{
    int64_t count;
    if (at + 1 >= call->argc) {
        reply_error(call, error);
        return false;
    }
    if (!call_integer(call, at + 1, &count)) return false;
    uint32_t given = call->argc - at - 2;
    if (count <= 0 || count > given || (uint64_t)count * step != given) {
        reply_error(call, error);
        return false;
    }
    *words = (struct field_words){ .at = at + 2, .count = (uint32_t)count, .step = step };
    return true;
}

/* The first argument behind the fields; argc if there is none, or if their number is wrong. */
static uint32_t fields_end(const struct call *call, uint32_t word, uint32_t step)
{
    int64_t count;
    if (word + 1 >= call->argc || !number_parse(call_arg(call, word + 1), &count))
        return call->argc;
    if (count <= 0 || count > (call->argc - word - 2) / step) return call->argc;
    return word + 2 + (uint32_t)count * step;
}

void fields_run_in_order(struct call *call, uint32_t at, uint32_t step,
                         void (*run)(struct call *call))
{
    uint32_t word = call_is_replayed(call) ? fields_word_find(call, at) : call->argc;
    uint32_t end = fields_end(call, word, step);
    if (end == call->argc) {
        run(call);
        return;
    }
    call_note_redis_write(call);
    const struct bytes *sent = call->argv;
    struct bytes *argv = memory_alloc(call->argc * sizeof(*argv));
    uint32_t moved = call->argc - end;
    memcpy(argv, sent, word * sizeof(*argv));
    memcpy(argv + word, sent + end, moved * sizeof(*argv));
    memcpy(argv + word + moved, sent + word, (end - word) * sizeof(*argv));
    call->argv = argv;
    run(call);
    call->argv = sent;
    memory_free(argv);
}

/* ---- what is propagated ---- */

void field_list_init(struct field_list *list, uint32_t head, uint32_t fields_max)
{
    *list = (struct field_list){
        .argv = memory_alloc((head + (size_t)fields_max) * sizeof(struct bytes)), .head = head
    };
}

void field_list_add(struct field_list *list, struct bytes field)
{
    list->argv[list->head + list->count++] = field;
}

void field_list_fini(struct field_list *list)
{
    memory_free(list->argv);
}

void propagate_expired(struct call *call, struct bytes key, struct field_list *list)
{
    ensure(list->head == 2);
    if (list->count == 0) {
        call_propagate_nothing(call);
        return;
    }
    list->argv[0] = BYTES("HDEL");
    list->argv[1] = key;
    call_propagate(call, 2 + list->count, list->argv);
}

void propagate_fields(struct call *call, struct bytes name, struct bytes key, struct bytes time,
                      struct field_list *list)
{
    char number[NUMBER_TEXT_MAX];
    uint32_t at = 0;
    list->argv[at++] = name;
    list->argv[at++] = key;
    if (list->head == 5) list->argv[at++] = time;
    list->argv[at++] = BYTES("FIELDS");
    list->argv[at++] = bytes_of(number, number_print(list->count, number));
    ensure(at == list->head);
    call_propagate(call, at + list->count, list->argv);
}
