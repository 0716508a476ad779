/* Encoding a key as commands, in the same forms and order as Valkey.
 *
 * The cursor is a state machine. Each step builds the arguments of at most one command and sets the
 * next step, which stays the same while elements remain. */
#include "persist/entry_commands.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "index_format/record.h"
#include "resp/reply.h"
#include "types/bloom_codec.h"
#include "types/bloom_reader.h"
#include "types/hash.h"
#include "types/json/document.h"
#include "types/json/reader.h"
#include "types/quicklist.h"
#include "types/set.h"
#include "types/stream_groups.h"
#include "types/string_reader.h"
#include "types/zset.h"

struct entry_commands {
    /* The function that writes the next piece of the commands that recreate the key; NULL: all are
     * written. */
    void (*step)(struct entry_commands *cursor);
    enum value_type type;
    const void *value;           /* borrowed; the key's value, or NULL if that is a string */
    struct value_reader *reader; /* borrowed; yields the value's content, or is NULL */
    time_ms expiry_ms;
    unsigned items_max;
    bool omits_unlogged;
    struct buffer words; /* arguments of the current command, as bulk strings */
    size_t word_count;
    union {
        struct quicklist_cursor list;
        struct set_walk set;
        struct zset_cursor zset;
        struct hash_walk hash;
        struct stream_walk stream;
        struct {
            struct bloom_walk pages;
            uint64_t size; /* of the pages so far */
        } bloom;
    } walk;
    size_t group_index; /* the next consumer group to write */
    size_t consumer_index;
    struct id_place pending_place;
    /* The next pending stream entry to write as an XCLAIM; for a digest, the last entry visited. */
    const struct stream_id *pending_id;
    size_t key_size;
    char key[];
};

/* ---- arguments ------------------------------------------------------------------------------- */

static void put_head(struct buffer *into, char kind, size_t count)
{
    buffer_append_byte(into, kind);
    buffer_append_int(into, (int64_t)count);
    buffer_append(into, BYTES("\r\n"));
}

static void put(struct entry_commands *cursor, struct bytes word)
{
    put_head(&cursor->words, '$', word.size);
    buffer_append(&cursor->words, word);
    buffer_append(&cursor->words, BYTES("\r\n"));
    cursor->word_count++;
}

/* Appends two arguments to the command being built: `word`, and the key's name. */
static void put_keyed(struct entry_commands *cursor, const char *word)
{
    put(cursor, bytes_text(word));
    put(cursor, bytes_of(cursor->key, cursor->key_size));
}

static void put_option(struct entry_commands *cursor, const char *name, int64_t number)
{
    char text[NUMBER_TEXT_MAX];
    put(cursor, bytes_text(name));
    put(cursor, bytes_of(text, number_print(number, text)));
}

static void put_id(struct entry_commands *cursor, struct stream_id id)
{
    char text[2 * NUMBER_TEXT_MAX];
    size_t size = number_print_unsigned(id.ms, text);
    text[size++] = '-';
    size += number_print_unsigned(id.seq, text + size);
    put(cursor, bytes_of(text, size));
}

static void put_item(struct entry_commands *cursor, const struct listpack_item *item)
{
    struct scratch scratch;
    put(cursor, listpack_text(item, &scratch));
}

/* ---- collections -------------------------------------------------------------------------- */

static void step_expiry(struct entry_commands *cursor)
{
    cursor->step = NULL;
    if (cursor->expiry_ms == EXPIRY_NONE) return;
    char text[NUMBER_TEXT_MAX];
    put_keyed(cursor, "PEXPIREAT");
    put(cursor, bytes_of(text, number_print(cursor->expiry_ms, text)));
}

static bool put_list_element(struct entry_commands *cursor)
{
    struct listpack_item item;
    if (!quicklist_next(&cursor->walk.list, &item)) return false;
    put_item(cursor, &item);
    return true;
}

static bool put_set_member(struct entry_commands *cursor)
{
    struct scratch scratch;
    struct bytes member;
    bool is_there = cursor->reader != NULL
                        ? set_reader_next(cursor->reader, &member)
                        : set_walk_next(cursor->value, &cursor->walk.set, &scratch, &member);
    if (!is_there) return false;
    put(cursor, member);
    return true;
}

static bool put_zset_member(struct entry_commands *cursor)
{
    struct zset_item item;
    char score[NUMBER_DOUBLE_MAX];
    bool is_there = cursor->reader != NULL ? zset_reader_next(cursor->reader, false, &item)
                                           : zset_next(&cursor->walk.zset, &item);
    if (!is_there) return false;
    put(cursor, bytes_of(score, number_print_double_short(item.score, score)));
    put(cursor, item.member);
    return true;
}

