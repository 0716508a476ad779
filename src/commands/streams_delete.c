/* XDELEX and XACKDEL: deleting entries with regard to the groups that refer to them.
 *
 * Both are propagated as XACK and XDEL, which every replica knows. */
#include "base/memory.h"
#include "commands/rows.h"
#include "commands/streams.h"
#include <stdlib.h>

/* What XDELEX and XACKDEL reply for each entry id. */
enum outcome { OUTCOME_ABSENT = -1, OUTCOME_DELETED = 1, OUTCOME_REFERENCED = 2 };

/* The id of a stream entry that the request asks to delete. */
struct delete_target {
    struct stream_id id;
    uint32_t index; /* which of the command's arguments gave the entry id */
};

/* A stream entry that the command has removed from a consumer group's pending list. */
struct acknowledgement {
    size_t group_index;
    uint32_t index; /* which of the command's arguments gave the entry id */
};

struct deletion {
    struct group_place place; /* the stream to delete from, and for XACKDEL its consumer group */
    enum stream_reference_mode mode;
    struct stream_id_list ids;
    struct delete_target *targets; /* owned; the ids to delete */
    size_t target_count;
    int8_t *outcomes; /* owned; the deletion's result (enum outcome) for each entry id in `ids` */
    /* The pending entries that the option DELREF removes from consumer groups, as an array of
     * struct acknowledgement. */
    struct buffer other_acks;
    struct bytes *effect; /* owned; room for the arguments of an XACK or XDEL */
    uint32_t effect_count;
};

/* ---- arguments ---- */

/* A replayed command may have its mode option after the ids, or IDS twice: Redis accepts both
 * forms, and replicates them unchanged. */
static bool parse_options(struct call *call, uint32_t index, struct deletion *deletion)
{
    bool has_mode = false;
    while (index < call->argc && (deletion->ids.count == 0 || call_is_replayed(call))) {
        if (!has_mode && call_arg_is_reference_mode(call, index, &deletion->mode)) {
            has_mode = true;
            index++;
        } else if (call_arg_is(call, index, "ids") && index + 1 < call->argc) {
            if (!call_stream_id_list(call, &index, &deletion->ids)) return false;
        } else {
            break;
        }
    }
    if (index == call->argc && deletion->ids.count > 0) return true;
    reply_syntax_error(call);
    return false;
}

/* ---- effects ---- */

static void effect_begin(struct deletion *deletion, const struct stream_group *acknowledging)
{
    deletion->effect[0] = acknowledging != NULL ? BYTES("XACK") : BYTES("XDEL");
    deletion->effect[1] = deletion->place.key.bytes;
    deletion->effect_count = 2;
    if (acknowledging != NULL) deletion->effect[deletion->effect_count++] = acknowledging->name;
}

static void effect_add(struct call *call, struct deletion *deletion, uint32_t index)
{
    ensure(deletion->effect_count < deletion->ids.count + 3);
    deletion->effect[deletion->effect_count++] = call_arg(call, index);
}

static void propagate_acks(struct call *call, struct deletion *deletion, struct stream_group *group)
{
    struct group_place place = deletion->place;
    place.group = group;
    call_propagate(call, deletion->effect_count, deletion->effect);
    call_group_changed(call);
    call_drop_released_consumer(call, &place);
}

static int compare_acknowledgements(const void *left, const void *right)
{
    const struct acknowledgement *a = left, *b = right;
    if (a->group_index != b->group_index) return a->group_index < b->group_index ? -1 : 1;
    return (a->index > b->index) - (a->index < b->index);
}

/* Propagates the acknowledgements that DELREF caused, as one XACK for each consumer group. */
static void propagate_other_acks(struct call *call, struct deletion *deletion)
{
    struct acknowledgement *acks = (void *)deletion->other_acks.data;
    size_t count = deletion->other_acks.size / sizeof(*acks);
    if (count > 0) qsort(acks, count, sizeof(*acks), compare_acknowledgements);
    for (size_t i = 0; i < count;) {
        size_t group_index = acks[i].group_index;
        struct stream_group *group = stream_group_at(deletion->place.stream, group_index);
        effect_begin(deletion, group);
        for (; i < count && acks[i].group_index == group_index; i++)
            effect_add(call, deletion, acks[i].index);
        propagate_acks(call, deletion, group);
    }
}

/* ---- deleting ---- */

