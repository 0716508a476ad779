/* Fuzzes the definitions of valkey-search and RediSearch. The input is read as a snapshot, whole
 * and in pieces, which must give the same records. It is also replayed as commands, whose words
 * end at the byte fe, and where the word ";" ends a command. The indexes that result must load
 * again from Eir's own records. */
#include "search_lines.h"

#include "persist/snapshot.h"
#include "search/foreign.h"
#include "search/stored.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct keyspace *keyspace_new(void)
{
    return keyspace_create(
        &(struct keyspace_options){ .database_count = 3, .values = value_rules_preset });
}

static void read_snapshot(struct bytes input, size_t step, struct buffer *list)
{
    struct keyspace *keyspace = keyspace_new();
    struct snapshot_reader *reader = snapshot_reader_create(
        &(struct snapshot_reader_options){ .keyspace = keyspace, .ignores_checksum = true });
    enum err err = ERR_NONE;
    for (size_t at = 0, used; at < input.size && !err; at += step) {
        struct bytes piece = bytes_of(input.data + at, MIN(step, input.size - at));
        err = snapshot_reader_feed(reader, piece, &used);
    }
    buffer_append(list, buffer_bytes(&snapshot_reader_result(reader)->indexes));
    snapshot_reader_destroy(reader);
    keyspace_destroy(keyspace);
}

/* Returns how many records were refused. */
static size_t apply_all(struct search_catalog *catalog, const struct keyspace *keyspace,
                        struct bytes list)
{
    size_t refused = 0;
    for (struct bytes text; index_records_next(&list, &text);) {
        struct index_record record = { 0 };
        struct search_error error;
        refused +=
            !index_record_parse(text, &record) || !stored_apply(catalog, keyspace, &record, &error);
        index_record_fini(&record);
    }
    ensure(list.size == 0);
    return refused;
}

static void replay(struct search_catalog *catalog, const struct keyspace *keyspace,
                   struct bytes input)
{
    struct lines lines;
    lines_init(&lines, input, '\xfe');
    for (size_t start = 0, end = 0; start < lines.argc; start = ++end) {
        while (end < lines.argc && !bytes_equal(lines.argv[end], BYTES(";"))) end++;
        struct foreign_loss loss = { 0 };
        if (end > start && foreign_apply(catalog, keyspace, 0, lines.argv + start, end - start,
                                         &loss) == FOREIGN_DROPPED)
            check_error(&loss.error);
        buffer_fini(&loss.name);
    }
    lines_fini(&lines);
}

static void check_round_trip(const struct search_catalog *catalog)
{
    struct buffer first = { 0 }, second = { 0 };
    struct keyspace *keyspace = keyspace_new();
    struct search_catalog *again = catalog_create(keyspace);
    stored_write_all(catalog, &first);
    ensure(apply_all(again, keyspace, buffer_bytes(&first)) == 0);
    stored_write_all(again, &second);
    ensure(bytes_equal(buffer_bytes(&first), buffer_bytes(&second)));
    for (size_t i = 0; i < catalog_count(again); i++)
        search_definition_destroy(foreign_for_valkey(catalog_definition(catalog_at(again, i))));
    catalog_destroy(again);
    keyspace_destroy(keyspace);
    buffer_fini(&first);
    buffer_fini(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    struct buffer whole = { 0 }, pieced = { 0 };
    read_snapshot(input, SIZE_MAX / 2, &whole);
    read_snapshot(input, size % 7 + 1, &pieced);
    ensure(bytes_equal(buffer_bytes(&whole), buffer_bytes(&pieced)));

    struct keyspace *keyspace = keyspace_new();
    struct search_catalog *catalog = catalog_create(keyspace);
    apply_all(catalog, keyspace, buffer_bytes(&whole));
    replay(catalog, keyspace, input);
    check_round_trip(catalog);
    catalog_destroy(catalog);
    keyspace_destroy(keyspace);
    buffer_fini(&whole);
    buffer_fini(&pieced);
    return 0;
}
