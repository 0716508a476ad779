/* The thread that answers heartbeats: the shell around cluster/liveness/responder.h. */
#ifndef EIR_SERVER_HEARTBEAT_RESPONDER_H
#define EIR_SERVER_HEARTBEAT_RESPONDER_H

#include "base/bytes.h"

struct answerer;
struct seat;
struct tls_link;

struct answerer *answerer_create(void);
void answerer_destroy(struct answerer *answerer); /* closes its links; NULL is allowed */
/* Adopts a socket, its TLS (NULL: plain) and its seat. `first` is sent at once. */
void answerer_adopt(struct answerer *answerer, int fd, struct tls_link *tls, struct seat *seat,
                    struct bytes first);

#endif
