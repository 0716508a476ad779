/* Merge patches (RFC 7396) as edits, so that a small patch costs little in a large document. */
#include "types/json/plan.h"

/* Limits the work of applying one merge patch to many values. The patch bytes compared may total
 * this much, plus four times the size of those values; a costlier merge is refused. */
#define PATCH_BYTES_ALLOWED (32 * MIB)

/* The patch of a JSON.MERGE, and a copy of it without the null members, which stand for deletions.
 * All text that is inserted into the document comes from the copy. */
struct patch {
    struct json_value whole;
    /* The merge patch without its null members. Its offset points into the edit plan's `texts`
     * buffer. */
    struct json_value stripped;
};

static bool is_object(const struct json_value *value)
{
    return json_value_type(value) == JSON_OBJECT;
}

static void strip(const struct json_value *patch, struct buffer *into)
{
    if (!is_object(patch)) {
        json_value_print(patch, into);
        return;
    }
    struct json_cursor cursor;
    struct json_value member;
    size_t count = 0;
    buffer_append_byte(into, '{');
    for (json_cursor_init(&cursor, patch, 0); json_cursor_next(&cursor, &member);) {
        if (json_value_type(&member) == JSON_NULL) continue;
        if (count++ > 0) buffer_append_byte(into, ',');
        buffer_append(into, bytes_of(member.text - member.name_size, member.name_size));
        strip(&member, into);
    }
    buffer_append_byte(into, '}');
}

struct json_span json_patch_strip(struct json_plan *plan, struct json_span patch)
{
    size_t start = plan->texts.size;
    /* Reserve space for the result first. The JSON patch is read from the buffer that the result is
     * appended to, so that buffer must not be reallocated midway. */
    (void)buffer_reserve(&plan->texts, patch.size);
    struct json_value whole = json_value_of(json_plan_text(plan, patch));
    strip(&whole, &plan->texts);
    return (struct json_span){ (uint32_t)start, (uint32_t)(plan->texts.size - start), patch.depth };
}

static void merge(struct json_plan *plan, const struct json_value *target,
                  const struct patch *patch)
{
    if (!is_object(target) || !is_object(&patch->whole)) {
        json_plan_replace(plan, target,
                          (struct json_span){ patch->stripped.offset, patch->stripped.size, 0 });
        return;
    }
    struct json_cursor whole, stripped;
    struct patch part;
    json_cursor_init(&whole, &patch->whole, 0);
    json_cursor_init(&stripped, &patch->stripped, 0);
    while (json_cursor_next(&whole, &part.whole)) {
        struct json_value member;
        bool exists = json_member(target, json_value_name(&part.whole), &member);
        if (json_value_type(&part.whole) == JSON_NULL) {
            if (exists) json_plan_remove(plan, &member, &member);
            continue;
        }
        (void)json_cursor_next(&stripped, &part.stripped);
        const struct json_value *added = &part.stripped;
        if (exists)
            merge(plan, &member, &part);
        else
            json_plan_insert(plan, target, NULL,
                             (struct json_span){ added->offset - added->name_size,
                                                 added->name_size + added->size, 0 });
    }
}

static struct patch patch_of(struct json_plan *plan, struct json_span whole,
                             struct json_span stripped)
{
    struct patch patch = { json_value_of(json_plan_text(plan, whole)),
                           json_value_of(json_plan_text(plan, stripped)) };
    patch.stripped.offset = stripped.start;
    return patch;
}

/* ---- Targets inside other targets ----
 *
 * An outer target must be merged with what the inner targets have become, which edits of the same
 * text cannot express. So it is worked out in a document of its own, and then replaced as a
 * whole. */

struct nest {
    const struct json_value *next; /* the values still to be patched, sorted by offset */
    const struct json_value *end;
    /* The edit plan that stores the merge patch. It is reused, and has no edits between uses. */
    struct json_plan plan;
    struct json_span whole, stripped;
};

static bool next_is_inside(const struct nest *nest, const struct json_value *target)
{
    return nest->next != nest->end && nest->next->offset < target->offset + target->size;
}

/* Merges the JSON.MERGE patch into the next value that the path has matched, and into the matches
 * nested in it. Appends the resulting text to `into`. */
static enum json_fault print_merged(struct nest *nest, struct buffer *into)
{
    const struct json_value *target = nest->next++;
    size_t start = into->size;
    size_t at = 0;
    while (next_is_inside(nest, target)) {
        size_t inner = nest->next->offset - target->offset;
        json_value_print_part(target, at, inner - at, into);
        at = inner + nest->next->size;
        enum json_fault fault = print_merged(nest, into);
        if (fault) return fault;
    }
    json_value_print_part(target, at, target->size - at, into);
    if (into->size - start > JSON_SIZE_MAX) return JSON_TOO_LARGE;

    struct json_document *document =
        json_document_create(bytes_from(buffer_bytes(into), start), nest->plan.key);
    struct json_value root = json_root(document);
    struct patch patch = patch_of(&nest->plan, nest->whole, nest->stripped);
    merge(&nest->plan, &root, &patch);
    enum json_fault fault = json_plan_check(&nest->plan, document);
    if (!fault) json_plan_apply(&nest->plan, &document);
    root = json_root(document);
    into->size = start;
    json_value_print(&root, into);
    json_document_destroy(document);
    return fault;
}

static bool is_affordable(const struct json_plan *plan, const struct json_value *targets,
                          size_t count, struct json_span patch)
{
    size_t allowed =
        plan->limits.allows_any_work ? JSON_SIZE_MAX : PATCH_BYTES_ALLOWED + patch.size;
    size_t end = 0;
    for (size_t i = 0; i < count; i++) {
        if (targets[i].offset < end) continue;
        end = targets[i].offset + targets[i].size;
        allowed += 4 * (size_t)targets[i].size;
    }
    return count * patch.size <= MIN(allowed, JSON_SIZE_MAX);
}

enum json_fault json_plan_merge(struct json_plan *plan, struct json_value *targets, size_t count,
                                struct json_span patch)
{
    if (count == 0) return JSON_OK;
    json_values_sort(targets, count);
    if (!is_affordable(plan, targets, count, patch)) return JSON_TOO_COSTLY;
    for (size_t i = 0; i < count; i++)
        plan->depth = MAX(plan->depth, targets[i].depth + patch.depth);
    if (plan->depth > plan->limits.depth_max) return JSON_TOO_DEEP;

    struct nest nest = { .next = targets, .end = targets + count, .whole = patch };
    nest.stripped = json_patch_strip(plan, patch);
    json_plan_init(&nest.plan, JSON_LIMITS_WIDEST, plan->key);
    enum json_fault fault = JSON_OK;
    while (!fault && nest.next != nest.end) {
        const struct json_value *target = nest.next++;
        if (!next_is_inside(&nest, target)) {
            struct patch parts = patch_of(plan, patch, nest.stripped);
            merge(plan, target, &parts);
            continue;
        }
        size_t start = plan->texts.size;
        if (nest.plan.texts.size == 0) buffer_append(&nest.plan.texts, buffer_bytes(&plan->texts));
        nest.next = target;
        fault = print_merged(&nest, &plan->texts);
        json_plan_replace(
            plan, target,
            (struct json_span){ (uint32_t)start, (uint32_t)(plan->texts.size - start), 0 });
    }
    json_plan_fini(&nest.plan);
    return fault;
}
