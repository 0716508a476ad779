/* Moving slots: atomically where the nodes can (atomic_move.c), and otherwise with the standard key
 * migration protocol: set the target to IMPORTING and the source to MIGRATING, migrate the keys in
 * batches, then assign the slot to the target. Clients are served throughout, by ASK redirects.
 *
 * The order matters. The target must import before the source migrates, or the source would
 * redirect clients to a node that sends them back. The target must own the slot before the source
 * gives it up, or a failure in between would leave the slot without an owner. */
#include "tools/cluster/move.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/cluster/atomic_move.h"
#include "tools/cluster/module_keys.h"
#include <stdio.h>

#define WORDS_BEFORE_KEYS 12
#define DOWN_MAX_MS       15000
#define DOWN_PAUSE_US     50000
#define DUMP_MAX_MS       60000 /* the timeout of DUMP; a value may be gigabytes */

/* The limits for the number of keys per MIGRATE. Small batches waste time on round trips, but
 * clients must wait while a batch of large values moves. So the batch size grows only while MIGRATE
 * stays fast. Ten is valkey-cli's default. */
#define BATCH_KEYS_MIN 10
#define BATCH_KEYS_MAX 160
#define BATCH_FAST_NS  2000000

/* Slots per atomic move. Progress shows, and the source frees memory, only at the end of a job; but
 * each job costs a pause of its writers, and at a Valkey source a fork. */
#define JOB_SLOTS_MAX 1024

size_t migrate_auth(const struct cli_options *options, const struct remote_node *target,
                    struct bytes *argv)
{
    if (options->password == NULL || target->has_no_password) return 0;
    size_t argc = 0;
    argv[argc++] = options->user != NULL ? BYTES("AUTH2") : BYTES("AUTH");
    if (options->user != NULL) argv[argc++] = bytes_text(options->user);
    argv[argc++] = bytes_text(options->password);
    return argc;
}

bool mover_can(struct mover *mover, struct remote_node *from, const struct slot_bitmap *slots)
{
    if (server_supports(from, "MIGRATE")) return true;
    size_t full_count = 0;
    for (size_t slot = 0; slot < SLOT_COUNT; ++slot) {
        if (!slot_set_has(slots, slot)) continue;
        int64_t keys = server_count_keys(from, slot);
        if (keys < 0) return false;
        full_count += keys > 0;
    }
    if (full_count == 0) return true;
    console_print(
        mover->view->console, CONSOLE_BAD,
        "[ERR] Node %s cannot move keys yet: it has no MIGRATE command. %zu of the %zu slots "
        "hold keys. Nothing was changed.\n",
        from->address, full_count, slots->count);
    return false;
}

bool mover_target_can(struct remote_node *from, struct remote_node *to,
                      const struct slot_bitmap *slots)
{
    struct buffer why = { 0 };
    bool is_unfit = module_keys_find_unfit(from, to, slots, &why);
    if (is_unfit)
        console_print(from->console, CONSOLE_BAD, "[ERR] %s Nothing was changed.\n", why.data);
    buffer_fini(&why);
    return !is_unfit;
}

/* --- Keys --- */

/* DUMPs a key on one node. The target serves an importing slot only after ASKING. */
static struct resp_value *dump(struct remote_node *server, struct bytes key, bool is_target)
{
    struct bytes argv[] = { BYTES("DUMP"), key };
    if (is_target && !server_command(server, "ASKING", NULL)) return NULL;
    return server_try_long(server, 2, argv, DUMP_MAX_MS);
}

/* Whether a key has the same value on both nodes. A MIGRATE that timed out can leave a key on both,
 * which is no conflict if the values are equal. */
static bool is_same_key(struct remote_node *from, struct remote_node *to, struct bytes key)
{
    struct resp_value *here = dump(from, key, false);
    struct resp_value *there = dump(to, key, true);
    bool is_same = here != NULL && there != NULL && here->type == RESP_BULK &&
                   there->type == RESP_BULK && bytes_equal(here->text, there->text);
    resp_value_destroy(here);
    resp_value_destroy(there);
    return is_same;
}

