/* Fetches a backup's snapshots from the primaries by SYNC. It reads one primary at a time, because
 * each Valkey node forks for SYNC, and several may share a host. */
#include "tools/cluster/backup_sync.h"

#include "base/memory.h"
#include "base/number.h"
#include "tools/client/transfer.h"
#include "tools/cluster/progress.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

/* How long a primary may send nothing while its snapshot is awaited. It sends a newline every
 * second while it prepares the snapshot, but is silent during a fork. */
#define SNAPSHOT_IDLE_MS 10000
#define RUN_ID_MAX       48

/* ---- describing ---- */

static bool read_count(struct bytes text, uint64_t max, uint64_t *count)
{
    return number_parse_unsigned(text, count) && *count <= max;
}

/* Reads a keyspace field of INFO, such as "db0" with the value "keys=5,expires=0,...". */
static void read_database(struct backup_part *part, struct bytes name, struct bytes value)
{
    uint64_t number, key_count;
    struct bytes keys;
    if (!bytes_starts_with(name, BYTES("db")) || !bytes_next_part(&value, ',', &keys) ||
        !bytes_starts_with(keys, BYTES("keys=")))
        return;
    if (read_count(bytes_from(name, 2), INT32_MAX, &number) &&
        read_count(bytes_from(keys, 5), BACKUP_PART_SIZE_MAX - backup_part_key_count(part),
                   &key_count))
        backup_part_add_database(part, (uint32_t)number, key_count);
}

static void read_info_field(struct backup_part *part, struct bytes name, struct bytes value)
{
    /* The last version field in INFO wins: a server first prints the versions of the products that
     * it is compatible with, and then its own. */
    static const char *const products[] = { "redis", "valkey", "eir" };
    uint64_t bytes;
    for (size_t i = 0; i < COUNT_OF(products); i++) {
        char field[BACKUP_WORD_MAX];
        snprintf(field, sizeof(field), "%s_version", products[i]);
        if (bytes_is_word(name, field) && backup_name_is_valid(value))
            snprintf(part->server_version, sizeof(part->server_version), "%s-%.*s", products[i],
                     (int)MIN(value.size, 20), value.data);
    }
    if (bytes_is_word(name, "used_memory_dataset") &&
        read_count(value, BACKUP_PART_SIZE_MAX, &bytes))
        part->memory_bytes = bytes;
    read_database(part, name, value);
}

/* Fills in the manifest entry of a node's snapshot from that node's INFO. Returns false if the node
 * is being restored, and so may lack keys. */
static bool describe_data(struct remote_node *server, struct backup_part *part)
{
    struct resp_value *info = server_ask(server, "INFO", NULL);
    if (info == NULL) return true;
    bool is_restoring = info_reply_equals(info, "eir_restoring", "1");
    struct bytes rest = info->text, name, value;
    while (info_reply_next(&rest, &name, &value)) read_info_field(part, name, value);
    resp_value_destroy(info);
    return !is_restoring;
}

static void describe_libraries(struct remote_node *server, struct backup_manifest *manifest)
{
    struct bytes argv[] = { BYTES("FUNCTION"), BYTES("LIST") };
    struct resp_value *list = server_try_read(server, COUNT_OF(argv), argv);
    if (list != NULL && list->type == RESP_ERROR) server_print_error(server, list);
    for (size_t i = 0; list != NULL && i < list->count; i++)
        backup_manifest_add_library(manifest,
                                    bytes_text(field_text(&list->items[i], "library_name")));
    resp_value_destroy(list);
}

static struct slot_bitmap importing_slots(const struct remote_node *server)
{
    struct slot_bitmap slots = { 0 };
    for (size_t i = 0; i < server->self.open_count; i++)
        if (server->self.open[i].is_importing) slot_set_add(&slots, server->self.open[i].slot);
    return slots;
}

bool backup_sync_describe(struct remote_node **primaries, size_t count,
                          struct backup_manifest *manifest)
{
    struct slot_bitmap named = { 0 }, imported = { 0 };
    for (size_t i = 0; i < count; i++) {
        struct slot_bitmap importing = importing_slots(primaries[i]);
        backup_claim_slots(&primaries[i]->self.slots, &named, &manifest->parts[i].slots);
        backup_claim_slots(&importing, &imported, &manifest->parts[i].importing);
        primaries[i]->is_quiet = true;
        if (!describe_data(primaries[i], &manifest->parts[i])) {
            console_print(primaries[i]->console, CONSOLE_BAD, "[ERR] Node %s is being restored.\n",
                          primaries[i]->address);
            return false;
        }
        describe_libraries(primaries[i], manifest);
        primaries[i]->is_quiet = false;
    }
    return true;
}

/* ---- reading ---- */

