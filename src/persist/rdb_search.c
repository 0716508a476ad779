/* The auxiliary records of the two search modules.
 *
 * RediSearch's record has only definitions, so it is kept whole and translated at its end.
 * valkey-search's also has the contents of its indexes, which are not kept:
 *
 *     least version, count of sections, section...
 *     section:    a Section message, supplement...
 *     supplement: a header, string..., an empty string */
#include "persist/rdb_search.h"

#include "base/protobuf.h"
#include "index_format/draft.h"
#include "index_format/valkey_schema.h"

#define VALKEY_ENCODING 1
/* The most that is kept of RediSearch's records, or of a section. A usual index takes 500 bytes,
 * and the largest that Eir can hold a few MiB. */
#define KEPT_SIZE_MAX (64 * MIB)

enum { SECTION_TYPE = 1, SECTION_SUPPLEMENTS, SECTION_SCHEMA };
enum { SECTION_OF_INDEX = 1 };

bool rdb_search_begin(struct rdb_search *search, uint64_t module_id)
{
    char name[RDB_MODULE_NAME_SIZE];
    rdb_module_name(module_id, name);
    search->encoding = (unsigned)(module_id & RDB_MODULE_ENCODING_MASK);
    search->state = strcmp(name, "ft_index0") == 0   ? SEARCH_KEEPS_ITEMS
                    : strcmp(name, "Vk-Search") == 0 ? SEARCH_AT_VERSION
                                                     : SEARCH_IGNORES;
    return search->state != SEARCH_IGNORES;
}

void rdb_search_fini(struct rdb_search *search)
{
    buffer_fini(&search->items);
    buffer_fini(&search->room);
    buffer_fini(&search->found);
}

/* The names of the remaining indexes are unknown, so one record stands for all of them. */
static void give_up(struct rdb_search *search, const char *why)
{
    struct index_draft draft = { 0 };
    struct buffer text = { 0 };
    buffer_append_text(&draft.name, "?");
    draft_refuse(&draft, "%s", why);
    draft_finish(&draft, INDEX_UNFIT, &text);
    index_records_add(&search->found, buffer_bytes(&text));
    buffer_fini(&text);
    buffer_fini(&search->items);
    search->state = SEARCH_IGNORES;
}

struct module_item {
    uint64_t tag;
    struct rdb_string_head head; /* of a string */
    struct bytes text;           /* of a string that is wanted, and not too large */
};

static enum rdb_token take_item(struct rdb_search *search, struct rdb_cursor *cursor,
                                struct module_item *item)
{
    uint64_t number;
    enum rdb_token token = rdb_take_length(cursor, &item->tag);
    if (token != RDB_OK) return token;
    if (item->tag == RDB_ITEM_SIGNED || item->tag == RDB_ITEM_UNSIGNED)
        return rdb_take_length(cursor, &number);
    if (item->tag == RDB_ITEM_DOUBLE) return rdb_take_little(cursor, sizeof(double), &number);
    if (item->tag != RDB_ITEM_STRING) return RDB_OK;

    size_t start = cursor->at;
    token = rdb_take_string_head(cursor, &item->head);
    bool is_wanted = search->state == SEARCH_KEEPS_ITEMS || search->state == SEARCH_AT_SECTION;
    if (token != RDB_OK || !is_wanted) return token;
    if (MAX(item->head.size, item->head.stored_size) > KEPT_SIZE_MAX) return RDB_OK;
    cursor->at = start;
    return rdb_take_string(cursor, &search->room, &item->text);
}

static void keep_item(struct rdb_search *search, const struct module_item *item,
                      struct bytes stored)
{
    search->items_size += stored.size + item->head.size;
    if (search->items_size > KEPT_SIZE_MAX) {
        give_up(search, "the definitions of RediSearch are too large");
    } else if (item->tag != RDB_ITEM_END) {
        buffer_append(&search->items, stored);
    } else {
        rdb_redisearch_translate(buffer_bytes(&search->items), search->encoding, &search->found);
        buffer_fini(&search->items);
        search->state = SEARCH_IGNORES;
    }
}

/* The section with a cluster's metadata repeats the indexes of the other sections. */
static bool take_section(struct rdb_search *search, struct bytes rest)
{
    uint64_t type = 0;
    struct bytes schema = BYTES_EMPTY;
    search->supplements_left = 0;
    for (struct protobuf_field field; protobuf_next(&rest, &field);) {
        if (field.number == SECTION_TYPE) type = field.value;
        if (field.number == SECTION_SUPPLEMENTS) search->supplements_left = field.value;
        if (field.number == SECTION_SCHEMA) schema = field.text;
    }
    if (rest.size > 0 || type == 0) return false;
    if (search->supplements_left > 0) search->state = SEARCH_AT_SUPPLEMENT;
    if (type != SECTION_OF_INDEX) return true;
    struct buffer text = { 0 };
    valkey_schema_translate(schema, INDEX_LOAD, &text);
    index_records_add(&search->found, buffer_bytes(&text));
    buffer_fini(&text);
    return true;
}

/* False: the record of valkey-search has no such item here. */
static bool follow_sections(struct rdb_search *search, const struct module_item *item)
{
    if (search->state == SEARCH_AT_VERSION || search->state == SEARCH_AT_COUNT) {
        search->state = search->state == SEARCH_AT_VERSION ? SEARCH_AT_COUNT : SEARCH_AT_SECTION;
        return search->encoding == VALKEY_ENCODING && item->tag == RDB_ITEM_UNSIGNED;
    }
    if (search->state == SEARCH_AT_SECTION && item->tag == RDB_ITEM_END) {
        search->state = SEARCH_IGNORES;
        return true;
    }
    if (item->tag != RDB_ITEM_STRING) return false;
    if (search->state == SEARCH_AT_SECTION) return take_section(search, item->text);
    if (search->state == SEARCH_AT_SUPPLEMENT)
        search->state = SEARCH_IN_SUPPLEMENT;
    else if (item->head.size == 0)
        search->state = --search->supplements_left > 0 ? SEARCH_AT_SUPPLEMENT : SEARCH_AT_SECTION;
    return true;
}

enum rdb_token rdb_search_look(struct rdb_search *search, struct rdb_cursor *cursor)
{
    if (search->state == SEARCH_IGNORES) return RDB_OK;
    size_t start = cursor->at;
    struct module_item item = { .text = BYTES_EMPTY };
    enum rdb_token token = take_item(search, cursor, &item);
    if (token == RDB_MORE) return token;
    struct bytes stored = bytes_of(cursor->input.data + start, cursor->at - start);
    cursor->at = start;
    /* Whether a bad item also damages the file is for the reader to say. */
    if (token == RDB_BAD)
        give_up(search, "the definitions of a search module are damaged");
    else if (search->state == SEARCH_KEEPS_ITEMS)
        keep_item(search, &item, stored);
    else if (!follow_sections(search, &item))
        give_up(search, "the record of valkey-search is damaged, or is of a later release");
    return RDB_OK;
}