/* A hash is walked twice: for the fields that expire, and for the others. A reader yields each
 * field only once, so it stops at a field of the other kind, and the two steps take turns. */
static bool next_field(struct entry_commands *cursor, bool expires, struct hash_item *item)
{
    if (cursor->reader != NULL) {
        if (!hash_reader_peek(cursor->reader, item)) return false;
        if ((item->expiry_ms != HASH_EXPIRY_NONE) != expires) return false;
        hash_reader_pass(cursor->reader);
        return true;
    }
    if (expires && hash_volatile_count(cursor->value) == 0) return false;
    while (hash_walk_next(cursor->value, &cursor->walk.hash, HASH_SEES_ALL, item))
        if ((item->expiry_ms != HASH_EXPIRY_NONE) == expires) return true;
    return false;
}

static bool put_persistent_field(struct entry_commands *cursor)
{
    struct hash_item item;
    if (!next_field(cursor, false, &item)) return false;
    put(cursor, item.field);
    put(cursor, item.value);
    return true;
}

static void step_expiring_field(struct entry_commands *cursor);

static bool has_unread_fields(const struct entry_commands *cursor)
{
    struct hash_item item;
    return cursor->type == VALUE_HASH && cursor->reader != NULL &&
           hash_reader_peek(cursor->reader, &item);
}

static void step_elements(struct entry_commands *cursor)
{
    static const struct {
        const char *command;
        bool (*put_next)(struct entry_commands *cursor);
    } forms[] = {
        [VALUE_LIST] = { "RPUSH", put_list_element },
        [VALUE_SET] = { "SADD", put_set_member },
        [VALUE_ZSET] = { "ZADD", put_zset_member },
        [VALUE_HASH] = { "HMSET", put_persistent_field },
    };
    unsigned count = 0;
    enum value_type type = cursor->type;
    ensure(type < COUNT_OF(forms) && forms[type].command != NULL && forms[type].put_next != NULL);
    put_keyed(cursor, forms[type].command);
    while (count < cursor->items_max && forms[type].put_next(cursor)) count++;
    if (count < cursor->items_max)
        cursor->step = has_unread_fields(cursor) ? step_expiring_field : step_expiry;
    if (count == 0) cursor->word_count = cursor->words.size = 0;
}

static void step_expiring_field(struct entry_commands *cursor)
{
    struct hash_item item;
    if (!next_field(cursor, true, &item)) {
        cursor->walk.hash = (struct hash_walk){ 0 };
        cursor->step = step_elements;
        return;
    }
    put_keyed(cursor, "HSETEX");
    put_option(cursor, "PXAT", item.expiry_ms);
    put_option(cursor, "FIELDS", 1);
    put(cursor, item.field);
    put(cursor, item.value);
}

static void step_document(struct entry_commands *cursor)
{
    struct json_value root = json_root(cursor->value);
    put_keyed(cursor, JSON_OWN_SPELLING ".set");
    put(cursor, BYTES("."));
    put_head(&cursor->words, '$', cursor->reader != NULL ? cursor->reader->count : root.size);
    if (cursor->reader != NULL)
        json_reader_print(cursor->reader, cursor->reader->count, &cursor->words);
    else
        json_value_print(&root, &cursor->words);
    buffer_append(&cursor->words, BYTES("\r\n"));
    cursor->word_count++;
    cursor->step = step_expiry;
}

/* ---- Long strings ------------------------------------------------------------------------- */

static void put_range(struct entry_commands *cursor, size_t offset, struct bytes bytes)
{
    char text[NUMBER_TEXT_MAX];
    put_keyed(cursor, "SETRANGE");
    put(cursor, bytes_of(text, number_print_unsigned(offset, text)));
    put(cursor, bytes);
}

static void step_string_piece(struct entry_commands *cursor)
{
    struct value_reader *reader = cursor->reader;
    size_t offset = reader->count - reader->left;
    put_range(cursor, offset, string_reader_next(reader));
    if (reader->left == 0) cursor->step = step_expiry;
}

/* Each piece is a command of its own, since other commands come between the pieces of a slot
 * migration. The last byte goes first: a string that grew piece by piece would keep spare room. */
static void step_string_size(struct entry_commands *cursor)
{
    put_range(cursor, cursor->reader->count - 1, bytes_of("", 1));
    cursor->step = step_string_piece;
}

