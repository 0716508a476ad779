/* The subcommand backup: saves a snapshot of every primary, the slot assignment as nodes.json, and
 * a manifest.
 *
 * It tries to take all snapshots at one point in time (a consistent cut), and tries again while the
 * cluster changes. If that is impossible, the backup is made anyway, and the output and the
 * manifest say why it has no consistent cut. */
#include "tools/cluster/backup_cut.h"
#include "tools/cluster/backup_keep.h"
#include "tools/cluster/backup_sync.h"
#include "tools/cluster/check.h"
#include "tools/cluster/json.h"
#include "tools/cluster/run.h"
#include "tools/cluster/standby_report.h"
#include "tools/cluster/verify.h"
#include "tools/common/plural.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

/* The pauses between attempts double, and add up to 5 s: more than a failover takes by default. */
#define ATTEMPTS_MAX   10
#define FIRST_PAUSE_US 10000

struct backup {
    struct cluster_run *run;
    struct view *view;
    struct findings findings;
    bool is_healthy;
    /* The primaries to back up, in the order of the backup's parts. The array is owned; the nodes
     * belong to `view`. */
    struct remote_node **primaries;
    size_t primary_count;
    struct backup_manifest manifest;
    struct backup_writer writer;
    unsigned attempts;
    time_us held_us;
    struct key_counts counts; /* once the backup was read back */
    size_t removed_count;
};

/* ---- nodes.json and users.acl ---- */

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
static void write_node(struct json *json, const struct remote_node *server, size_t error_count)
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

static bool save_nodes(struct backup *backup)
{
    const struct view *view = backup->view;
    struct json json = { 0 };
    json_open(&json, NULL, '[');
    for (size_t i = 0; i < view->count; ++i)
        write_node(&json, view->servers[i], backup->findings.error_count);
    json_close(&json, ']');
    if (backup->writer.root != NULL)
        console_print(view->console, CONSOLE_PLAIN, "Saving cluster configuration to: %s/%s\n",
                      backup->writer.path, BACKUP_NODES_NAME);
    bool is_good =
        backup_writer_append(&backup->writer, backup->primary_count, buffer_bytes(&json.text));
    json_fini(&json);
    return is_good;
}

/* Appends the server's ACL users to `users`, one per line. The text holds no passwords, because ACL
 * LIST gives only their hashes. */
static bool fetch_users(struct remote_node *server, struct buffer *users)
{
    struct resp_value *list = server_ask(server, "ACL", "LIST", NULL);
    if (list == NULL) return false;
    for (size_t i = 0; i < list->count; i++) {
        buffer_append(users, list->items[i].text);
        buffer_append_byte(users, '\n');
    }
    resp_value_destroy(list);
    return true;
}

/* ---- the manifest ---- */

static void read_cluster_id(struct remote_node *server, struct backup_manifest *manifest)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("INFO") };
    struct resp_value *info = server_try_long(server, COUNT_OF(argv), argv, 0);
    const char *id = info_reply_find(info, "eir_cluster_id").data;
    size_t size = strspn(id, "0123456789abcdef");
    if (strspn(id, "0") < size)
        bytes_to_text(bytes_of(id, size), manifest->cluster_id, sizeof(manifest->cluster_id));
    resp_value_destroy(info);
}

static void add_snapshot(struct backup_manifest *manifest, const struct remote_node *server)
{
    struct backup_part *part = backup_manifest_add_part(manifest, BACKUP_PART_SNAPSHOT);
    snprintf(part->name, sizeof(part->name), "valkey-node-%.180s-%u-%s.rdb", server->link.host,
             server->link.port, server->self.id);
    /* The host in the file name comes from a node, and must not lead out of the directory. */
    for (char *at = part->name; *at != '\0'; at++)
        if (*at != '.' && !backup_name_is_valid(bytes_of(at, 1))) *at = '_';
    memcpy(part->node_id, server->self.id, sizeof(part->node_id));
}

static void add_file(struct backup_manifest *manifest, enum backup_part_kind kind, const char *name)
{
    bytes_to_text(bytes_text(name), backup_manifest_add_part(manifest, kind)->name,
                  BACKUP_NAME_MAX);
}

/* Starts a new backup manifest that lists the backup's parts, according to the tool's current view
 * of the cluster. It says nothing about their content yet. */
