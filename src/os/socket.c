/* Sockets: the system calls behind the loop, each as one small function. */
#include "os/socket.h"

#include "base/ensure.h"
#include "os/owner.h"
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

union any_address {
    struct sockaddr any;
    struct sockaddr_in ip4;
    struct sockaddr_in6 ip6;
    struct sockaddr_un local;
    struct sockaddr_storage storage;
};

static socklen_t any_address_from(const struct socket_address *address, union any_address *to)
{
    memset(to, 0, sizeof(*to));
    if (address->is_unix) {
        to->local.sun_family = AF_UNIX;
        /* An abstract name begins with a zero byte. */
        size_t start = address->is_abstract ? 1 : 0;
        if (start + strlen(address->ip) >= sizeof(to->local.sun_path)) return 0;
        memcpy(to->local.sun_path + start, address->ip, strlen(address->ip) + 1);
        return sizeof(to->local);
    }
    if (inet_pton(AF_INET, address->ip, &to->ip4.sin_addr) == 1) {
        to->ip4.sin_family = AF_INET;
        to->ip4.sin_port = htons(address->port);
        return sizeof(to->ip4);
    }
    if (inet_pton(AF_INET6, address->ip, &to->ip6.sin6_addr) == 1) {
        to->ip6.sin6_family = AF_INET6;
        to->ip6.sin6_port = htons(address->port);
        return sizeof(to->ip6);
    }
    return 0;
}

bool socket_is_numeric(const struct socket_address *address)
{
    union any_address ignored;
    return any_address_from(address, &ignored) != 0;
}

static void any_address_to(const union any_address *from, struct socket_address *address)
{
    memset(address, 0, sizeof(*address));
    if (from->any.sa_family == AF_INET) {
        inet_ntop(AF_INET, &from->ip4.sin_addr, address->ip, sizeof(address->ip));
        address->port = ntohs(from->ip4.sin_port);
    } else if (from->any.sa_family == AF_INET6) {
        /* A client of a dual socket shows as IPv4, which is what it is. */
        if (IN6_IS_ADDR_V4MAPPED(&from->ip6.sin6_addr))
            inet_ntop(AF_INET, &from->ip6.sin6_addr.s6_addr[12], address->ip, sizeof(address->ip));
        else
            inet_ntop(AF_INET6, &from->ip6.sin6_addr, address->ip, sizeof(address->ip));
        address->port = ntohs(from->ip6.sin6_port);
    } else if (from->any.sa_family == AF_UNIX) {
        address->is_unix = true;
    }
}

enum err socket_set_nonblocking(int fd)
{
    int flags = fcntl(fd, F_GETFL);
    if (flags < 0 || fcntl(fd, F_SETFL, flags | O_NONBLOCK) < 0) return err_from_errno(errno);
    return ERR_NONE;
}

static enum err socket_open(const union any_address *address, int *fd)
{
    *fd = socket(address->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    return *fd < 0 ? err_from_errno(errno) : ERR_NONE;
}

static enum err fail_and_close(int fd)
{
    enum err err = err_from_errno(errno);
    close(fd);
    return err;
}

enum err socket_listen(const struct socket_address *address, int backlog, int *fd)
{
    union any_address to;
    socklen_t size = any_address_from(address, &to);
    if (size == 0) return ERR_INVALID;
    enum err err = socket_open(&to, fd);
    if (err) return err;

    int yes = 1;
    if (address->is_unix && !address->is_abstract) unlink(address->ip);
    if (!address->is_unix) setsockopt(*fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
    if (to.any.sa_family == AF_INET6) setsockopt(*fd, IPPROTO_IPV6, IPV6_V6ONLY, &yes, sizeof(yes));
    if (bind(*fd, &to.any, size) < 0) return fail_and_close(*fd);
    /* Before anybody can connect. */
    if (address->is_unix && address->permissions != 0 &&
        chmod(address->ip, address->permissions) < 0)
        return fail_and_close(*fd);
    if (address->is_unix && address->has_group)
        err = owner_change(address->ip, OWNER_UNCHANGED, address->group);
    if (err) {
        close(*fd);
        return err;
    }
    if (listen(*fd, backlog) < 0) return fail_and_close(*fd);
    return ERR_NONE;
}

static enum err bind_only(const struct socket_address *address, int type, int reuses, int *fd)
{
    union any_address to;
    socklen_t size = any_address_from(address, &to);
    ensure(size > 0 && !address->is_unix);
    *fd = socket(to.any.sa_family, type | SOCK_CLOEXEC, 0);
    if (*fd < 0) return err_from_errno(errno);
    setsockopt(*fd, SOL_SOCKET, SO_REUSEADDR, &reuses, sizeof(reuses));
    return bind(*fd, &to.any, size) < 0 ? fail_and_close(*fd) : ERR_NONE;
}

/* It does not listen: that would make a server fail which binds the port at this moment. */
bool socket_is_free(const struct socket_address *address, bool minds_recent_use)
{
    int fd;
    if (bind_only(address, SOCK_STREAM, !minds_recent_use, &fd)) return false;
    close(fd);
    return true;
}

enum err socket_reserve(const struct socket_address *address, int *fd)
{
    return bind_only(address, SOCK_DGRAM, 0, fd);
}

bool socket_has_ip6(void)
{
    struct socket_address loopback = { .ip = "::1" }; /* and any port */
    int fd;
    if (socket_listen(&loopback, 1, &fd)) return false;
    close(fd);
    return true;
}

enum err socket_accept(int listener, int *fd)
{
    *fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (*fd < 0) return errno == ENOBUFS ? ERR_NO_MEMORY : err_from_errno(errno);
    int yes = 1;
    setsockopt(*fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)); /* fails on a unix socket */
    return ERR_NONE;
}

bool socket_move_below(int *fd, size_t ceiling)
{
    if ((size_t)*fd < ceiling) return true;
    int lowest = fcntl(*fd, F_DUPFD_CLOEXEC, 0);
    if (lowest < 0) return false;
    bool fits = (size_t)lowest < ceiling;
    close(fits ? *fd : lowest);
    if (fits) *fd = lowest;
    return fits;
}

enum err socket_connect_begin(const struct socket_address *address, const char *source, int *fd)
{
    union any_address to;
    union any_address from;
    socklen_t size = any_address_from(address, &to);
    if (size == 0) return ERR_INVALID;
    enum err err = socket_open(&to, fd);
    if (err) return err;