/* The keys of one MIGRATE request. */
struct key_batch {
    struct remote_node *from;
    struct remote_node *to;
    const char *database;
    /* An array of keys. The batch to migrate is `count` of them, starting at index `first`. */
    const struct resp_value *keys;
    size_t first;
    size_t count;
    bool replaces;
};

static struct resp_value *migrate_once(struct mover *mover, const struct key_batch *batch)
{
    char port[NUMBER_TEXT_MAX];
    char timeout[NUMBER_TEXT_MAX];
    struct node_address to = server_inner_address(batch->to);
    snprintf(port, sizeof(port), "%u", to.port);
    snprintf(timeout, sizeof(timeout), "%lld", (long long)mover->options->timeout_ms);
    struct bytes *argv = memory_alloc((WORDS_BEFORE_KEYS + batch->count) * sizeof(*argv));
    size_t argc = 0;
    argv[argc++] = BYTES("MIGRATE");
    argv[argc++] = bytes_text(to.host);
    argv[argc++] = bytes_text(port);
    argv[argc++] = BYTES_EMPTY;
    argv[argc++] = bytes_text(batch->database);
    argv[argc++] = bytes_text(timeout);
    if (batch->replaces) argv[argc++] = BYTES("REPLACE");
    argc += migrate_auth(&mover->view->options, batch->to, argv + argc);
    argv[argc++] = BYTES("KEYS");
    for (size_t i = 0; i < batch->count; ++i)
        argv[argc++] = batch->keys->items[batch->first + i].text;
    struct resp_value *value = server_try_long(batch->from, argc, argv, mover->options->timeout_ms);
    memory_free(argv);
    return value;
}

static bool has_failed(const struct resp_value *value, const char *reason)
{
    return value->type == RESP_ERROR && strstr(value->text.data, reason) != NULL;
}

/* Retries on CLUSTERDOWN: a cluster that was just repaired, or a node that just started, is down
 * for some seconds. */
static struct resp_value *migrate(struct mover *mover, const struct key_batch *batch)
{
    time_ms deadline = clock_now_ms() + DOWN_MAX_MS;
    for (;;) {
        struct resp_value *value = migrate_once(mover, batch);
        if (value == NULL || !has_failed(value, "CLUSTERDOWN") || clock_now_ms() > deadline)
            return value;
        resp_value_destroy(value);
        terminal_pause(DOWN_PAUSE_US);
    }
}

static void print_conflict(struct mover *mover, const struct key_batch *batch, struct bytes key)
{
    struct buffer name = { 0 };
    console_write_key(&name, key);
    console_print(
        mover->view->console, CONSOLE_BAD,
        "\n[ERR] Key '%s' exists at %s and at %s, with different values. --cluster-replace keeps "
        "the value from %s.\n",
        name.data, batch->from->address, batch->to->address, batch->from->address);
    buffer_fini(&name);
}

/* MIGRATE's error for a key that the target has refused. It does not name the key. */
#define TARGET_REFUSES "Target instance replied with error"

/* Migrates a batch key by key, to find the key that the target has refused. Keys that already moved
 * no longer exist on the source. */
static bool migrate_each(struct mover *mover, const struct key_batch *all)
{
    bool is_good = true;
    for (size_t i = 0; i < all->count && is_good; ++i) {
        struct key_batch batch = *all;
        struct bytes key = all->keys->items[all->first + i].text;
        batch.first += i;
        batch.count = 1;
        struct resp_value *value = migrate(mover, &batch);
        if (value != NULL && has_failed(value, "BUSYKEY") &&
            is_same_key(batch.from, batch.to, key)) {
            resp_value_destroy(value);
            batch.replaces = true;
            value = migrate(mover, &batch);
        }
        is_good = value != NULL && value->type != RESP_ERROR;
        if (value != NULL && has_failed(value, "BUSYKEY"))
            print_conflict(mover, &batch, key);
        else if (value != NULL && !is_good)
            server_print_error(batch.from, value);
        if (value != NULL && has_failed(value, TARGET_REFUSES) && !has_failed(value, "BUSYKEY"))
            module_keys_print_failure(batch.from, batch.to, key);
        resp_value_destroy(value);
    }
    return is_good;
}

