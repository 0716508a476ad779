/* A plan of edits to a JSON document: collects the edits, sorts them, and checks them against the
 * document's limits. */
#include "types/json/plan.h"

#include "base/ensure.h"
#include "types/json/internal.h"
#include <stdlib.h>

void json_plan_init(struct json_plan *plan, struct json_limits limits, const struct hash_key *key)
{
    ensure(limits.size_max <= JSON_SIZE_MAX);
    *plan = (struct json_plan){ .limits = limits, .key = key };
}

void json_plan_fini(struct json_plan *plan)
{
    buffer_fini(&plan->edits);
    buffer_fini(&plan->texts);
}

/* ---- Texts ---- */

static struct json_span span_since(const struct json_plan *plan, size_t start, unsigned depth)
{
    ensure(plan->texts.size <= UINT32_MAX);
    return (struct json_span){ (uint32_t)start, (uint32_t)(plan->texts.size - start), depth };
}

enum json_fault json_plan_parse(struct json_plan *plan, const struct bytes *values, size_t count,
                                struct json_span *span)
{
    size_t start = plan->texts.size;
    unsigned deepest = 0;
    for (size_t i = 0; i < count; i++) {
        unsigned depth;
        if (i > 0) buffer_append_byte(&plan->texts, ',');
        enum json_fault fault = json_parse(values[i], plan->limits.depth_max, &plan->texts, &depth);
        if (fault) {
            plan->refused = &values[i];
            return fault;
        }
        if (plan->texts.size - start > JSON_SIZE_MAX) return JSON_TOO_LARGE;
        deepest = MAX(deepest, depth);
    }
    *span = span_since(plan, start, deepest);
    return JSON_OK;
}

struct json_span json_plan_keep(struct json_plan *plan, struct bytes scalar)
{
    size_t start = plan->texts.size;
    buffer_append(&plan->texts, scalar);
    return span_since(plan, start, 0);
}

struct json_span json_plan_member(struct json_plan *plan, struct bytes name, struct json_span value)
{
    size_t start = plan->texts.size;
    /* Reserve all the space first: `value` is copied from `plan->texts` into that same buffer, so a
     * reallocation during the copy would invalidate the source. */
    (void)buffer_reserve(&plan->texts, name.size + 1 + value.size);
    buffer_append(&plan->texts, name);
    buffer_append_byte(&plan->texts, ':');
    buffer_append(&plan->texts, json_plan_text(plan, value));
    return span_since(plan, start, value.depth);
}

struct bytes json_plan_text(const struct json_plan *plan, struct json_span span)
{
    return bytes_of(plan->texts.data + span.start, span.size);
}

/* ---- Edits ---- */

static void add(struct json_plan *plan, enum json_edit_kind kind, uint32_t offset, uint32_t size,
                struct json_span span)
{
    struct json_edit edit = { offset, size, span.start, span.size, kind };
    buffer_append(&plan->edits, bytes_of(&edit, sizeof(edit)));
    plan->is_checked = false;
}

void json_plan_replace(struct json_plan *plan, const struct json_value *value,
                       struct json_span span)
{
    plan->depth = MAX(plan->depth, value->depth + span.depth);
    add(plan, EDIT_REPLACE, value->offset, value->size, span);
}

void json_plan_extend(struct json_plan *plan, const struct json_value *string,
                      struct json_span span)
{
    add(plan, EDIT_REPLACE, string->offset + string->size - 1, 0,
        (struct json_span){ .start = span.start + 1, .size = span.size - 2 });
}

void json_plan_insert(struct json_plan *plan, const struct json_value *container,
                      const struct json_value *before, struct json_span children)
{
    uint32_t closer = container->offset + container->size - 1;
    plan->depth = MAX(plan->depth, container->depth + 1 + children.depth);
    add(plan, EDIT_INSERT, before != NULL ? before->offset - before->name_size : closer, 0,
        children);
}