static bool list_parts(struct backup *backup)
{
    struct view *view = backup->view;
    struct backup_manifest *manifest = &backup->manifest;
    backup_manifest_fini(manifest);
    manifest->created_ms = clock_wall_ms();
    bytes_to_text(BYTES(EIR_VERSION), manifest->tool_version, sizeof(manifest->tool_version));
    backup->primaries =
        memory_realloc(backup->primaries, view->count * sizeof(struct remote_node *));
    backup->primary_count = 0;
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        /* A node that was reached at two addresses is listed only once. */
        if (view_find(view, server->self.id) != server) continue;
        buffer_append(&manifest->node_ids, bytes_text(server->self.id));
        if (!server->self.is_replica) backup->primaries[backup->primary_count++] = server;
    }
    if (backup->primary_count == 0 || backup->primary_count > BACKUP_PARTS_MAX - 2) {
        console_print(view->console, CONSOLE_BAD, "[ERR] Cannot back up %zu primaries.\n",
                      backup->primary_count);
        return false;
    }
    for (size_t i = 0; i < backup->primary_count; i++) add_snapshot(manifest, backup->primaries[i]);
    add_file(manifest, BACKUP_PART_NODES, BACKUP_NODES_NAME);
    if (backup->run->options->with_users) add_file(manifest, BACKUP_PART_USERS, BACKUP_USERS_NAME);
    return true;
}

/* ---- one attempt ---- */

/* Reconnects to the cluster and reloads the view, through any node of the old view, and prints
 * nothing. Closing the old connections makes the nodes drop the snapshots that they took for them.
 * If no node answers, the old view stays. */
static void reload_view(struct backup *backup)
{
    struct view *view = backup->view;
    view->console->is_muted = true;
    for (size_t i = 0; i < view->count; i++) cli_link_close(&view->servers[i]->link);
    for (size_t i = 0; i < view->count && !terminal_is_interrupted(); i++) {
        struct view fresh;
        view_init(&fresh, &view->options, view->console);
        const struct remote_node *known = view->servers[i];
        if (view_load(&fresh, known->link.host, known->link.port) &&
            strcmp(fresh.servers[0]->self.id, known->self.id) == 0) {
            view_fini(view);
            *view = fresh;
            backup->is_healthy = cluster_is_healthy(view, false, &backup->findings);
            break;
        }
        view_fini(&fresh);
    }
    view->console->is_muted = false;
}

static enum cut_result try_cut(struct backup *backup)
{
    if (backup->view->unreachable_primaries > 0) {
        backup_note_no_cut(&backup->manifest, "a primary cannot be reached");
        return CUT_FAILED;
    }
    if (backup->findings.open.count > 0) {
        backup_note_no_cut(&backup->manifest, "a slot is open");
        return CUT_IMPOSSIBLE;
    }
    return backup_cut_take(backup->primaries, backup->primary_count, &backup->manifest,
                           &backup->held_us);
}

static bool read_cut(struct backup *backup)
{
    for (size_t i = 0; i < backup->primary_count; i++)
        /* The backup's nodes.json must show the slots that each primary had at the moment of the
         * snapshots. */
        backup->primaries[i]->self.slots = backup->manifest.parts[i].slots;
    return backup_cut_read(backup->primaries, backup->primary_count, &backup->writer);
}

static bool save_parts(struct backup *backup)
{
    struct backup_writer *writer = &backup->writer;
    struct buffer users = { 0 };
    bool with_users = backup->run->options->with_users;
    read_cluster_id(backup->primaries[0], &backup->manifest);
    bool is_good = (!with_users || fetch_users(backup->view->servers[0], &users)) &&
                   backup_writer_begin(writer, &backup->manifest, buffer_bytes(&users));
    for (size_t i = 0; is_good && i < backup->primary_count; i++)
        console_print(backup->view->console, CONSOLE_TITLE, ">>> Node %s -> Saving RDB...\n",
                      backup->primaries[i]->address);
    if (is_good && backup->manifest.has_cut)
        is_good = read_cut(backup);
    else if (is_good)
        is_good = backup_sync_read(backup->primaries, backup->primary_count, &backup->view->options,
                                   writer);
    is_good = is_good && save_nodes(backup);
    if (is_good && with_users)
        is_good = backup_writer_append(writer, backup->primary_count + 1, buffer_bytes(&users));
    buffer_fini(&users);
    return is_good;
}

/* A failed primary whose replica has taken over its slots does not count as unreachable. */
static bool refuse_unreachable(const struct view *view)
{
    console_print(view->console, CONSOLE_BAD, "[ERR] %zu %s with slots cannot be reached.\n",
                  view->unreachable_primaries,
                  plural_choose(view->unreachable_primaries, "primary", "primaries"));
    return false;
}

/* Whether to keep a backup whose shards were not all read at the same moment. It lacks any keys
 * that moved to a primary after that primary was read. A backup that may lack keys is better than
 * none, but must not replace an earlier one. */
