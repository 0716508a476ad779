/* Merges the replies to a request that the proxy has sent in several parts into one reply for the
 * client. The code is pure. */
#ifndef EIR_NODE_PROXY_MERGE_H
#define EIR_NODE_PROXY_MERGE_H

#include "node/proxy/request.h"
#include "resp/reply.h"

/* Merges the replies to a request's parts, and writes exactly one RESP value, whatever they hold.
 * Each must be one whole value or empty, and at least one must not be empty. `random` chooses the
 * reply for MERGE_RANDOM. */
void merge_replies(const struct proxy_request *request, struct resp_writer *writer,
                   uint64_t random);

#endif
