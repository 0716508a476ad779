/* The reply of FT.SEARCH: the total, and for each row its key and the values that were asked for.
 *
 * The rows are written in slices, into an output of their own, since the client may get an error
 * instead. Their size has a limit, because RETURN can name one large value many times. So has the
 * number of their values, because a missing one takes time too. */
#include "base/decimal.h"
#include "base/error_text.h"
#include "base/number.h"
#include "engine/wait/yield.h"
#include "node/search/query.h"
#include "search/highlight.h"
#include "types/hash.h"
#include "types/json/select.h"
#include <float.h>
#include <math.h>
#include <stdio.h>

/* Whatever the limits on output and memory are, a reply of this size is allowed. */
#define REPLY_SIZE_MIN MIB
/* The work that each JSON path may take for each row, beside that of reading the document. */
#define PATH_WORK 256
/* So much work of a JSON path counts as one more value. */
#define PATH_WORK_PER_VALUE 8
/* A slice writes rows for about 0.4 ms. These give the work of a row, a value and bytes. */
#define SLICE_WORK     40000
#define ROW_WORK       30
#define VALUE_WORK     8
#define BYTES_PER_WORK 32

enum column_kind { COLUMN_ABSENT, COLUMN_KEY, COLUMN_DISTANCE, COLUMN_FIELD, COLUMN_PATH };

/* A value that each row has, unless its key lacks it. */
struct result_column {
    enum column_kind kind;
    struct bytes name;
    struct bytes field;           /* of the hash */
    size_t distance_index;        /* into the request's `distances` */
    const struct json_path *path; /* that of the index's field, or `own_path` */
    struct json_path own_path;
    const struct search_field *marked; /* HIGHLIGHT or SUMMARIZE treats the value as this field */
};

struct result_page {
    struct call *call; /* of the present slice; it writes to the rows' output */
    const struct search_request *request;
    const struct search_definition *definition;
    const struct search_scope *scope;
    time_ms wall_ms; /* of the query's moment */
    bool is_flat;
    bool has_all_matches;          /* of a JSON path, as an array: from dialect 3 on */
    bool reads_keys;               /* some value comes from them */
    bool has_all_fields;           /* of a hash, after the columns */
    struct result_column *columns; /* owned */
    size_t column_count;

    size_t output_max; /* the memory of the output at which the reply is too large */
    size_t value_count;
    int64_t path_work;
    const char *error;
    struct buffer text;
    struct json_selection selection;
    struct search_document document;
    struct highlighter *highlighter; /* owned; may be NULL */
    struct buffer marked_text;
};

/* ---- Columns ---- */

static void set_field(struct result_column *column, const struct search_field *field)
{
    column->kind = field->path != NULL ? COLUMN_PATH : COLUMN_FIELD;
    column->field = field->identifier;
    column->path = field->path;
}

static bool set_distance(const struct search_request *request, struct result_column *column,
                         struct bytes name)
{
    for (size_t i = 0; i < request->distance_count; i++) {
        if (!bytes_equal(request->distances[i]->distance_name, name)) continue;
        column->kind = COLUMN_DISTANCE;
        column->distance_index = i;
        return true;
    }
    return false;
}

/* What names nothing, such as a malformed path, is left out of each row, as by both modules. */
static void add_column(struct result_page *page, struct bytes identifier, struct bytes name)
{
    const struct search_definition *definition = page->definition;
    struct result_column *column = &page->columns[page->column_count++];
    *column = (struct result_column){ .name = name, .field = identifier };
    if (set_distance(page->request, column, identifier)) return;
    ptrdiff_t field = search_definition_find_field(definition, identifier);
    if (field < 0) column->marked = highlighter_find(page->highlighter, identifier);
    if (field >= 0) {
        set_field(column, &definition->fields[field]);
        if (highlighter_wants(page->highlighter, &definition->fields[field]))
            column->marked = &definition->fields[field];
    } else if (bytes_equal(identifier, BYTES("__key"))) {
        column->kind = COLUMN_KEY;
    } else if (!definition->is_json) {
        column->kind = COLUMN_FIELD;
    } else if (!json_path_is_legacy(identifier) &&
               json_path_init(&column->own_path, identifier, JSON_SYNTAX_CURRENT) == JSON_OK) {
        column->kind = COLUMN_PATH;
        column->path = &column->own_path;
    }
}

