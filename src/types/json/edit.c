/* Applies planned edits to a JSON document's text and tree nodes. Nothing here can fail: plan.c has
 * checked the edits.
 *
 * Each edit's offset refers to the text as it was before any edit. */
#include "base/ensure.h"
#include "types/json/internal.h"

/* Returns the next edit in the list if its offset in the JSON text is at most `last`; otherwise
 * NULL. */
static struct json_edit *edit_until(const struct json_edits *edits, size_t last)
{
    return edits->next < edits->end && edits->next->offset <= last ? edits->next : NULL;
}

static struct bytes text_of(const struct json_edits *edits, const struct json_edit *edit)
{
    return edit->text_size == 0 ? BYTES_EMPTY
                                : bytes_of(edits->texts + edit->text_start, edit->text_size);
}

/* Pops the next edit from the list. A removal that reaches past the text offset `end` is split
 * there, and its rest stays in the list for the next run. */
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

bool json_edits_take_append(struct json_edits *edits, uint32_t start, uint32_t text_size,
                            struct bytes *more)
{
    const struct json_edit *edit = edits->next;
    if (!json_block_is_long(text_size) || edit == edits->end) return false;
    if (edit->kind != EDIT_REPLACE || edit->size > 0 || edit->offset != start + text_size - 1)
        return false;
    *more = text_of(edits, edits->next++);
    return true;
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
        uint32_t offset = edit.offset - start;
        ensure(offset >= at);
        ensure(offset <= text.size);
        buffer_append(into, bytes_of(text.data + at, offset - at));
        at = offset + edit.size;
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

/* The state of one pass that applies edits to a JSON node, whose text is stored in pieces called
 * runs. Each step applies at least one edit, or the part of a removal that lies in one run, and
 * leaves the node valid. */
struct edit_pass {
    struct json_node *node;
    struct json_edits *edits;
    struct buffer text; /* the new JSON text of the run (chunk of a container) being edited */
};

static void replace_run(struct edit_pass *pass, uint32_t id)
{
    uint32_t next = json_tree_next(&pass->node->tree, id);
    json_node_remove(pass->node, id);
    json_node_insert(pass->node, next, buffer_bytes(&pass->text), pass->edits->key);
}

static bool only_replaces(const struct json_edits *edits, uint32_t end)
{
    for (struct json_edits rest = *edits; edit_until(&rest, end) != NULL; rest.next++)
        if (rest.next->kind != EDIT_REPLACE) return false;
    return true;
}

static void edit_text_run(struct edit_pass *pass, uint32_t id, uint32_t start)
{
    struct json_node *node = pass->node;
    const struct json_run *run = &node->tree.runs[id];
    uint32_t size = run->text_size;
    struct bytes more;
    if (json_edits_take_append(pass->edits, start, size, &more)) {
        json_block_extend(json_node_resize_run(node, id, size + more.size), size, more);
        return;
    }
    bool keeps_children = only_replaces(pass->edits, start + size);
    json_text_edit(bytes_of(run->text, size), start, pass->edits, &pass->text);
    struct bytes text = buffer_bytes(&pass->text);
    /* Usually an edit changes neither the number of a JSON container's children nor their names. In
     * that case, store the new text without scanning it for children again. */
    if (keeps_children && text.size <= (run->count == 1 ? BLOCK_SIZE_MAX : 2 * RUN_SIZE))
        json_block_fill(json_node_resize_run(node, id, text.size), text);
    else
        replace_run(pass, id);
}

static void edit_child_run(struct edit_pass *pass, uint32_t id, uint32_t start)
{
    struct json_node *node = pass->node;
    const struct json_run *run = &node->tree.runs[id];
    struct bytes name = bytes_of(run->text, run->text_size - 1);
    struct json_node *child = run->child;
    uint32_t child_start = start + (uint32_t)name.size;
    uint32_t size = json_node_size(child);
    if (edit_until(pass->edits, child_start) != NULL) {
        struct json_edit edit = edit_take(pass->edits, child_start + size);
        if (edit.kind == EDIT_REPLACE) buffer_append(&pass->text, name);
        buffer_append(&pass->text, text_of(pass->edits, &edit));
        replace_run(pass, id);
        return;
    }
    node->runs_memory -= json_node_memory(child);
    json_node_edit(child, child_start, pass->edits);
    node->runs_memory += json_node_memory(child);
    json_tree_adjust(&node->tree, id, (struct json_sums){ .size = json_node_size(child) - size });
    if (!json_node_is_small(child)) return;
    buffer_append(&pass->text, name);
    json_node_print(child, 0, json_node_size(child), &pass->text);
    replace_run(pass, id);
}

/* Applies the next edit, an insertion, as new runs of text before the run `next`. */
static void insert_before(struct edit_pass *pass, uint32_t next)
{
    const struct json_edit *edit = pass->edits->next++;
    ensure(edit->kind == EDIT_INSERT);
    json_node_insert(pass->node, next, text_of(pass->edits, edit), pass->edits->key);
}

static void edit_run(struct edit_pass *pass, uint32_t id, uint32_t start)
{
    const struct json_run *run = &pass->node->tree.runs[id];
    const struct json_edit *edit = pass->edits->next;
    uint32_t previous = run->beside[LEFT], next = run->beside[RIGHT];
    uint32_t size = json_run_size(run);
    /* A large child of a JSON container stays alone in its run (a piece of the container's text),
     * so that an insertion beside it need not copy it. */
    bool may_insert_beside = edit->kind == EDIT_INSERT && run->count == 1 && size > RUN_SIZE;
    if (may_insert_beside && edit->offset == start)
        insert_before(pass, id);
    else if (may_insert_beside && edit->offset == start + size)
        insert_before(pass, next);
    else if (run->child != NULL)
        edit_child_run(pass, id, start);
    else
        edit_text_run(pass, id, start);
    buffer_clear(&pass->text);
    json_node_join(pass->node, previous, next);
}

void json_node_edit(struct json_node *node, uint32_t start, struct json_edits *edits)
{
    struct edit_pass pass = { .node = node, .edits = edits };
    uint32_t closer = start + json_node_size(node) - 1;
    for (struct json_edit *edit; (edit = edit_until(edits, closer)) != NULL;) {
        /* An edit's offset refers to the original text, but earlier edits have changed the text
         * before it. So `origin`, the offset of the node's contents, is computed backwards from the
         * closing bracket. If the node has grown, `origin` and a run's start may wrap below
         * zero. */
        uint32_t origin = closer + 1 - json_node_sums(node).size;
        struct json_place place = json_tree_find_offset(&node->tree, edit->offset - origin);
        ensure(place.id != NO_RUN || node->tree.count == 0);
        if (place.id == NO_RUN)
            insert_before(&pass, NO_RUN);
        else
            edit_run(&pass, place.id, origin + place.before.size);
    }
    json_node_shrink(node);
    buffer_fini(&pass.text);
}
