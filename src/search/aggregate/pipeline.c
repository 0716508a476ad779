/* Reading the arguments of FT.AGGREGATE.
 *
 * Steps and the options of the query may come in any order, and the steps need the query's
 * distances. So a first pass takes the options to the parser of FT.SEARCH, and a second reads the
 * steps. */
#include "search/aggregate/pipeline.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/aggregate/columns.h"

#define DEFAULT_SORTED_COUNT 10
#define DEFAULT_HYBRID_COUNT 10
#define DEFAULT_CURSOR_COUNT 1000
#define ANY_COUNT            ((uint64_t)INT64_MAX)
/* An upper bound on the memory of an operand or operator, and of a step, load or column. */
#define OPERATION_SIZE 128
#define ITEM_SIZE      256

static bool count_operations(struct pipeline_reader *reader, size_t count)
{
    reader->scope.operation_count += count;
    return reader->scope.operation_count <= SEARCH_OPERATIONS_MAX ||
           arguments_fail(&reader->arguments, "The steps exceed %d operands and operators",
                          SEARCH_OPERATIONS_MAX);
}

static struct bytes without_at(struct bytes name)
{
    return bytes_starts_with(name, BYTES("@")) ? bytes_from(name, 1) : name;
}

static bool read_load(struct pipeline_reader *reader)
{
    struct arguments *arguments = &reader->arguments;
    if (reader->has_grouped)
        return arguments_fail(arguments, "LOAD cannot follow GROUPBY, whose rows have no keys");
    reader->has_load = true;
    const struct bytes *list = &BYTES("*");
    size_t count = 1;
    if (!arguments_accept(arguments, "*") &&
        !arguments_list(arguments, "LOAD", SEARCH_ARGUMENTS_MAX, &list, &count))
        return false;
    /* redis-py counts the star. */
    if (count == 1 && bytes_equal(list[0], BYTES("*"))) {
        struct pipeline_load all = { .kind = LOAD_ALL_FIELDS, .index = -1 };
        if (reader->has_all_fields) return true;
        reader->has_all_fields = true;
        if (reader->definition->is_json) all = columns_resolve(reader, BYTES("$"));
        return columns_load(reader, BYTES("$"), all) != NULL;
    }
    for (size_t i = 0; i < count; i++) {
        struct bytes identifier = without_at(list[i]), name = identifier;
        if (i + 1 < count && bytes_is_word(list[i + 1], "AS")) {
            i += 2;
            if (i == count)
                return arguments_fail(arguments, "Bad arguments for LOAD: AS needs a name");
            name = list[i];
        }
        if (columns_load(reader, name, columns_resolve(reader, identifier)) == NULL) return false;
    }
    return true;
}

/* ---- Steps ---- */

static struct pipeline_step *add_step(struct pipeline_reader *reader, enum pipeline_step_kind kind)
{
    struct aggregate_pipeline *pipeline = reader->pipeline;
    pipeline->steps =
        pipeline_grow(pipeline->steps, pipeline->step_count, sizeof(*pipeline->steps));
    struct pipeline_step *step = &pipeline->steps[pipeline->step_count++];
    step->kind = kind;
    step->end = ANY_COUNT;
    return step;
}

/* A later step may still load a field, so the size of rows is known only when they are replaced. */
static void end_rows(struct pipeline_reader *reader)
{
    struct aggregate_pipeline *pipeline = reader->pipeline;
    for (; reader->first_step < pipeline->step_count; reader->first_step++)
        pipeline->steps[reader->first_step].slot_count = reader->slot_count;
    reader->slot_count = 0;
}

static struct pipeline_step *read_expression(struct pipeline_reader *reader, const char *keyword,
                                             enum pipeline_step_kind kind, struct bytes *text)
{
    if (!arguments_text(&reader->arguments, keyword, text)) return NULL;
    struct pipeline_step *step = add_step(reader, kind);
    step->expression = expression_create(*text, &reader->scope);
    return step->expression != NULL ? step : NULL;
}

static bool read_alias(struct arguments *arguments, struct bytes *name)
{
    return !arguments_accept(arguments, "AS") || arguments_text(arguments, "AS", name);
}

