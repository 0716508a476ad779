/* Tests the event loop when file descriptors have run out, or when epoll can watch no more of
 * them. */
#include "os/loop.h"

#include "lib/unit.h"
#include "os/clock.h"
#include "os/process.h"
#include "os/socket.h"
#include <errno.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EVENTS 64

static int epoll_refusal; /* the errno with which every EPOLL_CTL_ADD fails; 0: none fails */

int epoll_ctl(int epfd, int op, int fd, struct epoll_event *event)
{
    if (epoll_refusal == 0 || op != EPOLL_CTL_ADD)
        return (int)syscall(SYS_epoll_ctl, epfd, op, fd, event);
    errno = epoll_refusal;
    return -1;
}

struct caller {
    struct loop *loop;
    int fd;
};

/* A loop with a listener, in whose backlog a connection waits. */
static struct caller caller_create(int choice)
{
    struct caller caller = { .loop = loop_create(choice == 0 ? LOOP_EPOLL : LOOP_URING) };
    struct socket_address address = { .is_unix = true };
    (void)snprintf(address.ip, sizeof(address.ip), "/tmp/eirtest-shortage-%ld", process_id());
    loop_handle listener;
    ck_assert_int_eq(loop_listen(caller.loop, &address, 4, 7, &listener), ERR_NONE);
    ck_assert_int_eq(socket_connect_begin(&address, NULL, &caller.fd), ERR_NONE);
    unlink(address.ip);
    return caller;
}

static void caller_destroy(struct caller *caller)
{
    close(caller->fd);
    loop_destroy(caller->loop);
}

/* Waits until the event loop accepts a connection. The wait has no timeout, so a loop that has
 * paused accepting must resume by itself. */
static struct loop_event await_accepted(struct loop *loop)
{
    struct loop_event events[EVENTS];
    while (loop_wait(loop, -1, events, EVENTS) == 0) continue;
    ck_assert_int_eq(events[0].type, LOOP_ACCEPTED);
    return events[0];
}

static enum err await_shortage(struct loop *loop)
{
    struct loop_event events[EVENTS];
    enum err err;
    while ((err = loop_take_shortage(loop)) == ERR_NONE)
        ck_assert_uint_eq(loop_wait(loop, -1, events, EVENTS), 0);
    return err;
}

TEST_LOOP(a_listener_without_descriptors_rests_between_its_attempts, 0, 2)
{
    struct caller caller = caller_create(_i);
    struct rlimit limit;
    ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &limit), 0);
    time_ms start_ms = clock_now_ms();
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, limit.rlim_max }), 0);
    enum err first = await_shortage(caller.loop);
    enum err second = await_shortage(caller.loop);
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
    ck_assert_int_eq(first, ERR_NO_FILES);
    ck_assert_int_eq(second, ERR_NO_FILES);
    ck_assert_int_ge(clock_now_ms() - start_ms, 100);
    ck_assert_uint_ne(await_accepted(caller.loop).handle, LOOP_HANDLE_NONE);
    caller_destroy(&caller);
}

TEST_LOOP(what_epoll_has_no_room_for_is_watched_later, 0, 2)
{
    epoll_refusal = ENOSPC;
    struct caller caller = caller_create(_i);
    enum err first = await_shortage(caller.loop);
    enum err second = await_shortage(caller.loop);
    epoll_refusal = 0;
    ck_assert_int_eq(first, ERR_NO_SPACE);
    ck_assert_int_eq(second, ERR_NO_SPACE);
    ck_assert_uint_ne(await_accepted(caller.loop).handle, LOOP_HANDLE_NONE);
    caller_destroy(&caller);
}

TEST_LOOP(a_connection_in_the_reserve_is_left_to_the_caller, 0, 2)
{
    struct caller caller = caller_create(_i);
    loop_reserve(caller.loop, process_file_limit(), 0);
    struct loop_event event = await_accepted(caller.loop);
    ck_assert_uint_eq(event.handle, LOOP_HANDLE_NONE);
    ck_assert_int_eq(close((int)event.count), 0);
    caller_destroy(&caller);
}
