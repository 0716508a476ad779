/* Reading the hash templates of Redis 8.10, and the hashes that use them.
 *
 *   record 242  | id | count | name ... |
 *   type 30     | listpack of id, value ... |
 *   type 32     | id | value ... |                 only the template says how many values follow
 *   type 29     | names | listpack of id, value ... |            this id means nothing
 *   type 31     | names | value ... |
 *   names       | 0 | listpack of name ... |   or   | 1 | count | name ... |
 *
 * Types 29 and 31 carry their template inline, so that a DUMP payload can stand alone. Each step
 * takes one string, so a long list that arrives in pieces is not read again from its start. */
#include "persist/rdb_template.h"

#include "base/ensure.h"
#include "persist/rdb_hash.h"
#include "types/listpack.h"

/* Every hash gets its own copy of its template's names, so a file of a megabyte could ask for
 * hundreds of gigabytes. The copies may therefore take 64 MiB, plus 1,024 bytes for each byte of
 * the file. Real data stay below that: a thousand names of 30 bytes, with equal values that
 * compress to a record of 60 bytes, reach a ratio of 500. */
#define COPIES_FREE_BYTES (64 * MIB)
#define COPIES_RATIO_MAX  1024

/* Names are kept as listpack elements, whose sizes must fit in 32 bits with room to spare. */
#define NAME_SIZE_MAX (1024 * MIB)

enum names_form { NAMES_AS_LISTPACK, NAMES_AS_STRINGS };
enum template_phase { TEMPLATE_START, TEMPLATE_NAMES, TEMPLATE_VALUES };

static const char no_names[] = "a hash template without field names";
static const char unsorted[] = "a hash template whose field names are repeated or out of order";

/* ---- names ---- */

static bool name_follows(struct bytes body, size_t last, struct bytes name)
{
    struct listpack_item item;
    struct scratch scratch;
    (void)listpack_read(body, last, &item);
    struct bytes before = listpack_text(&item, &scratch);
    if (before.size != name.size) return before.size < name.size;
    return bytes_compare(before, name) < 0;
}

/* Redis sorts names by length and then by bytes. Checking that order also excludes duplicates.
 * A wrong order refuses the file only when a hash uses the template, since no data depend on it
 * otherwise. */
static enum rdb_token add_name(struct rdb_template *template, struct buffer *names,
                               struct rdb_cursor *cursor, struct bytes name)
{
    if (name.size > NAME_SIZE_MAX)
        return rdb_bad(cursor, ERR_TOO_LARGE, "a hash template with a field name over 1 GiB");
    if (template->count > 0 && !name_follows(buffer_bytes(names), template->last, name))
        template->is_unsorted = true;
    template->last = names->size;
    template->count++;
    template->name_bytes += name.size;
    listpack_append(names, name);
    return RDB_OK;
}

static enum rdb_token take_listpack(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                    struct bytes *body, size_t *count)
{
    struct bytes framed;
    enum rdb_token token = rdb_take_listpack(decoder, cursor, &decoder->room, &framed);
    if (token != RDB_OK) return token;
    if (listpack_open(framed, body, count) && *count > 0) return RDB_OK;
    return rdb_bad(cursor, ERR_MALFORMED, "a hash with an invalid or empty listpack");
}

/* ---- the templates of a snapshot ---- */

void rdb_templates_init(struct rdb_templates *templates)
{
    *templates = (struct rdb_templates){ 0 };
    id_map_init(&templates->by_id, sizeof(struct rdb_template));
}

void rdb_templates_fini(struct rdb_templates *templates)
{
    id_map_fini(&templates->by_id);
    buffer_fini(&templates->names);
}

size_t rdb_templates_memory(const struct rdb_templates *templates)
{
    /* This is asked often, and id_map_memory would walk the map. */
    return templates->names.capacity + templates->by_id.count * sizeof(struct rdb_template);
}

