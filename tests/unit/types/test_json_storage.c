/* Tests how JSON documents are stored. Random edits are compared with the same edits of a plain
 * text, and the cost of edits is checked. */
#include "base/memory.h"
#include "base/prng.h"
#include "base/slabs.h"
#include "types/json/internal.h"
#include "types/json/plan.h"
#include "types/vacate.h"
#include "types/value_kind.h"

static const struct hash_key key = { { 1, 2 } };
static struct prng prng;
static struct json_document *document;
static struct json_plan plan;
static struct buffer text;
static unsigned name_count;

static void set_up(void)
{
    json_plan_init(&plan, JSON_LIMITS_WIDEST, &key);
    name_count = 0;
}

static void tear_down(void)
{
    json_document_destroy(document);
    document = NULL;
    json_plan_fini(&plan);
    buffer_fini(&text);
    ck_assert_uint_eq(json_totals_read().memory, 0);
}

TEST_FIXTURE(set_up, tear_down);

/* create() and keep() take their JSON from `text`, and clear it. */
static void create(void)
{
    if (document != NULL) json_document_destroy(document);
    document = json_document_create(buffer_bytes(&text), &key);
    buffer_clear(&text);
}

static struct json_span keep(void)
{
    struct json_span span = json_plan_keep(&plan, buffer_bytes(&text));
    buffer_clear(&text);
    return span;
}

static void apply(void)
{
    ensure(json_plan_check(&plan, document) == JSON_OK);
    json_plan_apply(&plan, &document);
    buffer_clear(&plan.texts);
}

static void write_string(struct buffer *into, size_t length)
{
    buffer_append_byte(into, '"');
    memset(buffer_reserve(into, length), 'x', length);
    into->size += length;
    buffer_append_byte(into, '"');
}

static void write_name(struct buffer *into, bool is_object)
{
    if (is_object) buffer_printf(into, "\"\\t%u\":", name_count++);
}

static void write_comma(struct buffer *into)
{
    if (!json_is_opener(into->data[into->size - 1])) buffer_append_byte(into, ',');
}

static void create_strings(bool is_object, size_t count, size_t length)
{
    buffer_append_byte(&text, is_object ? '{' : '[');
    for (size_t i = 0; i < count; i++) {
        write_comma(&text);
        write_name(&text, is_object);
        write_string(&text, length);
    }
    buffer_append_byte(&text, is_object ? '}' : ']');
    create();
}

static struct json_value child_at(size_t index)
{
    struct json_value root = json_root(document), child;
    ensure(json_element(&root, index, &child));
    return child;
}

/* ---- Invariants ---- */

/* Checks a subtree of runs (pieces of JSON text). Returns the runs' total size, and the number of
 * JSON elements in them. On entry, `*last` is the run before the subtree; on return, it is the
 * subtree's last run. */
static struct json_sums check_subtree(const struct json_run *runs, uint32_t parent,
                                      enum json_side side, uint32_t *last)
{
    uint32_t id = runs[parent].below[side];
    if (id == NO_RUN) return (struct json_sums){ 0 };
    const struct json_run *run = &runs[id];
    int left = runs[run->below[LEFT]].height, right = runs[run->below[RIGHT]].height;
    ensure(run->parent == parent);
    ensure(run->height == 1 + MAX(left, right) && run->height <= 2 + MIN(left, right));
    struct json_sums sums = check_subtree(runs, id, LEFT, last);
    ensure(run->sums.size == sums.size + json_run_size(run) + 1);
    ensure(run->sums.count == sums.count + run->count);
    ensure(run->beside[LEFT] == *last && runs[*last].beside[RIGHT] == id);
    ensure(*last == NO_RUN || json_run_size(&runs[*last]) + 1 + json_run_size(run) > RUN_SIZE);
    ensure(run->count == 1 || json_run_size(run) <= 2 * RUN_SIZE);
    *last = id;
    sums = check_subtree(runs, id, RIGHT, last);
    return (struct json_sums){ run->sums.size + sums.size, run->sums.count + sums.count };
}

