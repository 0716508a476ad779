/* The interface of the loop; which back end runs is decided here, and known only below. */
#include "os/loop.h"

#include "base/memory.h"
#include "os/loop_internal.h"
#include "os/socket.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

/* NULL: there are no descriptors for it. */
static struct loop *create(enum loop_size size)
{
    int epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    if (epoll_fd < 0) return NULL;
    int wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (wake_fd < 0) {
        close(epoll_fd);
        return NULL;
    }
    struct loop *loop = memory_alloc_zero(sizeof(*loop));
    loop->size = size;
    loop->first_free = LOOP_HANDLE_NONE;
    loop->first_closed = LOOP_HANDLE_NONE;
    loop->epoll_fd = epoll_fd;
    loop->wake_fd = wake_fd;
    loop->accepts_max = size == LOOP_SMALL ? 1 : ACCEPTS_A_TURN;
    snprintf(loop->why_epoll, sizeof(loop->why_epoll), "as configured");
    loop_read_init(loop);
    return loop;
}

void loop_enter(struct loop *loop)
{
    if (loop->wants_uring)
        loop->uring = uring_create(loop, loop->why_epoll, sizeof(loop->why_epoll));
    loop_handle wake = place_take(loop, loop->wake_fd, PLACE_WAKE, 0);
    if (loop->uring == NULL)
        place_watch(loop, wake, EPOLLIN);
    else
        loop->why_epoll[0] = 0;
}

struct loop *loop_create(enum loop_choice choice)
{
    struct loop *loop = loop_try_create(choice);
    ensure(loop != NULL);
    return loop;
}

struct loop *loop_try_create(enum loop_choice choice)
{
    struct loop *loop = create(LOOP_FOR_SERVER);
    if (loop == NULL) return NULL;
    loop->wants_uring =
        choice != LOOP_EPOLL && uring_is_allowed(loop->why_epoll, sizeof(loop->why_epoll));
    loop_enter(loop);
    return loop;
}

struct loop *loop_create_small(void)
{
    struct loop *loop = create(LOOP_SMALL);
    if (loop != NULL) loop_enter(loop);
    return loop;
}

struct loop *loop_create_beside(const struct loop *main_loop)
{
    struct loop *loop = create(LOOP_FOR_THREAD);
    if (loop != NULL) loop->wants_uring = main_loop->uring != NULL;
    return loop;
}

void loop_leave(struct loop *loop)
{
    if (loop->uring != NULL) uring_destroy(loop->uring);
    loop->uring = NULL;
}

void loop_destroy(struct loop *loop)
{
    loop_leave(loop);
    if (loop->place_count == 0) close(loop->wake_fd); /* its thread did not start */
    for (loop_handle handle = 0; handle < loop->place_count; handle++)
        if (loop->places[handle].kind != PLACE_FREE) place_free(loop, handle);
    close(loop->epoll_fd);
    memory_free(loop->places);
    number_list_fini(&loop->paused);
    loop_read_fini(loop);
    memory_free(loop);
}

const char *loop_backend_name(const struct loop *loop)
{
    return loop->uring != NULL ? "io_uring" : "epoll";
}

const char *loop_why_epoll(const struct loop *loop)
{
    return loop->why_epoll;
}

enum err loop_listen(struct loop *loop, const struct socket_address *address, int backlog,
                     uint64_t tag, loop_handle *handle)
{
    int fd;
    enum err err = socket_listen(address, backlog, &fd);
    if (err) return err;
    *handle = place_take(loop, fd, PLACE_LISTENER, tag);
    place_watch(loop, *handle, EPOLLIN);
    return ERR_NONE;
}

void loop_reserve(struct loop *loop, size_t from_ordinary, size_t from_preferred)
{
    loop->reserved[false] = from_ordinary;
    loop->reserved[true] = from_preferred;
}

enum err loop_take_shortage(struct loop *loop)
{
    if (atomic_load_explicit(&loop->shortage, memory_order_relaxed) == ERR_NONE) return ERR_NONE;
    return atomic_exchange(&loop->shortage, ERR_NONE);
}

bool loop_has_descriptor_below(const struct loop *loop, size_t ceiling)
{
    int lowest = fcntl(loop->wake_fd, F_DUPFD_CLOEXEC, 0);
    if (lowest >= 0) close(lowest);
    return lowest >= 0 && (size_t)lowest < ceiling;
}

enum err loop_connect(struct loop *loop, const struct socket_address *address, const char *source,
                      uint64_t tag, loop_handle *handle)
{
    int fd;
    enum err err = socket_connect_begin(address, source, &fd);
    if (err) return err;
    *handle = place_take(loop, fd, PLACE_CONNECTING, tag);
    place_watch(loop, *handle, EPOLLOUT);
    return ERR_NONE;
}

enum err loop_adopt(struct loop *loop, int fd, uint64_t tag, loop_handle *handle)
{
    enum err err = socket_set_nonblocking(fd);
    if (err) return err;
    *handle = place_take(loop, fd, PLACE_STREAM, tag);
    loop->places[*handle].is_pipe = true;
    socket_begin(loop, *handle);
    return ERR_NONE;
}

bool loop_settle(struct loop *loop, loop_handle handle)
{
    struct place *place = loop_place(loop, handle);
    ensure(place->kind == PLACE_STREAM);
    loop_hold(loop, handle, true);
    place->is_settling = true;
    bool has_untold_end = place->ended_by != ERR_NONE && !place->is_half_closed;
    return !place->is_receiving && !has_untold_end && place->sending == 0 && !place->wants_write;
}

