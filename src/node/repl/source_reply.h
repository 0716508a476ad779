/* Parses the replies that a cluster's source sends during a cut-over. */
#ifndef EIR_NODE_REPL_SOURCE_REPLY_H
#define EIR_NODE_REPL_SOURCE_REPLY_H

#include "base/bytes.h"

enum source_reply_type {
    SOURCE_REPLY_MORE, /* the source server's reply is incomplete: more bytes are needed */
    SOURCE_REPLY_OK,
    SOURCE_REPLY_ERROR,
    SOURCE_REPLY_INFO, /* the reply to INFO replication */
    SOURCE_REPLY_INVALID,
};

struct source_reply {
    enum source_reply_type type;
    size_t size;       /* the reply's length in the input; 0 if it is incomplete or invalid */
    struct bytes text; /* borrowed from the input: the error, or the replication id in INFO */
    bool is_primary;   /* in a reply to INFO: the source is a primary */
    int64_t offset;    /* in a reply to INFO: the source's replication offset */
};

/* Parses the first reply in the bytes received from the cluster's source. */
struct source_reply source_reply_read(struct bytes input);

#endif
