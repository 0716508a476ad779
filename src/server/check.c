/* --check-config: a dry run of a start, up to where the data would be loaded.
 *
 * It may run beside the node that the configuration belongs to. So it writes, locks and binds
 * nothing, and cannot tell whether a port is free. */
#include "server/server.h"

#include "admin/admin.h"
#include "base/log.h"
#include "os/clock.h"
#include "os/dry_disk.h"
#include "server/internal.h"

#define ATTEMPTS_MAX 5

static bool check_tls(const struct config *config, struct node_clock clock)
{
    struct keyring keyring = { 0 };
    bool is_valid = keyring_configure(&keyring, config, clock);
    keyring_fini(&keyring);
    return is_valid;
}

/* Checks that a node could start with this configuration. Sets `is_stale` if the check failed while
 * the data files were being changed, for example by an AOF rewrite. */
static bool check_node(const struct config *config, struct node_clock clock, bool *is_stale)
{
    struct node_options options = {
        /* Include the admin commands, because ACL rules and rename-command may name them. */
        .rows = admin_rows,      .config = config_copy(config), .disk = dry_disk_create(),
        .seed = clock_entropy(), .ticks = clock_ticks,
    };
    char why[256];
    enum err err = node_check(&options, clock, why);
    if (err) log_warning("%s", why);
    const char *replaced = err ? dry_disk_find_replaced(options.disk) : NULL;
    *is_stale = replaced != NULL;
    if (*is_stale)
        log_warning("A running server replaced %s meanwhile, so ignore that error", replaced);
    dry_disk_destroy(options.disk);
    return err == ERR_NONE;
}

bool server_check(struct config *config)
{
    struct node_clock clock = { .now_ms = clock_now_ms(), .wall_ms = clock_wall_ms() };
    bool has_files = false, is_stale = true;
    for (unsigned i = 0; i < ATTEMPTS_MAX && is_stale; i++)
        has_files = check_node(config, clock, &is_stale);
    if (is_stale) log_warning("The node's files keep changing. Change nothing, and check again");
    bool has_ports = listeners_check(config);
    bool has_tls = check_tls(config, clock);
    config_destroy(config);
    return has_files && has_ports && has_tls;
}
