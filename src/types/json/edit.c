/* Applying edits to text and to nodes. Nothing here can fail: plan.c has checked them.
 *
 * The offsets of all edits are those of the text before the first of them. */
#include "base/ensure.h"
#include "base/slabs.h"
#include "types/json/internal.h"

/* The next edit, if it begins at `last` or before. */
static struct json_edit *edit_until(const struct json_edits *edits, size_t last)
{
    return edits->next < edits->end && edits->next->offset <= last ? edits->next : NULL;
}

static struct bytes text_of(const struct json_edits *edits, const struct json_edit *edit)
{
    return edit->text_size == 0 ? BYTES_EMPTY
                                : bytes_of(edits->texts + edit->text_start, edit->text_size);
}

/* Takes the next edit, as far as it lies before `end`. A removal may go on in the next run. */
static struct json_edit edit_take(struct json_edits *edits, uint32_t end)
{
    struct json_edit edit = *edits->next;
    if (edit.offset + edit.size <= end) {
        edits->next++;
        return edit;
    }
    ensure(edit.kind == EDIT_REMOVE);
    edit.size = end - edit.offset;
    edits->next->offset += edit.size + 1;
    edits->next->size -= edit.size + 1;
    return edit;
}

/* ---- Text: one value, or the children in a run ---- */

void json_text_edit(struct bytes text, uint32_t start, struct json_edits *edits,
                    struct buffer *into)
{
    uint32_t end = start + (uint32_t)text.size;
    size_t at = 0;
    ensure(into->size == 0);
    (void)buffer_reserve(into, text.size + 64);
    while (edit_until(edits, end) != NULL) {
        struct json_edit edit = edit_take(edits, end);
        ensure(edit.offset >= start + at);
        buffer_append(into, bytes_of(text.data + at, edit.offset - start - at));
        at = edit.offset - start + edit.size;
        bool is_first = into->size == 0 || json_is_opener(into->data[into->size - 1]);
        bool is_last = at == text.size || json_is_closer(text.data[at]);
        if (edit.kind == EDIT_INSERT && is_last && !is_first) buffer_append_byte(into, ',');
        buffer_append(into, text_of(edits, &edit));
        if (edit.kind == EDIT_INSERT && !is_last) buffer_append_byte(into, ',');
        if (edit.kind == EDIT_REMOVE && !is_last) at++;
        if (edit.kind == EDIT_REMOVE && is_last && !is_first) into->size--;
    }
    buffer_append(into, bytes_from(text, at));
}

/* ---- Nodes ---- */

/* One pass over a node. Each edited run yields any number of runs. As long as that number is one,
 * they stay in their places; from the first other case on, all runs are gathered for a new tail. So
 * a pass moves each run once at most, however many it edits. */
struct pass {
    struct json_node *node;
    struct json_edits *edits;
    struct buffer text;
    struct buffer runs;
    bool has_tail;
    uint32_t tail_position;
    uint32_t next_position; /* the first run that is not in the tail yet */
};

/* The text at hand becomes runs. */
static void cut_text(struct pass *pass)
{
    const char *text = pass->text.data;
    if (pass->text.size > 0)
        json_node_cut(pass->node, text, text + pass->text.size, pass->edits->key, &pass->runs);
    buffer_clear(&pass->text);
}

static void keep_runs(struct pass *pass, const struct json_run *runs, size_t count)
{
    buffer_append(&pass->runs, bytes_of(runs, count * sizeof(*runs)));
}

static bool only_replaces(const struct json_edits *edits, uint32_t end)
{
    for (struct json_edits rest = *edits; edit_until(&rest, end) != NULL; rest.next++)
        if (rest.next->kind != EDIT_REPLACE) return false;
    return true;
}

