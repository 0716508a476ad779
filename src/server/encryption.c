/* TLS work in each iteration of the event loop: collects finished jobs and runs periodic checks. */
#include "server/internal.h"

/* The interval between periodic TLS checks. It is long enough for a plaintext bus link that one
 * check has closed to reconnect before the next. */
#define WATCH_PERIOD_MS 250

void encryption_init(struct server *server)
{
    list_init(&server->encryption.handshakes);
    list_init(&server->encryption.finished);
    server->encryption.queues = worker_queues_create(server);
}

void encryption_fini(struct server *server)
{
    struct encryption *encryption = &server->encryption;
    worker_queues_destroy(encryption->queues);
    keyring_fini(&encryption->keyring);
    buffer_fini(&encryption->plain);
    buffer_fini(&encryption->tls_only_peers);
    number_list_fini(&encryption->ending);
}

bool encryption_configure(struct server *server)
{
    const struct config *config = node_config(server->node);
    server->encryption.is_used |= config_uses_tls(config);
    server->may_have_plain_bus = true;
    return keyring_configure(&server->encryption.keyring, config, server->clock);
}

void encryption_before_turn(struct server *server)
{
    struct encryption *encryption = &server->encryption;
    for (struct node_job *job; (job = worker_queues_take(encryption->queues)) != NULL;) {
        if (job->queue == QUEUE_CERTIFICATES)
            keyring_reload_done(&encryption->keyring, job);
        else
            connection_send(server, secure_handshake_done(server, job));
    }
    secure_lend(server);
}

void encryption_after_turn(struct server *server)
{
    struct encryption *encryption = &server->encryption;
    secure_take_back(encryption);
    if (server->clock.now_ms >= encryption->next_watch_ms) {
        encryption->next_watch_ms = server->clock.now_ms + WATCH_PERIOD_MS;
        keyring_watch(&encryption->keyring, node_config(server->node), server->clock,
                      encryption->queues);
        secure_end_overdue(server);
        /* Close the plaintext bus links that tls-cluster forbids, but only if certificates are
         * loaded. Without certificates, tls-cluster can only be on because of a failed CONFIG SET
         * that is being rolled back. */
        if (encryption->keyring.setup != NULL) bus_gate_end_plain(server);
    }
    for (size_t i = 0; i < encryption->ending.count; i++)
        connection_end_secure(server, encryption->ending.items[i]);
    encryption->ending.count = 0;
}
