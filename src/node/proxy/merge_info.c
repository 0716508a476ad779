/* Merges the INFO keyspace sections of several primaries. Their lines look like
 * "db0:keys=3,expires=1,avg_ttl=900,...". */
#include "node/proxy/merge_info.h"

#include "base/number.h"
#include <inttypes.h>
#include <stdlib.h>

enum { DATABASE, KEYS, EXPIRES, TTL, VOLATILE_ITEMS, FIELD_COUNT };

struct info_line {
    uint64_t fields[FIELD_COUNT];
};

static bool line_read(struct bytes text, struct info_line *line)
{
    struct bytes word;
    if (!bytes_next_part(&text, ':', &word) || !bytes_starts_with(word, BYTES("db"))) return false;
    if (!number_parse_unsigned(bytes_from(word, 2), &line->fields[DATABASE])) return false;
    for (int field = KEYS; field < FIELD_COUNT; field++) {
        if (!bytes_next_part(&text, ',', &word)) return false;
        size_t value_at = (size_t)(bytes_index_of(word, '=') + 1);
        if (!number_parse_unsigned(bytes_from(word, value_at), &line->fields[field])) return false;
    }
    return true;
}

static int compare_lines(const void *left, const void *right)
{
    const struct info_line *a = left, *b = right;
    uint64_t first = a->fields[DATABASE], second = b->fields[DATABASE];
    return first < second ? -1 : first > second;
}

static void print_database(const struct info_line *lines, size_t count, struct buffer *into)
{
    struct info_line sum = { { 0 } };
    double ttl_sum = 0;
    for (size_t i = 0; i < count; i++) {
        for (int field = KEYS; field < FIELD_COUNT; field++)
            sum.fields[field] += lines[i].fields[field];
        ttl_sum += (double)lines[i].fields[TTL] * (double)lines[i].fields[EXPIRES];
    }
    buffer_printf(into,
                  "db%" PRIu64 ":keys=%" PRIu64 ",expires=%" PRIu64
                  ",avg_ttl=%.0f,keys_with_volatile_items=%" PRIu64 "\r\n",
                  lines[0].fields[DATABASE], sum.fields[KEYS], sum.fields[EXPIRES],
                  ttl_sum / (double)MAX(sum.fields[EXPIRES], (uint64_t)1),
                  sum.fields[VOLATILE_ITEMS]);
}

static void take_text(struct bytes text, struct buffer *lines)
{
    for (struct bytes row; bytes_next_part(&text, '\n', &row);) {
        struct info_line line;
        if (line_read(bytes_trim(row), &line)) buffer_append(lines, bytes_of(&line, sizeof(line)));
    }
}

void merge_info(const struct bytes *texts, size_t count, struct buffer *into)
{
    struct buffer all = { 0 };
    for (size_t i = 0; i < count; i++) take_text(texts[i], &all);
    struct info_line *lines = (void *)all.data;
    size_t line_count = all.size / sizeof(*lines);
    if (line_count > 0) qsort(lines, line_count, sizeof(*lines), compare_lines);
    for (size_t first = 0, end = 0; first < line_count; first = end) {
        while (end < line_count && compare_lines(&lines[first], &lines[end]) == 0) end++;
        print_database(lines + first, end - first, into);
    }
    buffer_fini(&all);
}
