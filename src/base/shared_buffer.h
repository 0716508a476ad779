/* A buffer with a reference count: filled by its creator, and only read once others hold it. */
#ifndef EIR_BASE_SHARED_BUFFER_H
#define EIR_BASE_SHARED_BUFFER_H

#include "base/buffer.h"
#include "base/output.h"

struct shared_buffer {
    struct shared shared;
    struct buffer buffer;
};

/* Creates an empty buffer with one reference. The last shared_drop frees it, on any thread. */
struct shared_buffer *shared_buffer_create(void);

#endif
