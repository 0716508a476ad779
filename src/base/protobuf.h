/* Reads the fields of a message in the wire format of Protocol Buffers. */
#ifndef EIR_BASE_PROTOBUF_H
#define EIR_BASE_PROTOBUF_H

#include "base/bytes.h"

struct protobuf_field {
    uint64_t number;
    uint64_t value;    /* an integer, or the bits of a float or double; otherwise 0 */
    struct bytes text; /* a string or a message, borrowed; otherwise empty */
};

/* Takes the first field off the message. After false, `rest` is empty unless it is malformed. */
bool protobuf_next(struct bytes *rest, struct protobuf_field *field);

#endif
