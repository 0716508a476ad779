/* The blocking client of the tools: it connects a channel, and waits for RESP values on it. It
 * prints nothing and does not log in, because eir-cli and eir-benchmark differ in both. */
#ifndef EIR_TOOLS_COMMON_RESP_CLIENT_H
#define EIR_TOOLS_COMMON_RESP_CLIENT_H

#include "os/channel.h"
#include "resp/read.h"

/* Where and how a client connects. All pointers are borrowed. */
struct resp_endpoint {
    const char *socket_path; /* the server's Unix socket; NULL: connect to host and port */
    const char *host;
    uint16_t port;
    unsigned family; /* the IP address family: an enum connect_family */
    const struct channel_tls *tls;
    time_ms timeout_ms; /* the timeout for connecting and for the TLS handshake; 0: none */
};

/* Connects the channel and creates its reader. Call resp_client_close also after a failure. */
NODISCARD enum err resp_client_open(struct channel *channel, struct resp_reader **reader,
                                    const struct resp_endpoint *to);
void resp_client_close(struct channel *channel, struct resp_reader **reader);
/* Waits for bytes from the server, and passes them to the reader. */
NODISCARD enum err resp_client_receive(struct channel *channel, struct resp_reader *reader);
/* Waits for the next reply or push, which the caller owns. After a failure, `*value` is NULL. */
NODISCARD enum err resp_client_read(struct channel *channel, struct resp_reader *reader,
                                    struct resp_value **value);

#endif
