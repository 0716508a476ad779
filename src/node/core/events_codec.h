/* The format of the file of events, to and from bytes. Numbers are big-endian.
 *
 *   file:    | "EIREVENT" | version 2 | record ... |
 *   record:  | size of the body 2 | CRC-32C of the body 4 | body |
 *   body:    | id 8 | time 8 | is a warning 1 | epoch 8 | last heard 8 | detected 8 | elected 8 |
 *            | first write 8 | kind | message | cause | node | other | slots | user, since 0.7 |
 *   text:    | size 2 | bytes |
 *
 * A reader ignores what follows the last text of a body, so a later version can add fields. */
#ifndef EIR_NODE_CORE_EVENTS_CODEC_H
#define EIR_NODE_CORE_EVENTS_CODEC_H

#include "base/buffer.h"
#include "base/event_record.h"

#define EVENTS_HEADER BYTES("EIREVENT\0\1")
/* The size limit of an event's record, in bytes: a header of 6, fixed fields of 57, six texts of 2
 * + 1024 each, a user of 2 + 128, and some to spare. */
#define EVENTS_RECORD_MAX 6400

void events_codec_write(const struct event_record *record, struct buffer *into);
/* Takes one record from the front of `rest`; memory_free() frees it. Returns NULL and leaves `rest`
 * unchanged if no complete and valid record begins there. */
struct event_record *events_codec_take(struct bytes *rest);

#endif
