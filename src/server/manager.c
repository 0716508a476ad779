/* Who waits to hear that we are ready. */
#include "server/manager.h"

#include "os/daemon.h"
#include "os/environment.h"
#include <stdio.h>

static enum host_manager manager_outside(const struct config *config)
{
    enum host_manager found = host_manager();
    switch (config->supervised) {
    case CONFIG_SUPERVISED_AUTO: return found;
    case CONFIG_SUPERVISED_SYSTEMD: return found == HOST_SYSTEMD ? found : HOST_NOBODY;
    case CONFIG_SUPERVISED_UPSTART: return found == HOST_UPSTART ? found : HOST_NOBODY;
    case CONFIG_SUPERVISED_NO: break;
    }
    return HOST_NOBODY;
}

/* Whoever waits for us to be ready must not see us leave: a managed server is no daemon. */
enum host_manager manager_of(const struct config *config)
{
    enum host_manager outside = manager_outside(config);
    bool may_leave = outside == HOST_NOBODY && !environment_needs_foreground();
    return may_leave && config->daemonize ? HOST_PARENT : outside;
}

const char *manager_name(enum host_manager manager)
{
    switch (manager) {
    case HOST_SYSTEMD: return "systemd";
    case HOST_UPSTART: return "upstart";
    case HOST_PARENT:
    case HOST_NOBODY: break;
    }
    return "no";
}

void manager_tell_ready(enum host_manager manager)
{
    if (manager == HOST_SYSTEMD) host_notify("STATUS=Ready to accept connections\nREADY=1\n");
    if (manager == HOST_UPSTART) host_pause();
    if (manager == HOST_PARENT) daemon_notify_ready();
}

/* systemd waits so long for the next word, when the unit's own limit is over. A single large value,
 * or the last sync of a snapshot, must fit in. */
#define PATIENCE      "EXTEND_TIMEOUT_USEC=60000000\n"
#define ASK_PERIOD_MS 5000

void manager_ask_patience(enum host_manager manager, const struct node *node, time_ms now_ms,
                          time_ms *asked_ms)
{
    if (manager != HOST_SYSTEMD || (*asked_ms != 0 && now_ms - *asked_ms < ASK_PERIOD_MS)) return;
    *asked_ms = now_ms;
    char progress[128];
    char state[sizeof(PATIENCE "STATUS=\n") + sizeof(progress)] = PATIENCE;
    if (node != NULL && node_describe_loading(node, progress, sizeof(progress)))
        snprintf(state, sizeof(state), PATIENCE "STATUS=%s\n", progress);
    host_notify(state);
}

void manager_tell_end(enum host_manager manager)
{
    if (manager == HOST_SYSTEMD) host_notify("STOPPING=1\n");
}
