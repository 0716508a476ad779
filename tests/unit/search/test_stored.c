/* Records of indexes: their text, and what they do to a catalog. */
#include "search/stored.h"

#include <stdio.h>

#define TAG_INDEX(name) name " SCHEMA t TAG"
#define WORDS_MAX       16

static struct keyspace *keyspace;
static struct search_catalog *catalog;
static struct search_error error;

static void begin(void)
{
    keyspace = keyspace_create(
        &(struct keyspace_options){ .database_count = 4, .values = value_rules_preset });
    catalog = catalog_create(keyspace);
}

static void end(void)
{
    catalog_destroy(catalog);
    keyspace_destroy(keyspace);
}

static size_t split(const char *text, struct bytes *words)
{
    size_t count = 0;
    struct bytes rest = bytes_text(text);
    while (rest.size > 0 && bytes_next_part(&rest, ' ', &words[count])) count++;
    return count;
}

/* The record is valid until the next call. */
static const struct index_record *record_of(enum index_verb verb, uint32_t db, const char *aliases,
                                            const char *arguments)
{
    static struct bytes alias_words[WORDS_MAX], argv[WORDS_MAX];
    static struct index_record record;
    record = (struct index_record){
        verb, db, alias_words, split(aliases, alias_words), argv, split(arguments, argv), NULL
    };
    return &record;
}

static bool apply(enum index_verb verb, uint32_t db, const char *aliases, const char *arguments)
{
    return stored_apply(catalog, keyspace, record_of(verb, db, aliases, arguments), &error);
}

static struct catalog_entry *find(const char *name)
{
    return catalog_find(catalog, 0, bytes_text(name));
}

TEST(a_text_is_parsed_only_if_it_is_whole)
{
    struct bytes text = BYTES("4:load,1:2,1:1,2:,:,1:i,0:,");
    struct index_record record;
    ck_assert(index_record_parse(text, &record));
    ck_assert(record.verb == INDEX_LOAD && record.db == 2);
    ck_assert(record.alias_count == 1 && bytes_equal(record.aliases[0], BYTES(",:")));
    ck_assert(record.argc == 2 && record.argv[1].size == 0);
    struct buffer again = { 0 };
    index_record_write(&record, &again);
    ck_assert(bytes_equal(buffer_bytes(&again), text));
    buffer_fini(&again);
    index_record_fini(&record);

    static const char *const malformed[] = {
        "",
        "4:load,1:0,1:0,",
        "4:load,1:0,1:0,1:i",
        "4:load,1:0,1:0,2:i,",
        "4:load,1:0,1:0,1:i,x",
        "4:load,1:0,1:1,1:i,",
        "4:load,2:-1,1:0,1:i,",
        "4:load,10:4294967296,1:0,1:i,",
        "4:load,1:0,1:0,18446744073709551615:i,",
        "4:move,1:0,1:0,1:i,",
        "4:drop,1:0,1:0,1:i,1:j,",
    };
    for (size_t i = 0; i < COUNT_OF(malformed); i++)
        ck_assert_msg(!index_record_parse(bytes_text(malformed[i]), &record), "%s", malformed[i]);
}

TEST(a_record_that_comes_twice_changes_nothing)
{
    begin();
    ck_assert(apply(INDEX_SET, 0, "b a", TAG_INDEX("i")));
    uint64_t id = catalog_id(find("i"));
    const struct search_definition *definition = catalog_definition(find("i"));
    struct buffer first = { 0 }, second = { 0 };
    stored_write_all(catalog, &first);
    ck_assert(apply(INDEX_LOAD, 0, "a b a", TAG_INDEX("i")));
    stored_write_all(catalog, &second);
    ck_assert(catalog_id(find("a")) == id && catalog_definition(find("b")) == definition);
    ck_assert(bytes_equal(buffer_bytes(&first), buffer_bytes(&second)));
    ck_assert(apply(INDEX_DROP, 0, "", "i") && apply(INDEX_DROP, 0, "", "i"));
    ck_assert(catalog_count(catalog) == 0 && find("a") == NULL);
    buffer_fini(&first);
    buffer_fini(&second);
    end();
}

TEST(a_record_wins_over_what_the_catalog_has)
{
    begin();
    ck_assert(apply(INDEX_SET, 0, "a b", TAG_INDEX("i")) &&
              apply(INDEX_SET, 1, "", TAG_INDEX("i")));
    uint64_t id = catalog_id(find("i"));
    ck_assert(apply(INDEX_SET, 0, "a", TAG_INDEX("i") " n NUMERIC"));
    ck_assert(catalog_id(find("a")) == id && find("b") == NULL);
    ck_assert_uint_eq(catalog_definition(find("i"))->field_count, 2);
    ck_assert(apply(INDEX_SET, 0, "a", "i PREFIX 1 p: SCHEMA t TAG"));
    ck_assert(bytes_equal(catalog_definition(find("a"))->prefixes[0], BYTES("p:")));

    ck_assert(apply(INDEX_DROP, 0, "", "a") && find("i") != NULL);
    ck_assert(apply(INDEX_SET, 0, "", TAG_INDEX("a")) && find("a") != find("i"));
    ck_assert(apply(INDEX_SET, 0, "i", TAG_INDEX("a")) && find("a") == find("i"));
    ck_assert_uint_eq(catalog_count(catalog), 2);
    end();
}

TEST(a_record_is_checked_and_leaves_no_outdated_index)
{
    begin();
    ck_assert(!apply(INDEX_LOAD, 4, "", TAG_INDEX("i")));
    ck_assert(!apply(INDEX_LOAD, 0, "i", TAG_INDEX("i")));
    ck_assert(apply(INDEX_LOAD, 0, "", TAG_INDEX("i")));
    ck_assert(!apply(INDEX_SET, 0, "", TAG_INDEX("i") " f HOLOGRAM"));
    ck_assert_uint_eq(catalog_count(catalog), 0);
    for (int i = 0; i <= SEARCH_INDEXES_MAX; i++) {
        char arguments[40];
        (void)snprintf(arguments, sizeof(arguments), TAG_INDEX("%d"), i);
        ck_assert(apply(INDEX_LOAD, 0, "", arguments) == (i < SEARCH_INDEXES_MAX));
    }
    ck_assert(apply(INDEX_SET, 0, "a", TAG_INDEX("7")));
    end();
}

TEST(a_restore_conflicts_only_with_another_meaning_of_a_name)
{
    begin();
    ck_assert(apply(INDEX_SET, 0, "a", TAG_INDEX("i")));
    ck_assert(stored_conflicts(catalog, record_of(INDEX_LOAD, 0, "", "i SCHEMA u TAG")));
    ck_assert(stored_conflicts(catalog, record_of(INDEX_LOAD, 0, "", TAG_INDEX("a"))));
    ck_assert(stored_conflicts(catalog, record_of(INDEX_LOAD, 0, "a", TAG_INDEX("j"))));
    ck_assert(stored_conflicts(catalog, record_of(INDEX_LOAD, 0, "i", TAG_INDEX("j"))));
    ck_assert(!stored_conflicts(catalog, record_of(INDEX_LOAD, 1, "a", "i SCHEMA u TAG")));
    const struct index_record *same = record_of(INDEX_LOAD, 0, "b", "i on hash schema t tag");
    ck_assert(!stored_conflicts(catalog, same) && stored_merge(catalog, keyspace, same, &error));
    ck_assert(find("a") == find("i") && find("b") == find("i"));
    end();
}