static bool read_apply(struct pipeline_reader *reader)
{
    struct bytes name;
    struct pipeline_step *step = read_expression(reader, "APPLY", PIPE_APPLY, &name);
    if (step == NULL || !read_alias(&reader->arguments, &name)) return false;
    const struct pipeline_column *column = columns_set(reader, name, false);
    if (column != NULL) step->slot = column->slot;
    return column != NULL;
}

static bool read_filter(struct pipeline_reader *reader)
{
    struct bytes text;
    reader->has_filtered = true;
    return read_expression(reader, "FILTER", PIPE_FILTER, &text) != NULL;
}

/* Reads the keys of a GROUPBY or SORTBY, and leaves `*list` at them. */
static bool read_keys(struct pipeline_reader *reader, struct pipeline_step *step,
                      const char *keyword, const struct bytes **list)
{
    struct arguments *arguments = &reader->arguments;
    size_t count;
    if (!arguments_list(arguments, keyword, SEARCH_COLUMNS_MAX, list, &count) ||
        !count_operations(reader, count))
        return false;
    step->keys = row_arena_alloc(&reader->pipeline->arena, count * sizeof(*step->keys));
    if (step->keys == NULL) return false;
    for (size_t i = 0; i < count; i++) {
        struct bytes name = (*list)[i];
        if (!bytes_starts_with(name, BYTES("@")))
            return arguments_fail(arguments, "Bad arguments for %s: `%s` does not begin with @",
                                  keyword, search_shown(name).text);
        struct row_key *key = &step->keys[step->key_count++];
        enum load_form form = step->kind == PIPE_GROUP ? FORM_ELEMENTS : FORM_OPERAND;
        if (!columns_find_key(reader, without_at(name), form, key)) return false;
        if (step->kind == PIPE_GROUP || i + 1 == count) continue;
        key->is_descending = bytes_is_word((*list)[i + 1], "DESC");
        i += key->is_descending || bytes_is_word((*list)[i + 1], "ASC");
    }
    return true;
}

static struct pipeline_step *add_sort(struct pipeline_reader *reader)
{
    reader->last_sort = (ptrdiff_t)reader->pipeline->step_count;
    reader->has_filtered = false;
    return add_step(reader, PIPE_SORT);
}

/* A LIMIT just before it is the page of the SORTBY, since libraries send both in any order. */
static bool read_sort(struct pipeline_reader *reader)
{
    struct aggregate_pipeline *pipeline = reader->pipeline;
    struct pipeline_step *step = reader->last_sort < 0 ? NULL : &pipeline->steps[reader->last_sort];
    bool has_page =
        step != NULL && step->keys == NULL && (size_t)reader->last_sort + 1 == pipeline->step_count;
    if (!has_page) step = add_sort(reader);
    /* That LIMIT may have been the first step to collect rows. */
    reader->has_collected = false;
    for (const struct pipeline_step *before = pipeline->steps; before < step; before++)
        reader->has_collected |= before->kind >= PIPE_GROUP;
    const struct bytes *list;
    uint64_t max = 0;
    if (!read_keys(reader, step, "SORTBY", &list)) return false;
    if (arguments_accept(&reader->arguments, "MAX") &&
        !arguments_integer(&reader->arguments, "MAX", 0, ANY_COUNT, &max))
        return false;
    reader->has_collected = true;
    if (!has_page) {
        reader->sort_count = max > 0 ? COUNTED_BY_MAX : COUNTED_BY_DEFAULT;
        if (max > 0) step->end = max;
    }
    reader->has_count |= max > 0;
    if (pipeline_has_older_member(reader)) {
        /* Only for 0.6: MAX narrows a LIMIT, and the default holds before any step. */
        if (reader->sort_count == COUNTED_BY_DEFAULT) step->end = DEFAULT_SORTED_COUNT;
        if (max > 0) step->end = MIN(step->end, max);
        if (max > 0) reader->sort_count = COUNTED_BY_LIMIT;
    }
    return true;
}

/* A LIMIT narrows the SORTBY before it where it can, so that only the page's rows are kept. It then
 * outranks MAX, which applications leave at the size of a page while they move the offset. */
