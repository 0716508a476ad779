/* Turns the edits of a JSON plan into simple write commands. One walk descends to the edited
 * values, and builds their paths on the way.
 *
 * A container is set as a whole if no path can name an edited child, or if that takes fewer bytes.
 * This is known only after some commands for its children have been generated. So all commands are
 * kept until the walk ends, and their values are printed only then. */
#include "types/json/effect.h"

#include "base/ensure.h"
#include "base/number.h"
#include "types/json/internal.h"
#include "types/json/path.h"

#define WRITE_OVERHEAD 64 /* the approximate bytes of a write command's name and RESP framing */
/* The edits of a JSON array or object are replicated as separate writes, unless those are larger
 * than one write of the whole container by more than this many bytes. */
#define SIZE_TOLERATED 256
/* A search steps over this many children of a JSON container; beyond that, binary search is
 * faster. */
#define STEPS_FEW 64

/* ---- Finding children by offset ---- */

struct walk {
    const struct json_value *container;
    struct json_cursor cursor;
    struct json_value child;
    size_t index; /* the current child's index in its container */
};

static uint32_t end_of(const struct json_value *value)
{
    return value->offset + value->size;
}

static void walk_init(struct walk *walk, const struct json_value *container, size_t index)
{
    *walk = (struct walk){ .container = container, .index = index };
    json_cursor_init(&walk->cursor, container, index);
    (void)json_cursor_next(&walk->cursor, &walk->child);
}

static void walk_bisect(struct walk *walk, uint32_t offset)
{
    size_t low = walk->index, high = json_count(walk->container) - 1;
    while (low < high) {
        walk_init(walk, walk->container, low + (high - low) / 2);
        if (end_of(&walk->child) > offset)
            high = walk->index;
        else
            low = walk->index + 1;
    }
    walk_init(walk, walk->container, low);
}

/* Advances through a JSON object or array to the child whose name or value contains this text
 * offset. */
static void walk_to(struct walk *walk, uint32_t offset)
{
    for (size_t steps = 0; end_of(&walk->child) <= offset; steps++) {
        if (steps == STEPS_FEW && walk->container->node != NULL) {
            walk_bisect(walk, offset);
            continue;
        }
        bool exists = json_cursor_next(&walk->cursor, &walk->child);
        ensure(exists);
        walk->index++;
    }
}

bool json_has_misread_name(const struct json_value *outer, const struct json_value *values,
                           size_t count)
{
    size_t at = 0;
    while (at < count && values[at].offset == outer->offset) at++;
    if (at == count) return false;
    struct walk walk;
    for (walk_init(&walk, outer, 0); at < count;) {
        size_t first = at;
        walk_to(&walk, values[at].offset);
        while (at < count && values[at].offset < end_of(&walk.child)) at++;
        if (walk.child.name_size > 0 && json_name_is_misread(json_value_name(&walk.child)))
            return true;
        if (json_has_misread_name(&walk.child, values + first, at - first)) return true;
    }
    return false;
}

/* ---- The writes so far ---- */

struct pending {
    const char *command;
    size_t path_start; /* where this write's JSON path begins in the buffer `paths` */
    size_t path_size;
    size_t numbers[2];
    uint32_t number_count;
    bool needs_quotes;
    /* The last argument of the JSON command to replicate, unless empty. It points into the plan of
     * edits. */
    struct bytes text;
    /* If `edits` is not empty, the last argument of this JSON command is `value` with those edits
     * applied. */
    struct json_value value;
    struct json_edits edits;
};

struct effect {
    bool is_for_module;
    size_t key_size;
    struct buffer path; /* the JSON path of the value that is being visited */
    struct buffer paths;
    struct buffer pendings;
    size_t size; /* the approximate size of the writes in the replication stream */
};

static struct bytes text_of(const struct json_edits *edits)
{
    return bytes_of(edits->texts + edits->next->text_start, edits->next->text_size);
}

/* Returns a value's size after the edits, ignoring the commas that they add or remove. */
static size_t size_after(const struct json_value *value, struct json_edits edits)
{
    size_t size = value->size;
    for (; edits.next != edits.end; edits.next++)
        size = size + edits.next->text_size - edits.next->size;
    return size;
}