enum rdb_token rdb_templates_begin(struct rdb_templates *templates, struct rdb_cursor *cursor)
{
    ensure(templates->names_left == 0);
    struct stream_id id = { 0 };
    uint64_t count;
    enum rdb_token token = rdb_take_length(cursor, &id.ms);
    if (token == RDB_OK) token = rdb_take_length(cursor, &count);
    if (token != RDB_OK) return token;
    if (count == 0) return rdb_bad(cursor, ERR_MALFORMED, no_names);
    if (id_map_find(&templates->by_id, id) != NULL)
        return rdb_bad(cursor, ERR_MALFORMED, "two hash templates with the same id");
    templates->open = (struct rdb_template){ .id = id, .start = templates->names.size };
    templates->names_left = count;
    return RDB_OK;
}

enum rdb_token rdb_templates_step(struct rdb_templates *templates, struct rdb_cursor *cursor,
                                  struct buffer *room)
{
    ensure(templates->names_left > 0);
    struct bytes name;
    enum rdb_token token = rdb_take_string(cursor, room, &name);
    if (token == RDB_OK) token = add_name(&templates->open, &templates->names, cursor, name);
    if (token != RDB_OK || --templates->names_left > 0) return token;
    struct rdb_template *kept = id_map_insert(&templates->by_id, templates->open.id);
    *kept = templates->open;
    return RDB_OK;
}

/* ---- values ----
 *
 * `decoder->left` counts the values to come, and `decoder->inner_left` is the offset of the next
 * one's name: in the snapshot's buffer of names, or for an inline template in `decoder->stack`. */

static void begin_values(struct rdb_decoder *decoder, size_t start, uint64_t count)
{
    ensure(count > 0);
    decoder->value.type = VALUE_HASH;
    decoder->inner_left = start;
    decoder->left = count;
    decoder->phase = TEMPLATE_VALUES;
}

static enum rdb_token put_value(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                const struct buffer *names, struct bytes value)
{
    ensure(decoder->left > 0);
    struct listpack_item item;
    struct scratch scratch;
    decoder->inner_left = listpack_read(buffer_bytes(names), decoder->inner_left, &item);
    struct bytes name = listpack_text(&item, &scratch);
    if (!decoder->is_skipping)
        return rdb_hash_put_field(decoder, cursor, name, value, HASH_EXPIRY_NONE);
    decoder->skipped_size += name.size + value.size;
    decoder->is_done = --decoder->left == 0;
    return RDB_OK;
}

static enum rdb_token take_value(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                 const struct buffer *names)
{
    struct bytes value;
    enum rdb_token token = rdb_take_string(cursor, &decoder->room, &value);
    return token == RDB_OK ? put_value(decoder, cursor, names, value) : token;
}

/* The listpack of types 29 and 30. */
struct packed_values {
    uint64_t id;
    struct bytes body; /* borrowed; the elements after the id */
    size_t count;
};

static enum rdb_token take_packed_values(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                         struct packed_values *values)
{
    struct listpack_item id;
    enum rdb_token token = take_listpack(decoder, cursor, &values->body, &values->count);
    if (token != RDB_OK) return token;
    values->body = bytes_from(values->body, listpack_read(values->body, 0, &id));
    values->count--;
    if (!id.is_integer)
        return rdb_bad(cursor, ERR_MALFORMED, "a hash whose template id is not a number");
    values->id = (uint64_t)id.integer;
    return RDB_OK;
}

static enum rdb_token put_packed_values(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                        const struct buffer *names,
                                        const struct packed_values *values)
{
    if (values->count != decoder->left)
        return rdb_bad(cursor, ERR_MALFORMED,
                       "a hash with more or fewer values than its template has field names");
    enum rdb_token token = RDB_OK;
    for (size_t at = 0; token == RDB_OK && !decoder->is_done;) {
        struct listpack_item item;
        struct scratch scratch;
        at = listpack_read(values->body, at, &item);
        token = put_value(decoder, cursor, names, listpack_text(&item, &scratch));
    }
    return token;
}

/* ---- hashes that refer to a template of their snapshot ---- */

/* A skipped hash counts towards the limit too, so that all readers of a file agree on it. */
static enum rdb_token use_template(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                   uint64_t id)
{
    struct rdb_templates *templates = decoder->templates;
    const struct rdb_template *template =
        templates != NULL ? id_map_find(&templates->by_id, (struct stream_id){ .ms = id }) : NULL;
    if (template == NULL) return rdb_bad(cursor, ERR_MALFORMED, "a hash with an unknown template");
    if (template->is_unsorted) return rdb_bad(cursor, ERR_MALFORMED, unsorted);
    templates->copied_bytes += template->name_bytes;
    if (templates->copied_bytes > COPIES_FREE_BYTES + COPIES_RATIO_MAX * templates->file_bytes)
        return rdb_bad(cursor, ERR_UNSUPPORTED,
                       "hash templates would expand to over 1,024 times the size of the snapshot; "
                       "move these hashes by MIGRATE");
    begin_values(decoder, template->start, template->count);
    return RDB_OK;
}

