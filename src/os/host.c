/* What the machine around this process is told. */
#include "os/host.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

/* ---- the service manager ------------------------------------------------------------------ */

enum host_manager host_manager(void)
{
    if (getenv("UPSTART_JOB") != NULL) return HOST_UPSTART;
    return getenv("NOTIFY_SOCKET") != NULL ? HOST_SYSTEMD : HOST_NOBODY;
}

void host_notify(const char *state)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    size_t size = path == NULL ? 0 : strlen(path);
    if (size == 0 || size >= sizeof(address.sun_path)) return;
    memcpy(address.sun_path, path, size);
    if (path[0] == '@') address.sun_path[0] = 0; /* a name without a file */

    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) return;
    socklen_t address_size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);
    if (sendto(fd, state, strlen(state), MSG_NOSIGNAL, (const struct sockaddr *)&address,
               address_size) < 0)
        log_warning("Failed to notify systemd: %s", strerror(errno));
    close(fd);
}

void host_pause(void)
{
    raise(SIGSTOP);
}

/* ---- the system log ----------------------------------------------------------------------- */

void host_log_open(const char *ident, int facility)
{
    openlog(ident, LOG_PID | LOG_NDELAY, facility);
}

void host_log(enum log_level level, const char *message)
{
    static const int priorities[] = { LOG_DEBUG, LOG_INFO, LOG_NOTICE, LOG_WARNING };
    syslog(priorities[level], "%s", message);
}
