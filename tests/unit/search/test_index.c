/* What an index promises of its ids, its memory and the length of a step. test_scan.c has the
 * results of queries. */
#include "base/memory.h"
#include "search/index/scan.h"
#include <stdio.h>

static struct search_definition *definition;
static struct keyspace *keyspace; /* it stays empty */
static struct search_index *the_index;
static struct search_request *request;
static struct search_scan *scan;
static struct search_error error;
static struct buffer text;
static time_ms expiry_ms;
enum { TEXT_FIELD, TAG_FIELD, NUMBER_FIELD };

static void set_up(void)
{
    struct bytes argv[20];
    size_t argc = 0;
    struct bytes rest = BYTES("i SCHEMA t TEXT INDEXEMPTY g TAG INDEXEMPTY n NUMERIC");
    while (bytes_next_part(&rest, ' ', &argv[argc])) argc++;
    definition = search_definition_create(argv, argc, &error);
    the_index = search_index_create(definition, &(struct hash_key){ { 3, 4 } });
    keyspace = keyspace_create(&(struct keyspace_options){ .database_count = 1 });
    expiry_ms = EXPIRY_NONE;
}

static void end_scan(void)
{
    search_scan_destroy(scan);
    search_request_destroy(request);
    scan = NULL;
    request = NULL;
}

static void tear_down(void)
{
    end_scan();
    search_index_destroy(the_index);
    search_definition_destroy(definition);
    keyspace_destroy(keyspace);
    buffer_fini(&text);
}

TEST_FIXTURE(set_up, tear_down);

static struct bytes key_of(unsigned number)
{
    static char key[16];
    return bytes_of(key, (size_t)snprintf(key, sizeof(key), "k%06u", number));
}

static void put_values(unsigned key, struct search_value *values, size_t count)
{
    struct search_document document = { values, count, .expiry_ms = expiry_ms,
                                        .due_ms = TIME_NEVER };
    search_index_put(the_index, key_of(key), key % 8, &document, &(int64_t){ 0 });
    while (search_index_is_writing(the_index)) {
        int64_t work = 100;
        search_index_write_on(the_index, &work);
        if (work < -3000) ck_abort_msg("a step of writing took %d", (int)(100 - work));
    }
}

/* The document has a common word and tag, and a word, a tag and a number of its version. */
static void put(unsigned key, unsigned version)
{
    char words[32], tags[32];
    snprintf(words, sizeof(words), "common w%uxing", version);
    snprintf(tags, sizeof(tags), "all,t%u", version);
    struct search_value values[] = { { TEXT_FIELD, { 0 }, bytes_text(words) },
                                     { TAG_FIELD, { 0 }, bytes_text(tags) },
                                     { NUMBER_FIELD, { version } } };
    put_values(key, values, COUNT_OF(values));
}

static void fill(unsigned count)
{
    for (unsigned key = 0; key < count; key++) put(key, key);
}

static struct search_index_stats stats(void)
{
    struct search_index_stats now;
    search_index_stats_read(the_index, &now);
    return now;
}

static void tidy(void)
{
    while (search_index_is_untidy(the_index)) {
        int64_t work = 100;
        search_index_tidy(the_index, &work);
        if (work < -500) ck_abort_msg("a step of tidying took %d", (int)(100 - work));
    }
}

static void begin_scan(const char *query)
{
    end_scan();
    struct bytes argv[] = { bytes_text(query), BYTES("DIALECT"), BYTES("2") };
    request = search_request_create(definition, argv, COUNT_OF(argv), false, &error);
    ck_assert_msg(request != NULL, "%s", error.text);
    scan = search_scan_create(the_index, request, &(struct search_scope){ keyspace, 0, 1000 });
}

static unsigned step_count;

/* Returns the total, or -1. No step may take much more than it is given. */
static int64_t finish_scan(void)
{
    enum scan_state state;
    step_count = 0;
    do {
        int64_t work = 100;
        state = search_scan_step(scan, &work, &error);
        if (work < -300) ck_abort_msg("a step of a scan took %d", (int)(100 - work));
        step_count++;
    } while (state == SCAN_MORE);
    return state == SCAN_DONE ? (int64_t)search_scan_total(scan) : -1;
}

static int64_t count(const char *query)
{
    begin_scan(query);
    return finish_scan();
}

TEST(a_document_keeps_its_id_unless_its_text_changes)
{
    put(1, 1);
    put(1, 1);
    expiry_ms = 999;
    put(1, 1);
    ck_assert_uint_eq(stats().max_id, 1);
    ck_assert_int_eq(count("*"), 0);
    put(1, 2);
    ck_assert_uint_eq(stats().max_id, 2);
    ck_assert_uint_eq(stats().document_count, 1);
}

