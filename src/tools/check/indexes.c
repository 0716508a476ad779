/* Lists the search indexes of a file. The definitions go through the server's own code into a
 * catalog, so the list shows what the server would keep, and why it would drop the others. */
#include "tools/check/indexes.h"

#include "base/data_ping.h"
#include "base/number.h"
#include "base/text.h"
#include "index_format/time.h"
#include "keyspace/keyspace.h"
#include "persist/aof/foreign.h"
#include "search/foreign.h"
#include "search/stored.h"

#include <inttypes.h>
#include <stdio.h>

/* How many databases the server has is its own choice. Hardly any has more than these. */
#define DATABASE_COUNT 1024
#define NAMED_MAX      1000
#define NAME_SHOWN_MAX 256

static void begin(struct check_indexes *indexes)
{
    if (indexes->catalog != NULL) return;
    indexes->keyspace = keyspace_create(&(struct keyspace_options){
        .database_count = DATABASE_COUNT, .values = value_rules_preset });
    indexes->catalog = catalog_create(indexes->keyspace);
}

static void free_garbage(struct check_indexes *indexes)
{
    for (void *garbage; (garbage = catalog_garbage_take(indexes->catalog)) != NULL;)
        catalog_garbage_destroy(garbage);
    garbage_destroy(keyspace_garbage_take(indexes->keyspace));
}

void check_indexes_fini(struct check_indexes *indexes)
{
    if (indexes->catalog != NULL) catalog_destroy(indexes->catalog);
    if (indexes->keyspace != NULL) keyspace_destroy(indexes->keyspace);
    buffer_fini(&indexes->dropped);
    *indexes = (struct check_indexes){ 0 };
}

static void note_dropped(struct check_indexes *indexes, struct bytes name, const char *why)
{
    if (indexes->dropped_count++ >= NAMED_MAX) return;
    index_records_add(&indexes->dropped, bytes_of(name.data, MIN(name.size, NAME_SHOWN_MAX)));
    index_records_add(&indexes->dropped, bytes_text(why));
}

void check_indexes_add_record(struct check_indexes *indexes, struct bytes text)
{
    if (index_text_is_time(text)) return;
    struct index_record record = { 0 };
    struct search_error error;
    begin(indexes);
    if (!index_record_parse(text, &record))
        note_dropped(indexes, BYTES("?"), INDEX_RECORD_UNREADABLE);
    else if (!stored_apply(indexes->catalog, indexes->keyspace, &record, &error))
        note_dropped(indexes, record.argv[0], error.text);
    index_record_fini(&record);
    free_garbage(indexes);
}

static bool add_foreign(struct check_indexes *indexes, uint32_t db, const struct bytes *argv,
                        uint32_t argc)
{
    struct foreign_loss loss = { 0 };
    begin(indexes);
    enum foreign_outcome outcome =
        foreign_apply(indexes->catalog, indexes->keyspace, db, argv, argc, &loss);
    if (outcome == FOREIGN_DROPPED)
        note_dropped(indexes, buffer_bytes(&loss.name), loss.error.text);
    buffer_fini(&loss.name);
    free_garbage(indexes);
    return outcome != FOREIGN_UNKNOWN;
}

static bool parse_database(struct bytes text, uint32_t *db)
{
    uint64_t number;
    if (!number_parse_unsigned(text, &number) || number >= DATABASE_COUNT) return false;
    *db = (uint32_t)number;
    return true;
}

/* A flush drops indexes, and SWAPDB moves them. */
static void follow_databases(struct check_indexes *indexes, uint32_t db, const struct bytes *argv,
                             uint32_t argc)
{
    struct access access = { .ignores_expiry = true };
    uint32_t first, second;
    if (bytes_is_word(argv[0], "flushall"))
        keyspace_flush_all(indexes->keyspace, &access);
    else if (bytes_is_word(argv[0], "flushdb") && db < DATABASE_COUNT)
        keyspace_flush(indexes->keyspace, &access, db);
    else if (bytes_is_word(argv[0], "swapdb") && argc == 3 && parse_database(argv[1], &first) &&
             parse_database(argv[2], &second))
        keyspace_swap(indexes->keyspace, &access, first, second);
    else
        return;
    free_garbage(indexes);
}