/* ---- Bloom filters ------------------------------------------------------------------------ */

/* A chunk's cursor is 1 plus the size of the bits up to its end. */
static void put_chunk(struct entry_commands *cursor, struct bytes chunk)
{
    char text[NUMBER_TEXT_MAX];
    put_keyed(cursor, "BF.LOADCHUNK");
    put(cursor, bytes_of(text, number_print_unsigned(1 + cursor->walk.bloom.size, text)));
    put(cursor, chunk);
}

static void step_bloom_page(struct entry_commands *cursor)
{
    struct bytes page = bloom_walk_next(cursor->value, cursor->reader, &cursor->walk.bloom.pages);
    cursor->walk.bloom.size += page.size;
    if (page.size > 0)
        put_chunk(cursor, page);
    else
        cursor->step = step_expiry;
}

/* Each kind is written as its module reads it. valkey-bloom has no command for a part of a key. */
static void step_bloom(struct entry_commands *cursor)
{
    if (bloom_shape(cursor->value)->kind == BLOOM_REDIS) {
        struct buffer header = { 0 };
        bloom_header_write(cursor->value, &header);
        put_chunk(cursor, buffer_bytes(&header));
        buffer_fini(&header);
        cursor->step = step_bloom_page;
        return;
    }
    put_keyed(cursor, "BF.LOAD");
    put_head(&cursor->words, '$', bloom_payload_size(cursor->value));
    (void)buffer_reserve(&cursor->words, bloom_payload_size(cursor->value) + strlen("\r\n"));
    bloom_payload_write(cursor->value, cursor->reader, &cursor->words);
    buffer_append(&cursor->words, BYTES("\r\n"));
    cursor->word_count++;
    cursor->step = step_expiry;
}

/* ---- streams ------------------------------------------------------------------------------ */

static void step_group(struct entry_commands *cursor);

/* Returns the consumer to write next, and its group. After the last consumer of a group it moves
 * the cursor to the next group and returns NULL. */
static const struct stream_consumer *current_consumer(struct entry_commands *cursor,
                                                      const struct stream_group **group)
{
    *group = stream_group_at(cursor->value, cursor->group_index);
    if (cursor->consumer_index < (*group)->consumer_count)
        return (*group)->consumers[cursor->consumer_index];
    cursor->group_index++;
    cursor->step = step_group;
    return NULL;
}

/* Used instead of step_consumer for digests: emits only which consumer owns each pending entry.
 * Deleted entries are skipped, because a base in command format cannot represent them. */
static void step_owner(struct entry_commands *cursor)
{
    const struct stream_group *group;
    const struct stream_consumer *consumer = current_consumer(cursor, &group);
    if (consumer == NULL) return;
    const struct stream_id *id = cursor->pending_id == NULL
                                     ? id_map_first(&consumer->pending, &cursor->pending_place)
                                     : id_map_next(&consumer->pending, &cursor->pending_place);
    cursor->pending_id = id;
    if (id == NULL) {
        cursor->consumer_index++;
        return;
    }
    stream_walk_init(&cursor->walk.stream, cursor->value, *id, *id, false);
    if (!stream_walk_next(&cursor->walk.stream)) return;
    put_keyed(cursor, "XCLAIM");
    put(cursor, group->name);
    put(cursor, consumer->name);
    put_id(cursor, *id);
}

/* Emits an XCLAIM for each pending entry of the consumer, or CREATECONSUMER if it has none. */
static void step_consumer(struct entry_commands *cursor)
{
    const struct stream_group *group;
    const struct stream_consumer *consumer = current_consumer(cursor, &group);
    if (consumer == NULL) return;
    if (cursor->pending_id == NULL)
        cursor->pending_id = id_map_first(&consumer->pending, &cursor->pending_place);
    if (cursor->pending_id == NULL) put(cursor, BYTES("XGROUP"));
    put_keyed(cursor, cursor->pending_id == NULL ? "CREATECONSUMER" : "XCLAIM");
    put(cursor, group->name);
    put(cursor, consumer->name);
    if (cursor->pending_id != NULL) {
        const struct stream_pending *pending = stream_pending_find(group, *cursor->pending_id);
        put(cursor, BYTES("0"));
        put_id(cursor, pending->id);
        put_option(cursor, "TIME", pending->delivered_ms);
        put_option(cursor, "RETRYCOUNT", (int64_t)pending->count);
        put(cursor, BYTES("JUSTID"));
        put(cursor, BYTES("FORCE"));
        cursor->pending_id = id_map_next(&consumer->pending, &cursor->pending_place);
    }
    if (cursor->pending_id == NULL) cursor->consumer_index++;
}

