/* The errors with which a primary refuses a replica's handshake. */
#ifndef EIR_REPL_REFUSAL_H
#define EIR_REPL_REFUSAL_H

#include "base/bytes.h"

/* Whether the line is the primary's error for a request that is too long before authentication. The
 * limit is ten words, which our REPLCONF capa can exceed. The primary then closes the connection,
 * so no answer to PSYNC will give the reason. */
bool refusal_ends_handshake(struct bytes line);
/* The error reply to PSYNC if primary and replica disagree on whether a database with keys is
 * pinned. The database's number is appended. */
#define REFUSAL_FOR_PINNED "NOMASTERLINK cluster-pinned-databases differs in database"
bool refusal_is_for_pinned(struct bytes line);
/* Returns advice for the operator, to be printed after `line`, the primary's error reply. It may be
 * empty. */
const char *refusal_advice(struct bytes line);

#endif
