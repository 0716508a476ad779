/* Evaluating a path: each step turns a list of values into the next list.
 *
 * `..` begins only at the outermost values of its list and yields no value twice, so it takes one
 * walk through the document, however many came before it. Only unions such as [0,0] can multiply a
 * list; the limit on matches stops them. Filters are stopped by the limit on work. */
#include "types/json/select.h"

#include "base/memory.h"
#include "types/json/internal.h"
#include <stdlib.h>

#define WORK_BASE      ((int64_t)4 << 20)
#define WORK_PER_BYTE  8
#define BYTES_PER_WORK 32
/* The number of filter tests that count as one unit of work. Finding and reading their operands is
 * not included. */
#define TESTS_PER_WORK       4
#define EQUAL_BYTES_PER_WORK 256
/* The bytes per unit of work when a filter compares strings by order. The number is low, because
 * that decodes the strings byte by byte. */
#define ORDER_BYTES_PER_WORK 8

/* Comparisons are inlined: each takes about twenty instructions, and calls would add forty. */
#define INLINED inline __attribute__((always_inline))

int64_t json_work_allowed(size_t size)
{
    return WORK_BASE + WORK_PER_BYTE * (int64_t)size;
}

/* Returns the units of work that a JSON path query is charged for one value: an upper bound for
 * reading a scalar, or for counting or finding a container's children. */
static int64_t work_for(const struct json_value *value)
{
    size_t size = json_is_container(value) ? MIN(value->size, BLOCK_SIZE_MAX) : value->size;
    return 1 + (int64_t)(size / BYTES_PER_WORK);
}

/* ---- Comparing ---- */

struct scalar {
    struct json_value value;
    struct json_numeric numeric;
};

static struct scalar scalar_of(const struct json_value *value)
{
    struct scalar scalar = { .value = *value };
    if (json_value_type(value) == JSON_NUMBER)
        scalar.numeric = json_numeric_of(json_value_text(value));
    return scalar;
}

/* Compares two scalars. Returns an enum json_order, or 0 if their types differ. */
static unsigned order_of(const struct scalar *a, const struct scalar *b)
{
    enum json_type type = json_value_type(&a->value);
    if (type != json_value_type(&b->value)) return 0;
    /* For booleans and null, comparing the first letters is enough: false sorts before true, and
     * null equals null. */
    int order = *a->value.text - *b->value.text;
    if (type == JSON_NUMBER) order = json_numeric_compare(a->numeric, b->numeric);
    if (type == JSON_STRING)
        order = json_string_compare(json_value_text(&a->value), json_value_text(&b->value));
    return order < 0 ? ORDER_LESS : order > 0 ? ORDER_GREATER : ORDER_EQUAL;
}

bool json_equal(const struct json_value *a, const struct json_value *b, int64_t *work)
{
    enum json_type type = json_value_type(a);
    if (--*work < 0 || type != json_value_type(b)) return false;
    if (!json_is_container(a) && bytes_equal(json_value_text(a), json_value_text(b))) return true;
    if (!json_is_container(a) && type != JSON_NUMBER) return false;
    *work -= work_for(a) + work_for(b);
    if (type == JSON_NUMBER) {
        struct scalar left = scalar_of(a), right = scalar_of(b);
        return order_of(&left, &right) == ORDER_EQUAL;
    }
    if (json_count(a) != json_count(b)) return false;
    struct json_cursor ours, theirs;
    struct json_value child, other;
    json_cursor_init(&theirs, b, 0);
    for (json_cursor_init(&ours, a, 0); json_cursor_next(&ours, &child);) {
        (void)json_cursor_next(&theirs, &other);
        if (type == JSON_OBJECT && !bytes_equal(json_value_name(&child), json_value_name(&other))) {
            *work -= work_for(b);
            if (!json_member(b, json_value_name(&child), &other)) return false;
        }
        if (!json_equal(&child, &other, work)) return false;
    }
    return true;
}

/* ---- Lists ---- */

static void values_add(struct json_values *values, const struct json_value *value)
{
    if (values->count == values->capacity) {
        values->capacity = MAX((size_t)4, 2 * values->capacity);
        values->items = memory_realloc(values->items, values->capacity * sizeof(*value));
    }
    values->items[values->count++] = *value;
}