static void add(struct effect *effect, struct pending pending)
{
    pending.path_start = effect->paths.size;
    pending.path_size = effect->path.size;
    buffer_append(&effect->paths, buffer_bytes(&effect->path));
    buffer_append(&effect->pendings, bytes_of(&pending, sizeof(pending)));
    effect->size += WRITE_OVERHEAD + effect->key_size + pending.path_size + pending.text.size +
                    size_after(&pending.value, pending.edits);
}

/* Extends the JSON path to a container's child. Returns false if no path may name the child. */
static bool enter(struct effect *effect, const struct json_value *container,
                  const struct json_value *child, size_t index)
{
    if (effect->path.size + child->name_size + NUMBER_TEXT_MAX > JSON_PATH_SIZE_MAX) return false;
    if (effect->is_for_module && container->depth >= JSON_PLAIN_STEPS_MAX) return false;
    if (effect->is_for_module && child->name_size > 0 &&
        !json_name_is_plain(json_value_name(child)))
        return false;
    buffer_append_byte(&effect->path, '[');
    if (child->name_size > 0)
        buffer_append(&effect->path, json_value_name(child));
    else
        buffer_append_int(&effect->path, (int64_t)index);
    buffer_append_byte(&effect->path, ']');
    return true;
}

/* ---- Edits of one container. These functions return false if it must be set as a whole. ---- */

struct level {
    struct walk walk;
    struct json_edits edits;
    /* How far the JSON writes generated so far have shifted the indexes of the current array. After
     * removals this unsigned number wraps around, and acts as a negative one. */
    size_t shift;
    /* If the writes for a JSON container exceed this total size, one write of the whole container
     * replaces them. */
    size_t size_max;
};

static bool add_insertion(struct effect *effect, struct level *level)
{
    const struct json_value *container = level->walk.container;
    struct bytes children = text_of(&level->edits);
    uint32_t offset = level->edits.next++->offset;
    bool appends = offset == end_of(container) - 1;
    struct json_cursor cursor = { .at = children.data,
                                  .end = children.data + children.size,
                                  .is_object = json_value_type(container) == JSON_OBJECT };
    size_t path_size = effect->path.size;
    ensure(appends || !cursor.is_object);
    if (!appends) walk_to(&level->walk, offset);
    for (struct json_value child; json_cursor_next(&cursor, &child); level->shift++) {
        struct pending pending = { "json.arrappend", .text = json_value_text(&child) };
        if (effect->size > level->size_max) return false;
        if (cursor.is_object) {
            if (!enter(effect, container, &child, 0)) return false;
            pending.command = "json.set";
        } else if (!appends) {
            pending.command = "json.arrinsert";
            pending.numbers[pending.number_count++] = level->walk.index + level->shift;
        }
        add(effect, pending);
        effect->path.size = path_size;
    }
    return true;
}

static bool add_removal(struct effect *effect, struct level *level)
{
    struct walk *walk = &level->walk;
    const struct json_edit *edit = level->edits.next++;
    size_t first = walk->index + level->shift;
    walk_to(walk, edit->offset + edit->size - 1);
    size_t last = walk->index + level->shift;
    if (first == last) {
        if (!enter(effect, walk->container, &walk->child, first)) return false;
        add(effect, (struct pending){ .command = "json.del" });
    } else {
        size_t end = json_count(walk->container) + level->shift - 1;
        bool is_at_one_end = (first == 0) != (last == end);
        if (walk->child.name_size > 0 || !is_at_one_end) return false;
        add(effect, (struct pending){
                        "json.arrtrim", .number_count = 2,
                        .numbers = { first == 0 ? last + 1 : 0, first == 0 ? end : first - 1 } });
    }
    level->shift -= last - first + 1;
    return true;
}

static void add_value(struct effect *effect, const struct json_value *value,
                      struct json_edits edits);

