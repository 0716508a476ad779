/* The thread that answers heartbeats: the shell around cluster/state/lease_grant.h. */
#ifndef EIR_SERVER_HEARTBEAT_RESPONDER_H
#define EIR_SERVER_HEARTBEAT_RESPONDER_H

#include "base/bytes.h"

struct heartbeat_responder;
struct lease_grant;
struct tls_link;

struct heartbeat_responder *heartbeat_responder_create(void);
void heartbeat_responder_destroy(
    struct heartbeat_responder *responder); /* closes its links; NULL is allowed */
/* Adopts a socket, its TLS (NULL: plain) and its seat. `first` is sent at once. */
void heartbeat_responder_adopt(struct heartbeat_responder *responder, int fd, struct tls_link *tls,
                               struct lease_grant *grant, struct bytes first);

#endif
