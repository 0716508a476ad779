/* A connection that waits, plain or encrypted: connect.h's calls for tools that have --tls. */
#ifndef EIR_OS_CHANNEL_H
#define EIR_OS_CHANNEL_H

#include "os/connect.h"
#include "os/tls.h"

/* What a command line says of TLS. All zero: nothing. */
struct channel_tls {
    bool is_wanted;
    const char *name; /* SNI, or NULL */
    struct tls_options options;
    struct tls_setup *setup; /* owned, by channel_tls_prepare; NULL: connections are plain */
};

/* Reads the files, if TLS is wanted. False: `why` says what is wrong. */
bool channel_tls_prepare(struct channel_tls *tls, char *why, size_t capacity);

/* All zero but `fd` is a plain one. */
struct channel {
    int fd;                /* -1: not connected */
    struct tls_link *link; /* owned; NULL: plain */
    struct buffer plain;   /* decrypted, */
    size_t taken;          /* and so much of it handed out */
    enum err end;          /* comes behind that */
    time_ms patience_ms;   /* a peer that is silent for so long is ERR_UNREACHABLE; 0: no limit */
    char fault[100];       /* why TLS failed, also after channel_close; else empty */
};

/* The handshake, unless `tls` is NULL or has no setup. `timeout_ms` is for each answer; 0: none. */
NODISCARD enum err channel_secure(struct channel *channel, const struct channel_tls *tls,
                                  time_ms timeout_ms);
void channel_close(struct channel *channel);

/* As their namesakes in connect.h. */
NODISCARD enum err channel_send(struct channel *channel, struct bytes bytes);
NODISCARD enum err channel_send_some(struct channel *channel, struct bytes bytes, size_t *sent);
NODISCARD enum err channel_receive(struct channel *channel, char *into, size_t capacity,
                                   size_t *got);
NODISCARD enum err channel_wait(struct channel *channel, bool wants_write, time_ms timeout_ms,
                                struct connect_ready *ready);

#endif