static bool migrate_all(struct mover *mover, const struct key_batch *batch)
{
    struct resp_value *value = migrate(mover, batch);
    if (value == NULL) return false;
    bool is_good = value->type != RESP_ERROR;
    if (has_failed(value, "BUSYKEY") || has_failed(value, TARGET_REFUSES))
        is_good = migrate_each(mover, batch);
    else if (!is_good)
        server_print_error(batch->from, value);
    resp_value_destroy(value);
    return is_good;
}

static int64_t batch_size(const struct mover *mover)
{
    return mover->options->pipeline > 0 ? mover->options->pipeline
                                        : MAX(mover->batch_keys, BATCH_KEYS_MIN);
}

static bool migrate_timed(struct mover *mover, const struct key_batch *batch)
{
    uint64_t start = clock_ticks();
    bool is_good = migrate_all(mover, batch);
    if (clock_ticks() - start > BATCH_FAST_NS)
        mover->batch_keys = BATCH_KEYS_MIN;
    else if ((int64_t)batch->count >= mover->batch_keys)
        mover->batch_keys = MIN(2 * (int64_t)batch->count, BATCH_KEYS_MAX);
    return is_good;
}

/* Prints one dot per key, in few writes, because each write wakes the terminal. */
static void print_dots(struct console *console, size_t count)
{
    char dots[256];
    memset(dots, '.', sizeof(dots));
    for (size_t printed = 0; printed < count; printed += sizeof(dots))
        console_print(console, CONSOLE_PLAIN, "%.*s", (int)MIN(count - printed, sizeof(dots)),
                      dots);
}

static bool move_keys_of(struct mover *mover, struct remote_node *from, struct remote_node *to,
                         size_t slot, const char *database)
{
    char number[NUMBER_TEXT_MAX];
    char batch_keys[NUMBER_TEXT_MAX];
    snprintf(number, sizeof(number), "%zu", slot);
    for (;;) {
        snprintf(batch_keys, sizeof(batch_keys), "%lld", (long long)batch_size(mover));
        struct resp_value *keys =
            server_ask(from, "CLUSTER", "GETKEYSINSLOT", number, batch_keys, NULL);
        if (keys == NULL) return false;
        struct key_batch batch = { .from = from,
                                   .to = to,
                                   .database = database,
                                   .keys = keys,
                                   .count = keys->count,
                                   .replaces = mover->options->replaces };
        bool is_done = keys->count == 0;
        bool is_good = is_done || migrate_timed(mover, &batch);
        if (is_good && !mover->is_brief) print_dots(mover->view->console, keys->count);
        resp_value_destroy(keys);
        if (is_done || !is_good) return is_good;
    }
}

bool mover_move_keys(struct mover *mover, struct remote_node *from, struct remote_node *to,
                     size_t slot)
{
    /* Move the slot's keys database by database: any database may have some, and GETKEYSINSLOT
     * lists only those of the selected one. */
    int64_t databases = server_database_count(from);
    bool is_good = true;
    for (int64_t i = 0; i < databases && is_good; ++i) {
        char database[NUMBER_TEXT_MAX];
        snprintf(database, sizeof(database), "%lld", (long long)i);
        if (databases > 1) is_good = server_command(from, "SELECT", database, NULL);
        if (databases > 1 && is_good) is_good = server_command(to, "SELECT", database, NULL);
        is_good = is_good && move_keys_of(mover, from, to, slot, database);
    }
    if (databases > 1 && from->link.channel.fd >= 0)
        is_good &= server_command(from, "SELECT", "0", NULL);
    if (databases > 1 && to->link.channel.fd >= 0)
        is_good &= server_command(to, "SELECT", "0", NULL);
    return is_good;
}

/* --- Slots --- */

static void announce_owner(struct remote_node *server, size_t slot, const struct remote_node *owner)
{
    char number[NUMBER_TEXT_MAX];
    snprintf(number, sizeof(number), "%zu", slot);
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("SETSLOT"), bytes_text(number), BYTES("NODE"),
                            bytes_text(owner->self.id) };
    resp_value_destroy(server_try(server, COUNT_OF(argv), argv));
}

