/* The subcommand backup: saves a snapshot of every primary, and the slot assignment as
 * nodes.json. */
#include "tools/client/sync_file.h"
#include "tools/cluster/check.h"
#include "tools/cluster/json.h"
#include "tools/cluster/run.h"

#include "base/number.h"
#include "os/disk.h"
#include "os/terminal.h"
#include <stdio.h>

/* While a primary prepares its snapshot, it sends a newline every second, except during a fork. */
#define SNAPSHOT_IDLE_MS 10000

static void print_start(const char *path, const struct sync_file *state)
{
    if (state->size > 0)
        console_error("SYNC sent to primary, writing %llu bytes to '%s'\n",
                      (unsigned long long)state->size, path);
    else
        console_error("SYNC sent to primary, writing to '%s'\n", path);
}

static void print_progress(const char *path, const struct sync_file *state)
{
    char received[NUMBER_TEXT_MAX];
    char size[NUMBER_TEXT_MAX];
    if (state->received == 0 && !state->is_over) print_start(path, state);
    if (state->received == 0 || !terminal_is_attached(TERMINAL_ERROR)) return;
    number_print_human(state->received, received);
    number_print_human(state->size, size);
    if (state->is_over)
        fprintf(stderr, "\r\x1b[K");
    else
        fprintf(stderr, "\r\x1b[K%s%s%s", received, state->size > 0 ? " of " : "",
                state->size > 0 ? size : "");
}

static void write_open(struct json *json, const char *name, const struct member *self,
                       bool is_importing)
{
    bool has_begun = false;
    for (size_t i = 0; i < self->open_count; ++i) {
        char slot[16];
        if (self->open[i].is_importing != is_importing) continue;
        if (!has_begun) json_open(json, name, '{');
        has_begun = true;
        snprintf(slot, sizeof(slot), "%u", self->open[i].slot);
        json_text(json, slot, self->open[i].other_id);
    }
    if (has_begun) json_close(json, '}');
}

/* The field names match valkey-cli's nodes.json. */
static void write_node(struct json *json, const struct server *server, size_t error_count)
{
    const struct member *self = &server->self;
    json_open(json, NULL, '{');
    json_text(json, "name", self->id);
    json_text(json, "host", server->link.host);
    json_integer(json, "port", server->link.port);
    if (self->is_replica)
        json_text(json, "replicate", self->primary_id);
    else
        json_null(json, "replicate");
    json_slots(json, "slots", &self->slots);
    json_integer(json, "slots_count", (int64_t)self->slots.count);
    json_text(json, "flags", self->is_replica ? "slave" : "master");
    json_integer(json, "current_epoch", self->epoch);
    if (error_count > 0) json_integer(json, "cluster_errors", (int64_t)error_count);
    write_open(json, "migrating", self, false);
    write_open(json, "importing", self, true);
    json_close(json, '}');
}

static bool save_nodes(struct view *view, struct disk *disk, const char *directory,
                       size_t error_count)
{
    struct json json = { 0 };
    struct buffer path = { 0 };
    buffer_printf(&path, "%s/nodes.json", directory);
    buffer_append_byte(&path, '\0');
    json_open(&json, NULL, '[');
    for (size_t i = 0; i < view->count; ++i) write_node(&json, view->servers[i], error_count);
    json_close(&json, ']');
    console_print(view->console, CONSOLE_PLAIN, "Saving cluster configuration to: %s\n", path.data);
    enum err err = disk_write_synced(disk, path.data, buffer_bytes(&json.text));
    if (err) console_print(view->console, CONSOLE_BAD, "[ERR] %s: %s\n", path.data, err_text(err));
    json_fini(&json);
    buffer_fini(&path);
    return !err;
}

static bool save_snapshot(struct server *server, struct disk *disk, const char *directory)
{
    struct buffer path = { 0 };
    buffer_printf(&path, "%s/valkey-node-%s-%u-%s.rdb", directory, server->link.host,
                  server->link.port, server->self.id);
    buffer_append_byte(&path, '\0');
    console_print(server->console, CONSOLE_TITLE, ">>> Node %s -> Saving RDB...\n",
                  server->address);
    server_extend_timeout(server, SNAPSHOT_IDLE_MS);
    enum err err = sync_file_fetch(&server->link, disk, path.data, print_progress);
    if (!err) console_error("Transfer finished with success.\n");
    buffer_fini(&path);
    return !err;
}

static void ignore_name(void *context, const char *name)
{
    (void)context;
    (void)name;
}

static bool save_all(struct view *view, struct disk *disk, const char *directory,
                     size_t error_count)
{
    if (disk_list(disk, directory, ignore_name, NULL)) {
        console_print(view->console, CONSOLE_BAD, "[ERR] %s is not a valid directory\n", directory);
        return false;
    }
    for (size_t i = 0; i < view->count; ++i)
        if (!view->servers[i]->self.is_replica && !save_snapshot(view->servers[i], disk, directory))
            return false;
    return save_nodes(view, disk, directory, error_count);
}

int subcommand_backup(struct cluster_run *run)
{
    struct view *view = &run->view;
    const char *directory = run->options->words[1];
    struct findings findings;
    if (!view_load(view, run->host, run->port)) return 1;
    bool is_healthy = cluster_is_healthy(view, true, &findings);
    struct disk *disk = os_disk_create();
    bool is_good = save_all(view, disk, directory, findings.error_count);
    os_disk_destroy(disk);
    /* This does not count a failed primary whose replica has taken over its slots. */
    if (is_good && view->unreachable_primaries > 0) {
        console_print(view->console, CONSOLE_BAD,
                      "[ERR] %zu primaries with slots cannot be reached.\n",
                      view->unreachable_primaries);
        is_good = false;
    }
    if (!is_good) {
        console_print(view->console, CONSOLE_BAD, "[ERR] The backup in %s is not complete.\n",
                      directory);
        return 1;
    }
    if (!is_healthy)
        console_print(
            view->console, CONSOLE_WARNING,
            "*** Cluster seems to have some problems, please be aware of it if you're going to "
            "restore this backup.\n");
    console_print(view->console, CONSOLE_GOOD, "[OK] Backup created into: %s\n", directory);
    return 0;
}
