/* Starts snapshots on all primaries at one consistent point (a backup's cut), and reads them. Each
 * step is sent to all primaries before any reply is read, so writes are paused for two round trips,
 * however many shards there are. */
#include "tools/cluster/backup_cut.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/cluster/progress.h"
#include <stdarg.h>
#include <stdio.h>

/* Requests for pieces of a snapshot that are in flight on each connection. Their unread replies
 * take no memory in this process. */
#define READS_AHEAD 4
/* Extra timeout for reading a piece of a snapshot: the server may first have to encode a large
 * value, or finish a script. */
#define READ_WORK_MS 50000

void backup_note_no_cut(struct backup_manifest *manifest, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(manifest->no_cut_reason, sizeof(manifest->no_cut_reason), format, arguments);
    va_end(arguments);
    for (char *at = manifest->no_cut_reason; *at != '\0'; at++)
        if (*at < ' ' || *at > '~') *at = '?';
    manifest->has_cut = false;
}

/* Sends a CLUSTER subcommand. A failure to send shows when the reply is read. */
static void send_step(struct remote_node *server, const char *subcommand)
{
    struct bytes argv[] = { BYTES("CLUSTER"), bytes_text(subcommand) };
    if (server->link.channel.fd >= 0 && cli_link_send(&server->link, COUNT_OF(argv), argv))
        cli_link_close(&server->link);
}

/* Returns the next reply. If the connection is lost, closes it and returns NULL. */
static struct resp_value *read_reply(struct remote_node *server)
{
    struct resp_value *reply;
    if (server->link.channel.fd >= 0 && !cli_link_read_reply(&server->link, &reply)) return reply;
    cli_link_close(&server->link);
    return NULL;
}

/* ---- the cut ---- */

struct attempt {
    struct backup_manifest *manifest;
    enum cut_result result;
};

static void spoil(struct attempt *attempt, enum cut_result result, const struct remote_node *server,
                  const char *why)
{
    if (result <= attempt->result) return;
    attempt->result = result;
    backup_note_no_cut(attempt->manifest, "%s: %s", server->address, why);
}

static void judge_reply(struct attempt *attempt, const struct remote_node *server,
                        const struct resp_value *reply)
{
    if (reply == NULL)
        spoil(attempt, CUT_FAILED, server, "it does not answer");
    else if (resp_value_is_error(reply, "NOPERM"))
        spoil(attempt, CUT_IMPOSSIBLE, server, "this user may not hold writes");
    else if (resp_value_is_error(reply, "ERR") && strstr(reply->text.data, "unknown") != NULL)
        spoil(attempt, CUT_IMPOSSIBLE, server, "it is Redis, Valkey or an older release of Eir");
    else if (reply->type == RESP_ERROR)
        spoil(attempt, resp_value_is_error(reply, "ERR") ? CUT_IMPOSSIBLE : CUT_FAILED, server,
              reply->text.data);
}

static bool is_count(const struct resp_value *value, uint64_t max)
{
    return value->type == RESP_INTEGER && value->integer >= 0 && (uint64_t)value->integer <= max;
}

static bool read_slots(const struct resp_value *ranges, struct slot_bitmap *slots)
{
    if (ranges == NULL || ranges->count % 2 != 0) return false;
    for (size_t i = 0; i < ranges->count; i += 2) {
        const struct resp_value *first = &ranges->items[i], *last = first + 1;
        if (!is_count(last, SLOT_COUNT - 1) || !is_count(first, (uint64_t)last->integer))
            return false;
        slot_set_add_range(slots, (size_t)first->integer, (size_t)last->integer);
    }
    return true;
}

static bool read_hold(const struct resp_value *reply, struct backup_manifest *manifest,
                      struct backup_part *part)
{
    const struct resp_value *keys = resp_value_find(reply, "keys");
    const struct resp_value *libraries = resp_value_find(reply, "libraries");
    const struct resp_value *memory = resp_value_find(reply, "memory");
    const char *version = field_text(reply, "version");
    if (keys == NULL || libraries == NULL || memory == NULL) return false;
    if (strcmp(field_text(reply, "id"), part->node_id) != 0) return false;
    if (!is_count(memory, BACKUP_PART_SIZE_MAX) || !backup_name_is_valid(bytes_text(version)))
        return false;
    part->memory_bytes = (uint64_t)memory->integer;
    bytes_to_text(bytes_text(version), part->server_version, sizeof(part->server_version));
    for (size_t db = 0; db < keys->count; db++) {
        if (!is_count(&keys->items[db], BACKUP_PART_SIZE_MAX - backup_part_key_count(part)))
            return false;
        if (keys->items[db].integer > 0)
            backup_part_add_database(part, (uint32_t)db, (uint64_t)keys->items[db].integer);
    }
    for (size_t i = 0; i < libraries->count; i++)
        if (!backup_manifest_add_library(manifest, libraries->items[i].text)) return false;
    return read_slots(resp_value_find(reply, "slots"), &part->slots);
}

