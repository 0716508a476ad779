/* Scripts in which a stream waits on disk (spills.h). A small output limit makes the nodes spill
 * after some kilobytes. The clients' writes pass through the files between those of a filler key,
 * and the usual audit checks them. The seed chooses what goes wrong meanwhile. */
#include "spills.h"

#include "client.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "node/snapshot/snapshots.h"
#include "operator.h"
#include "repl/primary.h"

#define STEP_MS     30000
#define SPILLED_MIN (256 * KIB) /* four times the output limit */

enum trouble {
    TROUBLE_NONE,
    TROUBLE_WRITE_FAILS,
    TROUBLE_READ_FAILS,
    TROUBLE_LIMIT,
    TROUBLE_SENDER_FAILS,
    TROUBLE_RECEIVER_FAILS,
    TROUBLE_COUNT
};

struct transfer {
    const char *key; /* the filler key has the hash tag of this one */
    unsigned sender, receiver;
    enum trouble trouble;
};

static struct node *sender_of(struct deep *deep, const struct transfer *transfer)
{
    return deep->nodes[transfer->sender].node;
}

static struct transfer transfer_prepare(struct deep *deep, const struct episode *episode,
                                        unsigned receiver)
{
    operator_ask(deep, episode->primary,
                 "CONFIG SET client-output-buffer-limit \"replica 64kb 0 0\"");
    return (struct transfer){ .key = deep->ledger->keys[episode->group * KEYS_A_GROUP],
                              .sender = episode->primary,
                              .receiver = receiver,
                              .trouble = (enum trouble)(deep->options.seed % TROUBLE_COUNT) };
}

static void write_filler(struct deep *deep, const struct transfer *transfer)
{
    operator_ask(deep, transfer->sender, "SET %s:filler x%0900d", transfer->key, 0);
    operator_ask(deep, transfer->sender, "DEL %s:filler", transfer->key);
}

/* Writes about 100 KB a second until the condition holds. */
static bool write_until(struct deep *deep, const struct transfer *transfer,
                        bool (*holds)(struct deep *deep, const struct transfer *transfer))
{
    for (time_ms ms = 0; ms < STEP_MS && deep_violation(deep) == NULL; ms += 10) {
        if (holds(deep, transfer)) return true;
        write_filler(deep, transfer);
        deep_run(deep, 10);
    }
    deep_violate(deep, "script stuck: n%u does not get the stream of n%u", transfer->receiver,
                 transfer->sender);
    return false;
}

static bool has_spilled(struct deep *deep, const struct transfer *transfer)
{
    return sender_of(deep, transfer)->snapshots->snapshot_jobs.bytes_spilled >= SPILLED_MIN;
}

static void trouble_disk(struct deep *deep, const struct transfer *transfer)
{
    struct memory_disk *disk = deep_disk(deep, transfer->sender);
    uint64_t nth = (uint64_t)prng_between(&deep->prng, 1, 20);
    if (transfer->trouble == TROUBLE_WRITE_FAILS)
        memory_disk_fail(disk, MEMORY_DISK_APPEND, nth, ERR_IO);
    if (transfer->trouble == TROUBLE_READ_FAILS)
        memory_disk_fail(disk, MEMORY_DISK_READ, nth, ERR_IO);
    if (transfer->trouble == TROUBLE_LIMIT)
        operator_ask(deep, transfer->sender, "CONFIG SET repl-spill-limit %zu", SPILLED_MIN);
}

static bool is_harm(const struct transfer *transfer)
{
    return transfer->trouble >= TROUBLE_SENDER_FAILS;
}

static void harm_one_end(struct deep *deep, const struct transfer *transfer)
{
    deep_run(deep, prng_between(&deep->prng, 0, 100));
    bool is_sender = transfer->trouble == TROUBLE_SENDER_FAILS;
    harm_apply(deep, harm_draw(deep), is_sender ? transfer->sender : transfer->receiver);
    deep_run(deep, harm_draw_duration(deep));
}

static void expect_no_spill(struct deep *deep, const struct transfer *transfer)
{
    deep_run(deep, 200);
    const struct spills *spills = &sender_of(deep, transfer)->snapshots->spills;
    if (spills->disk_used > 0 || !list_is_empty(&spills->queues.all))
        deep_violate(deep, "spill left: n%u has sent its stream, and keeps it", transfer->sender);
}

/* ---- a full sync ---- */

static bool has_loaded(struct deep *deep, const struct transfer *transfer)
{
    return look_is_attached(deep, transfer->receiver);
}