void json_plan_remove(struct json_plan *plan, const struct json_value *first,
                      const struct json_value *last)
{
    uint32_t start = first->offset - first->name_size;
    ensure(first->depth > 0);
    add(plan, EDIT_REMOVE, start, last->offset + last->size - start, (struct json_span){ 0 });
}

/* ---- Checking and applying ---- */

struct json_edits json_plan_edits(const struct json_plan *plan)
{
    struct json_edit *first = (struct json_edit *)(void *)plan->edits.data;
    size_t count = plan->edits.size / sizeof(*first);
    return (struct json_edits){ first, count == 0 ? first : first + count, plan->texts.data,
                                plan->key };
}

/* Orders JSON edits by their offset in the document. Insertions at the same offset stay in the
 * order in which their texts were added to the plan. */
static int by_offset(const void *left, const void *right)
{
    const struct json_edit *a = left, *b = right;
    if (a->offset != b->offset) return a->offset < b->offset ? -1 : 1;
    if (a->kind != b->kind) return a->kind < b->kind ? -1 : 1;
    return (a->text_start > b->text_start) - (a->text_start < b->text_start);
}

enum json_fault json_plan_check(struct json_plan *plan, const struct json_document *document)
{
    struct json_edit *edits = json_plan_edits(plan).next;
    size_t count = plan->edits.size / sizeof(*edits);
    if (plan->depth > plan->limits.depth_max) return JSON_TOO_DEEP;
    if (count > 1) qsort(edits, count, sizeof(*edits), by_offset);

    size_t before = json_document_size(document);
    /* The document's size after the edits. It is an upper bound: a comma is counted for every
     * insertion, and none is subtracted for a removal. */
    size_t after = before;
    size_t kept = 0;
    uint32_t end = 0;
    for (size_t i = 0; i < count; i++) {
        if (edits[i].offset < end) continue;
        end = edits[i].offset + edits[i].size;
        after = after - edits[i].size + edits[i].text_size + (edits[i].kind == EDIT_INSERT);
        edits[kept++] = edits[i];
    }
    plan->edits.size = kept * sizeof(*edits);
    plan->growth = after - MIN(after, before);
    plan->is_checked = after <= MAX(before, plan->limits.size_max);
    return plan->is_checked ? JSON_OK : JSON_TOO_LARGE;
}

/* Whether an insertion here is into an empty container, and so brings no comma. */
static bool is_only_child(const struct json_value *root, uint32_t offset)
{
    struct buffer around = { 0 };
    json_value_print_part(root, offset - 1, 2, &around);
    bool is_only = json_is_opener(around.data[0]) && json_is_closer(around.data[1]);
    buffer_fini(&around);
    return is_only;
}

void json_plan_invert(const struct json_plan *plan, const struct json_document *document,
                      struct json_plan *inverse)
{
    struct json_value root = json_root(document);
    uint32_t shift = 0; /* how far earlier edits move an offset; wraps if the text shrinks */
    ensure(plan->is_checked);
    json_plan_init(inverse, JSON_LIMITS_WIDEST, plan->key);
    for (struct json_edits edits = json_plan_edits(plan); edits.next != edits.end; edits.next++) {
        const struct json_edit *edit = edits.next;
        bool inserts = edit->kind == EDIT_INSERT;
        size_t start = inverse->texts.size;
        ensure(edit->kind != EDIT_REMOVE);
        json_value_print_part(&root, edit->offset, edit->size, &inverse->texts);
        shift += inserts && !is_only_child(&root, edit->offset);
        add(inverse, inserts ? EDIT_REMOVE : EDIT_REPLACE, edit->offset + shift, edit->text_size,
            span_since(inverse, start, 0));
        shift += edit->text_size - edit->size;
    }
    inverse->is_checked = true;
}

void json_plan_apply(struct json_plan *plan, struct json_document **document)
{
    struct json_edits edits = json_plan_edits(plan);
    ensure(plan->is_checked);
    if (!json_plan_is_empty(plan)) json_document_edit(document, &edits);
    buffer_clear(&plan->edits);
}
