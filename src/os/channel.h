/* A blocking connection with optional TLS: the calls of connect.h, for tools that have --tls. */
#ifndef EIR_OS_CHANNEL_H
#define EIR_OS_CHANNEL_H

#include "os/connect.h"
#include "os/tls.h"

/* The TLS options of a command line. All zero: no TLS. */
struct channel_tls {
    bool is_wanted;
    const char *name; /* the server name to send in the TLS handshake (SNI), or NULL */
    struct tls_options options;
    struct tls_setup *setup; /* owned; TLS contexts from channel_tls_prepare; NULL: no TLS */
};

/* Loads the certificate files if TLS is wanted. On failure, returns false and fills in `why`. */
bool channel_tls_prepare(struct channel_tls *tls, char *why, size_t capacity);

/* A connection with or without TLS. If all fields but `fd` are zero, it has no TLS. */
struct channel {
    int fd;                /* the socket; -1: not connected */
    struct tls_link *link; /* owned; the connection's TLS state, or NULL without TLS */
    struct buffer plain;   /* the received bytes, after TLS decryption */
    size_t taken; /* how many of the decrypted bytes in `plain` the caller has already got */
    /* The error that ended the input; reported once the caller has read all decrypted bytes. */
    enum err end;
    time_ms patience_ms; /* idle timeout, reported as ERR_UNREACHABLE; 0: none */
    char fault[100];     /* why TLS failed, also after channel_close; else empty */
};

/* Performs the TLS handshake, unless `tls` is NULL or has no setup. `timeout_ms` applies to each
 * wait for the peer; 0 means none. */
NODISCARD enum err channel_secure(struct channel *channel, const struct channel_tls *tls,
                                  time_ms timeout_ms);
void channel_close(struct channel *channel);

/* These functions send and receive on a connection that may use TLS. They behave like the
 * corresponding socket functions in connect.h. */
NODISCARD enum err channel_send(struct channel *channel, struct bytes bytes);
NODISCARD enum err channel_send_some(struct channel *channel, struct bytes bytes, size_t *sent);
NODISCARD enum err channel_receive(struct channel *channel, char *into, size_t capacity,
                                   size_t *got);
NODISCARD enum err channel_wait(struct channel *channel, bool wants_write, time_ms timeout_ms,
                                struct connect_ready *ready);

#endif