/* Without RETURN, the distances and the field of SORTBY stand before the whole key. */
static void add_default_columns(struct result_page *page)
{
    const struct search_request *request = page->request;
    for (size_t i = 0; i < request->distance_count; i++) {
        struct bytes name = request->distances[i]->distance_name;
        add_column(page, name, name);
    }
    if (request->order == ORDER_BY_FIELD) {
        struct bytes name = page->definition->fields[request->order_index].name;
        if (!bytes_equal(name, BYTES("$"))) add_column(page, name, name);
    }
    if (page->definition->is_json) add_column(page, BYTES("$"), BYTES("$"));
    page->has_all_fields = !page->definition->is_json;
}

static void plan_columns(struct result_page *page)
{
    const struct search_request *request = page->request;
    size_t count_max = MAX(request->returned_count, request->distance_count + 2);
    page->columns = memory_alloc(count_max * sizeof(*page->columns));
    page->highlighter = highlighter_create(page->definition, request);
    /* Such a reply has only texts of JSON, in which no word would be marked. */
    if (page->highlighter != NULL && page->definition->is_json &&
        (request->returned_count == 0 || page->has_all_matches))
        page->error = "ERR on JSON, HIGHLIGHT and SUMMARIZE need RETURN and a dialect below 3";
    for (size_t i = 0; i < request->returned_count; i++)
        add_column(page, request->returned[i].identifier, request->returned[i].name);
    if (request->returned_count == 0) add_default_columns(page);
    page->reads_keys = page->has_all_fields || page->highlighter != NULL;
    for (size_t i = 0; i < page->column_count; i++)
        page->reads_keys |=
            page->columns[i].kind == COLUMN_FIELD || page->columns[i].kind == COLUMN_PATH;
}

/* ---- Values. Each function returns the number of pairs that it has written ---- */

static bool goes_on(struct result_page *page)
{
    if (output_memory(page->call->writer->output) > page->output_max ||
        page->value_count > SEARCH_REPLY_VALUES_MAX)
        page->error = error_reply_too_large;
    return page->error == NULL;
}

static void write_distance(struct call *call, double distance)
{
    char text[DECIMAL_FIXED_MAX];
    if (fabs(distance) < 1e15 && distance == trunc(distance))
        resp_bulk_integer(call->writer, (int64_t)distance);
    else
        reply_bytes(call, bytes_of(text, decimal_print_general(distance, 12, text)));
}

static void write_marked(struct result_page *page, const struct search_field *field,
                         struct bytes text)
{
    buffer_clear(&page->marked_text);
    if (highlighter_write(page->highlighter, field, text, &page->marked_text))
        reply_bytes(page->call, buffer_bytes(&page->marked_text));
    else
        page->error = "ERR the rows have too much text for HIGHLIGHT or SUMMARIZE";
}

static size_t write_item(struct result_page *page, struct bytes name, const struct hash_item *item,
                         const struct search_field *marked)
{
    struct call *call = page->call;
    reply_bytes(call, name);
    if (marked != NULL)
        write_marked(page, marked, item->value);
    else if (item->shared != NULL)
        resp_bulk_shared(call->writer, item->shared, item->value);
    else
        reply_bytes(call, item->value);
    return 1;
}

/* RediSearch gives a string without its quotes, and a boolean as 1 or 0. */
static void write_json_value(struct result_page *page, const struct json_value *value,
                             const struct search_field *marked)
{
    enum json_type type = json_value_type(value);
    if (type == JSON_NULL) {
        reply_null(page->call);
        return;
    }
    if (type == JSON_STRING)
        json_string_decode(json_value_text(value), &page->text);
    else if (type == JSON_BOOLEAN)
        buffer_append_byte(&page->text, value->text[0] == 't' ? '1' : '0');
    else
        json_value_print(value, &page->text);
    if (type == JSON_STRING && marked != NULL)
        write_marked(page, marked, buffer_bytes(&page->text));
    else
        reply_bytes(page->call, buffer_bytes(&page->text));
}

static void write_json_values(struct result_page *page, const struct json_values *values)
{
    for (size_t i = 0; i < values->count; i++) {
        buffer_append_byte(&page->text, i == 0 ? '[' : ',');
        json_value_print(&values->items[i], &page->text);
    }
    buffer_append_byte(&page->text, ']');
    reply_bytes(page->call, buffer_bytes(&page->text));
}