    int yes = 1;
    setsockopt(*fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
    /* It is asked twice, which takes three seconds, and not for two minutes. */
    if (address->is_one_of_many) setsockopt(*fd, IPPROTO_TCP, TCP_SYNCNT, &yes, sizeof(yes));
    if (source != NULL) {
        struct socket_address source_address = { .port = 0 };
        snprintf(source_address.ip, sizeof(source_address.ip), "%s", source);
        socklen_t source_size = any_address_from(&source_address, &from);
        if (source_size == 0 || bind(*fd, &from.any, source_size) < 0) return fail_and_close(*fd);
    }
    if (connect(*fd, &to.any, size) < 0 && errno != EINPROGRESS) return fail_and_close(*fd);
    return ERR_NONE;
}

enum err socket_connect_result(int fd)
{
    int error = 0;
    socklen_t size = sizeof(error);
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) < 0) return err_from_errno(errno);
    return error ? err_from_errno(error) : ERR_NONE;
}

void socket_names(int fd, struct socket_address *remote, struct socket_address *local)
{
    /* One that is gone already has no name; it must not pass for a local one. */
    union any_address name;
    socklen_t size = sizeof(name);
    if (getpeername(fd, &name.any, &size) < 0) name.any.sa_family = AF_UNSPEC;
    any_address_to(&name, remote);
    size = sizeof(name);
    if (getsockname(fd, &name.any, &size) < 0) name.any.sa_family = AF_UNSPEC;
    any_address_to(&name, local);
}

static void set_keepalive(int fd, int seconds, int interval, int probes)
{
    int yes = seconds > 0;
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &yes, sizeof(yes));
    if (!yes) return;
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof(seconds));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof(interval));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
}

void socket_set_keepalive(int fd, int seconds)
{
    set_keepalive(fd, seconds, MAX(seconds / 3, 1), 3);
}

void socket_probe_for(int fd, time_ms limit_ms)
{
    ensure(limit_ms >= 1000);
    /* Linux takes at most 127 probes, at most 32767 s apart. */
    const int probes_max = 120;
    int limit_s = (int)MIN(limit_ms / 1000, (time_ms)probes_max * INT16_MAX);
    int period_s = (limit_s + probes_max - 1) / probes_max;
    set_keepalive(fd, period_s, period_s, limit_s / period_s);
}

bool socket_is_cut(int fd, time_ms limit_ms)
{
    struct tcp_info info = { 0 };
    socklen_t size = sizeof(info);
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) < 0) return false;
    /* The time alone says nothing: the probes of a full window come up to two minutes apart. And a
     * single packet may be lost, or still on its way. An answer resets both counters. */
    bool is_unanswered = info.tcpi_retransmits >= 2 || info.tcpi_probes >= 2;
    return is_unanswered && info.tcpi_last_ack_recv >= limit_ms;
}

void socket_limit_unsent(int fd, int size)
{
    setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &size, sizeof(size));
}

static enum err read_result(ssize_t got, size_t *count)
{
    *count = got > 0 ? (size_t)got : 0;
    if (got > 0) return ERR_NONE;
    if (got == 0) return ERR_CLOSED;
    if (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR) return ERR_NONE;
    return err_from_errno(errno);
}

enum err socket_read(int fd, char *into, size_t capacity, size_t *got)
{
    return read_result(recv(fd, into, capacity, 0), got);
}

enum err socket_read_pipe(int fd, char *into, size_t capacity, size_t *got)
{
    return read_result(read(fd, into, capacity), got);
}

bool socket_is_readable(int fd)
{
    struct pollfd watched = { .fd = fd, .events = POLLIN };
    return poll(&watched, 1, 0) != 0; /* if interrupted, the caller must try a read */
}

void socket_reset_at_close(int fd)
{
    struct linger linger = { .l_onoff = 1, .l_linger = 0 };
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
}

void socket_end_output(int fd)
{
    (void)shutdown(fd, SHUT_WR); /* if it is broken, reading will tell */
}

size_t socket_send(int fd, const struct iovec *slices, size_t count)
{
    /* The usual reply is one piece, for which the kernel has less to copy and check. */
    if (count == 1) {
        ssize_t sent = send(fd, slices[0].iov_base, slices[0].iov_len, MSG_NOSIGNAL);
        return sent > 0 ? (size_t)sent : 0;
    }
    struct msghdr message = { .msg_iov = (struct iovec *)slices, .msg_iovlen = count };
    ssize_t sent = sendmsg(fd, &message, MSG_NOSIGNAL);
    return sent > 0 ? (size_t)sent : 0;
}