static bool read_limit(struct pipeline_reader *reader)
{
    uint64_t offset, count;
    if (!arguments_integer(&reader->arguments, "LIMIT", 0, ANY_COUNT, &offset) ||
        !arguments_integer(&reader->arguments, "LIMIT", 0, ANY_COUNT, &count))
        return false;
    struct pipeline_step *step =
        reader->last_sort < 0 ? NULL : &reader->pipeline->steps[reader->last_sort];
    bool is_outranked = reader->sort_count == COUNTED_BY_DEFAULT ||
                        (reader->sort_count == COUNTED_BY_MAX && !reader->has_filtered);
    if (step != NULL && is_outranked) step->end = ANY_COUNT;
    if (step == NULL || reader->has_filtered) step = add_sort(reader);
    step->offset = MIN(step->offset + offset, step->end);
    step->end = MIN(step->offset + count, step->end);
    reader->sort_count = COUNTED_BY_LIMIT;
    reader->has_collected = reader->has_count = true;
    return true;
}

/* The columns that a GROUPBY makes, while the old ones are still needed. */
struct group_columns {
    struct pipeline_column *items; /* owned; the names may be borrowed from the arguments */
    size_t count;
};

static void note_group_column(struct group_columns *columns, struct bytes name,
                              struct column_traits traits)
{
    columns->items = pipeline_grow(columns->items, columns->count, sizeof(*columns->items));
    columns->items[columns->count++] = (struct pipeline_column){ .name = name, .traits = traits };
}

static bool read_reducer(struct pipeline_reader *reader, struct pipeline_step *step,
                         struct group_columns *columns)
{
    step->reducers = pipeline_grow(step->reducers, step->reducer_count, sizeof(*step->reducers));
    struct reducer *reducer = &step->reducers[step->reducer_count++];
    struct reducer_names names;
    if (!count_operations(reader, 1) ||
        !reducer_read(reducer, &reader->arguments, &reader->pipeline->arena, &names))
        return false;
    struct column_traits traits = { 0 };
    if (reducer->kind != REDUCE_COUNT) {
        enum load_form form = reducer->kind == REDUCE_FIRST_VALUE ? FORM_OPERAND : FORM_ELEMENTS;
        const struct pipeline_column *input =
            columns_use(reader, names.value, form, &reducer->slot);
        if (input == NULL) return false;
        if (reducer_selects(reducer)) traits = input->traits;
    }
    if (reducer->has_order && !columns_find_key(reader, names.order, FORM_OPERAND, &reducer->order))
        return false;
    if (!read_alias(&reader->arguments, &names.result)) return false;
    note_group_column(columns, names.result, traits);
    return true;
}

static bool add_group_column(struct pipeline_reader *reader, const struct pipeline_column *noted)
{
    if (columns_find(reader, noted->name) != NULL)
        return arguments_fail(&reader->arguments, "Property `%s` specified more than once",
                              search_shown(noted->name).text);
    struct pipeline_column *column = columns_set(reader, noted->name, false);
    if (column != NULL) column->traits = noted->traits;
    return column != NULL;
}

static bool read_group(struct pipeline_reader *reader)
{
    struct pipeline_step *step = add_step(reader, PIPE_GROUP);
    const struct bytes *names;
    if (!read_keys(reader, step, "GROUPBY", &names)) return false;
    struct group_columns columns = { 0 };
    for (size_t i = 0; i < step->key_count; i++) {
        struct bytes name = without_at(names[i]);
        note_group_column(&columns, name, columns_find(reader, name)->traits);
    }
    bool is_read = true;
    while (is_read && arguments_accept(&reader->arguments, "REDUCE"))
        is_read = read_reducer(reader, step, &columns);

    end_rows(reader);
    reader->has_collected = reader->has_grouped = true;
    reader->last_sort = -1;
    reader->pipeline->column_count = 0;
    for (size_t i = 0; is_read && i < columns.count; i++)
        is_read = add_group_column(reader, &columns.items[i]);
    memory_free(columns.items);
    return is_read;
}

/* ---- Options ---- */

