/* Sizes: proto-max-bulk-len and the memory that is left limit what commands build up. */
#include "commands/sizes.h"
#include "base/error_text.h"
#include "base/memory.h"
#include "base/number.h"

static uint64_t size_max(const struct call *call)
{
    enum session_kind kind = call->session->kind;
    if (kind == SESSION_PRIMARY || kind == SESSION_LOADING) return STRING_SIZE_MAX;
    uint64_t configured = (uint64_t)engine_settings(call->engine)->bulk_size_max;
    return MIN(configured, (uint64_t)STRING_SIZE_MAX);
}

bool string_size_is_allowed(struct call *call, uint64_t size)
{
    if (size <= size_max(call)) return true;
    reply_error(call, "ERR string exceeds maximum allowed size (proto-max-bulk-len)");
    return false;
}

static bool value_fits(struct call *call, uint64_t size, uint64_t kept, uint64_t replaced)
{
    if (call_is_replayed(call) || size <= engine_value_size_max(call->engine, kept, replaced))
        return true;
    reply_error(call, engine_oom_error(call->engine));
    return false;
}

bool string_edit_fits(struct call *call, const struct entry *entry, uint64_t size)
{
    uint64_t before = entry == NULL ? 0 : entry_string_size(entry);
    size = MAX(size, before);
    if (size <= ROOM_OVERRUN_MAX) return true;
    /* A string that a reply still refers to is copied first. */
    struct shared *shared = entry == NULL ? NULL : entry_string_shared(entry);
    if (shared != NULL && shared_is_shared(shared)) return value_fits(call, size, 0, before);
    return size - before <= ROOM_OVERRUN_MAX || value_fits(call, size, before, 0);
}

bool new_value_fits(struct call *call, const struct key *key, uint64_t size)
{
    if (size <= engine_value_size_max(call->engine, 0, 0)) return true;
    struct access access = { .wall_ms = call->access->wall_ms, .ignores_expiry = true };
    const struct entry *old = keyspace_peek(call->keyspace, &access, key);
    return value_fits(call, size, 0, old == NULL ? 0 : entry_memory(old, 0));
}

bool copy_fits(struct call *call, const struct key *key, const struct entry *source)
{
    if (engine_value_size_max(call->engine, 0, 0) == UINT64_MAX) return true;
    /* A string's copy has no spare capacity. A collection is measured whole, as it is copied. */
    bool is_string = entry_type(source) == VALUE_STRING;
    size_t size = is_string ? entry_string_size(source) : entry_memory(source, 0);
    return new_value_fits(call, key, size);
}

/* Long strings are sent from where they are, so a reply of those takes next to no memory. */
bool long_reply_fits(struct call *call, struct output_mark start)
{
    struct output *output = call->writer->output;
    if (output->memory <= ROOM_OVERRUN_MAX || !engine_fills_container(call->engine)) return true;
    output_rewind(output, start);
    memory_purge(); /* or the next command would count on room that is still resident */
    reply_error(call, error_reply_beyond_container);
    return false;
}

bool draws_are_allowed(struct call *call, uint64_t count)
{
    if (count <= size_max(call)) return true;
    reply_error(call, "ERR count of repeated draws exceeds maximum allowed size "
                      "(proto-max-bulk-len)");
    return false;
}

bool bit_offset_parse(struct call *call, uint32_t index, unsigned width, uint64_t *offset)
{
    struct bytes text = call_arg(call, index);
    bool is_counted = width > 0 && text.size > 0 && text.data[0] == '#';
    int64_t value;
    if (is_counted) text = bytes_from(text, 1);
    bool is_valid = number_parse(text, &value);
    if (is_valid && is_counted) is_valid = !__builtin_mul_overflow(value, (int64_t)width, &value);
    if (!is_valid || value < 0 || (uint64_t)value / 8 >= size_max(call)) {
        reply_error(call, "ERR bit offset is not an integer or out of range");
        return false;
    }
    *offset = (uint64_t)value;
    return true;
}