static bool copy(struct cli_transfer *transfer, size_t index, struct backup_writer *writer)
{
    const char *name = writer->manifest->parts[index].name;
    if (writer->root != NULL && transfer->size > 0)
        console_error("SYNC sent to primary, writing %llu bytes to '%s/%s'\n",
                      (unsigned long long)transfer->size, writer->path, name);
    else if (writer->root != NULL)
        console_error("SYNC sent to primary, writing to '%s/%s'\n", writer->path, name);
    struct progress_meter progress;
    progress_begin(&progress, "Saving", transfer->size);
    enum err err = ERR_NONE;
    while (!err && !writer->has_failed && !transfer->is_over) {
        struct bytes piece;
        err = cli_transfer_next(transfer, &piece);
        if (!err && backup_writer_append(writer, index, piece))
            progress_advance(&progress, transfer->passed);
    }
    progress_end(&progress);
    if (err)
        console_fail(writer->console,
                     "I/O Error reading RDB payload from socket: %s after %llu bytes\n",
                     cli_link_reason(transfer->link, err), (unsigned long long)transfer->passed);
    return !err && !writer->has_failed;
}

static bool read_one(struct remote_node *server, size_t index, struct backup_writer *writer)
{
    /* Do not send REPLCONF "capa eof". The snapshot's size is then known in advance, and the server
     * does not wait some seconds for more replicas. A server that rejects rdb-only just sends
     * commands after the snapshot. */
    struct bytes rdb_only[] = { BYTES("REPLCONF"), BYTES("rdb-only"), BYTES("1") };
    struct resp_value *reply = server_try(server, COUNT_OF(rdb_only), rdb_only);
    if (reply == NULL) return false;
    resp_value_destroy(reply);
    server_extend_timeout(server, SNAPSHOT_IDLE_MS);
    struct cli_transfer transfer;
    bool is_good = cli_transfer_start(&transfer, &server->link);
    if (!is_good) console_note_failure(writer->console, "SYNC with %s failed\n", server->address);
    is_good = is_good && copy(&transfer, index, writer);
    cli_transfer_end(&transfer);
    cli_link_close(&server->link);
    if (is_good) console_error("Transfer finished with success.\n");
    return is_good;
}

/* Reads the server's run_id, which is empty if INFO does not tell it. Prints nothing. */
static void read_run_id(struct remote_node *server, char id[RUN_ID_MAX])
{
    server->console->is_muted = true;
    struct resp_value *info = server_ask(server, "INFO", "server", NULL);
    server->console->is_muted = false;
    (void)bytes_to_text(info_reply_find(info, "run_id"), id, RUN_ID_MAX);
    resp_value_destroy(info);
}

/* Reconnects to a primary if needed: its connection was idle while the other primaries' snapshots
 * were read, and may have timed out. Fails if the primary has restarted, because it may have lost
 * its keys. */
static bool reach_again(struct remote_node *server, const struct cli_options *options,
                        const char *run_id)
{
    char present[RUN_ID_MAX];
    read_run_id(server, present);
    if (server->link.channel.fd >= 0) return true;
    if (!server_reconnect(server, options)) return false;
    read_run_id(server, present);
    if (run_id[0] != '\0' && strcmp(present, run_id) == 0) return true;
    console_print(server->console, CONSOLE_BAD,
                  "[ERR] Lost the connection to node %s, which may have restarted.\n",
                  server->address);
    return false;
}

bool backup_sync_read(struct remote_node **primaries, size_t count,
                      const struct cli_options *options, struct backup_writer *writer)
{
    char (*run_ids)[RUN_ID_MAX] = memory_alloc(count * sizeof(*run_ids));
    for (size_t i = 0; i < count; i++) read_run_id(primaries[i], run_ids[i]);
    bool is_good = true;
    /* The snapshots of nodes that are importing slots are taken last, so that a key that migrates
     * during the backup is in at least one snapshot. */
    for (int imports = 0; imports <= 1; imports++) {
        for (size_t i = 0; is_good && i < count; i++) {
            if ((writer->manifest->parts[i].importing.count > 0) != imports) continue;
            is_good =
                reach_again(primaries[i], options, run_ids[i]) && read_one(primaries[i], i, writer);
        }
    }
    memory_free(run_ids);
    return is_good;
}

/* ---- afterwards ---- */

/* Whether some primary still owns and imports the same slots as when this part of the backup was
 * taken. The primary's id is not compared, because a failover moves no keys. */
static bool is_shard_unchanged(const struct backup_part *part, const struct view *view)
{
    for (size_t i = 0; i < view->count; i++) {
        const struct remote_node *server = view->servers[i];
        if (server->self.is_replica) continue;
        if (memcmp(server->self.slots.bits, part->slots.bits, sizeof(part->slots.bits)) != 0)
            continue;
        struct slot_bitmap importing = importing_slots(server);
        if (memcmp(importing.bits, part->importing.bits, sizeof(importing.bits)) == 0) return true;
    }
    return false;
}

bool backup_sync_have_slots_moved(const struct backup_manifest *manifest, const struct view *view)
{
    for (size_t i = 0; i < manifest->part_count; i++) {
        const struct backup_part *part = &manifest->parts[i];
        if (part->slots.count + part->importing.count > 0 && !is_shard_unchanged(part, view))
            return true;
    }
    return false;
}
