/* What a replica says about itself in the handshake. */
#ifndef EIR_REPL_REPLICA_WORDS_H
#define EIR_REPL_REPLICA_WORDS_H

#include "repl/replica.h"

/* Each of these functions appends one REPLCONF request. */
void replica_write_capabilities(const struct replica_options *options, struct output *output);
void replica_write_pinned(const struct replica_options *options, struct output *output);

#endif
