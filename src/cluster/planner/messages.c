/* The encoding of reports and steps.
 *
 *   report | revision 8 | release 4 | options 4 | flags 1 | has load 1 | [load] |
 *   load   | used 8 | limit 8 | unused 10 | slots | size 4 of each | [traffic] |
 *   traffic | CPU time 4 of each | the largest and the busiest: slot 2, size 1, name |
 *   step   | action 1 | revision 8 | target's revision 8 | target 40 | slots | */
#include "cluster/planner/messages.h"

#include "cluster/consensus/value.h"

#define UNUSED_SIZE 10 /* Only for 0.6: its rates of requests */

static void put_name(struct buffer *into, const struct slot_name *name)
{
    put_number(into, name->slot, 2);
    put_number(into, name->size, 1);
    buffer_append(into, bytes_of(name->text, name->size));
}

static void take_name(struct cursor *cursor, struct slot_name *name)
{
    uint16_t slot = (uint16_t)take_number(cursor, 2);
    size_t size = take_number(cursor, 1);
    const char *text = take(cursor, size);
    cursor->failed |= slot >= SLOT_COUNT || size > sizeof(name->text);
    if (!cursor->failed) *name = slot_name_of(slot, bytes_of(text, size));
}

void member_report_write(const struct member_report *report, struct buffer *into)
{
    put_number(into, report->state.revision, 8);
    put_number(into, report->state.release, 4);
    put_shape_size(into, report->state.options);
    put_number(into, report->state.flags, 1);
    put_number(into, report->has_load, 1);
    if (!report->has_load) return;
    ensure(report->sizes.size == (size_t)slot_set_count(&report->slots) * 4);
    put_number(into, report->load.used_bytes, 8);
    put_number(into, report->load.limit_bytes, 8);
    buffer_append(into, bytes_of((const char[UNUSED_SIZE]){ 0 }, UNUSED_SIZE));
    put_slots(into, &report->slots);
    buffer_append(into, report->sizes);
    if (!report->has_traffic) return;
    ensure(report->times.size == report->sizes.size);
    buffer_append(into, report->times);
    put_name(into, &report->load.largest);
    put_name(into, &report->load.busiest);
}

enum err member_report_read(struct bytes body, struct member_report *report)
{
    struct cursor cursor = { .left = body };
    *report = (struct member_report){ 0 };
    report->state.revision = take_stamp_number(&cursor);
    report->state.release = (uint32_t)take_number(&cursor, 4);
    report->state.options = take_shape_size(&cursor);
    report->state.flags = (uint8_t)take_number(&cursor, 1);
    report->has_load = take_bool(&cursor);
    if (!report->has_load) return cursor_end(&cursor);
    struct member_load *load = &report->load;
    load->used_bytes = take_number(&cursor, 8);
    load->limit_bytes = take_number(&cursor, 8);
    (void)take(&cursor, UNUSED_SIZE);
    take_slots(&cursor, &report->slots);
    size_t size = (size_t)slot_set_count(&report->slots) * 4;
    const char *sizes = take(&cursor, size);
    if (cursor.failed) return ERR_MALFORMED;
    if (MAX(load->used_bytes, load->limit_bytes) > LOAD_BYTES_MAX) return ERR_MALFORMED;
    report->sizes = bytes_of(sizes, size);
    report->has_traffic = cursor.left.size > 0;
    if (!report->has_traffic) return ERR_NONE;
    report->times = bytes_of(take(&cursor, size), size);
    take_name(&cursor, &load->largest);
    take_name(&cursor, &load->busiest);
    return cursor_end(&cursor);
}

void step_message_write(const struct step_message *step, struct buffer *into)
{
    ensure(!step_is_mark(step->action));
    put_number(into, step->action, 1);
    put_number(into, step->revision, 8);
    put_number(into, step->target_revision, 8);
    put_id(into, &step->target);
    put_slots(into, &step->slots);
}

enum err step_message_read(struct bytes body, struct step_message *step)
{
    struct cursor cursor = { .left = body };
    *step = (struct step_message){ 0 };
    uint64_t action = take_number(&cursor, 1);
    if (action >= STEP_ACTION_COUNT) return ERR_UNSUPPORTED;
    step->action = (enum step_action)action;
    step->revision = take_stamp_number(&cursor);
    step->target_revision = take_stamp_number(&cursor);
    take_id(&cursor, &step->target);
    take_slots(&cursor, &step->slots);
    if (step_is_mark(step->action)) return ERR_MALFORMED;
    if ((step->action == STEP_MOVE_SLOTS) == slot_set_is_empty(&step->slots)) return ERR_MALFORMED;
    return cursor_end(&cursor);
}