static void check_node(const struct json_node *node)
{
    const struct json_tree *tree = &node->tree;
    uint32_t last = NO_RUN, count = 0;
    size_t memory = 0;
    ensure(check_subtree(tree->runs, NO_RUN, LEFT, &last).size == json_node_sums(node).size);
    ensure(tree->runs[NO_RUN].beside[LEFT] == last);
    for (uint32_t id = NO_RUN; (id = json_tree_next(tree, id)) != NO_RUN; count++) {
        memory += slabs_class(json_block_size(0, tree->runs[id].text_size));
        if (tree->runs[id].child != NULL) memory += json_node_memory(tree->runs[id].child);
    }
    ensure(memory == node->runs_memory);
    ensure(count == tree->count && tree->capacity < 2 * count + 16);
}

static void check_value(const struct json_value *value, const char *whole)
{
    ensure(memcmp(whole + value->offset, value->text, value->node ? 1 : value->size) == 0);
    ensure((value->node != NULL) == (json_is_container(value) && value->size > BLOCK_SIZE_MAX));
    if (json_value_type(value) == JSON_STRING) {
        json_string_decode(json_value_text(value), &text);
        ensure(json_stored_string_length(value) == text.size);
        ensure(json_stored_string_has_zero(value) == (bytes_index_of(buffer_bytes(&text), 0) >= 0));
        buffer_clear(&text);
    }
    if (value->node == NULL) return;
    check_node(value->node);
    struct json_cursor cursor;
    struct json_value child, found;
    size_t index = 0;
    for (json_cursor_init(&cursor, value, 0); json_cursor_next(&cursor, &child); index++) {
        ensure(child.name_size > 0 ? json_member(value, json_value_name(&child), &found)
                                   : json_element(value, index, &found));
        ensure(found.offset == child.offset);
        check_value(&child, whole);
    }
    ensure(index == json_count(value));
}

/* Reads the text in pieces, as a snapshot does, with steps of compaction between them. */
static void check_document(struct bytes expected, size_t piece_size)
{
    struct json_value root = json_root(document);
    for (size_t at = 0; at < root.size; at += piece_size) {
        struct vacate slice = { .cursor.left = { at + 2 } };
        document = json_kind.vacate(document, &slice);
        root = json_root(document);
        json_value_print_part(&root, at, MIN(piece_size, root.size - at), &text);
    }
    ensure(bytes_equal(buffer_bytes(&text), expected));
    buffer_clear(&text);
    check_value(&root, expected.data);
    ensure(json_totals_read().memory == json_kind.memory(document, 0));
}

/* ---- Random edits ---- */

static void write_random_string(struct buffer *into, size_t length_max)
{
    static const char *const ends[] = { "\"", "\\\\\"", "\\\"],\\u0001\"", "\\\\u[\"",
                                        "\\u0000\"" };
    write_string(into, prng_below(&prng, length_max + 1));
    into->size--;
    buffer_append_text(into, ends[prng_below(&prng, COUNT_OF(ends))]);
}

static size_t random_size(void)
{
    static const size_t sizes[] = { 0, 0, 10, 10, 100, 100, 500, 1500, 9000 };
    return sizes[prng_below(&prng, COUNT_OF(sizes))];
}

static void write_random(struct buffer *into, size_t size)
{
    if (size == 0) {
        buffer_append_byte(into, '7');
    } else if (size < 10000 && prng_chance(&prng, 1, 2)) {
        write_random_string(into, size);
    } else {
        bool is_object = prng_chance(&prng, 1, 2);
        size_t end = into->size + prng_below(&prng, size);
        buffer_append_byte(into, is_object ? '{' : '[');
        while (into->size < end) {
            write_comma(into);
            write_name(into, is_object);
            write_random(into, random_size() % (size + 1));
        }
        buffer_append_byte(into, is_object ? '}' : ']');
    }
}

/* One round of random JSON edits: the probability of each kind of edit, in thousandths, and the
 * text that the document must have afterwards. */
struct round {
    unsigned inserts, removals, changes;
    struct buffer expected;
};