static bool read_cursor(struct pipeline_reader *reader)
{
    struct aggregate_pipeline *pipeline = reader->pipeline;
    struct arguments *arguments = &reader->arguments;
    uint64_t count = 0, idle_ms = 0;
    if (reader->hybrid != NULL)
        return arguments_fail(arguments, "FT.HYBRID does not have WITHCURSOR");
    for (;;) {
        if (arguments_accept(arguments, "COUNT")) {
            if (!arguments_integer(arguments, "COUNT", 0, SEARCH_ROWS_MAX, &count)) return false;
        } else if (arguments_accept(arguments, "MAXIDLE")) {
            if (!arguments_milliseconds(arguments, "MAXIDLE", &idle_ms)) return false;
        } else {
            break;
        }
    }
    pipeline->has_cursor = true;
    pipeline->cursor_count = count > 0 ? count : DEFAULT_CURSOR_COUNT;
    pipeline->cursor_idle_ms = MIN(idle_ms > 0 ? idle_ms : ANY_COUNT, SEARCH_CURSOR_IDLE_MS_MAX);
    return true;
}

/* The first pass has given it to the request. */
static bool read_scores(struct pipeline_reader *reader)
{
    return reader->request->has_scores;
}

/* NOSORT allows any order, and so also that of the combined score. */
static bool read_no_sort(struct pipeline_reader *reader)
{
    return reader->hybrid != NULL ||
           arguments_fail(&reader->arguments, "Unknown argument `NOSORT`");
}

static const struct pipeline_word {
    const char *keyword;
    size_t value_count;
    bool has_list;      /* a count follows its values, and then so many more */
    bool is_of_request; /* the parser of FT.SEARCH reads it */
    /* NULL also for a word that only follows another one. */
    bool (*read)(struct pipeline_reader *reader);
} words[] = {
    { "LOAD", .has_list = true, .read = read_load },
    { "GROUPBY", .has_list = true, .read = read_group },
    { "REDUCE", .value_count = 1, .has_list = true },
    { "AS", .value_count = 1 },
    { "APPLY", .value_count = 1, .read = read_apply },
    { "FILTER", .value_count = 1, .read = read_filter },
    { "SORTBY", .has_list = true, .read = read_sort },
    { "MAX", .value_count = 1 },
    { "LIMIT", .value_count = 2, .read = read_limit },
    { "WITHCURSOR", .read = read_cursor },
    { "COUNT", .value_count = 1 },
    { "MAXIDLE", .value_count = 1 },
    { "ADDSCORES", .read = read_scores },
    { "NOSORT", .read = read_no_sort },
    { "PARAMS", .has_list = true, .is_of_request = true },
    { "INKEYS", .has_list = true, .is_of_request = true },
    { "INFIELDS", .has_list = true, .is_of_request = true },
    { "DIALECT", .value_count = 1, .is_of_request = true },
    { "TIMEOUT", .value_count = 1, .is_of_request = true },
    { "SCORER", .value_count = 1, .is_of_request = true },
    { "SLOP", .value_count = 1, .is_of_request = true },
    { "LANGUAGE", .value_count = 1, .is_of_request = true },
    { "INORDER", .is_of_request = true },
    { "VERBATIM", .is_of_request = true },
    { "WITHCOUNT", .is_of_request = true },
    { "WITHOUTCOUNT", .is_of_request = true },
    { "ALLSHARDS", .is_of_request = true },
    { "SOMESHARDS", .is_of_request = true },
    { "CONSISTENT", .is_of_request = true },
    { "INCONSISTENT", .is_of_request = true },
};

/* Reads a keyword, and skips its values. NULL: the error is set. */
static const struct pipeline_word *skip_word(struct arguments *arguments)
{
    const struct pipeline_word *word = words;
    while (word < words + COUNT_OF(words) && !arguments_accept(arguments, word->keyword)) word++;
    if (word == words + COUNT_OF(words)) {
        arguments_fail_unknown(arguments);
        return NULL;
    }
    struct bytes value;
    for (size_t i = 0; i < word->value_count; i++)
        if (!arguments_text(arguments, word->keyword, &value)) return NULL;
    if (!word->has_list || (word->read == read_load && arguments_accept(arguments, "*")))
        return word;
    const struct bytes *list;
    size_t count;
    return arguments_list(arguments, word->keyword, SEARCH_ARGUMENTS_MAX, &list, &count) ? word
                                                                                         : NULL;
}