static void put_counter(unsigned key, const char *tags, double number)
{
    struct search_value values[] = { { TEXT_FIELD, { 0 }, BYTES("some text") },
                                     { TAG_FIELD, { 0 }, bytes_text(tags) },
                                     { NUMBER_FIELD, { number } } };
    put_values(key, values, COUNT_OF(values));
}

TEST(numbers_and_tags_change_in_place_and_an_open_scan_sees_the_old_ones)
{
    for (unsigned key = 0; key < 1000; key++) put_counter(key, "old,both", 1);
    size_t bytes = stats().bytes;
    begin_scan("text @g:{old} @g:{both} -@g:{n*} @n:[1 1]");
    for (unsigned i = 0; i < 20000; i++) {
        char tags[32];
        unsigned round = i / 1000;
        snprintf(tags, sizeof(tags), "both,n%u", round);
        put_counter(i % 1000, tags, 2 + round);
    }
    ck_assert_uint_eq(stats().max_id, 1000);
    ck_assert_uint_lt(stats().bytes, 3 * bytes);
    ck_assert(search_scan_step(scan, &(int64_t){ SEARCH_ANY_WORK }, &error) == SCAN_DONE);
    ck_assert_uint_eq(search_scan_total(scan), 1000);
    end_scan();
    tidy();
    ck_assert_int_eq(count("@g:{old} | @n:[1 20] | @g:{n18}"), 0);
    ck_assert_int_eq(count("text @g:{n19} @n:[21 21]"), 1000);
    end_scan();
    tidy();
    ck_assert_uint_eq(stats().term_count, 4);
    ck_assert_uint_eq(stats().record_count, 5000);
    ck_assert_uint_lt(stats().bytes, bytes * 11 / 10);
}

TEST(many_new_tags_make_a_new_document_unless_its_text_is_long)
{
    static const char *const tags[] = { "a,b,c,d,e,f,g,h", "h,i,j,k,l,m,n,o" };
    for (int i = 0; i < 200; i++) buffer_printf(&text, "w%d ", i);
    for (size_t i = 0; i < COUNT_OF(tags); i++) {
        struct search_value values[] = { { TEXT_FIELD, { 0 }, buffer_bytes(&text) },
                                         { TAG_FIELD, { 0 }, bytes_text(tags[i]) } };
        put_values(1, values, COUNT_OF(values));
        put_counter(2, tags[i], 1);
        ck_assert_uint_eq(stats().max_id, 2 + i);
    }
    ck_assert_int_eq(count("@g:{a}"), 0);
    ck_assert_int_eq(count("@g:{h} @g:{o}"), 2);
}

TEST(a_value_that_moves_to_another_field_is_a_change)
{
    put_values(1, &(struct search_value){ TEXT_FIELD, { 0 }, BYTES("x") }, 1);
    put_values(1, &(struct search_value){ TAG_FIELD, { 0 }, BYTES("x") }, 1);
    ck_assert_int_eq(count("@g:{x} -x"), 1);
}

TEST(one_of_several_values_matches_and_no_phrase_spans_two)
{
    struct search_value values[] = {
        { TEXT_FIELD, { 0 }, BYTES("red fox") },
        { TEXT_FIELD, { 0 }, BYTES("") },
        { TEXT_FIELD, { 0 }, BYTES("old dog") },
        { TAG_FIELD, { 0 }, BYTES("x") },
        { TAG_FIELD, { 0 }, BYTES("x,") },
        { NUMBER_FIELD, { 1 } },
        { NUMBER_FIELD, { 9 } },
        { NUMBER_FIELD, { 9 } },
    };
    put_values(1, values, COUNT_OF(values));
    put(2, 20);
    ck_assert_int_eq(count("\"old dog\" @g:{x} @n:[9 9] @n:[0 10] @t:\"\" @g:{\"\"}"), 1);
    ck_assert_int_eq(count("@n:[0 10]"), 1);
    ck_assert_int_eq(count("\"fox old\" | @n:[2 8]"), 0);
}

