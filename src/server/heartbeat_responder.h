/* The thread that answers heartbeats: the shell around cluster/state/lease_grant.h. */
#ifndef EIR_SERVER_HEARTBEAT_RESPONDER_H
#define EIR_SERVER_HEARTBEAT_RESPONDER_H

#include "base/bytes.h"

struct heartbeat_responder;
struct lease_grant;
struct tls_link;

/* Starts the thread that answers heartbeats. Returns NULL if threads or descriptors run out. */
struct heartbeat_responder *heartbeat_responder_create(void);
void heartbeat_responder_destroy(
    struct heartbeat_responder *responder); /* also closes its links; `responder` may be NULL */
/* Hands a socket to the heartbeat thread, with its TLS state (NULL for plaintext) and the peer's
 * lease grant. The bytes in `first` are sent at once. */
void heartbeat_responder_adopt(struct heartbeat_responder *responder, int fd, struct tls_link *tls,
                               struct lease_grant *grant, struct bytes first);

#endif
