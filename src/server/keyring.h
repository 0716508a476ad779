/* The certificates in force, and their renewal. */
#ifndef EIR_SERVER_KEYRING_H
#define EIR_SERVER_KEYRING_H

#include "node/node.h"
#include "os/tls.h"

struct worker_queues;

/* All zero: TLS is off. */
struct keyring {
    struct tls_setup *setup;   /* owned; NULL: TLS is off */
    struct certificates shown; /* the node reads it for INFO */
    uint64_t digest;           /* of the files that the setup was made from */
    uint64_t generation;       /* counts configurations: a look at an older one is void */
    bool is_looking;
    time_ms looked_ms;
    time_ms warns_ms[CERTIFICATE_USE_COUNT]; /* not before */
};

/* At the start and for CONFIG SET. False: logged, and what was in force stays. */
bool keyring_configure(struct keyring *keyring, const struct config *config,
                       struct node_clock clock);
/* Now and then: has the files looked at on QUEUE_CERTIFICATES, and warns of what ends soon. */
void keyring_watch(struct keyring *keyring, const struct config *config, struct node_clock clock,
                   struct worker_queues *queues);
/* Such a job is back; it is adopted. */
void keyring_looked(struct keyring *keyring, struct node_job *job);
void keyring_fini(struct keyring *keyring);

#endif