static size_t write_path(struct result_page *page, const struct result_column *column,
                         const struct json_document *document)
{
    struct json_selection *selection = &page->selection;
    selection->matches.count = 0;
    selection->size = 0;
    page->path_work += PATH_WORK;
    enum json_fault fault =
        json_select(document, column->path, JSON_TO_READ, page->path_work, selection);
    page->path_work -= selection->work;
    page->value_count += (size_t)selection->work / PATH_WORK_PER_VALUE;
    if (fault != JSON_OK) page->error = "ERR the JSON paths of RETURN take too much work";
    if (page->has_all_matches && selection->size > page->output_max)
        page->error = error_reply_too_large;
    if (page->error != NULL || selection->matches.count == 0) return 0;

    reply_bytes(page->call, column->name);
    buffer_clear(&page->text);
    if (page->has_all_matches)
        write_json_values(page, &selection->matches);
    else
        write_json_value(page, &selection->matches.items[0], column->marked);
    return 1;
}

static size_t write_column(struct result_page *page, const struct result_column *column,
                           const struct search_row *row, const struct entry *entry)
{
    struct call *call = page->call;
    struct hash_item item;
    switch (column->kind) {
    case COLUMN_ABSENT: return 0;
    case COLUMN_KEY:
        reply_bytes(call, column->name);
        reply_bytes(call, row->key);
        return 1;
    case COLUMN_DISTANCE:
        if (isnan(row->distances[column->distance_index])) return 0;
        reply_bytes(call, column->name);
        write_distance(call, row->distances[column->distance_index]);
        return 1;
    case COLUMN_FIELD:
        if (!hash_find(entry_value(entry), column->field, page->wall_ms, &item)) return 0;
        return write_item(page, column->name, &item, column->marked);
    case COLUMN_PATH: return write_path(page, column, entry_value(entry));
    }
    ensure_unreachable();
}

static bool is_column(const struct result_page *page, struct bytes name)
{
    for (size_t i = 0; i < page->column_count; i++)
        if (bytes_equal(page->columns[i].name, name)) return true;
    return false;
}

/* A name may stand only once in a map, so a column hides the hash's field of the same name. */
static size_t write_all_fields(struct result_page *page, const struct hash *hash)
{
    struct hash_walk walk = { 0 };
    struct hash_item item;
    size_t count = 0;
    while (hash_walk_next(hash, &walk, page->wall_ms, &item) && goes_on(page)) {
        page->value_count++;
        if (is_column(page, item.field)) continue;
        count +=
            write_item(page, item.field, &item, highlighter_find(page->highlighter, item.field));
    }
    return count;
}

static void write_content(struct result_page *page, const struct search_row *row,
                          const struct entry *entry)
{
    struct resp_writer *writer = page->call->writer;
    struct output_mark mark = resp_begin(writer);
    size_t count = 0;
    if (page->definition->is_json && page->reads_keys)
        page->path_work +=
            json_work_allowed(json_document_size(entry_value(entry))) - json_work_allowed(0);
    if (page->highlighter != NULL) {
        const char *language =
            search_document_read_language(&page->document, page->definition, entry, page->wall_ms);
        highlighter_set_language(page->highlighter, language);
    }
    page->value_count += page->column_count;
    for (size_t i = 0; i < page->column_count && goes_on(page); i++)
        count += write_column(page, &page->columns[i], row, entry);
    if (page->has_all_fields) count += write_all_fields(page, entry_value(entry));
    if (page->is_flat)
        resp_end_array(writer, mark, 2 * count);
    else
        resp_end_map(writer, mark, count);
}

/* ---- Sort keys: a number after "#", or a text after "$" ---- */

static void write_field_sort_key(struct result_page *page, const struct entry *entry)
{
    struct call *call = page->call;
    uint32_t index = page->request->order_index;
    const struct search_field *field = &page->definition->fields[index];
    struct search_document *document = &page->document;
    enum document_result result =
        search_document_read_field(document, page->definition, entry, index, page->wall_ms);
    if (result != DOCUMENT_READ || document->value_count == 0) {
        reply_null(call);
    } else if (field->type == FIELD_NUMERIC) {
        char digits[NUMBER_DOUBLE_MAX];
        struct bytes text = numeric_print(document->values[0].number, DBL_DECIMAL_DIG, digits);
        resp_bulk_format(call->writer, "#%.*s", (int)text.size, text.data);
    } else {
        buffer_clear(&page->text);
        buffer_append_byte(&page->text, '$');
        if ((field->flags & (FIELD_SORTABLE | FIELD_UNF)) == FIELD_SORTABLE)
            characters_append_sort_key(document->values[0].text, &page->text);
        else
            buffer_append(&page->text, document->values[0].text);
        reply_bytes(call, buffer_bytes(&page->text));
    }
}

