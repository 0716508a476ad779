/* Tests the Prometheus text format: grouping, labels and their escaping, and numbers. */
#include "admin/metric_text.h"

#include "lib/unit.h"
#include <stdio.h>

static const struct metric keys = { "db_keys", "Keys", METRIC_GAUGE, NULL };
static const struct metric calls = { "commands_total", "Calls", METRIC_COUNTER, NULL };
static const struct metric_label none = { NULL, NULL };

static void add(struct metric_page *page, const struct metric *metric, int64_t value)
{
    metric_add(page, metric, &none, &(struct metric_value){ .integer = value });
}

static void expect(struct metric_page *page, const char *text)
{
    struct buffer printed = { 0 };
    metric_page_print(page, &printed);
    buffer_append_byte(&printed, 0);
    ck_assert_str_eq(printed.data, text);
    buffer_fini(&printed);
    metric_page_destroy(page);
}

TEST(samples_are_grouped_by_metric_in_any_order_of_adding)
{
    struct metric_page *page = metric_page_create();
    metric_label(page, &(struct metric_label){ "of", "a" }, 1);
    add(page, &keys, 1);
    add(page, &calls, 2);
    metric_label(page, &(struct metric_label){ "of", "b" }, 1);
    add(page, &keys, 3);
    add(page, &calls, -4);
    metric_label(page, NULL, 0);
    /* Samples must be grouped by the text of a metric's name, not by its pointer. */
    char same_name[] = "db_keys";
    add(page, &(struct metric){ same_name, "Keys", METRIC_GAUGE, NULL }, 5);
    expect(page, "# HELP redis_db_keys Keys\n"
                 "# TYPE redis_db_keys gauge\n"
                 "redis_db_keys{of=\"a\"} 1\n"
                 "redis_db_keys{of=\"b\"} 3\n"
                 "redis_db_keys 5\n"
                 "# HELP redis_commands_total Calls\n"
                 "# TYPE redis_commands_total counter\n"
                 "redis_commands_total{of=\"a\"} 2\n"
                 "redis_commands_total{of=\"b\"} -4\n");
}

static void expect_label(const char *text, const char *shown)
{
    struct metric_page *page = metric_page_create();
    metric_label(page, &(struct metric_label){ "of", text }, 1);
    add(page, &keys, 1);
    char expected[200];
    snprintf(expected, sizeof(expected),
             "# HELP redis_db_keys Keys\n# TYPE redis_db_keys gauge\nredis_db_keys{of=\"%s\"} 1\n",
             shown);
    expect(page, expected);
}

TEST(no_text_breaks_out_of_its_label)
{
    expect_label("a\"} 1\nredis_up 0 \\", "a\\\"} 1\\nredis_up 0 \\\\");
    expect_label("\r\x1b[2J\x7f", "\\\\x0d\\\\x1b[2J\\\\x7f");
    expect_label("", "");
}

TEST(labels_are_utf8_whatever_they_were_made_of)
{
    expect_label("\u00e9 \u20ac \U0001f600 \U0010ffff", "\u00e9 \u20ac \U0001f600 \U0010ffff");
    /* These byte sequences must be escaped, because they are not printable UTF-8: stray bytes,
     * truncated sequences, overlong encodings, a surrogate, a code point that is too high, and a
     * control character. */
    static const char *const wrong[] = {
        "\x80",     "\xff",         "\xc3",         "\xe2\x82",         "\xf0\x9f\x98",
        "\xc0\xaf", "\xe0\x9f\xbf", "\xed\xa0\x80", "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80",
        "\xc2\x9b"
    };
    for (size_t i = 0; i < COUNT_OF(wrong); i++) {
        char shown[40] = "";
        for (const char *at = wrong[i]; *at != '\0'; at++)
            snprintf(shown + strlen(shown), 10, "\\\\x%02x", (unsigned char)*at);
        expect_label(wrong[i], shown);
    }
}

TEST(the_last_sample_of_a_series_counts)
{
    struct metric_page *page = metric_page_create();
    metric_label(page, &(struct metric_label){ "of", "a" }, 1);
    add(page, &keys, 1);
    metric_label(page, &(struct metric_label){ "of", "b" }, 1);
    add(page, &keys, 2);
    metric_label(page, &(struct metric_label){ "of", "a" }, 1);
    add(page, &keys, 3);
    expect(page, "# HELP redis_db_keys Keys\n"
                 "# TYPE redis_db_keys gauge\n"
                 "redis_db_keys{of=\"b\"} 2\n"
                 "redis_db_keys{of=\"a\"} 3\n");
}

TEST(a_sample_may_have_a_suffix_a_label_and_a_unit_of_its_own)
{
    static const struct metric part = { "eir_turn_seconds", "Turns", METRIC_SUMMARY, NULL };
    static const struct metric sum = { "eir_turn_seconds", "Turns", METRIC_SUMMARY, "_sum" };
    struct metric_page *page = metric_page_create();
    metric_label(page, &(struct metric_label){ "cmd", "get" }, 1);
    metric_add(page, &part, &(struct metric_label){ "quantile", "0.5" },
               &(struct metric_value){ .real = 2.5, .is_real = true });
    metric_add(page, &sum, &none, &(struct metric_value){ .integer = 1234, .parts = 1000000 });
    expect(page, "# HELP eir_turn_seconds Turns\n"
                 "# TYPE eir_turn_seconds summary\n"
                 "eir_turn_seconds{cmd=\"get\",quantile=\"0.5\"} 2.5\n"
                 "eir_turn_seconds_sum{cmd=\"get\"} 0.001234\n");
}

TEST(summaries_and_histograms_share_their_points)
{
    static const struct metric times = { "times", "Times", METRIC_HISTOGRAM, NULL };
    static const struct metric parts = { "parts", "Parts", METRIC_SUMMARY, NULL };
    struct metric_page *page = metric_page_create();
    static const char *const bounds[] = { "1", "+Inf" };
    static const char *const quantiles[] = { "50", "50" };
    struct metric_points at_bounds = metric_points(page, "le", bounds, 2);
    struct metric_points at_quantiles = metric_points(page, "quantile", quantiles, 2);
    metric_label(page, &(struct metric_label){ "cmd", "get" }, 1);
    metric_add_spread(page, &times, at_bounds, (const double[]){ 2, 3, 9.5, 3 });
    metric_add_spread(page, &parts, at_quantiles, (const double[]){ 1.5, 1.5, 9, 3 });
    metric_label(page, NULL, 0);
    metric_add_spread(page, &times, at_bounds, (const double[]){ 0, 1, 2, 1 });
    expect(page, "# HELP redis_times Times\n"
                 "# TYPE redis_times histogram\n"
                 "redis_times_bucket{cmd=\"get\",le=\"1\"} 2\n"
                 "redis_times_bucket{cmd=\"get\",le=\"+Inf\"} 3\n"
                 "redis_times_sum{cmd=\"get\"} 9.5\n"
                 "redis_times_count{cmd=\"get\"} 3\n"
                 "redis_times_bucket{le=\"1\"} 0\n"
                 "redis_times_bucket{le=\"+Inf\"} 1\n"
                 "redis_times_sum 2\n"
                 "redis_times_count 1\n"
                 "# HELP redis_parts Parts\n"
                 "# TYPE redis_parts summary\n"
                 "redis_parts{cmd=\"get\",quantile=\"50\"} 1.5\n"
                 "redis_parts_sum{cmd=\"get\"} 9\n"
                 "redis_parts_count{cmd=\"get\"} 3\n");
}
