/* Writes to streams that Redis replicates and Eir does not offer to clients: XNACK, and the
 * commands about idempotency records. */
#include "commands/rows.h"
#include "commands/streams.h"

/* ---- XNACK ---- */

/* XNACK lowers an entry's delivery count by one (SILENT), keeps it (FAIL), or sets it to the
 * maximum (FATAL). */
enum release_mode { RELEASE_SILENT, RELEASE_FAIL, RELEASE_FATAL };

struct release {
    enum release_mode mode;
    struct stream_id_list ids;
    int64_t retry_count; /* the delivery count that XNACK sets; negative: it depends on `mode` */
    bool is_forced;
};

static bool parse_mode(const struct call *call, enum release_mode *mode)
{
    static const char *const words[] = { [RELEASE_SILENT] = "silent",
                                         [RELEASE_FAIL] = "fail",
                                         [RELEASE_FATAL] = "fatal" };
    for (*mode = RELEASE_SILENT; *mode <= RELEASE_FATAL; ++*mode)
        if (call_arg_is(call, 3, words[*mode])) return true;
    return false;
}

static bool parse_release(struct call *call, struct release *release)
{
    *release = (struct release){ .retry_count = -1 };
    bool is_valid = parse_mode(call, &release->mode);
    for (uint32_t i = 4; is_valid && i < call->argc;) {
        bool has_more = i + 1 < call->argc;
        if (has_more && call_arg_is(call, i, "ids")) {
            if (!call_stream_id_list(call, &i, &release->ids)) return false;
        } else if (has_more && call_arg_is(call, i, "retrycount")) {
            if (!call_integer(call, i + 1, &release->retry_count)) return false;
            is_valid = release->retry_count >= 0;
            i += 2;
        } else {
            is_valid = release->is_forced = call_arg_is(call, i++, "force");
        }
    }
    if (is_valid && release->ids.count > 0) return call_check_stream_ids(call, &release->ids);
    reply_syntax_error(call);
    return false;
}

static uint64_t count_after_release(const struct release *release, uint64_t count)
{
    if (release->retry_count >= 0) return (uint64_t)release->retry_count;
    if (release->mode == RELEASE_FATAL) return STREAM_DELIVERIES_MAX;
    return release->mode == RELEASE_SILENT && count > 0 ? count - 1 : count;
}

static bool release_one(const struct group_place *place, const struct release *release,
                        struct stream_id id)
{
    struct stream_pending *pending = stream_pending_edit(place->group, id);
    struct stream_walk walk;
    if (pending == NULL) {
        if (!release->is_forced || !stream_find(place->stream, id, &walk)) return false;
        pending = stream_pending_put(place->group, NULL, id);
    }
    stream_pending_move(pending, stream_consumer_for_released(place->group));
    pending->delivered_ms = 0;
    pending->count = count_after_release(release, pending->count);
    return true;
}

static void xnack(struct call *call)
{
    struct group_place place = { .key = call_key(call, 1) };
    struct release release;
    call_note_redis_write(call);
    if (!parse_release(call, &release) || !call_group_for_claims(call, &place)) return;
    if (place.group == NULL) {
        reply_error(call, "NOGROUP No such key or consumer group");
        return;
    }
    int64_t count = 0;
    for (uint32_t i = 0; i < release.ids.count; i++)
        count += release_one(&place, &release, call_stream_id_at(call, &release.ids, i));
    if (count > 0) call_group_changed(call);
    reply_integer(call, count);
}

/* ---- idempotency records, which are not kept ---- */

static void xcfgset(struct call *call)
{
    call_note_redis_write(call);
    /* Ignore only XCFGSET's idempotency options. Refuse any other option, because a later Redis may
     * add some that are not safe to ignore. */
    for (uint32_t i = 2; i < call->argc; i += 2) {
        bool is_known =
            call_arg_is(call, i, "idmp-duration") || call_arg_is(call, i, "idmp-maxsize");
        if (is_known && i + 1 < call->argc) continue;
        reply_syntax_error(call);
        return;
    }
    reply_ok(call);
}

static void xidmprecord(struct call *call)
{
    call_note_idempotency_record(call);
    reply_ok(call);
}

/* clang-format off */
const struct command stream_replayed_commands[] = {
    { .name = "xcfgset", .run = xcfgset, .arity = -2, .flags = CMD_WRITE, .keys = KEY_AT(1) },
    { .name = "xidmprecord", .run = xidmprecord, .arity = 5, .flags = CMD_WRITE,
      .keys = KEY_AT(1) },
    { .name = "xnack", .run = xnack, .arity = -7, .flags = CMD_WRITE, .keys = KEY_AT(1) },
    { 0 },
};
/* clang-format on */