static int by_number(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

enum repeats { DROP_REPEATED, DROP_NESTED_TOO };

/* Removes repeated matches from a list, and nested ones if asked. Each first occurrence stays, in
 * its order. */
static void values_drop(struct json_values *values, enum repeats which)
{
    if (values->count < 2) return;
    struct json_value *items = values->items;
    uint64_t *order = memory_alloc(values->count * sizeof(*order));
    bool is_sorted = true;
    for (size_t i = 0; i < values->count; i++) {
        order[i] = (uint64_t)items[i].offset << 32 | i;
        is_sorted &= i == 0 || order[i - 1] < order[i];
    }
    if (!is_sorted) qsort(order, values->count, sizeof(*order), by_number);
    uint32_t end = 0;
    for (size_t i = 0; i < values->count; i++) {
        struct json_value *value = &items[(uint32_t)order[i]];
        if (value->offset < end)
            value->text = NULL;
        else
            end = value->offset + (which == DROP_NESTED_TOO ? value->size : 1);
    }
    size_t kept = 0;
    for (size_t i = 0; i < values->count; i++)
        if (items[i].text != NULL) items[kept++] = items[i];
    values->count = kept;
    memory_free(order);
}

/* ---- An evaluation ---- */

/* The operand that a JSON path filter compared last. It is cached, because a filter that tests one
 * field against a list of ids uses the same operand many times. */
struct operand {
    const char *of; /* the text of the value that the filter tested last; NULL: none yet */
    struct json_range selectors;
    bool is_scalar; /* the operand exists, and is no array or object */
    struct scalar scalar;
};

struct path_search {
    const struct json_path *path;
    const struct json_selector *selectors;
    const struct json_test *tests;
    struct scalar *constants; /* owned; the value that each filter test compares with */
    struct json_values found; /* the matches of the path's current step */
    size_t found_max;
    int64_t work;
    unsigned test_count;
    struct operand *operand; /* borrowed; caches the operand of a filter's last comparison */
    bool is_in_union;
    bool has_misfit_in_union;
    enum json_fault miss; /* why the JSON path last failed to match anything in a value */
    enum json_fault fault;
};

static bool goes_on(struct path_search *search, int64_t work)
{
    search->work -= work;
    if (search->work < 0) search->fault = JSON_TOO_COSTLY;
    return !search->fault;
}

static void add_match(struct path_search *search, const struct json_value *value)
{
    if (search->found.count < search->found_max)
        values_add(&search->found, value);
    else
        search->fault = JSON_TOO_COSTLY;
}

static bool next_child(struct path_search *search, struct json_cursor *cursor,
                       struct json_value *child)
{
    if (!json_cursor_next(cursor, child)) return false;
    size_t size_read = child->name_size + MIN(child->size, BLOCK_SIZE_MAX);
    return goes_on(search, 1 + (int64_t)(size_read / BYTES_PER_WORK));
}

static struct bytes path_text(const struct json_path *path, struct json_range range)
{
    return bytes_of(path->texts.data + range.first, range.count);
}

/* Finds the child with a selector's name or index. A returned fault says why there is none. */
static enum json_fault child_of(struct path_search *search, const struct json_value *value,
                                const struct json_selector *selector, struct json_value *child)
{
    enum json_type type = json_value_type(value);
    if (!goes_on(search, json_is_container(value) ? work_for(value) : 1)) return search->fault;
    if (selector->name.count > 0) {
        if (type != JSON_OBJECT) return JSON_NO_PLACE_FOR_MEMBER;
        struct bytes name = path_text(search->path, selector->name);
        search->work -= (int64_t)(name.size / BYTES_PER_WORK);
        return json_member(value, name, child) ? JSON_OK : JSON_NO_MATCH;
    }
    if (type != JSON_ARRAY) return JSON_NOT_ARRAY;
    int64_t index = selector->index + (selector->index < 0 ? (int64_t)json_count(value) : 0);
    return index >= 0 && json_element(value, (size_t)index, child) ? JSON_OK : JSON_OUT_OF_BOUNDS;
}

/* Applies JSON path selectors in turn, each replacing `*value` by one of its children. Returns
 * false if a selector finds no child. */
static bool follow(struct path_search *search, struct json_range selectors,
                   struct json_value *value)
{
    for (uint32_t i = 0; i < selectors.count; i++) {
        struct json_value parent = *value;
        if (child_of(search, &parent, &search->selectors[selectors.first + i], value)) return false;
    }
    return true;
}

/* ---- Filters ---- */

/* Reads the constant operands of a JSON path's filters once, instead of again for each value that
 * is tested. */
static void find_constants(struct path_search *search, const struct json_value *root)
{
    size_t count = search->path->tests.size / sizeof(struct json_test);
    if (count > 0) search->constants = memory_alloc(count * sizeof(struct scalar));
    for (size_t i = 0; i < count && goes_on(search, 1); i++) {
        const struct json_test *test = &search->tests[i];
        struct json_value value = *root;
        if (test->kind != TEST_COMPARE) continue;
        if (test->constant.count > 0)
            value = json_value_of(path_text(search->path, test->constant));
        else if (!follow(search, test->root, &value) || json_is_container(&value))
            search->fault = search->fault ? search->fault : JSON_BAD_PATH;
        if (!search->fault && goes_on(search, work_for(&value)))
            search->constants[i] = scalar_of(&value);
    }
}

static void read_operand(struct path_search *search, struct json_range selectors,
                         const struct json_value *value)
{
    struct operand *operand = search->operand;
    struct json_value found = *value;
    operand->of = value->text;
    operand->selectors = selectors;
    operand->is_scalar = follow(search, selectors, &found) && !json_is_container(&found) &&
                         goes_on(search, work_for(&found));
    if (operand->is_scalar) operand->scalar = scalar_of(&found);
}

/* Compares two JSON strings for a filter. Strings are in canonical form, so testing equality needs
 * no decoding and is many times quicker than ordering them. */
static bool strings_pass(struct path_search *search, unsigned orders, const struct scalar *a,
                         const struct scalar *b)
{
    bool needs_order = !(orders & ORDER_LESS) != !(orders & ORDER_GREATER);
    uint32_t size = MIN(a->value.size, b->value.size);
    search->work -= needs_order ? size / ORDER_BYTES_PER_WORK : size / EQUAL_BYTES_PER_WORK;
    if (needs_order) return order_of(a, b) & orders;
    return bytes_equal(json_value_text(&a->value), json_value_text(&b->value)) ==
           (orders == ORDER_EQUAL);
}

static INLINED bool comparison_passes(struct path_search *search, uint32_t index,
                                      const struct json_value *value)
{
    const struct json_test *test = &search->tests[index];
    const struct operand *operand = search->operand;
    if (operand->of != value->text || operand->selectors.first != test->operand.first ||
        operand->selectors.count != test->operand.count)
        read_operand(search, test->operand, value);
    const struct scalar *a = &operand->scalar, *b = &search->constants[index];
    if (!operand->is_scalar) return false;
    if (test->orders == ORDER_EQUAL && a->numeric.is_integer && b->numeric.is_integer)
        return a->numeric.integer == b->numeric.integer;
    if (*a->value.text == '"' && *b->value.text == '"')
        return strings_pass(search, test->orders, a, b);
    return order_of(a, b) & test->orders;
}

static bool other_passes(struct path_search *search, const struct json_test *test,
                         const struct json_value *value);

static INLINED bool passes(struct path_search *search, uint32_t index,
                           const struct json_value *value)
{
    const struct json_test *test = &search->tests[index];
    if (++search->test_count % TESTS_PER_WORK == 0 && !goes_on(search, 1)) return false;
    if (test->kind != TEST_COMPARE) return other_passes(search, test, value);
    return comparison_passes(search, index, value);
}

/* Evaluates a filter's test that is not a comparison. */
static bool other_passes(struct path_search *search, const struct json_test *test,
                         const struct json_value *value)
{
    if (test->kind == TEST_ANY || test->kind == TEST_ALL) {
        for (uint32_t i = test->inner; i != JSON_NO_TEST; i = search->tests[i].next)
            if (passes(search, i, value) == (test->kind == TEST_ANY)) return test->kind == TEST_ANY;
        return test->kind == TEST_ALL;
    }
    struct json_value operand = *value;
    struct json_value element;
    struct json_cursor cursor;
    if (!goes_on(search, 1) || !follow(search, test->operand, &operand)) return false;
    if (test->kind == TEST_EXISTS) return true;
    if (json_value_type(&operand) != JSON_ARRAY) return false;
    for (json_cursor_init(&cursor, &operand, 0); next_child(search, &cursor, &element);)
        if (passes(search, test->inner, &element)) return true;
    return false;
}

/* ---- Steps ---- */

static void select_children(struct path_search *search, const struct json_step *step,
                            const struct json_value *value)
{
    for (uint32_t i = 0; i < step->selectors.count && !search->fault; i++) {
        struct json_value child;
        const struct json_selector *selector = &search->selectors[step->selectors.first + i];
        search->miss = child_of(search, value, selector, &child);
        if (!search->miss) add_match(search, &child);
    }
}

static int64_t clamp_bound(int64_t bound, int64_t count)
{
    return bound < 0 ? MAX(bound + count, 0) : MIN(bound, count);
}

static void select_slice(struct path_search *search, const struct json_step *step,
                         const struct json_value *array)
{
    int64_t count = (int64_t)json_count(array);
    int64_t start = clamp_bound(step->start, count);
    int64_t end = clamp_bound(step->end, count);
    bool is_backwards = step->stride < 0;
    if (is_backwards) start = MIN(start, count - 1);
    int64_t index = is_backwards ? end + 1 : start;
    int64_t stop = is_backwards ? start + 1 : end;

    size_t first = search->found.count;
    struct json_cursor cursor;
    struct json_value element;
    json_cursor_init(&cursor, array, (size_t)index);
    for (; index < stop && next_child(search, &cursor, &element); index++)
        if ((index - start) % step->stride == 0) add_match(search, &element);
    for (size_t last = search->found.count; is_backwards && first + 1 < last; first++, last--) {
        element = search->found.items[first];
        search->found.items[first] = search->found.items[last - 1];
        search->found.items[last - 1] = element;
    }
}

/* Selects all children of a container for a wildcard, or those that pass the test of a filter. */
static void select_each(struct path_search *search, const struct json_step *step,
                        const struct json_value *value)
{
    struct json_cursor cursor;
    struct json_value child;
    for (json_cursor_init(&cursor, value, 0); next_child(search, &cursor, &child);)
        if (step->kind == STEP_WILDCARD || passes(search, step->test, &child))
            add_match(search, &child);
}

static void select_at(struct path_search *search, const struct json_step *step,
                      const struct json_value *value)
{
    enum json_type type = json_value_type(value);
    switch (step->kind) {
    case STEP_CHILDREN: select_children(search, step, value); break;
    case STEP_SELF: add_match(search, value); break;
    case STEP_WILDCARD:
        if (json_is_container(value)) select_each(search, step, value);
        if (!json_is_container(value) && search->path->is_legacy) search->miss = JSON_BAD_PATH;
        break;
    case STEP_SLICE:
        if (type != JSON_ARRAY) search->miss = JSON_NOT_ARRAY;
        if (type == JSON_ARRAY && goes_on(search, work_for(value)))
            select_slice(search, step, value);
        break;
    case STEP_FILTER:
        if (type == JSON_ARRAY)
            select_each(search, step, value);
        else if (step->has_wildcard && type == JSON_OBJECT)
            search->fault = JSON_BAD_PATH;
        else if (!step->has_wildcard && passes(search, step->test, value))
            add_match(search, value);
        break;
    }
}

static void select_below(struct path_search *search, const struct json_step *step,
                         const struct json_value *value)
{
    if (!json_is_container(value)) return;
    struct json_cursor cursor;
    struct json_value child;
    select_at(search, step, value);
    for (json_cursor_init(&cursor, value, 0); next_child(search, &cursor, &child);)
        select_below(search, step, &child);
}

static bool names_one_child(const struct json_step *step)
{
    return step->kind == STEP_CHILDREN && step->selectors.count == 1 && !step->descends;
}

/* Applies one step of a path to each value in `from`. Unless `parents` is NULL, it collects the
 * objects that lack the step's member. */
static void take_step(struct path_search *search, const struct json_step *step,
                      struct json_values *from, struct json_values *parents)
{
    if (step->descends) values_drop(from, DROP_NESTED_TOO);
    for (size_t i = 0; i < from->count && goes_on(search, 1); i++) {
        search->miss = JSON_OK;
        if (step->descends)
            select_below(search, step, &from->items[i]);
        else
            select_at(search, step, &from->items[i]);
        if (parents != NULL && search->miss == JSON_NO_MATCH) values_add(parents, &from->items[i]);
        if (search->is_in_union && !step->descends && search->miss && search->miss != JSON_NO_MATCH)
            search->has_misfit_in_union = true;
    }
    search->is_in_union |= step->selectors.count > 1;
    if (step->descends && (step->kind == STEP_FILTER || step->selectors.count > 1))
        values_drop(&search->found, DROP_REPEATED);
}

/* Applies all steps of the path, and leaves the matches in `search->found`. */
static void take_steps(struct path_search *search, enum json_purpose purpose,
                       struct json_selection *selection)
{
    const struct json_path *path = search->path;
    const struct json_step *steps = (const void *)path->steps.data;
    size_t count = path->steps.size / sizeof(*steps);
    struct json_values from = { 0 };
    bool is_one_place = true;
    for (size_t i = 0; i < count && search->found.count > 0 && !search->fault; i++) {
        const struct json_step *step = &steps[i];
        bool may_add = purpose == JSON_TO_ADD && i + 1 == count && names_one_child(step) &&
                       path->descent_count == 0;
        struct json_values spare = from;
        from = search->found;
        search->found = (struct json_values){ spare.items, 0, spare.capacity };
        take_step(search, step, &from, may_add ? &selection->parents : NULL);
        if (may_add && selection->parents.count > 0)
            selection->name = path_text(path, search->selectors[step->selectors.first].name);
        if (is_one_place && !step->descends && step->selectors.count <= 1)
            selection->miss = search->miss;
        is_one_place &= names_one_child(step);
        if (purpose != JSON_TO_READ && (step->kind == STEP_FILTER || step->selectors.count > 1))
            values_drop(&search->found, DROP_REPEATED);
    }
    memory_free(from.items);
}

enum json_fault json_select(const struct json_document *document, const struct json_path *path,
                            enum json_purpose purpose, int64_t work_max,
                            struct json_selection *selection)
{
    struct json_value root = json_root(document);
    struct operand operand;
    operand.of = NULL;
    struct path_search search = {
        .path = path,
        .selectors = (const void *)path->selectors.data,
        .tests = (const void *)path->tests.data,
        /* A value takes at least two bytes with its comma, which bounds the number of values. */
        .found_max = JSON_EXTRA_MATCHES_MAX + root.size / 2 - selection->matches.count,
        .work = work_max,
        .operand = &operand,
    };
    selection->miss = JSON_OK;
    add_match(&search, &root);
    find_constants(&search, &root);
    take_steps(&search, purpose, selection);
    memory_free(search.constants);
    selection->has_misfit_in_union = search.has_misfit_in_union;
    selection->work = work_max - search.work;

    for (size_t i = 0; i < search.found.count; i++) selection->size += search.found.items[i].size;
    if (selection->matches.items == NULL) {
        selection->matches = search.found;
    } else {
        for (size_t i = 0; i < search.found.count; i++)
            values_add(&selection->matches, &search.found.items[i]);
        memory_free(search.found.items);
    }
    bool is_too_much = work_max != JSON_ANY_WORK && selection->size > JSON_SELECTED_SIZE_MAX;
    return is_too_much ? JSON_TOO_COSTLY : search.fault;
}

void json_selection_fini(struct json_selection *selection)
{
    memory_free(selection->matches.items);
    memory_free(selection->parents.items);
}
