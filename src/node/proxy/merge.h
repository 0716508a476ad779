/* Makes one reply of the replies to a request's parts. It is pure. */
#ifndef EIR_NODE_PROXY_MERGE_H
#define EIR_NODE_PROXY_MERGE_H

#include "node/proxy/request.h"
#include "resp/reply.h"

/* Each part's reply is one whole RESP value or empty, and at least one is not empty. Exactly one
 * value is written, whatever the replies hold. `random` chooses for MERGE_RANDOM. */
void merge_replies(const struct proxy_request *request, struct resp_writer *writer,
                   uint64_t random);

#endif