static void write_sort_key(struct result_page *page, const struct search_row *row,
                           const struct entry *entry)
{
    const struct search_request *request = page->request;
    if (request->order == ORDER_BY_FIELD)
        write_field_sort_key(page, entry);
    else if (request->order == ORDER_BY_DISTANCE && !isnan(row->distances[request->order_index]))
        resp_bulk_format(page->call->writer, "#%.17g", row->distances[request->order_index]);
    else
        reply_null(page->call);
}

/* ---- Rows ---- */

static void write_label(struct result_page *page, const char *name)
{
    if (!page->is_flat) reply_simple(page->call, name);
}

/* False: the query has to begin anew. */
static bool write_row(struct result_page *page, const struct search_row *row)
{
    struct call *call = page->call;
    const struct search_request *request = page->request;
    const struct entry *entry = NULL;
    if (request->has_sort_keys || page->reads_keys) {
        /* A key whose content is sent counts as read, so eviction sees that it is in use. */
        entry = search_scope_find(page->scope, row->key, page->reads_keys ? call->access : NULL);
        if (entry == NULL) return false;
    }
    if (!page->is_flat) reply_map(call, 1 + search_request_row_width(request));
    write_label(page, "id");
    reply_bytes(call, row->key);
    if (request->has_scores) {
        write_label(page, "score");
        reply_double(call, row->score);
    }
    if (request->has_sort_keys) {
        write_label(page, "sortkey");
        write_sort_key(page, row, entry);
    }
    if (request->has_content) {
        write_label(page, "extra_attributes");
        write_content(page, row, entry);
    }
    if (page->is_flat) return true;
    reply_simple(call, "values");
    reply_array(call, 0);
    return true;
}

/* ---- The page ---- */

void reply_page_head(struct call *call, bool is_flat, uint64_t total, size_t count, size_t width)
{
    if (is_flat) {
        reply_array(call, 1 + count * width);
        reply_integer(call, (int64_t)total);
        return;
    }
    reply_map(call, 5);
    reply_simple(call, "attributes");
    reply_array(call, 0);
    reply_simple(call, "format");
    reply_simple(call, "STRING");
    reply_simple(call, "results");
    reply_array(call, count);
}

void reply_page_tail(struct call *call, bool is_flat, uint64_t total)
{
    if (is_flat) return;
    reply_simple(call, "total_results");
    reply_integer(call, (int64_t)total);
    reply_simple(call, "warning");
    reply_array(call, 0);
}

size_t reply_size_max(const struct call *call)
{
    size_t memory_max = engine_settings(call->engine)->memory_max;
    /* A client's limit also counts the headers of the output's blocks, and their unused ends. */
    size_t size = MIN(call_output_room(call) / 16 * 15, SEARCH_REPLY_SIZE_MAX);
    return MAX(memory_max != 0 ? MIN(size, memory_max) : size, REPLY_SIZE_MIN);
}

struct rows_reply {
    struct result_page page;
    uint64_t attempt; /* of the run */
    size_t row_at;
    struct output rows;
    struct buffer part_rows; /* what a part says of each row before their bodies */
    struct session *session; /* borrowed; both count as its memory between slices */
    size_t held_bytes;
};

void rows_reply_destroy(struct rows_reply *reply)
{
    if (reply == NULL) return;
    struct result_page *page = &reply->page;
    for (size_t i = 0; i < page->column_count; i++) json_path_fini(&page->columns[i].own_path);
    memory_free(page->columns);
    buffer_fini(&page->text);
    json_selection_fini(&page->selection);
    search_document_fini(&page->document);
    highlighter_destroy(page->highlighter);
    buffer_fini(&page->marked_text);
    output_fini(&reply->rows);
    buffer_fini(&reply->part_rows);
    reply->session->held_bytes -= reply->held_bytes;
    memory_free(reply);
}

static struct rows_reply *rows_reply_create(struct call *call, const struct search_run *run,
                                            const struct query_style *style)
{
    unsigned dialect = search_run_request(run)->dialect;
    struct rows_reply *reply = memory_alloc(sizeof(*reply));
    *reply = (struct rows_reply){
        .page = { .request = search_run_request(run),
                  .definition = catalog_definition(search_run_entry(run)),
                  .scope = search_run_scope(run),
                  .wall_ms = search_run_scope(run)->wall_ms,
                  .is_flat = style->is_flat,
                  .has_all_matches = (dialect != 0 ? dialect : style->default_dialect) >= 3,
                  .output_max = reply_size_max(call),
                  .path_work = json_work_allowed(0) },
        .attempt = search_run_attempt(run),
        .session = call->session,
    };
    if (reply->page.request->has_content) plan_columns(&reply->page);
    return reply;
}