static void plan_insertions(struct round *round, const struct json_value *container,
                            const struct json_value *before)
{
    while (prng_chance(&prng, round->inserts * (before == NULL ? 4 : 1), 1000)) {
        write_name(&text, json_value_type(container) == JSON_OBJECT);
        write_random(&text, random_size());
        write_comma(&round->expected);
        buffer_append(&round->expected, buffer_bytes(&text));
        json_plan_insert(&plan, container, before, keep());
    }
}

/* Plans random edits of `value`, and appends the expected result. `value` refers to plain JSON
 * text, so the expected result does not depend on how large containers are stored. */
static void plan_random(struct round *round, const struct json_value *value)
{
    struct buffer *expected = &round->expected;
    if (value->depth > 0 && prng_chance(&prng, round->changes, 4000)) {
        write_random(&text, random_size());
        buffer_append(expected, buffer_bytes(&text));
        json_plan_replace(&plan, value, keep());
        return;
    }
    buffer_append(expected, bytes_of(value->text, json_is_container(value) ? 1 : value->size));
    while (json_value_type(value) == JSON_STRING && prng_chance(&prng, round->changes, 1000)) {
        write_random_string(&text, random_size());
        expected->size--;
        buffer_append(expected, bytes_from(buffer_bytes(&text), 1));
        json_plan_extend(&plan, value, keep());
    }
    if (!json_is_container(value)) return;
    struct json_cursor cursor;
    struct json_value child;
    for (json_cursor_init(&cursor, value, 0); json_cursor_next(&cursor, &child);) {
        plan_insertions(round, value, &child);
        if (prng_chance(&prng, round->removals, 1000)) {
            struct json_value last = child;
            while (prng_chance(&prng, 2, 3) && json_cursor_next(&cursor, &last)) continue;
            json_plan_remove(&plan, &child, &last);
            continue;
        }
        write_comma(expected);
        buffer_append(expected, bytes_of(child.text - child.name_size, child.name_size));
        plan_random(round, &child);
    }
    plan_insertions(round, value, NULL);
    buffer_append_byte(expected, value->text[value->size - 1]);
}

#ifndef SEED_COUNT
#define SEED_COUNT 16
#endif

TEST_LOOP(random_edits_agree_with_a_plain_text, 0, SEED_COUNT)
{
    static const unsigned chances[] = { 0, 5, 20, 150 };
    struct buffer model = { 0 };
    prng_init(&prng, (uint64_t)_i);
    (_i % 8 == 0 ? write_random_string : write_random)(&model, _i % 4 == 0 ? 6000 : 200000);
    document = json_document_create(buffer_bytes(&model), &key);
    for (int i = 0; i < 60; i++) {
        struct round round = { 0 };
        round.inserts = model.size > 100000 ? 1 : chances[prng_below(&prng, 4)];
        round.changes = model.size > 100000 ? 1 : chances[prng_below(&prng, 4)];
        round.removals = prng_chance(&prng, 1, 30) ? 900 : chances[prng_below(&prng, 4)] / 2;
        struct json_value root = json_value_of(buffer_bytes(&model));
        plan_random(&round, &root);
        apply();
        buffer_fini(&model);
        model = round.expected;
        if (i % 7 == 0) {
            struct json_document *original = document;
            document = json_kind.copy(original);
            json_document_destroy(original);
        }
        check_document(buffer_bytes(&model), 500 + prng_below(&prng, 20000));
    }
    buffer_fini(&model);
}

/* ---- Cost ---- */

/* Applies the planned JSON edits and returns their cost: the number of allocations, plus the number
 * of changed runs (pieces of text) in the document's root. */
static size_t apply_counted(void)
{
    const struct json_tree *tree = &json_root(document).node->tree;
    size_t count = tree->count, size = sizeof(struct json_run);
    char *before = memcpy(memory_alloc(count * size), tree->runs, count * size);
    uint64_t allocations = memory_allocation_count();
    apply();
    size_t work = memory_allocation_count() - allocations;
    for (size_t id = 0; id < MIN(count, tree->count); id++)
        work += memcmp(before + id * size, (const char *)&tree->runs[id], size) != 0;
    memory_free(before);
    return work;
}

/* Uses a JSON container as a queue, and returns the work that the edits took. Children are inserted
 * at `in` and removed at `out`: 0 is the front, 1 the middle and 2 the back. */