TEST_LOOP(each_deletion_shows_at_once_and_all_memory_comes_back, 0, 2)
{
    size_t empty_bytes = stats().bytes;
    put(0, 0); /* the stemmer and the scratch keep a little */
    size_t others_bytes = memory_used() - stats().bytes;
    fill(5000);
    ck_assert_uint_le(memory_used() - others_bytes, stats().bytes + stats().bytes / 50);
    ck_assert_uint_ge(memory_used() - others_bytes, stats().bytes - stats().bytes / 50);
    if (_i == 1) begin_scan("common");
    for (unsigned key = 0; key < 5000; key++) {
        struct search_index_stats before = stats();
        search_index_remove(the_index, key_of(key * 7 % 5000));
        if (stats().bytes - stats().dead_bytes + 100 > before.bytes - before.dead_bytes)
            ck_abort_msg("deletion %u does not show", key);
    }
    ck_assert_uint_eq(stats().bytes - stats().dead_bytes, empty_bytes);
    tidy();
    if (_i == 1) ck_assert_int_eq(finish_scan(), 5000);
    end_scan();
    tidy();
    ck_assert_uint_eq(stats().bytes, empty_bytes);
}

static void count_key(void *context, struct bytes key)
{
    ++*(unsigned *)context;
}

TEST(dropped_slots_are_gone_at_once_and_their_memory_follows)
{
    size_t empty_bytes = stats().bytes;
    fill(4000);
    begin_scan("@g:{all}");
    for (uint32_t slot = 0; slot < 4; slot++) search_index_drop_slot(the_index, slot);
    put(0, 0);
    ck_assert_uint_eq(stats().document_count, 2001);
    ck_assert_uint_ge(stats().dead_bytes, stats().bytes * 2 / 5);
    unsigned key_count = 0;
    uint64_t cursor = 0;
    do cursor = search_index_scan_keys(the_index, cursor, 10, count_key, &key_count);
    while (cursor != 0);
    ck_assert_uint_eq(key_count, 2001);
    tidy();
    ck_assert_int_eq(finish_scan(), 4000);
    ck_assert_int_eq(count("@g:{all}"), 2001);

    end_scan();
    for (uint32_t slot = 0; slot < 8; slot++) search_index_drop_slot(the_index, slot);
    tidy();
    ck_assert_uint_eq(stats().bytes, empty_bytes);
}

/* Some documents are never written again, so the live ids lie ever further apart. */
TEST(endless_rewrites_leak_nothing_although_a_scan_is_always_open)
{
    fill(500);
    size_t bytes = stats().bytes;
    for (unsigned i = 0; i < 50000; i++) {
        put(i / 200 + i % 250, 1000 + i);
        if (i % 20 != 0) continue;
        struct search_request *old_request = request;
        struct search_scan *old = scan;
        scan = NULL;
        request = NULL;
        begin_scan("w1*");
        search_scan_step(scan, &(int64_t){ 200 }, &error);
        search_scan_destroy(old);
        search_request_destroy(old_request);
        tidy();
        if (stats().bytes > bytes * 3 / 2) ck_abort_msg("%zu bytes after %u", stats().bytes, i);
    }
    ck_assert_int_eq(count("-missing"), 500);
    ck_assert_uint_lt(step_count, 100);
}

TEST(a_field_that_few_documents_have_takes_no_column)
{
    size_t bytes[2];
    for (size_t has_numbers = 0; has_numbers < 2; has_numbers++) {
        tear_down();
        set_up();
        for (unsigned key = 0; key < 20000; key++) {
            /* Such a number needs all eight bytes of a column. */
            struct search_value values[] = { { TEXT_FIELD, { 0 }, BYTES("a") },
                                             { NUMBER_FIELD, { key + 0.1 } } };
            put_values(key, values, has_numbers && key % 100 == 0 ? 2 : 1);
        }
        bytes[has_numbers] = stats().bytes;
    }
    ck_assert_uint_lt(bytes[1], bytes[0] + 20000 * sizeof(double) / 2);
    ck_assert_int_eq(count("-@n:[100 +inf]"), 20000 - 199);
}

TEST(a_rare_operand_lets_a_query_skip)
{
    fill(20000);
    ck_assert_int_eq(count("common @g:{all} @n:[0 +inf] -w1xing @g:{t19000}"), 1);
    ck_assert_uint_lt(step_count, 10);
    ck_assert_int_eq(count("@g:{all} @n:[19000 19019]"), 20);
    ck_assert_uint_lt(step_count, 10);
    ck_assert_int_eq(count("\"common w19000xing\""), 1);
    ck_assert_uint_lt(step_count, 10);
}