static bool may_commit_without_cut(struct backup *backup)
{
    static const char why[] = "slots moved while the shards were read, so keys may be missing";
    if (!backup_sync_have_slots_moved(&backup->manifest, backup->view)) return true;
    backup_note_no_cut(&backup->manifest, "%s", why);
    if (!backup->writer.is_dated && !backup_writer_replaces(&backup->writer)) return true;
    console_print(backup->view->console, CONSOLE_BAD, "[ERR] No consistent cut: %s.\n", why);
    return false;
}

static bool save_without_cut(struct backup *backup)
{
    struct backup_writer *writer = &backup->writer;
    char reason[BACKUP_REASON_MAX];
    memcpy(reason, backup->manifest.no_cut_reason, sizeof(reason));
    reload_view(backup);
    /* If some primaries are unreachable, the other shards are still worth saving. But such a
     * partial backup must not take the place of a complete one. */
    bool is_whole = backup->view->unreachable_primaries == 0;
    if (!is_whole && (writer->root == NULL || writer->is_dated || backup_writer_replaces(writer)))
        return refuse_unreachable(backup->view);
    if (!list_parts(backup)) return false;
    backup_note_no_cut(&backup->manifest, "%s", reason);
    if (!backup_sync_describe(backup->primaries, backup->primary_count, &backup->manifest))
        return false;
    if (!save_parts(backup)) return false;
    /* Connect to the nodes again, because a connection takes no requests after SYNC. */
    reload_view(backup);
    if (is_whole && !may_commit_without_cut(backup)) return false;
    if (!backup_writer_commit(writer, is_whole)) return false;
    return is_whole || refuse_unreachable(backup->view);
}

static bool save(struct backup *backup)
{
    struct backup_writer *writer = &backup->writer;
    for (time_us pause_us = FIRST_PAUSE_US;; pause_us *= 2) {
        bool is_last = ++backup->attempts == ATTEMPTS_MAX;
        if (!list_parts(backup)) return false;
        enum cut_result result = try_cut(backup);
        if (result == CUT_VALID && save_parts(backup)) return backup_writer_commit(writer, true);
        if (terminal_is_interrupted()) return false;
        if (result == CUT_VALID) {
            /* Start the backup again only if it failed because a primary was lost while its
             * snapshot was being read. */
            if (is_last || writer->has_failed || writer->root == NULL || writer->manifest == NULL)
                return false;
            console_print(backup->view->console, CONSOLE_WARNING, "*** Starting again.\n");
        } else if (result == CUT_IMPOSSIBLE || is_last) {
            return save_without_cut(backup);
        }
        terminal_pause(pause_us);
        reload_view(backup);
    }
}

/* ---- afterwards ---- */

/* Tells all nodes that a backup is done. A node that misses the command, or does not know it, keeps
 * the time of an older backup. */
static void tell_nodes(struct backup *backup)
{
    struct view *view = backup->view;
    view->console->is_muted = true;
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        if (server_command(server, "CLUSTER", "BACKUP-DONE", NULL) || server->link.channel.fd >= 0)
            continue;
        /* Reconnect and retry: the server may have closed the idle connection during the backup. */
        if (server_reconnect(server, &view->options))
            server_command(server, "CLUSTER", "BACKUP-DONE", NULL);
    }
    view->console->is_muted = false;
}

static void print_summary(const struct backup *backup)
{
    struct console *console = backup->view->console;
    if (!backup->manifest.has_cut)
        console_error("*** No consistent cut (%s): the shards are from different moments.\n",
                      backup->manifest.no_cut_reason);
    else if (!console->is_json)
        console_error("Consistent cut of %llu key%s; writes were held for at most %.1f ms.\n",
                      (unsigned long long)backup_manifest_key_count(&backup->manifest),
                      plural(backup_manifest_key_count(&backup->manifest)),
                      (double)backup->held_us / 1000);
    if (!backup->is_healthy)
        console_print(console, CONSOLE_WARNING,
                      "*** Cluster seems to have some problems, please be aware of it if you're "
                      "going to restore this backup.\n");
    console_print(console, CONSOLE_GOOD, "[OK] Backup created into: %s\n", backup->writer.path);
}

static void write_content(const struct backup *backup, struct json *json)
{
    const struct backup_manifest *manifest = &backup->manifest;
    json_text(json, "path", backup->writer.path);
    json_boolean(json, "cut", manifest->has_cut);
    if (manifest->has_cut)
        json_number(json, "held_ms", (double)backup->held_us / 1000);
    else
        json_text(json, "no_cut_reason", manifest->no_cut_reason);
    json_integer(json, "keys", (int64_t)backup_manifest_key_count(manifest));
    json_integer(json, "removed", (int64_t)backup->removed_count);
    json_open(json, "shards", '[');
    for (size_t i = 0; i < backup->primary_count; i++) {
        const struct backup_part *part = &manifest->parts[i];
        json_open(json, NULL, '{');
        json_text(json, "file", part->name);
        json_integer(json, "bytes", (int64_t)part->size);
        json_integer(json, "keys", (int64_t)backup_part_key_count(part));
        json_slots(json, "slots", &part->slots);
        json_close(json, '}');
    }
    json_close(json, ']');
}