bool mover_give_slot(struct mover *mover, struct remote_node *to, size_t slot)
{
    if (!server_set_slot(to, slot, "NODE", to->self.id)) return false;
    slot_set_add(&to->self.slots, slot);
    for (size_t i = 0; i < mover->view->count; ++i) {
        struct remote_node *server = mover->view->servers[i];
        if (server == to || server->self.is_replica) continue;
        /* Announce the slot's new owner, and ignore errors. A node that misses the announcement
         * learns the owner by gossip, because the target has the newest epoch. A node that lost its
         * last slot may already replicate the target, and refuse the command. */
        announce_owner(server, slot, to);
        slot_set_remove(&server->self.slots, slot);
    }
    return true;
}

static bool moves_only_atomically(struct remote_node *from, struct remote_node *to)
{
    return server_has_proxy_port(from) || server_has_proxy_port(to);
}

static bool open_slot(struct remote_node *from, struct remote_node *to, size_t slot)
{
    /* Do not repeat CLUSTER SETSLOT if the slot is already MIGRATING and IMPORTING. Nodes with
     * proxy-port refuse to set these states, even on a slot that has had them since before
     * proxy-port was enabled. */
    if (server_has_open_slot(from, slot) && server_has_open_slot(to, slot) &&
        moves_only_atomically(from, to))
        return true;
    if (!server_set_slot(to, slot, "IMPORTING", from->self.id)) return false;
    if (server_set_slot(from, slot, "MIGRATING", to->self.id)) return true;
    (void)server_set_slot(to, slot, "STABLE", NULL);
    return false;
}

/* After a failure, sets the slot back to STABLE if no key has moved yet. */
static void abandon(struct mover *mover, struct remote_node *from, struct remote_node *to,
                    size_t slot)
{
    struct console *console = mover->view->console;
    bool is_untouched =
        from->link.channel.fd >= 0 && to->link.channel.fd >= 0 && server_count_keys(to, slot) == 0;
    if (is_untouched && server_set_slot(from, slot, "STABLE", NULL) &&
        server_set_slot(to, slot, "STABLE", NULL)) {
        console_print(console, CONSOLE_BAD, "[ERR] Slot %zu stays at %s.", slot, from->address);
    } else {
        console_print(
            console, CONSOLE_BAD,
            "[ERR] Slot %zu is partly migrated from %s to %s, and both serve it. Finish with "
            "'--cluster fix %s'.",
            slot, from->address, to->address, mover->view->servers[0]->address);
    }
    console_print(console, CONSOLE_BAD, " %zu slots had already been moved.\n", mover->moved_count);
}

bool mover_move_slot(struct mover *mover, struct remote_node *from, struct remote_node *to,
                     size_t slot)
{
    if (!open_slot(from, to, slot)) {
        console_print(mover->view->console, CONSOLE_BAD,
                      "[ERR] Slot %zu stays at %s. %zu slots had already been moved.\n", slot,
                      from->address, mover->moved_count);
        return false;
    }
    if (!mover_move_keys(mover, from, to, slot) || !mover_give_slot(mover, to, slot)) {
        abandon(mover, from, to, slot);
        return false;
    }
    ++mover->moved_count;
    return true;
}

/* --- Sets of slots. Atomic moves print the same progress as MIGRATE: scripts read it. --- */

static void print_slot_start(struct mover *mover, const struct remote_node *from,
                             const struct remote_node *to, size_t slot)
{
    if (mover->is_brief) return;
    console_print(mover->view->console, CONSOLE_PLAIN, "Moving slot %zu from %s to %s", slot,
                  from->address, to->address);
}

static void print_slot_end(struct mover *mover, bool is_moved)
{
    if (!mover->is_brief || is_moved)
        console_print(mover->view->console, CONSOLE_PLAIN, mover->is_brief ? "#" : "\n");
}

