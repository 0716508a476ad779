/* The rows of FT.AGGREGATE, FT.CURSOR READ and FT.HYBRID, and a shard's part of an aggregation. */
#include "base/error_text.h"
#include "base/number.h"
#include "node/search/query.h"

static void write_scalar(struct call *call, const struct pipeline_column *column,
                         struct datum value)
{
    char digits[NUMBER_DOUBLE_MAX];
    if (value.kind == DATUM_NUMBER)
        value.bytes = datum_print_number(value, column->traits.is_stored, digits);
    reply_bytes(call, value.bytes);
}

/* Returns how many elements it has written. */
static size_t write_elements(struct call *call, const struct pipeline_column *column,
                             struct datum list)
{
    size_t count = 0;
    for (struct datum element; datum_next(&list, &element); count++)
        write_scalar(call, column, element);
    return count;
}

/* Returns how many pairs it has written. */
static size_t write_column(struct call *call, const struct pipeline_column *column,
                           struct datum value, size_t *value_count)
{
    ++*value_count;
    if (value.kind == DATUM_MISSING) return 0;
    if (value.kind == DATUM_FIELDS) {
        size_t count = write_elements(call, column, value) / 2;
        *value_count += count;
        return count;
    }
    reply_bytes(call, column->name);
    if (value.kind == DATUM_LIST) {
        struct output_mark mark = resp_begin(call->writer);
        size_t count = write_elements(call, column, value);
        resp_end_array(call->writer, mark, count);
        *value_count += count;
    } else if (value.kind == DATUM_NULL) {
        reply_null(call);
    } else {
        write_scalar(call, column, value);
    }
    return 1;
}

static void write_row(struct call *call, const struct aggregate_pipeline *pipeline,
                      const struct datum *values, bool is_flat, size_t *value_count)
{
    if (!is_flat && !pipeline->is_hybrid) {
        reply_map(call, 2);
        reply_simple(call, "extra_attributes");
    }
    struct output_mark mark = resp_begin(call->writer);
    size_t count = 0;
    for (size_t i = 0; i < pipeline->column_count; i++)
        count += write_column(call, &pipeline->columns[i], values[pipeline->columns[i].slot],
                              value_count);
    if (is_flat) {
        resp_end_array(call->writer, mark, 2 * count);
        return;
    }
    resp_end_map(call->writer, mark, count);
    if (pipeline->is_hybrid) return;
    reply_simple(call, "values");
    reply_array(call, 0);
}

/* The rows follow, and then reply_execution_time. */
static void write_hybrid_head(struct call *call, bool is_flat, uint64_t total, size_t count)
{
    if (is_flat)
        reply_array(call, 8);
    else
        reply_map(call, 4);
    reply_simple(call, "total_results");
    reply_integer(call, (int64_t)total);
    reply_simple(call, "results");
    reply_array(call, count);
}

void reply_execution_time(struct call *call, uint64_t elapsed_ns)
{
    reply_simple(call, "warnings");
    reply_array(call, 0);
    reply_simple(call, "execution_time");
    reply_double(call, (double)elapsed_ns / 1e6);
}

/* Each row repeats the names, so a reply may be far larger than the aggregation's memory. */
bool reply_aggregated_rows(struct call *call, struct aggregation *aggregation, size_t first,
                           size_t count, bool is_flat)
{
    struct output *output = call->writer->output;
    struct output_mark start = output_mark(output);
    size_t output_max = output_memory(output) + reply_size_max(call), value_count = 0;
    bool fits = count <= SEARCH_ROWS_MAX;
    bool is_hybrid = aggregation_pipeline(aggregation)->is_hybrid;
    if (is_hybrid)
        write_hybrid_head(call, is_flat, aggregation_total(aggregation), count);
    else
        reply_page_head(call, is_flat, aggregation_total(aggregation), count, 1);
    for (size_t i = 0; i < count && fits; i++) {
        write_row(call, aggregation_pipeline(aggregation),
                  aggregation_row_at(aggregation, first + i), is_flat, &value_count);
        fits = output_memory(output) <= output_max && value_count <= SEARCH_REPLY_VALUES_MAX;
    }
    if (!is_hybrid) reply_page_tail(call, is_flat, aggregation_total(aggregation));
    if (fits) return true;
    output_rewind(output, start);
    reply_error(call, error_aggregation_reply_too_large);
    return false;
}

/* The aggregation's bytes may be many, so they are copied only into the output. */
void reply_aggregated_part(struct call *call, const struct aggregation *aggregation,
                           const struct query_part *part)
{
    struct output *output = call->writer->output;
    struct bytes items = aggregation_part(aggregation);
    struct buffer head = { 0 };
    part_write(part, &head);
    if (items.size > reply_size_max(call)) {
        reply_error(call, error_aggregation_reply_too_large);
    } else {
        char digits[NUMBER_TEXT_MAX];
        output_append(output, BYTES("$"));
        output_append(output,
                      bytes_of(digits, number_print_unsigned(head.size + items.size, digits)));
        output_append(output, BYTES("\r\n"));
        output_append(output, buffer_bytes(&head));
        output_append(output, items);
        output_append(output, BYTES("\r\n"));
    }
    buffer_fini(&head);
}