TEST(wide_and_long_queries_go_in_short_steps)
{
    fill(10000);
    for (int i = 0; i < 20000; i++) buffer_append_text(&text, "la lo ");
    buffer_append_text(&text, "lo end");
    put_values(10000, &(struct search_value){ TEXT_FIELD, { 0 }, buffer_bytes(&text) }, 1);
    ck_assert_int_eq(count("*xing"), 10000);
    ck_assert_int_eq(count("-@g:{t1*}"), 10001 - 1111);
    ck_assert_int_eq(count("@n:[1 4000]"), 4000);
    ck_assert_int_eq(count("\"la lo lo\""), 1);
    ck_assert_uint_gt(step_count, 200);
    ck_assert_int_eq(count("\"la la\""), 0);
}

TEST(too_many_expansions_are_an_error_and_count_over_the_whole_query)
{
    for (int i = 0; i < SEARCH_EXPANSIONS_MAX / 2; i++) buffer_printf(&text, "xy%d,", i);
    put_values(1, &(struct search_value){ TAG_FIELD, { 0 }, buffer_bytes(&text) }, 1);
    ck_assert_int_eq(count("@g:{xy*} @g:{*xy*}"), 1);
    ck_assert_int_eq(count("@g:{xy*} @g:{*xy*} @g:{*49999}"), -1);
    ck_assert_ptr_nonnull(strstr(error.text, "more than 100000"));
}

TEST(a_scan_keeps_the_rows_that_are_deleted_meanwhile)
{
    fill(5000);
    begin_scan("*");
    ck_assert(search_scan_step(scan, &(int64_t){ 1000 }, &error) == SCAN_MORE);
    for (unsigned key = 0; key < 3000; key++) search_index_remove(the_index, key_of(key));
    search_index_tidy(the_index, &(int64_t){ SEARCH_ANY_WORK });
    ck_assert_int_eq(finish_scan(), 5000);
    ck_assert_uint_eq(search_scan_row_count(scan), 10);
    ck_assert(bytes_equal(search_scan_row_at(scan, 0).key, key_of(0)));
}

static void begin_large_document(unsigned key)
{
    buffer_clear(&text);
    for (unsigned i = 0; i < 20000; i++) buffer_printf(&text, "large%u ", i);
    struct search_value value = { TEXT_FIELD, { 0 }, buffer_bytes(&text) };
    struct search_document document = { &value, 1, .expiry_ms = EXPIRY_NONE, .due_ms = TIME_NEVER };
    search_index_put(the_index, key_of(key), key % 8, &document, &(int64_t){ 0 });
    ck_assert(search_index_is_writing_key(the_index, key_of(key)));
}

TEST(a_large_document_replaces_the_old_one_at_once_when_its_last_slice_is_written)
{
    put(1, 1);
    begin_large_document(1);
    unsigned slice_count = 0;
    for (; search_index_is_writing(the_index); slice_count++) {
        ck_assert_int_eq(count("common"), 1);
        ck_assert_int_eq(count("large0"), 0);
        search_index_write_on(the_index, &(int64_t){ 5000 });
    }
    ck_assert_uint_gt(slice_count, 20);
    ck_assert_int_eq(count("common"), 0);
    ck_assert_int_eq(count("\"large0 large1\" \"large19998 large19999\""), 1);
}

TEST_LOOP(a_large_document_that_is_removed_half_written_leaves_nothing, 0, 2)
{
    put(1, 1);
    begin_large_document(1);
    for (int i = 0; i < 40; i++) search_index_write_on(the_index, &(int64_t){ 5000 });
    ck_assert(search_index_is_writing(the_index));
    ck_assert(_i == 0 ? search_index_remove(the_index, key_of(1))
                      : search_index_drop_slot(the_index, 1));
    ck_assert(!search_index_is_writing(the_index));
    ck_assert_int_eq(count("large0|common"), 0);
    end_scan();
    tidy();
    ck_assert_uint_eq(stats().document_count + stats().term_count + stats().record_count, 0);
    ck_assert_uint_eq(stats().dead_bytes, 0);
}

TEST(a_wide_or_costs_no_more_than_its_operands)
{
    fill(20000);
    unsigned step_counts[2];
    for (unsigned i = 0, width = 100; i < 2; i++, width *= 10) {
        buffer_clear(&text);
        for (unsigned n = 0; n < width; n++)
            buffer_printf(&text, "%s@n:[%u %u]", n > 0 ? "|" : "", 17 * n, 17 * n);
        buffer_append_byte(&text, '\0');
        ck_assert_int_eq(count(text.data), width);
        step_counts[i] = step_count;
    }
    ck_assert_uint_le(step_counts[1], 12 * step_counts[0]);
}