static enum atomic_result move_at_once(struct mover *mover, struct remote_node *from,
                                       struct remote_node *to, const struct slot_bitmap *slots)
{
    /* Do not use atomic slot migration if the target already has keys in these slots, because it
     * would discard them. MIGRATE keeps them, and reports a conflict. */
    struct slot_bitmap orphaned = { 0 };
    size_t *key_counts = memory_alloc_zero(SLOT_COUNT * sizeof(*key_counts));
    /* A failure to count keys is not printed: the move then falls back to MIGRATE. */
    from->is_quiet = to->is_quiet = true;
    bool is_possible = server_find_keys(to, slots, &orphaned) && orphaned.count == 0 &&
                       (mover->is_brief || server_count_keys_by_slot(from, slots, key_counts));
    from->is_quiet = to->is_quiet = false;
    enum atomic_result result =
        is_possible ? atomic_move(from, to, slots, mover->options->timeout_ms) : ATOMIC_REFUSED;
    for (size_t slot = 0; slot < SLOT_COUNT && result == ATOMIC_MOVED; ++slot) {
        if (!slot_set_has(slots, slot)) continue;
        slot_set_remove(&from->self.slots, slot);
        slot_set_add(&to->self.slots, slot);
        ++mover->moved_count;
        print_slot_start(mover, from, to, slot);
        print_dots(mover->view->console, key_counts[slot]);
        print_slot_end(mover, true);
    }
    memory_free(key_counts);
    if (result == ATOMIC_FAILED)
        console_print(mover->view->console, CONSOLE_BAD,
                      "[ERR] %zu slots were being moved from %s to %s. One of the two has all "
                      "their keys; '--cluster check' shows which. %zu slots had already been "
                      "moved.\n",
                      slots->count, from->address, to->address, mover->moved_count);
    return result;
}

/* The slot of a pinned database cannot move key by key. */
static bool move_pinned(struct mover *mover, struct remote_node *from, struct remote_node *to,
                        size_t slot)
{
    struct slot_bitmap one = { 0 };
    slot_set_add(&one, slot);
    enum atomic_result result = move_at_once(mover, from, to, &one);
    if (result == ATOMIC_REFUSED)
        console_print(mover->view->console, CONSOLE_BAD,
                      "[ERR] Slot %zu stays at %s: it holds pinned database %u, which moves only "
                      "atomically, and to a node that pins it too. CLUSTER GETSLOTMIGRATIONS there "
                      "says why that failed. %zu slots had already been moved.\n",
                      slot, from->address, pinned_database_of((uint32_t)slot), mover->moved_count);
    return result == ATOMIC_MOVED;
}

static bool move_by_keys(struct mover *mover, struct remote_node *from, struct remote_node *to,
                         const struct slot_bitmap *slots)
{
    if (moves_only_atomically(from, to)) {
        console_print(mover->view->console, CONSOLE_BAD,
                      "[ERR] %zu slots stay at %s: nodes with proxy-port move slots only "
                      "atomically, and that was not possible. CLUSTER GETSLOTMIGRATIONS there may "
                      "say why. %zu slots had already been moved.\n",
                      slots->count, from->address, mover->moved_count);
        return false;
    }
    bool is_moved = true;
    for (size_t slot = 0; slot < SLOT_COUNT && is_moved; ++slot) {
        if (!slot_set_has(slots, slot)) continue;
        if (server_pins_slot(from, slot) || server_pins_slot(to, slot)) {
            is_moved = move_pinned(mover, from, to, slot);
            continue;
        }
        print_slot_start(mover, from, to, slot);
        is_moved = mover_move_slot(mover, from, to, slot);
        print_slot_end(mover, is_moved);
    }
    return is_moved;
}

bool mover_move_slots(struct mover *mover, struct remote_node *from, struct remote_node *to,
                      const struct slot_bitmap *slots)
{
    bool is_atomic = mover->options->pipeline == 0 || moves_only_atomically(from, to);
    for (size_t slot = 0; slot < SLOT_COUNT;) {
        struct slot_bitmap part = { 0 };
        for (; slot < SLOT_COUNT && part.count < JOB_SLOTS_MAX; ++slot)
            if (slot_set_has(slots, slot)) slot_set_add(&part, slot);
        if (part.count == 0) break;
        enum atomic_result result =
            is_atomic ? move_at_once(mover, from, to, &part) : ATOMIC_REFUSED;
        is_atomic = result == ATOMIC_MOVED;
        if (result == ATOMIC_FAILED) return false;
        if (result == ATOMIC_REFUSED && !move_by_keys(mover, from, to, &part)) return false;
    }
    return true;
}