static bool is_online(struct deep *deep, const struct transfer *transfer)
{
    const struct node *primary = sender_of(deep, transfer);
    if (primary_count_online(primary->primary) < deep->options.replicas) return false;
    /* A replica is also online just after its snapshot is sent, if nothing has been spilled. */
    if (!has_loaded(deep, transfer)) return false;
    int64_t lag = backlog_lineage(primary->backlog)->offset -
                  backlog_lineage(deep->nodes[transfer->receiver].node->backlog)->offset;
    if (lag > (int64_t)SPILLED_MIN / 2)
        deep_violate(deep, "online too early: n%u lacks %lld bytes", transfer->receiver,
                     (long long)lag);
    return true;
}

/* Restarts the replica after its primary's backlog has moved on. */
static void force_full_sync(struct deep *deep, const struct transfer *transfer)
{
    harm_apply(deep, HARM_KILL, transfer->receiver);
    for (int i = 0; i < 50; i++) {
        write_filler(deep, transfer);
        deep_run(deep, 2);
    }
    deep_start(deep, transfer->receiver);
}

void spills_play_sync(struct deep *deep, struct episode *episode)
{
    node_set replicas = look_replicas(deep, episode->primary);
    struct transfer transfer = transfer_prepare(deep, episode, harm_draw_node(deep, replicas));
    operator_ask(deep, transfer.sender, "CONFIG SET rdb-key-save-delay 600000");
    if (prng_chance(&deep->prng, 1, 2))
        operator_ask(deep, transfer.sender, "CONFIG SET repl-compression yes");
    uint64_t syncs = primary_counts(sender_of(deep, &transfer)->primary)->sync_full;
    force_full_sync(deep, &transfer);
    operator_ask(deep, transfer.receiver, "CONFIG SET repl-compression yes");
    if (!write_until(deep, &transfer, has_spilled)) return;
    /* The running snapshot keeps its delay. One that replaces it is quick. */
    operator_ask(deep, transfer.sender, "CONFIG SET rdb-key-save-delay 0");
    trouble_disk(deep, &transfer);
    if (!write_until(deep, &transfer, has_loaded)) return;
    if (is_harm(&transfer)) {
        /* The new replica has its snapshot and lacks seconds of writes. The other one must win. */
        ledger_protect(deep, (replicas & ~NODE_BIT(transfer.receiver)) | NODE_BIT(transfer.sender));
        harm_one_end(deep, &transfer);
        return;
    }
    if (!write_until(deep, &transfer, is_online)) return;
    syncs = primary_counts(sender_of(deep, &transfer)->primary)->sync_full - syncs;
    if (transfer.trouble == TROUBLE_NONE && syncs != 1)
        deep_violate(deep, "no catch-up: n%u has needed %llu full syncs", transfer.receiver,
                     (unsigned long long)syncs);
    expect_no_spill(deep, &transfer);
}

/* ---- a slot migration ---- */

static bool has_ended(struct deep *deep, const struct transfer *transfer)
{
    return list_is_empty(&sender_of(deep, transfer)->migrations->jobs.exports);
}

static bool has_copied(struct deep *deep, const struct transfer *transfer)
{
    const struct list *exports = &sender_of(deep, transfer)->migrations->jobs.exports;
    return slot_jobs_in_state(exports, EXPORT_COPYING) == NULL;
}

void spills_play_move(struct deep *deep, struct episode *episode)
{
    struct transfer transfer = transfer_prepare(deep, episode, fault_draw_target(deep, episode));
    fault_begin_move(deep, episode, transfer.receiver);
    /* The snapshot reads one key, and then waits. */
    operator_ask(deep, transfer.sender, "CONFIG SET rdb-key-save-delay 60000000");
    if (!write_until(deep, &transfer, has_spilled)) return;
    trouble_disk(deep, &transfer);
    for (int i = 0; i < 100; i++) {
        write_filler(deep, &transfer);
        deep_run(deep, 10);
    }
    operator_ask(deep, transfer.sender, "CONFIG SET rdb-key-save-delay 0");
    if (!write_until(deep, &transfer, has_copied)) return;
    if (is_harm(&transfer)) {
        harm_one_end(deep, &transfer);
        return;
    }
    if (!deep_run_until(deep, look_is_healthy, STEP_MS) || !has_ended(deep, &transfer))
        deep_violate(deep, "no move: the export of n%u does not end", transfer.sender);
    if (transfer.trouble == TROUBLE_NONE && look_owner(deep, episode->slot) != transfer.receiver)
        deep_violate(deep, "no move: slot %u stays at n%u", episode->slot, transfer.sender);
    expect_no_spill(deep, &transfer);
}