static void edit_text_run(struct pass *pass, struct json_run run, uint32_t start)
{
    struct json_node *node = pass->node;
    bool keeps_children = only_replaces(pass->edits, start + run.text_size);
    json_text_edit(bytes_of(run.text, run.text_size), start, pass->edits, &pass->text);
    size_t size = pass->text.size;
    if (!keeps_children || size > (run.count == 1 ? BLOCK_SIZE_MAX : 2 * RUN_SIZE)) {
        json_node_drop_run(node, &run);
        cut_text(pass);
        return;
    }
    /* The usual case: neither the count nor the index changes, so the text need not be read. */
    node->runs_memory += slabs_class(size) - slabs_class(run.text_size);
    run.text = memcpy(slabs_resize(run.text, run.text_size, size), pass->text.data, size);
    run.text_size = (uint32_t)size;
    keep_runs(pass, &run, 1);
    buffer_clear(&pass->text);
}

/* False: the run goes, and the text at hand is what becomes of it. */
static bool edit_child(struct pass *pass, const struct json_run *run, uint32_t start)
{
    struct bytes name = bytes_of(run->text, run->text_size - 1);
    struct json_node *child = run->child;
    uint32_t child_start = start + (uint32_t)name.size;
    if (edit_until(pass->edits, child_start) != NULL) {
        struct json_edit edit = edit_take(pass->edits, child_start + child->size);
        if (edit.kind == EDIT_REPLACE) buffer_append(&pass->text, name);
        buffer_append(&pass->text, text_of(pass->edits, &edit));
        return false;
    }
    pass->node->runs_memory -= json_node_memory(child);
    json_node_edit(child, child_start, pass->edits);
    pass->node->runs_memory += json_node_memory(child);
    if (!json_node_is_small(child)) return true;
    buffer_append(&pass->text, name);
    json_node_print(child, 0, child->size, &pass->text);
    return false;
}

static void insert_at(struct pass *pass, uint32_t offset)
{
    struct json_edit *edit;
    while ((edit = edit_until(pass->edits, offset)) != NULL && edit->kind == EDIT_INSERT) {
        if (pass->text.size > 0) buffer_append_byte(&pass->text, ',');
        buffer_append(&pass->text, text_of(pass->edits, pass->edits->next++));
    }
    cut_text(pass);
}

static void edit_child_run(struct pass *pass, struct json_run run, uint32_t start)
{
    uint32_t end = start + json_run_size(&run);
    insert_at(pass, start);
    if (edit_child(pass, &run, start)) {
        keep_runs(pass, &run, 1);
    } else {
        json_node_drop_run(pass->node, &run);
        cut_text(pass);
    }
    insert_at(pass, end);
}

static void edit_run(struct pass *pass, uint32_t position, uint32_t start)
{
    struct json_node *node = pass->node;
    struct json_run *run = &node->runs[position];
    ensure(position < node->run_count);
    if (pass->has_tail)
        keep_runs(pass, node->runs + pass->next_position, position - pass->next_position);
    pass->next_position = position + 1;
    if (run->child != NULL)
        edit_child_run(pass, *run, start);
    else
        edit_text_run(pass, *run, start);
    if (pass->has_tail) return;
    pass->has_tail = pass->runs.size != sizeof(*run);
    pass->tail_position = position;
    if (pass->has_tail) return;
    struct json_sums sums = run->sums;
    memcpy(run, pass->runs.data, sizeof(*run));
    run->sums = sums;
    json_node_update(node, position);
    buffer_clear(&pass->runs);
}

void json_node_edit(struct json_node *node, uint32_t start, struct json_edits *edits)
{
    struct pass pass = { .node = node, .edits = edits };
    uint32_t size_before = node->size;
    for (struct json_edit *edit; (edit = edit_until(edits, start + size_before - 1)) != NULL;) {
        /* The sums already hold what the runs before this edit have grown by. */
        uint32_t origin = start + 1 - (node->size - size_before);
        struct json_place place = json_node_find_offset(node, (uint32_t)(edit->offset - origin));
        edit_run(&pass, place.position, origin + place.before.size);
    }
    if (pass.has_tail) {
        keep_runs(&pass, node->runs + pass.next_position, node->run_count - pass.next_position);
        json_node_set_tail(node, pass.tail_position, buffer_bytes(&pass.runs));
    }
    buffer_fini(&pass.text);
    buffer_fini(&pass.runs);
}