bool check_indexes_add_command(struct check_indexes *indexes, uint32_t db, const struct bytes *argv,
                               uint32_t argc)
{
    struct foreign_write write;
    if (ping_carries_index(argv, argc))
        check_indexes_add_record(indexes, bytes_from(argv[1], strlen(INDEX_RECORD_PREFIX)));
    else if (bytes_index_of(argv[0], '.') < 0 && indexes->catalog != NULL)
        follow_databases(indexes, db, argv, argc);
    else if (bytes_index_of(argv[0], '.') >= 0 && aof_foreign_write(argv, argc, &write) &&
             write.kind == FOREIGN_INDEX)
        return add_foreign(indexes, db, argv, argc);
    return true;
}

/* ---- The report ---- */

static size_t count_of(const struct check_indexes *indexes)
{
    return indexes->catalog != NULL ? catalog_count(indexes->catalog) : 0;
}

/* Writes a word as eir-cli reads it, with quotes only where it needs them. */
static void append_word(struct buffer *line, struct bytes word)
{
    bool is_plain = word.size > 0;
    for (size_t i = 0; i < word.size; i++)
        is_plain &= word.data[i] > ' ' && word.data[i] <= '~' && !strchr("\"'\\", word.data[i]);
    buffer_append_byte(line, ' ');
    (is_plain ? buffer_append : text_append_quoted)(line, word);
}

static void print_index(const struct catalog_entry *entry)
{
    struct buffer line = { 0 };
    size_t count;
    const struct bytes *words = search_definition_arguments(catalog_definition(entry), &count);
    buffer_printf(&line, "[info] eir-server keeps a search index in database %" PRIu32,
                  catalog_db(entry));
    if (catalog_alias_count(entry) > 0) buffer_append_text(&line, ", also called");
    for (size_t i = 0; i < catalog_alias_count(entry); i++)
        append_word(&line, catalog_alias_at(entry, i));
    buffer_append_text(&line, ": FT.CREATE");
    for (size_t i = 0; i < count; i++) append_word(&line, words[i]);
    printf("%.*s\n", (int)line.size, line.data);
    buffer_fini(&line);
}

void check_indexes_print(const struct check_indexes *indexes)
{
    for (size_t i = 0; i < count_of(indexes); i++) print_index(catalog_at(indexes->catalog, i));
    struct bytes list = buffer_bytes(&indexes->dropped), name, why;
    while (index_records_next(&list, &name) && index_records_next(&list, &why)) {
        struct buffer line = { 0 };
        text_append_quoted(&line, name);
        printf("[info] eir-server drops the search index %.*s: %.*s\n", (int)line.size, line.data,
               (int)why.size, why.data);
        buffer_fini(&line);
    }
    if (indexes->dropped_count > NAMED_MAX)
        printf("[info] eir-server drops more search indexes: %" PRIu64 "\n",
               indexes->dropped_count - NAMED_MAX);
}

static void json_index(const struct catalog_entry *entry, struct json *json)
{
    size_t count;
    const struct bytes *words = search_definition_arguments(catalog_definition(entry), &count);
    json_open(json, NULL, '{');
    json_bytes(json, "name", words[0]);
    json_integer(json, "database", catalog_db(entry));
    json_open(json, "aliases", '[');
    for (size_t i = 0; i < catalog_alias_count(entry); i++)
        json_bytes(json, NULL, catalog_alias_at(entry, i));
    json_close(json, ']');
    json_open(json, "definition", '[');
    for (size_t i = 1; i < count; i++) json_bytes(json, NULL, words[i]);
    json_close(json, ']');
    json_close(json, '}');
}

void check_indexes_json(const struct check_indexes *indexes, struct json *json)
{
    if (count_of(indexes) > 0) {
        json_open(json, "indexes", '[');
        for (size_t i = 0; i < count_of(indexes); i++)
            json_index(catalog_at(indexes->catalog, i), json);
        json_close(json, ']');
    }
    if (indexes->dropped_count == 0) return;
    json_open(json, "dropped_indexes", '[');
    struct bytes list = buffer_bytes(&indexes->dropped), name, why;
    while (index_records_next(&list, &name) && index_records_next(&list, &why)) {
        json_open(json, NULL, '{');
        json_bytes(json, "name", name);
        json_bytes(json, "reason", why);
        json_close(json, '}');
    }
    json_close(json, ']');
}
