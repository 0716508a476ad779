/* The prefixes of keys, and the sums of reports of usage. */
#include "base/buffer.h"
#include "base/digest.h"
#include "base/text.h"
#include "base/usage.h"
#include "lib/unit.h"

static const struct {
    const char *key, *prefixes;
} keys[] = {
    { "user:1", "user: " },
    { "app:acme:cart:7:items", "app: app:acme: app:acme:cart: " },
    { "{a-b}:c", "{a-b}: " },
    { ":1:django.page", ":1: " },
    { "img/2024/a.png", "img/ img/2024/ " },
    { "celery-task-meta-1-2", "celery- celery-task- celery-task-meta- " },
    { "user12345", "user " },
    { "queue", "" },
    { "12345", "" },
    { "", "" },
};

TEST_LOOP(a_key_is_counted_under_its_prefixes, 0, COUNT_OF(keys))
{
    struct bytes prefixes[USAGE_PREFIXES_MAX];
    size_t count = usage_find_prefixes(bytes_text(keys[_i].key), prefixes);
    struct buffer text = { 0 };
    for (size_t i = 0; i < count; i++)
        buffer_printf(&text, "%.*s ", (int)prefixes[i].size, prefixes[i].data);
    buffer_append_byte(&text, 0);
    ck_assert_str_eq(text.data, keys[_i].prefixes);
    buffer_fini(&text);
}

static void append_euros(struct buffer *text, int count)
{
    for (int i = 0; i < count; i++) buffer_append_text(text, "\xe2\x82\xac");
}

static void expect_short_form(enum usage_kind kind, struct bytes name, struct bytes form)
{
    char scratch[USAGE_NAME_MAX];
    ck_assert(bytes_equal(usage_shorten(kind, form, scratch), form));
    ck_assert_uint_le(form.size, USAGE_NAME_MAX);
    if (!bytes_equal(name, form)) ck_assert_mem_eq(form.data + form.size - 11, "\xe2\x80\xa6", 3);
    for (size_t at = 0, size; at < form.size; at += size) {
        size = text_character_size(bytes_of(form.data + at, form.size - at));
        ck_assert_uint_gt(size, 0);
    }
}

/* The hash tag takes every place and size, and the keys differ only in their last bytes. */
TEST_LOOP(long_names_stay_apart_and_keep_their_tag_and_their_characters, 0, 40)
{
    for (int tag_count = 0; tag_count < 40; tag_count++) {
        char texts[2][4][USAGE_NAME_MAX];
        struct buffer names[2] = { 0 };
        struct bytes forms[2], tags[2], prefixes[USAGE_PREFIXES_MAX];
        for (int i = 0; i < 2; i++) {
            buffer_append_text(&names[i], _i % 2 == 0 ? "app:" : "");
            append_euros(&names[i], _i);
            buffer_append_byte(&names[i], '{');
            append_euros(&names[i], tag_count);
            buffer_printf(&names[i], "%c}:%030d", 'a' + i, i);
            struct bytes key = buffer_bytes(&names[i]);
            forms[i] = usage_shorten(USAGE_KEY, key, texts[i][0]);
            tags[i] = usage_shorten(USAGE_TAG, key_hash_tag(key), texts[i][1]);
            expect_short_form(USAGE_KEY, key, forms[i]);
            expect_short_form(USAGE_TAG, key_hash_tag(key), tags[i]);
            expect_short_form(USAGE_INDEX, key, usage_shorten(USAGE_INDEX, key, texts[i][2]));
            ck_assert(bytes_equal(usage_shorten(USAGE_TAG, key_hash_tag(forms[i]), texts[i][3]),
                                  tags[i]));
            size_t count = usage_find_prefixes(forms[i], prefixes);
            ck_assert(count > 0 || _i % 2 != 0);
            for (size_t j = 0; j < count; j++) ck_assert(bytes_starts_with(key, prefixes[j]));
        }
        ck_assert(!bytes_equal(forms[0], forms[1]));
        ck_assert(!bytes_equal(tags[0], tags[1]));
        for (int i = 0; i < 2; i++) buffer_fini(&names[i]);
    }
}

static void add(struct usage_report *report, const char *prefix, uint64_t bytes, uint64_t cpu)
{
    usage_add_row(report, USAGE_PREFIX, 0, bytes_text(prefix),
                  (struct usage_amounts){ .bytes = bytes, .cpu_us_per_s = cpu });
}

/* Frees the report. */
static void expect_rows(struct usage_report *report, const char *wanted)
{
    struct buffer text = { 0 };
    for (size_t i = 0; i < report->count; i++) {
        const struct usage_row *row = &report->rows[i];
        buffer_printf(&text, "%.*s%u@%d ", row->name_size, row->name, (unsigned)row->amounts.bytes,
                      (int)row->shard);
    }
    buffer_append_byte(&text, 0);
    ck_assert_str_eq(text.data, wanted);
    buffer_fini(&text);
    usage_fini(report);
}

TEST(a_row_is_of_the_shard_that_has_its_data)
{
    struct usage_report sum = { 0 };
    for (uint32_t shard = 0; shard < 3; shard++) {
        struct usage_report report = { 0 };
        add(&report, "held:", shard == 1 ? 7 : 0, 5);
        add(&report, "missing:", 0, 5);
        usage_add_report(&sum, &report, shard);
        usage_fini(&report);
    }
    usage_merge(&sum);
    expect_rows(&sum, "held:7@1 missing:0@-1 ");
}

TEST(the_rows_of_shards_are_summed_and_so_are_their_errors)
{
    struct usage_report sum = { 0 };
    for (uint32_t shard = 0; shard < 2; shard++) {
        struct usage_report report = { .total.bytes = 100, .error_bytes = 3 };
        add(&report, "even:", 30, 0);
        add(&report, shard == 0 ? "small:" : "large:", 10 + 40 * shard, 0);
        usage_add_report(&sum, &report, shard);
        usage_fini(&report);
    }
    usage_merge(&sum);
    usage_keep_largest(&sum, 2);
    ck_assert_uint_eq(sum.total.bytes, 200);
    ck_assert_uint_eq(sum.error_bytes, 6);
    expect_rows(&sum, "even:60@-1 large:50@1 ");
}

TEST_LOOP(cpu_time_ranks_a_row_unless_the_node_is_idle, 0, 2)
{
    uint64_t cpu = _i == 0 ? 100 : 500000;
    struct usage_report report = { .total = { .bytes = 100, .cpu_us_per_s = cpu } };
    add(&report, "large:", 60, 0);
    add(&report, "busy:", 1, cpu);
    usage_keep_largest(&report, 1);
    expect_rows(&report, _i == 0 ? "large:60@0 " : "busy:1@0 ");
}

TEST(a_prefix_that_only_repeats_a_longer_one_is_dropped)
{
    struct usage_report report = { 0 };
    add(&report, "a:", 100, 0);
    add(&report, "a:b:", 99, 0);
    add(&report, "a:b:c:", 60, 0);
    add(&report, "busy:", 10, 50);
    add(&report, "busy:idle:", 10, 0);
    usage_merge(&report);
    usage_drop_redundant(&report);
    expect_rows(&report, "a:b:99@0 a:b:c:60@0 busy:10@0 busy:idle:10@0 ");
}