/* Returns arguments for FT.SEARCH, which the caller frees, and the bytes of the steps. An option
 * without effect stands in for each word of those, so that errors name the right places. */
static struct bytes *select_options(struct arguments arguments, size_t *steps_size)
{
    if (arguments.count > SEARCH_ARGUMENTS_MAX) {
        search_fail(arguments.error, "Query exceeds %d arguments", SEARCH_ARGUMENTS_MAX);
        return NULL;
    }
    struct bytes *options = memory_alloc(arguments.count * sizeof(*options));
    memcpy(options, arguments.argv, arguments.count * sizeof(*options));
    for (size_t at = arguments.at; at < arguments.count; at = arguments.at) {
        const struct pipeline_word *word = skip_word(&arguments);
        if (word == NULL) {
            memory_free(options);
            return NULL;
        }
        for (; at < arguments.at && !word->is_of_request; at++) {
            *steps_size += options[at].size;
            options[at] = word->read == read_scores ? BYTES("WITHSCORES") : BYTES("WITHCOUNT");
        }
    }
    return options;
}

/* ---- FT.HYBRID ---- */

static bool add_fixed_sort(struct pipeline_reader *reader, struct row_key first,
                           struct row_key second)
{
    struct pipeline_step *step = add_step(reader, PIPE_SORT);
    step->keys = row_arena_alloc(&reader->pipeline->arena, 2 * sizeof(*step->keys));
    if (step->keys == NULL) return false;
    step->keys[step->key_count++] = first;
    step->keys[step->key_count++] = second;
    reader->has_collected = true;
    return true;
}

static bool show(struct pipeline_reader *reader, struct bytes name)
{
    return name.size == 0 || columns_find(reader, name) != NULL ||
           columns_load(reader, name, columns_resolve(reader, name)) != NULL;
}

/* The first step collects the rows of both searches in the order that fusion.h needs, since a
 * missing distance comes last. The second sorts the combined rows. Their slots have no names. */
static bool begin_hybrid_rows(struct pipeline_reader *reader)
{
    static const struct pipeline_load loads[] = {
        [HYBRID_SLOT_KEY] = { .kind = LOAD_KEY, .time = LOAD_EARLY, .index = -1 },
        [HYBRID_SLOT_DISTANCE] = { .kind = LOAD_DISTANCE, .time = LOAD_EARLY, .index = 0 },
        [HYBRID_SLOT_SCORE] = { .kind = LOAD_SCORE, .time = LOAD_EARLY, .index = -1 },
        [HYBRID_SLOT_COMBINED] = { .kind = LOAD_FUSED,
                                   .time = LOAD_NEVER,
                                   .index = HYBRID_COMBINED },
    };
    for (size_t i = 0; i < COUNT_OF(loads); i++)
        if (columns_load(reader, BYTES("__key"), loads[i]) == NULL) return false;
    reader->pipeline->column_count = 0;
    for (size_t i = 0; i < HYBRID_SCORE_COUNT; i++)
        if (!show(reader, reader->hybrid->score_names[i])) return false;
    return add_fixed_sort(reader, (struct row_key){ .slot = HYBRID_SLOT_DISTANCE },
                          (struct row_key){ .slot = HYBRID_SLOT_SCORE, .is_descending = true }) &&
           add_fixed_sort(reader,
                          (struct row_key){ .slot = HYBRID_SLOT_COMBINED, .is_descending = true },
                          (struct row_key){ .slot = HYBRID_SLOT_KEY });
}

/* Without GROUPBY, the reply is a page of documents, as that of FT.SEARCH is. */
static bool end_hybrid_rows(struct pipeline_reader *reader)
{
    struct aggregate_pipeline *pipeline = reader->pipeline;
    uint64_t row_count = 0;
    bool has_page = false;
    for (size_t i = 0; i < pipeline->step_count && pipeline->steps[i].kind != PIPE_GROUP; i++) {
        if (pipeline->steps[i].end == ANY_COUNT) continue;
        row_count = MAX(row_count, pipeline->steps[i].end);
        has_page = true;
    }
    pipeline->is_hybrid = true;
    pipeline->rule = reader->hybrid->rule;
    hybrid_choose_windows(&pipeline->rule, reader->request, row_count);
    if (reader->has_grouped) return true;
    if (!has_page) add_sort(reader)->end = DEFAULT_HYBRID_COUNT;
    return reader->has_load || (show(reader, BYTES("__key")) && show(reader, BYTES("__score")));
}