enum rdb_token rdb_template_listpack_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct packed_values values;
    enum rdb_token token = take_packed_values(decoder, cursor, &values);
    if (token == RDB_OK) token = use_template(decoder, cursor, values.id);
    if (token != RDB_OK) return token;
    return put_packed_values(decoder, cursor, &decoder->templates->names, &values);
}

enum rdb_token rdb_template_array_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    if (decoder->phase == TEMPLATE_VALUES)
        return take_value(decoder, cursor, &decoder->templates->names);
    uint64_t id;
    enum rdb_token token = rdb_take_length(cursor, &id);
    return token == RDB_OK ? use_template(decoder, cursor, id) : token;
}

/* ---- hashes with an inline template ----
 *
 * While the names are read, `decoder->left` counts those to come, `decoder->outer_left` those that
 * are in `decoder->stack`, and `decoder->inner_left` is the offset of the last of these. */

static enum rdb_token add_inline_name(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                      struct bytes name)
{
    struct rdb_template template = { .last = decoder->inner_left, .count = decoder->outer_left };
    enum rdb_token token = add_name(&template, &decoder->stack, cursor, name);
    if (template.is_unsorted) return rdb_bad(cursor, ERR_MALFORMED, unsorted);
    decoder->inner_left = template.last;
    decoder->outer_left = template.count;
    if (token == RDB_OK && --decoder->left == 0) begin_values(decoder, 0, template.count);
    return token;
}

static enum rdb_token take_packed_names(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct bytes body;
    size_t count;
    enum rdb_token token = take_listpack(decoder, cursor, &body, &count);
    if (token != RDB_OK) return token;
    decoder->left = count;
    for (size_t at = 0; token == RDB_OK && at < body.size;) {
        struct listpack_item item;
        struct scratch scratch;
        at = listpack_read(body, at, &item);
        token = add_inline_name(decoder, cursor, listpack_text(&item, &scratch));
    }
    return token;
}

static enum rdb_token begin_inline_names(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    uint64_t form;
    enum rdb_token token = rdb_take_length(cursor, &form);
    if (token != RDB_OK) return token;
    buffer_clear(&decoder->stack);
    if (form == NAMES_AS_LISTPACK) return take_packed_names(decoder, cursor);
    if (form != NAMES_AS_STRINGS)
        return rdb_bad(cursor, ERR_MALFORMED, "a hash template of unknown form");
    token = rdb_take_length(cursor, &decoder->left);
    if (token != RDB_OK) return token;
    if (decoder->left == 0) return rdb_bad(cursor, ERR_MALFORMED, no_names);
    decoder->phase = TEMPLATE_NAMES;
    return RDB_OK;
}

static enum rdb_token take_inline_names(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    if (decoder->phase == TEMPLATE_START) return begin_inline_names(decoder, cursor);
    struct bytes name;
    enum rdb_token token = rdb_take_string(cursor, &decoder->room, &name);
    return token == RDB_OK ? add_inline_name(decoder, cursor, name) : token;
}

enum rdb_token rdb_template_inline_listpack_step(struct rdb_decoder *decoder,
                                                 struct rdb_cursor *cursor)
{
    if (decoder->phase != TEMPLATE_VALUES) return take_inline_names(decoder, cursor);
    struct packed_values values;
    enum rdb_token token = take_packed_values(decoder, cursor, &values);
    return token == RDB_OK ? put_packed_values(decoder, cursor, &decoder->stack, &values) : token;
}

enum rdb_token rdb_template_inline_array_step(struct rdb_decoder *decoder,
                                              struct rdb_cursor *cursor)
{
    if (decoder->phase != TEMPLATE_VALUES) return take_inline_names(decoder, cursor);
    return take_value(decoder, cursor, &decoder->stack);
}
