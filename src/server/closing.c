/* The end of a connection: releases its socket, and whatever else the shell holds for it. */
#include "server/internal.h"

#include "base/memory.h"
#include "node/bus/heartbeat_links.h"

void handoff_destroy(struct handoff *handoff)
{
    if (handoff == NULL) return;
    lease_grant_destroy(handoff->grant);
    buffer_fini(&handoff->first);
    memory_free(handoff);
}

void connection_forget(struct server *server, struct connection *connection)
{
    if (connection->thread != 0) {
        io_order_close(server, connection);
        io_connection_gone(server, connection);
    } else if (connection->handle != LOOP_HANDLE_NONE && connection->closes_at_exit) {
        (void)loop_take_socket(server->loop, connection->handle);
    } else if (connection->handle != LOOP_HANDLE_NONE) {
        if (connection->secure != NULL) secure_shutdown(server, connection);
        loop_close(server->loop, connection->handle);
    }
    secure_destroy(connection->secure);
    handoff_destroy(connection->handoff);
    dialing_end(server, connection);
    *connection = (struct connection){ .handle = LOOP_HANDLE_NONE };
}

void connection_close_at_exit(struct server *server, connection_number number)
{
    struct connection *connection = connection_find(server, number);
    if (connection == NULL) return;
    connection->closes_at_exit = true;
    if (connection->thread != 0) io_order_close_at_exit(server, connection);
}

void connection_end(struct server *server, connection_number number)
{
    struct connection *connection = connection_find(server, number);
    if (connection == NULL) return;
    struct node_input *input = server_add_input(server, NODE_CLOSED);
    input->connection = number;
    input->cause = connection->has_said_goodbye ? CLOSE_BY_PEER : CLOSE_LOCAL;
    if (connection->kind == CONNECTION_SITE && connection->secure != NULL && !connection->is_up)
        input->bytes = bytes_text(server->encryption.site_failure);
    connection_forget(server, connection);
}

/* Closes the outgoing connections to the ports in debug-unreachable-ports. Every connection between
 * two nodes was dialled by one of them. So if both list each other's ports, nothing passes between
 * them, and neither has to distinguish a peer from a client. */
void connections_end_unreachable(struct server *server)
{
    const struct config *config = node_config(server->node);
    for (size_t i = 0; i < server->connection_capacity; i++) {
        const struct connection *connection = &server->connections[i];
        if (connection->is_ours && config_is_unreachable(config, connection->port))
            connection_end(server, connection->number);
    }
}
