/* A run of consecutive, complete requests from a primary's stream. Replication parses them, since
 * it must inspect each one, and the engine executes them as a batch. */
#ifndef EIR_RESP_RUN_H
#define EIR_RESP_RUN_H

#include "resp/plain.h"

#define RUN_REQUESTS 128
#define RUN_ARGV     1024

struct request_run {
    uint32_t count;
    uint32_t argc[RUN_REQUESTS];
    size_t end[RUN_REQUESTS];    /* the offset in the input at which each parsed request ends */
    struct bytes argv[RUN_ARGV]; /* the arguments of all requests; borrowed from the input */
    int db;                      /* the database in which the requests run */
};

#endif
