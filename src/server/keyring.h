/* The keyring: the loaded TLS certificates, and their automatic reload. */
#ifndef EIR_SERVER_KEYRING_H
#define EIR_SERVER_KEYRING_H

#include "node/node.h"
#include "os/tls.h"

struct worker_queues;

/* The loaded TLS certificates, and the state of their reload. All zero means that TLS is off. */
struct keyring {
    struct tls_setup *setup;   /* owned; the TLS configuration in use, or NULL if TLS is off */
    struct certificates shown; /* what INFO shows about the loaded certificates */
    uint64_t digest;           /* a digest of the TLS files that `setup` was loaded from */
    /* Counts the changes of the TLS configuration. A reload of certificates that began before the
     * last change is discarded. */
    uint64_t generation;
    bool is_reloading;
    time_ms reloaded_ms;
    /* For each certificate, the earliest time of the next warning about its expiry. */
    time_ms warns_ms[CERTIFICATE_USE_COUNT];
};

/* Applies the TLS options, at startup or CONFIG SET. On failure, logs why and changes nothing. */
bool keyring_configure(struct keyring *keyring, const struct config *config,
                       struct node_clock clock);
/* Called periodically. Submits a reload to QUEUE_CERTIFICATES, and warns of expiring
 * certificates. */
void keyring_watch(struct keyring *keyring, const struct config *config, struct node_clock clock,
                   struct worker_queues *queues);
/* Takes the result of a job that has reloaded the TLS certificates, and frees the job. */
void keyring_reload_done(struct keyring *keyring, struct node_job *job);
void keyring_fini(struct keyring *keyring);

#endif
