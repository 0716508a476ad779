/* --check-config: the steps of a start that judge the configuration, without those that act.
 *
 * It may run beside the node that the configuration belongs to. So it leaves that node's own files
 * alone, and cannot tell whether a port is free. */
#include "server/server.h"

#include "admin/admin.h"
#include "base/log.h"
#include "os/clock.h"
#include "os/disk.h"
#include "server/internal.h"

static bool check_tls(const struct config *config, struct node_clock clock)
{
    struct keyring keyring = { 0 };
    bool is_valid = keyring_configure(&keyring, config, clock);
    keyring_fini(&keyring);
    return is_valid;
}

static bool check_node(struct config *config, struct node_clock clock)
{
    struct node_options options = {
        .rows = admin_rows, /* ACL rules and rename-command may name them */
        .config = config,
        .disk = os_disk_create(),
        .seed = clock_entropy(),
        .ticks = clock_ticks,
    };
    char why[256];
    enum err err = node_check(&options, clock, why);
    if (err) log_warning("%s", why);
    os_disk_destroy(options.disk);
    return err == ERR_NONE;
}

bool server_check(struct config *config)
{
    struct node_clock clock = { .now_ms = clock_now_ms(), .wall_ms = clock_wall_ms() };
    bool has_ports = listeners_check(config);
    bool has_tls = check_tls(config, clock);
    return check_node(config, clock) && has_ports && has_tls;
}