static size_t queue_work(bool is_object, size_t count, size_t length, size_t in, size_t out)
{
    size_t work = 0;
    create_strings(is_object, count, length);
    for (int i = 0; i < 150; i++) {
        struct json_value root = json_root(document), child = child_at((count - 1) * in / 2);
        write_name(&text, is_object);
        write_string(&text, length);
        json_plan_insert(&plan, &root, in == 2 ? NULL : &child, keep());
        work += apply_counted();
        child = child_at(count * out / 2);
        json_plan_remove(&plan, &child, &child);
        work += apply_counted();
    }
    check_node(json_root(document).node);
    return work;
}

TEST_LOOP(a_queue_costs_about_the_same_at_ten_times_the_size, 0, 2 * 2 * 3 * 3)
{
    size_t length = _i / 2 % 2 ? 1100 : 50, count = 150000 / length;
    size_t in = (size_t)_i / 4 % 3, out = (size_t)_i / 12;
    size_t small = queue_work(_i % 2, count, length, in, out);
    ck_assert_uint_lt(queue_work(_i % 2, 10 * count, length, in, out), 2 * small);
}

/* Plants an escape in the middle of a stored string. Code that reads the whole string afterwards
 * gives itself away by a length that is one too small. */
static void plant_escape(struct json_value string)
{
    char *middle = (char *)(uintptr_t)string.text + string.size / 2;
    middle[0] = middle[1] = '\\';
}

TEST_LOOP(appending_does_not_read_a_long_string_and_seldom_moves_it, 0, 3)
{
    bool is_root = _i == 2;
    size_t length = 200000, moved = 0;
    if (is_root) {
        write_string(&text, length);
        create();
    } else {
        create_strings(_i == 1, 3, length);
    }
    struct json_value string = is_root ? json_root(document) : child_at(1);
    plant_escape(string);
    while (length < 400000) {
        uintptr_t before = (uintptr_t)string.text;
        buffer_printf(&text, "\"%098d\\n\\u0001\"", 0);
        json_plan_extend(&plan, &string, keep());
        apply();
        length += 100;
        string = is_root ? json_root(document) : child_at(1);
        moved += (uintptr_t)string.text != before;
        ensure(json_stored_string_length(&string) == length);
    }
    ck_assert_uint_le(moved, 20);
}

TEST(a_long_string_is_not_searched_for_a_zero_byte)
{
    create_strings(false, 1, 100000);
    struct json_value string = child_at(0);
    struct bytes zero = BYTES("\\u0000");
    memcpy((char *)(uintptr_t)string.text + string.size / 2, zero.data, zero.size);
    ck_assert(!json_stored_string_has_zero(&string));
}

TEST(inserting_beside_a_long_string_does_not_read_it)
{
    create_strings(false, 1, 100000);
    struct json_value root = json_root(document), string = child_at(0);
    plant_escape(string);
    json_plan_insert(&plan, &root, &string, json_plan_keep(&plan, BYTES("1")));
    json_plan_insert(&plan, &root, NULL, json_plan_keep(&plan, BYTES("2")));
    apply();
    string = child_at(1);
    ck_assert_uint_eq(json_stored_string_length(&string), 100000);
}

TEST_LOOP(a_shrunk_document_takes_little_more_than_a_new_one, 0, 8)
{
    bool is_object = _i & 1, replaces = _i & 2, is_one_plan = _i & 4;
    size_t count = replaces ? 3000 : 10000;
    create_strings(is_object, count, replaces ? 1000 : 30);
    for (size_t i = count; i-- > 0;) {
        struct json_value child = child_at(i);
        if (replaces) json_plan_replace(&plan, &child, json_plan_keep(&plan, BYTES("0")));
        if (!replaces && i % 30 != 0) json_plan_remove(&plan, &child, &child);
        if (!is_one_plan || i == 0) apply();
    }
    struct json_value root = json_root(document);
    size_t shrunk = json_kind.memory(document, 0);
    check_node(root.node);
    json_value_print(&root, &text);
    create();
    ck_assert_uint_le(shrunk, json_kind.memory(document, 0) * 3 / 2);
}