static void write_result(const struct backup *backup, bool is_complete)
{
    struct json *json = &backup->view->console->result;
    json_boolean(json, "complete", is_complete);
    json_integer(json, "attempts", backup->attempts);
    if (is_complete) write_content(backup, json);
}

static void clear_view(struct view *view)
{
    struct view fresh;
    view_init(&fresh, &view->options, view->console);
    view_fini(view);
    *view = fresh;
}

static bool load_view_at(struct view *view, struct bytes address)
{
    char host[MEMBER_HOST_MAX];
    uint16_t port;
    clear_view(view);
    return address_read(bytes_trim(address), host, &port) && view_load(view, host, port) &&
           !standby_refuses(view);
}

/* Loads the cluster's topology from the first of `addresses` through which all slots are reached,
 * or else from the first that answers. Answering is not enough to be preferred, since a node that
 * has restarted empty answers too. */
static bool load_view(struct view *view, const char *addresses)
{
    struct bytes rest = bytes_text(addresses), address, first = BYTES_EMPTY;
    while (!terminal_is_interrupted() && bytes_next_part(&rest, ',', &address)) {
        if (!load_view_at(view, address)) continue;
        struct slot_bitmap covered;
        view_covered(view, &covered);
        if (covered.count == SLOT_COUNT || (first.size == 0 && rest.size == 0)) return true;
        if (first.size == 0) first = address;
    }
    return first.size > 0 && load_view_at(view, first);
}

static bool save_and_verify(struct backup *backup)
{
    struct console *console = backup->view->console;
    if (!load_view(backup->view, backup->run->options->words[0])) return false;
    backup->is_healthy = cluster_is_healthy(backup->view, true, &backup->findings);
    const char *root = backup->run->options->words[1];
    bool is_dated = backup->run->options->keep > 0;
    /* Catch Ctrl-C, so that an interrupted backup can remove its incomplete files. */
    terminal_catch_interrupt();
    if (backup_writer_open(&backup->writer, console, root, is_dated) && save(backup) &&
        (!is_dated || backup_verify_directory(console, backup->writer.path, &backup->counts)))
        return true;
    if (terminal_is_interrupted()) console_print(console, CONSOLE_BAD, "[ERR] Interrupted.\n");
    if (!backup->writer.is_refused)
        console_print(console, CONSOLE_BAD, "[ERR] The backup in %s is not complete.\n", root);
    return false;
}

static void backup_fini(struct backup *backup)
{
    if (backup->writer.disk != NULL) backup_writer_close(&backup->writer);
    backup_manifest_fini(&backup->manifest);
    memory_free(backup->primaries);
    key_counts_fini(&backup->counts);
}

/* Waits before the next attempt at a backup. Returns false if the user interrupted the wait. */
static bool wait_for_retry(int64_t seconds)
{
    console_error("*** Trying again in %lld s.\n", (long long)seconds);
    for (int64_t i = 0; i < seconds * 10 && !terminal_is_interrupted(); i++) terminal_pause(100000);
    return !terminal_is_interrupted();
}

static bool save_with_retries(struct backup *backup)
{
    struct cluster_run *run = backup->run;
    for (int64_t retry = 0; !save_and_verify(backup); retry++) {
        if (retry >= run->options->retries || backup->writer.is_refused) return false;
        backup_fini(backup);
        *backup = (struct backup){ .run = run, .view = &run->view };
        if (!wait_for_retry((int64_t)1 << retry)) return false;
    }
    return true;
}

int subcommand_backup(struct cluster_run *run)
{
    struct console *console = run->view.console;
    console->leaves_stdout = strcmp(run->options->words[1], "-") == 0;
    if (console->leaves_stdout && (run->options->keep > 0 || run->options->retries > 0)) {
        console_fail(console, "[ERR] --cluster-%s needs a directory.\n",
                     run->options->keep > 0 ? "keep" : "retries");
        return 1;
    }
    struct backup backup = { .run = run, .view = &run->view };
    bool is_complete = save_with_retries(&backup), is_good = is_complete;
    if (is_complete) {
        if (!run->options->is_unrecorded) tell_nodes(&backup);
        print_summary(&backup);
    }
    if (is_complete && run->options->keep > 0)
        is_good = backup_keep(&backup.writer, (size_t)run->options->keep, &backup.counts,
                              &backup.removed_count);
    write_result(&backup, is_complete);
    backup_fini(&backup);
    return is_good ? 0 : 1;
}
