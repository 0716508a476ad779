/* How long strings and replies may become, and which bits of a string may be named. */
#ifndef EIR_COMMANDS_SIZES_H
#define EIR_COMMANDS_SIZES_H

#include "engine/call.h"
#include "engine/room.h"

/* May a string have so many bytes? Otherwise it was answered. What the primary streams was
 * permitted there. */
bool string_size_is_allowed(struct call *call, uint64_t size);
/* Whether there is memory to edit the string of `entry` (NULL: a new one) so that it has at least
 * `size` bytes. Otherwise the call was answered. */
bool string_edit_fits(struct call *call, const struct entry *entry, uint64_t size);
/* The same for a new value of `size` bytes, which takes the place of what `key` has. */
bool new_value_fits(struct call *call, const struct key *key, uint64_t size);
/* The same for a copy of `source`. */
bool copy_fits(struct call *call, const struct key *key, const struct entry *source);

/* Only for reply_fits. */
bool long_reply_fits(struct call *call, struct output_mark start);
/* For a reply of unknown size, after each part: whether the container has room for what was written
 * since `start`. Otherwise an error has replaced that. */
static inline bool reply_fits(struct call *call, struct output_mark start)
{
    return call->writer->output->size - start.size <= ROOM_OVERRUN_MAX ||
           long_reply_fits(call, start);
}

/* May a collection be drawn from so often, with repetition? Otherwise it was answered: a short
 * request could ask for a reply that no memory holds, and end the server. The rule is ours. */
bool draws_are_allowed(struct call *call, uint64_t count);
/* An argument as the place of a bit; otherwise it was answered. With a width "#3" is that of the
 * fourth field of such a width; 0: plain numbers only. */
bool bit_offset_parse(struct call *call, uint32_t index, unsigned width, uint64_t *offset);

#endif