static bool names_each_slot_once(const struct backup_manifest *manifest)
{
    struct slot_bitmap named = { 0 };
    size_t count = 0;
    for (size_t i = 0; i < manifest->part_count; i++) {
        const struct slot_bitmap *slots = &manifest->parts[i].slots;
        struct slot_range range;
        for (size_t from = 0; slot_set_find_range(slots, from, &range); from = range.last + 1)
            slot_set_add_range(&named, range.first, range.last);
        count += slots->count;
    }
    return count == SLOT_COUNT && named.count == SLOT_COUNT;
}

enum cut_result backup_cut_take(struct remote_node **primaries, size_t count,
                                struct backup_manifest *manifest, time_us *held_us)
{
    struct attempt attempt = { .manifest = manifest, .result = CUT_VALID };
    struct resp_value **holds = memory_alloc(count * sizeof(struct resp_value *));
    for (size_t i = 0; i < count; i++) server_extend_timeout(primaries[i], 0);
    uint64_t started_ns = clock_ticks();
    for (size_t i = 0; i < count; i++) send_step(primaries[i], "BACKUP-HOLD");
    for (size_t i = 0; i < count; i++) holds[i] = read_reply(primaries[i]);
    /* Resume writes on each primary that has paused them for the backup, even if another primary
     * refused to pause. Otherwise writes would stay paused until a timeout. */
    for (size_t i = 0; i < count; i++) {
        judge_reply(&attempt, primaries[i], holds[i]);
        if (holds[i] != NULL && holds[i]->type != RESP_ERROR)
            send_step(primaries[i], "BACKUP-RELEASE");
    }
    for (size_t i = 0; i < count; i++) {
        if (holds[i] == NULL || holds[i]->type == RESP_ERROR) continue;
        struct resp_value *reply = read_reply(primaries[i]);
        judge_reply(&attempt, primaries[i], reply);
        resp_value_destroy(reply);
    }
    *held_us = (time_us)((clock_ticks() - started_ns) / 1000);
    for (size_t i = 0; i < count; i++) {
        if (attempt.result == CUT_VALID && !read_hold(holds[i], manifest, &manifest->parts[i]))
            spoil(&attempt, CUT_FAILED, primaries[i], "its reply is not understood");
        resp_value_destroy(holds[i]);
    }
    memory_free(holds);
    if (attempt.result != CUT_VALID) return attempt.result;
    manifest->has_cut = names_each_slot_once(manifest);
    if (manifest->has_cut) return CUT_VALID;
    backup_note_no_cut(manifest, "a slot has no primary, or two");
    return CUT_FAILED;
}

/* ---- reading ---- */

struct shard_read {
    uint64_t keys_done;
    bool is_over;
};

static bool is_piece(const struct resp_value *reply)
{
    return reply != NULL && reply->type == RESP_ARRAY && reply->count == 2 &&
           is_count(&reply->items[0], BACKUP_PART_SIZE_MAX) && reply->items[1].type == RESP_BULK;
}

static void print_read_error(struct remote_node *server, const struct resp_value *reply)
{
    if (terminal_is_interrupted()) return;
    const char *why = reply == NULL               ? "the connection is lost"
                      : reply->type == RESP_ERROR ? reply->text.data
                                                  : "its reply is not understood";
    console_print(server->console, CONSOLE_BAD, "[ERR] Cannot read the snapshot of %s: %s\n",
                  server->address, why);
}

static bool read_piece(struct remote_node *server, size_t index, struct shard_read *shard,
                       struct backup_writer *writer, struct progress_meter *progress)
{
    struct resp_value *reply = read_reply(server);
    bool is_good = is_piece(reply);
    if (is_good) {
        shard->keys_done = (uint64_t)reply->items[0].integer;
        shard->is_over = reply->items[1].text.size == 0;
        is_good = backup_writer_append(writer, index, reply->items[1].text);
    } else {
        progress_end(progress);
        print_read_error(server, reply);
    }
    resp_value_destroy(reply);
    if (is_good && !shard->is_over) send_step(server, "BACKUP-READ");
    /* Requests that were pipelined past the snapshot's end get errors, which are discarded. */
    for (int i = 1; is_good && shard->is_over && i < READS_AHEAD; i++)
        resp_value_destroy(read_reply(server));
    return is_good;
}

bool backup_cut_read(struct remote_node **primaries, size_t count, struct backup_writer *writer)
{
    struct shard_read *shards = memory_alloc_zero(count * sizeof(*shards));
    struct progress_meter progress;
    progress_begin(&progress, "Saving", backup_manifest_key_count(writer->manifest));
    for (size_t i = 0; i < count; i++) {
        server_extend_timeout(primaries[i], READ_WORK_MS);
        for (int j = 0; j < READS_AHEAD; j++) send_step(primaries[i], "BACKUP-READ");
    }
    bool is_good = true;
    for (size_t open = count; is_good && open > 0;) {
        uint64_t keys_done = 0;
        for (size_t i = 0; is_good && i < count; i++) {
            if (!shards[i].is_over) {
                is_good = read_piece(primaries[i], i, &shards[i], writer, &progress);
                open -= shards[i].is_over;
            }
            keys_done += shards[i].keys_done;
        }
        if (is_good) progress_advance(&progress, keys_done);
    }
    progress_end(&progress);
    memory_free(shards);
    return is_good;
}