static int compare_targets(const void *left, const void *right)
{
    const struct delete_target *a = left, *b = right;
    int order = stream_id_compare(a->id, b->id);
    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

/* Chooses the entry ids to delete: all for XDELEX, and for XACKDEL those that were pending in the
 * group, which are acknowledged here. The ids are sorted, as stream_references requires. */
static void choose_targets(struct call *call, struct deletion *deletion)
{
    struct stream_group *group = deletion->place.group;
    effect_begin(deletion, group);
    for (uint32_t i = 0; i < deletion->ids.count; i++) {
        struct delete_target target = { call_stream_id_at(call, &deletion->ids, i),
                                        deletion->ids.first + i };
        if (group != NULL && !stream_pending_remove(group, target.id)) continue;
        deletion->targets[deletion->target_count++] = target;
        effect_add(call, deletion, target.index);
    }
    if (group != NULL && deletion->target_count > 0) propagate_acks(call, deletion, group);
    qsort(deletion->targets, deletion->target_count, sizeof(struct delete_target), compare_targets);
}

/* Deletes one stream entry if the mode allows it. `references` is NULL in the mode KEEPREF. */
static enum outcome delete_target(struct call *call, struct deletion *deletion,
                                  struct stream_references *references,
                                  const struct delete_target *target)
{
    struct acknowledgement ack = { .index = target->index };
    if (deletion->mode == STREAM_ACKED && stream_references_exist(references, target->id))
        return OUTCOME_REFERENCED;
    while (deletion->mode == STREAM_DELREF &&
           stream_references_remove_one(references, target->id, &ack.group_index))
        buffer_append(&deletion->other_acks, bytes_of(&ack, sizeof(ack)));
    bool was_there = stream_delete(deletion->place.stream, target->id);
    if (was_there) effect_add(call, deletion, target->index);
    return was_there || deletion->place.group != NULL ? OUTCOME_DELETED : OUTCOME_ABSENT;
}

static void delete_targets(struct call *call, struct deletion *deletion)
{
    struct group_place *place = &deletion->place;
    struct stream_references room;
    struct stream_references *references = deletion->mode == STREAM_KEEPREF ? NULL : &room;
    size_t length = stream_length(place->stream);
    if (references != NULL) stream_references_init(references, place->stream);
    effect_begin(deletion, NULL);
    for (size_t i = 0; i < deletion->target_count; i++) {
        const struct delete_target *target = &deletion->targets[i];
        deletion->outcomes[target->index - deletion->ids.first] =
            (int8_t)delete_target(call, deletion, references, target);
    }
    if (references != NULL) stream_references_fini(references);
    size_t count = length - stream_length(place->stream);
    if (count == 0) return;
    call_propagate(call, deletion->effect_count, deletion->effect);
    call_edited(call, &place->key, place->entry, place->stream);
    call_changed_many(call, count);
    call_notify(call, NOTIFY_STREAM, "xdel", &place->key);
}

static void delete_and_reply(struct call *call, struct deletion *deletion)
{
    size_t count = deletion->ids.count;
    deletion->targets = memory_alloc(count * sizeof(*deletion->targets));
    deletion->effect = memory_alloc((count + 3) * sizeof(*deletion->effect));
    deletion->outcomes = memory_alloc(count);
    memset(deletion->outcomes, OUTCOME_ABSENT, count);

    call_propagate_nothing(call);
    choose_targets(call, deletion);
    delete_targets(call, deletion);
    propagate_other_acks(call, deletion);
    reply_array(call, count);
    for (size_t i = 0; i < count; i++) reply_integer(call, deletion->outcomes[i]);

    buffer_fini(&deletion->other_acks);
    memory_free(deletion->outcomes);
    memory_free(deletion->effect);
    memory_free(deletion->targets);
}

static void delete_entries(struct call *call, bool has_group)
{
    struct deletion deletion = { .place.key = call_key(call, 1) };
    struct group_place *place = &deletion.place;
    call_note_redis_write(call);
    if (!call_stream_for_write(call, &place->key, &place->entry, &place->stream)) return;
    if (!parse_options(call, has_group ? 3 : 2, &deletion)) return;
    if (has_group && place->stream != NULL)
        place->group = stream_group_find(place->stream, call_arg(call, 2));
    if (place->stream == NULL || (has_group && place->group == NULL)) {
        reply_array(call, deletion.ids.count);
        for (uint32_t i = 0; i < deletion.ids.count; i++) reply_integer(call, OUTCOME_ABSENT);
        return;
    }
    if (call_check_stream_ids(call, &deletion.ids)) delete_and_reply(call, &deletion);
}

static void xackdel(struct call *call)
{
    delete_entries(call, true);
}

static void xdelex(struct call *call)
{
    delete_entries(call, false);
}

/* clang-format off */
const struct command stream_delete_commands[] = {
    { .name = "xackdel", .run = xackdel, .arity = -6, .flags = CMD_WRITE | CMD_FAST,
      .acl = ACL_STREAM, .keys = KEY_AT(1), .key_flags = KEY_RW | KEY_UPDATE | KEY_DELETE,
      .group = GROUP_STREAM,
      .args = "key group [mode(KEEPREF|DELREF|ACKED)] IDS=ids{numids:integer id...}",
      .since = "9.2.0",
      .complexity = "O(N log N) with N being the number of IDs. DELREF and ACKED also look at "
          "each consumer group.",
      .summary = "Acknowledges messages in a consumer group and deletes them from the stream.",
      .is_ours = true,
      .more = "It follows the description of Valkey 9.2." },
    { .name = "xdelex", .run = xdelex, .arity = -5, .flags = CMD_WRITE | CMD_FAST,
      .acl = ACL_STREAM, .keys = KEY_AT(1), .key_flags = KEY_RW | KEY_DELETE,
      .group = GROUP_STREAM,
      .args = "key [mode(KEEPREF|DELREF|ACKED)] IDS=ids{numids:integer id...}", .since = "9.2.0",
      .complexity = "O(N log N) with N being the number of IDs. DELREF and ACKED also look at "
          "each consumer group.",
      .summary = "Deletes messages from a stream, with regard to its consumer groups.",
      .is_ours = true,
      .more = "It follows the description of Valkey 9.2." },
    { 0 },
};
/* clang-format on */
