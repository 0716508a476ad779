/* Sockets: the system calls behind the loop, each as one small function. */
#ifndef EIR_OS_SOCKET_H
#define EIR_OS_SOCKET_H

#include "base/err.h"
#include "os/loop.h"

/* False: it is a name, and has to be looked up. */
bool socket_is_numeric(const struct socket_address *address);
/* False where the kernel has no IPv6, or has it switched off. */
bool socket_has_ip6(void);
NODISCARD enum err socket_listen(const struct socket_address *address, int backlog, int *fd);
/* Could a server listen there? With `minds_recent_use`, a port counts as taken while the kernel
 * remembers a connection of it, which is for a minute after its server has ended. */
bool socket_is_free(const struct socket_address *address, bool minds_recent_use);
/* Binds the UDP port of that number. Programs that agree on this can exclude each other from a TCP
 * port before they listen on it. The caller closes *fd. */
NODISCARD enum err socket_reserve(const struct socket_address *address, int *fd);
NODISCARD enum err socket_accept(int listener, int *fd);
/* Gives the socket a descriptor below `ceiling`. False: none is free, and *fd is as it was. */
bool socket_move_below(int *fd, size_t ceiling);
/* Starts connecting without waiting; `source` is NULL or the address to connect from. */
NODISCARD enum err socket_connect_begin(const struct socket_address *address, const char *source,
                                        int *fd);
/* After the socket became writable. */
NODISCARD enum err socket_connect_result(int fd);
void socket_names(int fd, struct socket_address *remote, struct socket_address *local);
NODISCARD enum err socket_set_nonblocking(int fd);
void socket_set_keepalive(int fd, int seconds);
/* The socket takes no more while so many bytes have not left it. */
void socket_limit_unsent(int fd, int size);
/* Closing it sends a reset, and discards what has not been sent. */
void socket_reset_at_close(int fd);
/* An idle socket breaks when the other host has answered no keepalive for `limit_ms`. Probes are
 * frequent, so it outlasts a shorter cut, and finds soon afterwards whether its peer is gone. */
void socket_probe_for(int fd, time_ms limit_ms);
/* Whether the other host has left all that was sent to it, data or probes, unanswered for
 * `limit_ms`. A peer that only reads nothing is not cut off. TCP_USER_TIMEOUT cannot tell the two
 * apart: it also ends a connection whose window stays full (tcp(7)). */
bool socket_is_cut(int fd, time_ms limit_ms);
/* The peer reads an end of file behind what has been sent. */
void socket_end_output(int fd);

/* *got is 0 when nothing is there now; ERR_CLOSED at the end of the stream. */
NODISCARD enum err socket_read(int fd, char *into, size_t capacity, size_t *got);
NODISCARD enum err socket_read_pipe(int fd, char *into, size_t capacity, size_t *got);
bool socket_is_readable(int fd);
/* Bytes that went; less than all when the socket is full or broken. */
size_t socket_send(int fd, const struct iovec *slices, size_t count);

#endif
