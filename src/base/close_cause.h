/* Why a connection closed or failed to connect. The shell reports it, and the cores act on it. */
#ifndef EIR_BASE_CLOSE_CAUSE_H
#define EIR_BASE_CLOSE_CAUSE_H

enum close_cause {
    CLOSE_BY_PEER, /* the peer closed an established connection: FIN, or a reset after its close */
    CLOSE_RESET,
    CLOSE_REFUSED,     /* ECONNREFUSED: no process listens on the port */
    CLOSE_UNREACHABLE, /* there is no route to the peer, or the attempt to connect timed out */
    CLOSE_LOCAL,       /* this node closed it: a protocol error, the send limit or a local error */
};

#endif