/* Turns a container's next edit, or all edits inside its next edited child, into writes. */
static bool add_next(struct effect *effect, struct level *level)
{
    struct walk *walk = &level->walk;
    struct json_edits inner = level->edits;
    const struct json_edit *edit = inner.next;
    if (edit->offset == end_of(walk->container) - 1) return add_insertion(effect, level);
    walk_to(walk, edit->offset);
    bool is_inside = edit->offset > walk->child.offset;
    if (!is_inside && edit->kind == EDIT_INSERT) return add_insertion(effect, level);
    if (!is_inside && edit->kind == EDIT_REMOVE) return add_removal(effect, level);

    while (level->edits.next != inner.end && level->edits.next->offset < end_of(&walk->child))
        level->edits.next++;
    inner.end = level->edits.next;
    if (!enter(effect, walk->container, &walk->child, walk->index + level->shift)) return false;
    add_value(effect, &walk->child, inner);
    return true;
}

static bool add_children(struct effect *effect, const struct json_value *container,
                         struct json_edits edits)
{
    const struct effect before = *effect;
    struct level level = { .edits = edits,
                           .size_max = effect->size + effect->path.size + effect->key_size +
                                       SIZE_TOLERATED + size_after(container, edits) };
    walk_init(&level.walk, container, 0);
    while (level.edits.next != edits.end) {
        bool is_added = add_next(effect, &level);
        effect->path.size = before.path.size;
        if (is_added && effect->size <= level.size_max) continue;
        effect->paths.size = before.paths.size;
        effect->pendings.size = before.pendings.size;
        effect->size = before.size;
        return false;
    }
    return true;
}

static bool add_extension(struct effect *effect, const struct json_value *string, struct bytes text)
{
    if (effect->is_for_module && (json_text_has_zero(text) || json_stored_string_has_zero(string)))
        return false;
    add(effect, (struct pending){ "json.strappend", .text = text, .needs_quotes = true });
    return true;
}

/* Adds the writes for edits that replace the value at the current path, or lie inside it. */
static void add_value(struct effect *effect, const struct json_value *value,
                      struct json_edits edits)
{
    if (edits.next->offset == value->offset)
        add(effect, (struct pending){ "json.set", .text = text_of(&edits) });
    else if (json_is_container(value) ? !add_children(effect, value, edits)
                                      : !add_extension(effect, value, text_of(&edits)))
        add(effect, (struct pending){ "json.set", .value = *value, .edits = edits });
}

/* ---- Handing the writes out ---- */

static struct bytes last_word(struct pending *pending, struct buffer *room)
{
    if (pending->needs_quotes) {
        buffer_append_byte(room, '"');
        buffer_append(room, pending->text);
        buffer_append_byte(room, '"');
    } else if (pending->edits.next != NULL) {
        struct buffer before = { 0 };
        json_value_print(&pending->value, &before);
        json_text_edit(buffer_bytes(&before), pending->value.offset, &pending->edits, room);
        buffer_fini(&before);
    }
    return room->size > 0 ? buffer_bytes(room) : pending->text;
}

static void hand_out(const struct effect *effect, struct pending *pending,
                     const struct json_effect_sink *sink)
{
    char digits[COUNT_OF(pending->numbers)][NUMBER_TEXT_MAX];
    struct buffer room = { 0 };
    struct json_write write = { .command = pending->command, .word_count = 1 };
    write.words[0] = bytes_of(effect->paths.data + pending->path_start, pending->path_size);
    for (uint32_t i = 0; i < pending->number_count; i++)
        write.words[write.word_count++] =
            bytes_of(digits[i], number_print((int64_t)pending->numbers[i], digits[i]));
    struct bytes word = last_word(pending, &room);
    ensure(word.size == 0 || write.word_count < COUNT_OF(write.words));
    if (word.size > 0) write.words[write.word_count++] = word;
    sink->take(sink->context, &write);
    buffer_fini(&room);
}

size_t json_plan_effect(const struct json_plan *plan, const struct json_document *document,
                        const struct json_effect_sink *sink)
{
    ensure(plan->is_checked);
    ensure(!json_plan_is_empty(plan));
    struct json_value root = json_root(document);
    struct effect effect = { .is_for_module = sink->is_for_module, .key_size = sink->key_size };
    buffer_append_byte(&effect.path, '$');
    add_value(&effect, &root, json_plan_edits(plan));
    for (size_t at = 0; at < effect.pendings.size; at += sizeof(struct pending))
        hand_out(&effect, (void *)(effect.pendings.data + at), sink);
    buffer_fini(&effect.path);
    buffer_fini(&effect.paths);
    buffer_fini(&effect.pendings);
    return effect.size;
}
