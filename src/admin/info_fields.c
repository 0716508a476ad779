/* Where a row goes: a field of INFO, or a sample of a metric. */
#include "admin/info.h"

#include "base/decimal.h"
#include "base/number.h"

/* Clients cut a line that has both commas and equal signs into pairs, and some fail on a part that
 * is none: redis-py then cannot connect to a cluster at all. So no text brings a comma there. */
static void print_text(const char *text, bool is_in_pairs, struct buffer *into)
{
    bool has_pairs = is_in_pairs || strchr(text, '=') != NULL;
    size_t at = into->size;
    buffer_append_text(into, text);
    for (; at < into->size; at++) {
        char byte = into->data[at];
        if (byte == '\r' || byte == '\n' || (has_pairs && byte == ',')) into->data[at] = ';';
    }
}

static void print_real(double value, unsigned places, struct buffer *into)
{
    char text[DECIMAL_FIXED_MAX];
    buffer_append(into, bytes_of(text, decimal_print_fixed(value, places, text)));
}

static void print_value(const struct info_row *row, bool is_in_pairs, struct buffer *into)
{
    if (row->text != NULL)
        print_text(row->text, is_in_pairs, into);
    else if (row->is_real)
        print_real(row->real, row->places, into);
    else
        buffer_append_int(into, row->integer);
}

/* INFO has some 300 of these, most with an integer, for which room is made only once. */
static void print_field(const struct info_row *row, struct buffer *into)
{
    size_t size = strlen(row->name);
    char *at = buffer_reserve(into, size + 1 + NUMBER_TEXT_MAX + 2);
    memcpy(at, row->name, size);
    at[size++] = ':';
    if (row->text == NULL && !row->is_real) {
        size += number_print(row->integer, at + size);
        at[size++] = '\r';
        at[size++] = '\n';
        into->size += size;
        return;
    }
    into->size += size;
    print_value(row, false, into);
    buffer_append_text(into, "\r\n");
}

static void add_sample(struct info_sink *sink, const struct info_row *row)
{
    struct metric_value value = { .parts = row->parts, .is_real = row->is_real };
    if (row->is_real)
        value.real = row->real;
    else
        value.integer = row->integer;
    metric_add(sink->page, &row->metric, &row->label, &value);
}

static void add_samples(struct info_sink *sink, const struct info_row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (rows[i].metric.name != NULL) add_sample(sink, &rows[i]);
}

void info_add(struct info_sink *sink, const struct info_row *rows, size_t count)
{
    if (sink->page != NULL) {
        add_samples(sink, rows, count);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        if (rows[i].name == NULL) continue;
        print_field(&rows[i], sink->info);
    }
}

void info_add_line(struct info_sink *sink, const char *kind, const char *of,
                   const struct info_row *rows, size_t count)
{
    if (sink->page != NULL) {
        add_samples(sink, rows, count);
        return;
    }
    buffer_append_text(sink->info, kind);
    buffer_append_text(sink->info, of);
    char separator = ':';
    for (size_t i = 0; i < count; i++) {
        if (rows[i].name == NULL) continue;
        buffer_append_byte(sink->info, separator);
        buffer_append_text(sink->info, rows[i].name);
        buffer_append_byte(sink->info, '=');
        print_value(&rows[i], true, sink->info);
        separator = ',';
    }
    buffer_append_text(sink->info, "\r\n");
}

void info_label(struct info_sink *sink, const struct metric_label *labels, size_t count)
{
    if (sink->page != NULL) metric_label(sink->page, labels, count);
}