/* ---- The whole pipeline ---- */

/* Rows begin with their distances and their score. Across shards, only the merge shows which rows
 * are the k nearest, so that is a step. */
static bool begin_rows(struct pipeline_reader *reader)
{
    struct search_request *request = reader->request;
    for (size_t i = 0; i < request->distance_count; i++) {
        struct bytes name = request->distances[i]->distance_name;
        if (columns_load(reader, name, columns_resolve(reader, name)) == NULL) return false;
    }
    struct pipeline_load score = { .kind = LOAD_SCORE, .index = -1 };
    if (request->has_scores && columns_load(reader, BYTES("__score"), score) == NULL) return false;
    request->limit = request->has_knn ? request->k : 0;
    if (!request->has_knn) return true;

    struct pipeline_step *step = add_step(reader, PIPE_SORT);
    step->keys = row_arena_alloc(&reader->pipeline->arena, sizeof(*step->keys));
    step->key_count = 1;
    step->end = request->k;
    reader->pipeline->loads[0].time = LOAD_EARLY;
    reader->has_collected = true;
    return true;
}

static void end_steps(struct pipeline_reader *reader)
{
    struct aggregate_pipeline *pipeline = reader->pipeline;
    ptrdiff_t counting = reader->last_sort;
    /* The default is the size of a reply's page, as in FT.SEARCH. It never hides rows from a step
     * that selects or counts them, nor from a cursor. */
    if (counting >= 0 && !reader->has_count && !reader->has_filtered && !pipeline->has_cursor)
        pipeline->steps[counting].end = DEFAULT_SORTED_COUNT;
    if (counting < 0 || (size_t)counting + 1 < pipeline->step_count) add_sort(reader);
    pipeline->steps[counting < 0 ? reader->last_sort : counting].gives_total = true;
    end_rows(reader);
    for (size_t i = 0; i < pipeline->column_count; i++) {
        ptrdiff_t shown = pipeline->columns[i].loads[FORM_SHOWN];
        if (shown >= 0) pipeline->loads[shown].time = MAX(pipeline->loads[shown].time, LOAD_LATE);
    }
}

static bool read_steps(struct pipeline_reader *reader, size_t size)
{
    struct arguments *arguments = &reader->arguments;
    if (size > SEARCH_QUERY_SIZE_MAX)
        return search_fail(arguments->error, "The steps exceed %zu bytes",
                           (size_t)SEARCH_QUERY_SIZE_MAX);
    if (!(reader->hybrid != NULL ? begin_hybrid_rows : begin_rows)(reader)) return false;
    for (size_t step_count = 0; arguments_left(arguments) > 0;) {
        size_t at = arguments->at;
        const struct pipeline_word *word = skip_word(arguments);
        if (word == NULL) return false;
        if (word->is_of_request) continue;
        arguments->at = at;
        if (word->read == NULL) return arguments_fail_unknown(arguments);
        arguments->at++;
        if (++step_count > SEARCH_STEPS_MAX)
            return arguments_fail(arguments, "There are more than %d steps", SEARCH_STEPS_MAX);
        if (!word->read(reader)) return false;
    }
    if (reader->hybrid != NULL && !end_hybrid_rows(reader)) return false;
    end_steps(reader);
    struct aggregate_pipeline *pipeline = reader->pipeline;
    /* Parsed paths take up to 32 bytes for each of theirs. */
    size_t bytes = (reader->definition->is_json ? 32 * size : size) +
                   reader->scope.operation_count * OPERATION_SIZE +
                   (reader->item_count + pipeline->load_count + pipeline->step_count) * ITEM_SIZE;
    return workspace_take(pipeline->arena.space, bytes);
}

static struct arguments arguments_of(const struct bytes *argv, size_t argc,
                                     struct search_error *error)
{
    ensure(argc > 0);
    return (struct arguments){
        .argv = argv, .count = argc, .at = 1, .first_number = 2, .error = error
    };
}