int loop_take_socket(struct loop *loop, loop_handle handle)
{
    struct place *place = loop_place(loop, handle);
    if (place->kind == PLACE_CLOSED) return -1;
    if (place->is_ringed) uring_release(loop, handle);
    place_unwatch(loop, handle);
    int fd = place->fd;
    place->fd = -1;
    place_free(loop, handle);
    return fd;
}

loop_handle loop_put_socket(struct loop *loop, int fd, uint64_t tag)
{
    loop_handle handle = place_take(loop, fd, PLACE_STREAM, tag);
    socket_begin(loop, handle);
    return handle;
}

enum err loop_signals(struct loop *loop, const int *signals, size_t count)
{
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < count; i++) sigaddset(&set, signals[i]);
    if (sigprocmask(SIG_BLOCK, &set, NULL) != 0) return err_from_errno(errno);
    int fd = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
    if (fd < 0) return err_from_errno(errno);
    place_watch(loop, place_take(loop, fd, PLACE_SIGNALS, 0), EPOLLIN);
    return ERR_NONE;
}

void loop_set_tag(struct loop *loop, loop_handle handle, uint64_t tag)
{
    loop_place(loop, handle)->tag = tag;
}

void loop_set_keepalive(struct loop *loop, loop_handle handle, int seconds)
{
    socket_set_keepalive(loop_place(loop, handle)->fd, seconds);
}

int loop_descriptor(struct loop *loop, loop_handle handle)
{
    return loop_place(loop, handle)->fd;
}

int loop_names(const struct loop *loop, loop_handle handle, struct socket_address *remote,
               struct socket_address *local)
{
    ensure(handle < loop->place_count);
    int fd = loop->places[handle].fd;
    socket_names(fd, remote, local);
    return fd;
}

size_t loop_send(struct loop *loop, loop_handle handle, const struct iovec *slices, size_t count)
{
    struct place *place = loop_place(loop, handle);
    if (place->kind == PLACE_CLOSED) return 0;
    size_t total = 0;
    for (size_t i = 0; i < count; i++) total += slices[i].iov_len;
    if (place->is_ringed && uring_send(loop, handle, slices, count, total)) return 0;

    /* After an error nothing more goes out; reading the socket will tell why. */
    size_t sent = socket_send(place->fd, slices, count);
    if (sent < total) {
        place->wants_write = true;
        socket_refresh(loop, handle);
    }
    return sent;
}

void loop_flush(struct loop *loop)
{
    if (loop->uring != NULL) uring_flush(loop->uring);
}

void loop_send_last(struct loop *loop, loop_handle handle, struct bytes bytes)
{
    const struct place *place = loop_place(loop, handle);
    struct iovec slice = { (void *)bytes.data, bytes.size };
    if (place->kind == PLACE_STREAM && bytes.size > 0) (void)socket_send(place->fd, &slice, 1);
}

void loop_prefer(struct loop *loop, loop_handle handle)
{
    loop_place(loop, handle)->is_preferred = true;
}

void loop_hold(struct loop *loop, loop_handle handle, bool is_held)
{
    struct place *place = loop_place(loop, handle);
    place->is_settling = false;
    if (place->kind == PLACE_CLOSED || place->is_held == is_held) return;
    ensure(place->kind == PLACE_STREAM);
    place->is_held = is_held;
    if (place->is_ringed) {
        uring_hold(loop, handle);
        socket_refresh(loop, handle);
    } else if (!is_held) {
        read_later(loop, handle); /* what came meanwhile is not told again */
    }
}

void loop_allow_half_close(struct loop *loop, loop_handle handle)
{
    loop_place(loop, handle)->allows_half_close = true;
}

bool loop_end_output(struct loop *loop, loop_handle handle)
{
    struct place *place = loop_place(loop, handle);
    if (place->kind != PLACE_STREAM) return false;
    socket_end_output(place->fd);
    place->has_ended_output = true;
    return !place->is_half_closed;
}

void loop_close(struct loop *loop, loop_handle handle)
{
    struct place *place = loop_place(loop, handle);
    if (place->kind == PLACE_CLOSED) return;
    if (place->is_ringed) uring_release(loop, handle);
    place_free(loop, handle);
}

void loop_wake(struct loop *loop)
{
    uint64_t one = 1;
    ssize_t written = write(loop->wake_fd, &one, sizeof(one));
    (void)written; /* a full counter wakes as well */
}

size_t loop_wait(struct loop *loop, int timeout_ms, struct loop_event *events, size_t capacity)
{
    ensure(capacity >= 4 * ACCEPTS_A_TURN);
    loop->wait_number++;
    place_free_closed(loop);
    if (loop->paused.count > 0) timeout_ms = place_resume_due(loop, timeout_ms);
    if (loop->is_epoll_pending || read_is_wanted(loop)) timeout_ms = 0;

    /* Some of the room for each, so that none can keep the others from being heard. */
    size_t count = 0;
    if (loop->uring != NULL) {
        count = uring_wait(loop, timeout_ms, events, capacity / 2);
        timeout_ms = 0;
    }
    if (loop->uring == NULL || loop->is_epoll_pending)
        count += ready_collect(loop, timeout_ms, events + count, capacity * 3 / 4 - count);
    /* The ring tells once that epoll has become ready: it is asked until it has nothing. */
    loop->is_epoll_pending = loop->is_epoll_pending && loop->ready_count > 0;
    return count + read_round(loop, events + count, capacity - count);
}