static void step_group(struct entry_commands *cursor)
{
    if (cursor->group_index == stream_group_count(cursor->value)) {
        cursor->step = step_expiry;
        return;
    }
    const struct stream_group *group = stream_group_at(cursor->value, cursor->group_index);
    put(cursor, BYTES("XGROUP"));
    put_keyed(cursor, "CREATE");
    put(cursor, group->name);
    put_id(cursor, group->last_id);
    if (!cursor->omits_unlogged) put_option(cursor, "ENTRIESREAD", group->entries_read);
    cursor->consumer_index = 0;
    cursor->step = cursor->omits_unlogged ? step_owner : step_consumer;
}

static void step_stream_ids(struct entry_commands *cursor)
{
    const struct stream_figures *figures = stream_figures(cursor->value);
    put_keyed(cursor, "XSETID");
    put_id(cursor, figures->last_id);
    put_option(cursor, "ENTRIESADDED", (int64_t)figures->entries_added);
    put(cursor, BYTES("MAXDELETEDID"));
    put_id(cursor, figures->max_deleted_id);
    cursor->step = step_group;
}

/* Creates an empty stream by adding an entry that is trimmed at once. It cannot use the stream's
 * last id, which may be 0-0: XADD rejects that. */
static void step_empty_stream(struct entry_commands *cursor)
{
    put_keyed(cursor, "XADD");
    put_option(cursor, "MAXLEN", 0);
    put(cursor, BYTES("0-1"));
    put(cursor, BYTES("x"));
    put(cursor, BYTES("y"));
    cursor->step = step_stream_ids;
}

static void step_stream_entry(struct entry_commands *cursor)
{
    if (!stream_walk_next(&cursor->walk.stream)) {
        cursor->step = step_stream_ids;
        return;
    }
    struct stream_pairs pairs;
    struct listpack_item name;
    struct listpack_item value;
    put_keyed(cursor, "XADD");
    put_id(cursor, cursor->walk.stream.id);
    stream_pairs_init(&pairs, &cursor->walk.stream);
    while (stream_pairs_next(&pairs, &name, &value)) {
        put_item(cursor, &name);
        put_item(cursor, &value);
    }
}

/* ---- keys --------------------------------------------------------------------------------- */

struct entry_commands *entry_commands_create(const struct entry *entry, unsigned items_max)
{
    return entry_commands_create_with(entry, NULL, items_max);
}

struct entry_commands *entry_commands_create_with(const struct entry *entry,
                                                  struct value_reader *reader, unsigned items_max)
{
    ensure(items_max > 0);
    struct bytes key = entry_key(entry);
    struct entry_commands *cursor = memory_alloc_zero(sizeof(*cursor) + key.size);
    memcpy(cursor->key, key.data, key.size);
    cursor->key_size = key.size;
    cursor->type = entry_type(entry);
    cursor->value = cursor->type == VALUE_STRING ? NULL : entry_value(entry);
    cursor->expiry_ms = entry_expiry_ms(entry);
    cursor->reader = reader;
    cursor->items_max = items_max;
    cursor->step = step_elements;
    struct scratch scratch;
    switch (cursor->type) {
    case VALUE_STRING:
        cursor->step = reader != NULL ? step_string_size : step_expiry;
        if (reader != NULL) break;
        put_keyed(cursor, "SET");
        put(cursor, entry_string(entry, &scratch));
        break;
    case VALUE_LIST:
        if (reader != NULL)
            quicklist_cursor_init_reader(&cursor->walk.list, reader);
        else
            quicklist_cursor_init(&cursor->walk.list, cursor->value, 0, false);
        break;
    case VALUE_SET: break;
    case VALUE_ZSET:
        if (reader == NULL) zset_seek_rank(cursor->value, 0, &cursor->walk.zset);
        break;
    case VALUE_HASH: cursor->step = step_expiring_field; break;
    case VALUE_JSON: cursor->step = step_document; break;
    case VALUE_BLOOM: cursor->step = step_bloom; break;
    case VALUE_STREAM:
        stream_walk_init(&cursor->walk.stream, cursor->value, STREAM_ID_MIN, STREAM_ID_MAX, false);
        cursor->step = stream_length(cursor->value) > 0 ? step_stream_entry : step_empty_stream;
        break;
    default: ensure_unreachable();
    }
    return cursor;
}