/* The first pass. With `hybrid`, it reads the clauses of FT.HYBRID first. */
static struct bytes *begin_reading(struct arguments *arguments, struct hybrid_clauses *hybrid,
                                   size_t *steps_size)
{
    if (hybrid != NULL) {
        arguments->at = 0;
        if (!hybrid_read_clauses(arguments, hybrid)) return NULL;
    }
    return select_options(*arguments, steps_size);
}

static struct search_request *init(struct aggregate_pipeline *pipeline, struct workspace *space,
                                   const struct search_definition *definition,
                                   const struct bytes *argv, size_t argc, unsigned default_dialect,
                                   struct hybrid_clauses *hybrid)
{
    *pipeline = (struct aggregate_pipeline){ .arena.space = space };
    struct search_error error = { "" };
    struct pipeline_reader reader = {
        .arguments = arguments_of(argv, argc, &error),
        .pipeline = pipeline,
        .definition = definition,
        .hybrid = hybrid,
        .scope = { .find_slot = columns_find_slot, .context = &reader, .error = &error },
        .last_sort = -1,
    };
    size_t size = 0;
    struct bytes *options = begin_reading(&reader.arguments, hybrid, &size);
    if (options != NULL && hybrid != NULL)
        reader.request = hybrid_request_create(definition, hybrid, options, argc, &error);
    else if (options != NULL)
        reader.request = search_request_create(definition, options, argc, default_dialect, &error);
    memory_free(options);
    if (reader.request == NULL || !read_steps(&reader, size)) {
        workspace_fail(space, "%s", error.text);
        search_request_destroy(reader.request);
        return NULL;
    }
    unsigned dialect = reader.request->dialect;
    pipeline->has_all_matches = (dialect != 0 ? dialect : default_dialect) >= 3;
    return reader.request;
}

struct search_request *aggregate_pipeline_init(struct aggregate_pipeline *pipeline,
                                               struct workspace *space,
                                               const struct search_definition *definition,
                                               const struct bytes *argv, size_t argc,
                                               unsigned default_dialect)
{
    return init(pipeline, space, definition, argv, argc, default_dialect, NULL);
}

struct search_request *hybrid_pipeline_init(struct aggregate_pipeline *pipeline,
                                            struct workspace *space,
                                            const struct search_definition *definition,
                                            const struct bytes *argv, size_t argc)
{
    return init(pipeline, space, definition, argv, argc, 2, &(struct hybrid_clauses){ 0 });
}

void aggregate_pipeline_fini(struct aggregate_pipeline *pipeline)
{
    for (size_t i = 0; i < pipeline->load_count; i++)
        if (!pipeline->loads[i].borrows_path) json_path_fini(&pipeline->loads[i].path);
    for (size_t i = 0; i < pipeline->step_count; i++) {
        expression_destroy(pipeline->steps[i].expression);
        memory_free(pipeline->steps[i].reducers);
    }
    memory_free(pipeline->loads);
    memory_free(pipeline->steps);
    memory_free(pipeline->columns);
    row_arena_fini(&pipeline->arena);
}

void aggregate_pipeline_peek(const struct bytes *argv, size_t argc, time_ms *timeout_ms,
                             bool *takes_some_shards)
{
    struct search_error ignored;
    size_t size = 0;
    struct bytes *options = select_options(arguments_of(argv, argc, &ignored), &size);
    if (options != NULL) search_request_peek(options, argc, timeout_ms, takes_some_shards);
    memory_free(options);
}

/* The last argument of the clauses stands where FT.AGGREGATE has its query. */
void hybrid_pipeline_peek(const struct bytes *argv, size_t argc, time_ms *timeout_ms,
                          bool *takes_some_shards)
{
    struct search_error ignored;
    struct hybrid_clauses clauses;
    struct arguments arguments = { .argv = argv, .count = argc, .error = &ignored };
    if (!hybrid_read_clauses(&arguments, &clauses)) return;
    size_t last = clauses.argument_count - 1;
    aggregate_pipeline_peek(argv + last, argc - last, timeout_ms, takes_some_shards);
}
