/* The thread that answers heartbeats: the shell around cluster/state/lease_grant.h. */
#ifndef EIR_SERVER_HEARTBEAT_RESPONDER_H
#define EIR_SERVER_HEARTBEAT_RESPONDER_H

#include "base/bytes.h"

struct heartbeat_responder;
struct lease_grant;
struct tls_link;

/* Returns NULL if the system has no thread or no descriptors for the responder. */
struct heartbeat_responder *heartbeat_responder_create(void);
void heartbeat_responder_destroy(
    struct heartbeat_responder *responder); /* closes its links; NULL is allowed */
/* Takes over a socket, its TLS link (NULL: plaintext) and its lease grant. Sends `first` at
 * once. */
void heartbeat_responder_adopt(struct heartbeat_responder *responder, int fd, struct tls_link *tls,
                               struct lease_grant *grant, struct bytes first);

#endif