void entry_commands_omit_unlogged(struct entry_commands *cursor)
{
    cursor->omits_unlogged = true;
}

void entry_commands_destroy(struct entry_commands *cursor)
{
    if (cursor->type == VALUE_LIST) quicklist_cursor_fini(&cursor->walk.list);
    buffer_fini(&cursor->words);
    memory_free(cursor);
}

void entry_commands_omit_groups(struct entry_commands *cursor)
{
    ensure(cursor->type == VALUE_STREAM);
    cursor->group_index = stream_group_count(cursor->value);
}

bool entry_commands_next(struct entry_commands *cursor, struct buffer *into)
{
    while (cursor->word_count == 0 && cursor->step != NULL) cursor->step(cursor);
    if (cursor->word_count == 0) return false;
    put_head(into, '*', cursor->word_count);
    buffer_append(into, buffer_bytes(&cursor->words));
    cursor->word_count = cursor->words.size = 0;
    return true;
}

void entry_commands_write(const struct entry *entry, struct buffer *into)
{
    if (entry_type(entry) == VALUE_STRING && entry_expiry_ms(entry) == EXPIRY_NONE) {
        /* Fast path for the common case: a string without an expiry is one SET, and needs no
         * cursor. */
        struct scratch scratch;
        struct bytes argv[] = { BYTES("SET"), entry_key(entry), entry_string(entry, &scratch) };
        resp_write_command(into, COUNT_OF(argv), argv);
        return;
    }
    struct entry_commands *cursor = entry_commands_create(entry, ITEMS_PER_COMMAND);
    while (entry_commands_next(cursor, into)) continue;
    entry_commands_destroy(cursor);
}

void entry_commands_write_before_value(const struct entry *entry, struct buffer *into)
{
    buffer_append_text(into, "*3\r\n$3\r\nSET\r\n");
    put_head(into, '$', entry_key(entry).size);
    buffer_append(into, entry_key(entry));
    buffer_append_text(into, "\r\n");
    put_head(into, '$', entry_string_size(entry));
}

void entry_commands_write_after_value(const struct entry *entry, struct buffer *into)
{
    buffer_append_text(into, "\r\n");
    if (entry_expiry_ms(entry) == EXPIRY_NONE) return;
    char text[NUMBER_TEXT_MAX];
    struct bytes time = bytes_of(text, number_print(entry_expiry_ms(entry), text));
    struct bytes argv[] = { BYTES("PEXPIREAT"), entry_key(entry), time };
    resp_write_command(into, COUNT_OF(argv), argv);
}

/* ---- headers --------------------------------------------------------------------------------- */

void entry_commands_write_header(const struct snapshot_options *options, struct buffer *into)
{
    if (options->has_timestamp)
        buffer_printf(into, TIMESTAMP_LINE_FORMAT, (long long)(options->wall_ms / 1000));
    if (options->restore_mark.stage != RESTORE_NONE) {
        char word[RESTORE_MARK_TEXT_MAX];
        struct bytes argv[] = { BYTES("PING"), restore_mark_word(&options->restore_mark, word) };
        resp_write_command(into, COUNT_OF(argv), argv);
    }
    for (struct bytes list = options->indexes, text; index_records_next(&list, &text);) {
        struct buffer word = { 0 };
        buffer_append_text(&word, INDEX_RECORD_PREFIX);
        buffer_append(&word, text);
        resp_write_command(into, 2, (struct bytes[]){ BYTES("PING"), buffer_bytes(&word) });
        buffer_fini(&word);
    }
    for (size_t i = 0; i < options->library_count; i++) {
        struct bytes argv[] = { BYTES("FUNCTION"), BYTES("LOAD"), options->libraries[i] };
        resp_write_command(into, COUNT_OF(argv), argv);
    }
}

void entry_commands_write_select(uint32_t db, struct buffer *into)
{
    char text[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("SELECT"), bytes_of(text, number_print(db, text)) };
    resp_write_command(into, COUNT_OF(argv), argv);
}

void entry_commands_write_pinned(const struct database_set *pinned, struct buffer *into)
{
    struct buffer name = { 0 };
    buffer_append_text(&name, PINNED_RECORD);
    database_set_print(pinned, &name);
    struct bytes argv[] = { buffer_bytes(&name) };
    resp_write_command(into, COUNT_OF(argv), argv);
    buffer_fini(&name);
}