/* It only rises. */
static int64_t work_done(const struct rows_reply *reply)
{
    const struct result_page *page = &reply->page;
    size_t size = reply->rows.memory + reply->part_rows.size;
    return (int64_t)(ROW_WORK * reply->row_at + VALUE_WORK * page->value_count +
                     size / BYTES_PER_WORK) +
           highlighter_work_done(page->highlighter);
}

/* False: some rows are left, and there is no error. */
static bool write_rows(struct rows_reply *reply, const struct search_scan *scan,
                       const struct rows_part *part, bool may_stop)
{
    int64_t work_end = work_done(reply) + SLICE_WORK;
    while (goes_on(&reply->page) && reply->row_at < search_scan_row_count(scan)) {
        if (may_stop && work_done(reply) >= work_end) return false;
        size_t at = reply->row_at++, size_before = reply->rows.size;
        struct search_row row = search_scan_row_at(scan, at);
        bool has_body = part == NULL || (at >= part->window.from && at < part->window.to &&
                                         size_before < part->size_max);
        if (has_body && !write_row(&reply->page, &row)) {
            ensure(may_stop);
            return false;
        }
        if (part != NULL) part_write_row(&row, reply->rows.size - size_before, &reply->part_rows);
    }
    return true;
}

/* A part is one bulk string, which no node has to parse. */
static void finish_part(struct call *call, struct rows_reply *reply, uint64_t total,
                        struct query_part *part)
{
    struct output *output = call->writer->output;
    struct buffer head = { 0 };
    part->total = total;
    part->row_count = reply->row_at;
    profile_charge(&part->profile, STAGE_REPLYING);
    part_write(part, &head);
    char line[NUMBER_TEXT_MAX + 1] = "$";
    size_t size = head.size + reply->part_rows.size + reply->rows.size;
    output_append(output, bytes_of(line, 1 + number_print_unsigned(size, line + 1)));
    output_append(output, BYTES("\r\n"));
    output_append(output, buffer_bytes(&head));
    if (reply->row_at > 0) output_append(output, buffer_bytes(&reply->part_rows));
    output_take(output, &reply->rows);
    output_append(output, BYTES("\r\n"));
    buffer_fini(&head);
}

static void finish_page(struct call *call, struct rows_reply *reply, uint64_t total)
{
    const struct result_page *page = &reply->page;
    reply_page_head(call, page->is_flat, total, reply->row_at,
                    search_request_row_width(page->request));
    output_take(call->writer->output, &reply->rows);
    reply_page_tail(call, page->is_flat, total);
}

bool reply_search_rows(struct call *call, const struct search_run *run,
                       const struct query_style *style, const struct rows_part *part,
                       struct rows_reply **place)
{
    if (*place == NULL || (*place)->attempt != search_run_attempt(run)) {
        rows_reply_destroy(*place);
        *place = rows_reply_create(call, run, style);
    }
    struct rows_reply *reply = *place;
    struct resp_writer writer = *call->writer;
    struct call writing = *call;
    writer.output = &reply->rows;
    writing.writer = &writer;
    reply->page.call = &writing;
    const struct search_scan *scan = search_run_scan(run);
    bool is_done = write_rows(reply, scan, part, call_may_yield(call));
    reply->page.call = NULL;

    size_t held_bytes = is_done ? 0 : output_memory(&reply->rows) + reply->part_rows.capacity;
    call->session->held_bytes += held_bytes - reply->held_bytes;
    reply->held_bytes = held_bytes;
    if (!is_done) return false;
    if (reply->page.error != NULL)
        reply_error(call, reply->page.error);
    else if (part != NULL)
        finish_part(call, reply, search_scan_total(scan), part->head);
    else
        finish_page(call, reply, search_scan_total(scan));
    return true;
}

void reply_merged_rows(struct call *call, const struct merged_page *page, size_t width,
                       bool is_flat)
{
    size_t size = 0;
    for (size_t i = 0; i < page->count; i++) size += page->bodies[i].size;
    if (size > reply_size_max(call)) {
        reply_error(call, error_reply_too_large);
        return;
    }
    reply_page_head(call, is_flat, page->total, page->count, width);
    for (size_t i = 0; i < page->count; i++) output_append(call->writer->output, page->bodies[i]);
    reply_page_tail(call, is_flat, page->total);
}
