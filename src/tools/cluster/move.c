/* Moving a slot, by the book: the target imports, the source migrates, the keys go over in bundles,
 * the target owns. Clients are served all the time, by ASK redirections.
 *
 * The order matters. The target must import before the source migrates, or the source would send
 * clients to a node that sends them back. And the target must own the slot before the source gives
 * it up, or a failure between the two would leave a slot without an owner. */
#include "tools/cluster/move.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include <stdio.h>

#define WORDS_BEFORE_KEYS 12
#define DOWN_MAX_MS       15000
#define DOWN_PAUSE_US     50000
#define DUMP_MAX_MS       60000 /* a key may have gigabytes */

/* Keys a MIGRATE. With small values a reshard is nothing but round trips, with large ones clients
 * wait for each bundle: so it grows only while it is quick. Ten is valkey-cli's default. */
#define BUNDLE_MIN      10
#define BUNDLE_MAX      160
#define BUNDLE_QUICK_NS 2000000

size_t migrate_auth(const struct cli_options *options, const struct server *target,
                    struct bytes *argv)
{
    if (options->password == NULL || target->has_no_password) return 0;
    size_t argc = 0;
    argv[argc++] = options->user != NULL ? BYTES("AUTH2") : BYTES("AUTH");
    if (options->user != NULL) argv[argc++] = bytes_text(options->user);
    argv[argc++] = bytes_text(options->password);
    return argc;
}

bool mover_can(struct mover *mover, struct server *from, const struct slot_set *slots)
{
    if (server_knows(from, "MIGRATE")) return true;
    size_t full_count = 0;
    for (size_t slot = 0; slot < SLOT_COUNT; ++slot) {
        if (!slot_set_has(slots, slot)) continue;
        int64_t keys = server_count_keys(from, slot);
        if (keys < 0) return false;
        full_count += keys > 0;
    }
    if (full_count == 0) return true;
    console_say(
        mover->view->console, CONSOLE_BAD,
        "[ERR] Node %s cannot move keys yet: it has no MIGRATE command. %zu of the %zu slots "
        "hold keys. Nothing was changed.\n",
        from->address, full_count, slots->count);
    return false;
}

/* --- Keys --- */

/* DUMP of a key at one end; the target answers for a slot that it imports only after ASKING. */
static struct resp_value *dump(struct server *server, struct bytes key, bool is_target)
{
    struct bytes argv[] = { BYTES("DUMP"), key };
    if (is_target && !server_order(server, "ASKING", NULL)) return NULL;
    return server_try_long(server, 2, argv, DUMP_MAX_MS);
}

/* A time-out can leave a key at both ends. The same value twice is no conflict. */
static bool is_same_key(struct server *from, struct server *to, struct bytes key)
{
    struct resp_value *here = dump(from, key, false);
    struct resp_value *there = dump(to, key, true);
    bool is_same = here != NULL && there != NULL && here->type == RESP_BULK &&
                   there->type == RESP_BULK && bytes_equal(here->text, there->text);
    resp_value_destroy(here);
    resp_value_destroy(there);
    return is_same;
}

/* Keys that go over in one request. */
struct parcel {
    struct server *from;
    struct server *to;
    const char *database;
    const struct resp_value *keys; /* of which `count` from `first` on */
    size_t first;
    size_t count;
    bool replaces;
};

static struct resp_value *migrate_once(struct mover *mover, const struct parcel *parcel)
{
    char port[NUMBER_TEXT_MAX];
    char timeout[NUMBER_TEXT_MAX];
    struct place to = server_place(parcel->to);
    snprintf(port, sizeof(port), "%u", to.port);
    snprintf(timeout, sizeof(timeout), "%lld", (long long)mover->options->timeout_ms);
    struct bytes *argv = memory_alloc((WORDS_BEFORE_KEYS + parcel->count) * sizeof(*argv));
    size_t argc = 0;
    argv[argc++] = BYTES("MIGRATE");
    argv[argc++] = bytes_text(to.host);
    argv[argc++] = bytes_text(port);
    argv[argc++] = BYTES_EMPTY;
    argv[argc++] = bytes_text(parcel->database);
    argv[argc++] = bytes_text(timeout);
    if (parcel->replaces) argv[argc++] = BYTES("REPLACE");
    argc += migrate_auth(&mover->view->options, parcel->to, argv + argc);
    argv[argc++] = BYTES("KEYS");
    for (size_t i = 0; i < parcel->count; ++i)
        argv[argc++] = parcel->keys->items[parcel->first + i].text;
    struct resp_value *value =
        server_try_long(parcel->from, argc, argv, mover->options->timeout_ms);
    memory_free(argv);
    return value;
}

static bool has_failed(const struct resp_value *value, const char *reason)
{
    return value->type == RESP_ERROR && strstr(value->text.data, reason) != NULL;
}

/* A cluster that was repaired a moment ago, or a node that has just started, serves nothing for
 * some seconds. */
static struct resp_value *migrate(struct mover *mover, const struct parcel *parcel)
{
    time_ms deadline = clock_now_ms() + DOWN_MAX_MS;
    for (;;) {
        struct resp_value *value = migrate_once(mover, parcel);
        if (value == NULL || !has_failed(value, "CLUSTERDOWN") || clock_now_ms() > deadline)
            return value;
        resp_value_destroy(value);
        terminal_pause(DOWN_PAUSE_US);
    }
}

static void say_conflict(struct mover *mover, const struct parcel *parcel, struct bytes key)
{
    struct buffer name = { 0 };
    console_write_key(&name, key);
    console_say(
        mover->view->console, CONSOLE_BAD,
        "\n[ERR] Key '%s' exists at %s and at %s, with different values. --cluster-replace keeps "
        "the value from %s.\n",
        name.data, parcel->from->address, parcel->to->address, parcel->from->address);
    buffer_fini(&name);
}

/* One by one, for a bundle in which a key exists at the target. Those that went are gone here. */
static bool migrate_each(struct mover *mover, const struct parcel *bundle)
{
    bool is_good = true;
    for (size_t i = 0; i < bundle->count && is_good; ++i) {
        struct parcel parcel = *bundle;
        struct bytes key = bundle->keys->items[bundle->first + i].text;
        parcel.first += i;
        parcel.count = 1;
        struct resp_value *value = migrate(mover, &parcel);
        if (value != NULL && has_failed(value, "BUSYKEY") &&
            is_same_key(parcel.from, parcel.to, key)) {
            resp_value_destroy(value);
            parcel.replaces = true;
            value = migrate(mover, &parcel);
        }
        is_good = value != NULL && value->type != RESP_ERROR;
        if (value != NULL && has_failed(value, "BUSYKEY"))
            say_conflict(mover, &parcel, key);
        else if (value != NULL && !is_good)
            server_say_error(parcel.from, value);
        resp_value_destroy(value);
    }
    return is_good;
}

static bool migrate_all(struct mover *mover, const struct parcel *parcel)
{
    struct resp_value *value = migrate(mover, parcel);
    if (value == NULL) return false;
    bool is_good = value->type != RESP_ERROR;
    if (has_failed(value, "BUSYKEY"))
        is_good = migrate_each(mover, parcel);
    else if (!is_good)
        server_say_error(parcel->from, value);
    resp_value_destroy(value);
    return is_good;
}

static int64_t bundle_size(const struct mover *mover)
{
    return mover->options->pipeline > 0 ? mover->options->pipeline : MAX(mover->bundle, BUNDLE_MIN);
}

static bool migrate_timed(struct mover *mover, const struct parcel *parcel)
{
    uint64_t start = clock_ticks();
    bool is_good = migrate_all(mover, parcel);
    if (clock_ticks() - start > BUNDLE_QUICK_NS)
        mover->bundle = BUNDLE_MIN;
    else if ((int64_t)parcel->count >= mover->bundle)
        mover->bundle = MIN(2 * (int64_t)parcel->count, BUNDLE_MAX);
    return is_good;
}

/* One a key, but not a write for each, which would wake the terminal as often. */
static void say_dots(struct console *console, size_t count)
{
    char dots[256];
    memset(dots, '.', sizeof(dots));
    for (size_t said = 0; said < count; said += sizeof(dots))
        console_say(console, CONSOLE_PLAIN, "%.*s", (int)MIN(count - said, sizeof(dots)), dots);
}

static bool move_keys_of(struct mover *mover, struct server *from, struct server *to, size_t slot,
                         const char *database)
{
    char number[NUMBER_TEXT_MAX];
    char bundle[NUMBER_TEXT_MAX];
    snprintf(number, sizeof(number), "%zu", slot);
    for (;;) {
        snprintf(bundle, sizeof(bundle), "%lld", (long long)bundle_size(mover));
        struct resp_value *keys =
            server_ask(from, "CLUSTER", "GETKEYSINSLOT", number, bundle, NULL);
        if (keys == NULL) return false;
        struct parcel parcel = { .from = from,
                                 .to = to,
                                 .database = database,
                                 .keys = keys,
                                 .count = keys->count,
                                 .replaces = mover->options->replaces };
        bool is_done = keys->count == 0;
        bool is_good = is_done || migrate_timed(mover, &parcel);
        if (is_good && !mover->is_brief) say_dots(mover->view->console, keys->count);
        resp_value_destroy(keys);
        if (is_done || !is_good) return is_good;
    }
}

bool mover_move_keys(struct mover *mover, struct server *from, struct server *to, size_t slot)
{
    /* Slots hold keys in every database, and the server lists them for one only. */
    int64_t databases = server_database_count(from);
    bool is_good = true;
    for (int64_t i = 0; i < databases && is_good; ++i) {
        char database[NUMBER_TEXT_MAX];
        snprintf(database, sizeof(database), "%lld", (long long)i);
        if (databases > 1) is_good = server_order(from, "SELECT", database, NULL);
        if (databases > 1 && is_good) is_good = server_order(to, "SELECT", database, NULL);
        is_good = is_good && move_keys_of(mover, from, to, slot, database);
    }
    if (databases > 1 && from->link.channel.fd >= 0)
        is_good &= server_order(from, "SELECT", "0", NULL);
    if (databases > 1 && to->link.channel.fd >= 0) is_good &= server_order(to, "SELECT", "0", NULL);
    return is_good;
}

/* --- Slots --- */

static void tell_owner(struct server *server, size_t slot, const struct server *owner)
{
    char number[NUMBER_TEXT_MAX];
    snprintf(number, sizeof(number), "%zu", slot);
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("SETSLOT"), bytes_text(number), BYTES("NODE"),
                            bytes_text(owner->self.id) };
    resp_value_destroy(server_try(server, COUNT_OF(argv), argv));
}

bool mover_give_slot(struct mover *mover, struct server *to, size_t slot)
{
    if (!server_set_slot(to, slot, "NODE", to->self.id)) return false;
    slot_set_add(&to->self.slots, slot);
    for (size_t i = 0; i < mover->view->count; ++i) {
        struct server *server = mover->view->servers[i];
        if (server == to || server->self.is_replica) continue;
        /* Who does not hear it now hears it from the others: the target has the newest epoch. And
         * whoever lost its last slot by it may follow the target already, and refuse the order. */
        tell_owner(server, slot, to);
        slot_set_remove(&server->self.slots, slot);
    }
    return true;
}

static bool open_slot(struct server *from, struct server *to, size_t slot)
{
    if (!server_set_slot(to, slot, "IMPORTING", from->self.id)) return false;
    if (server_set_slot(from, slot, "MIGRATING", to->self.id)) return true;
    (void)server_set_slot(to, slot, "STABLE", NULL);
    return false;
}

/* After a failure: closed if no key has left, for then nothing happened. */
static void abandon(struct mover *mover, struct server *from, struct server *to, size_t slot)
{
    struct console *console = mover->view->console;
    bool is_untouched =
        from->link.channel.fd >= 0 && to->link.channel.fd >= 0 && server_count_keys(to, slot) == 0;
    if (is_untouched && server_set_slot(from, slot, "STABLE", NULL) &&
        server_set_slot(to, slot, "STABLE", NULL)) {
        console_say(console, CONSOLE_BAD, "[ERR] Slot %zu stays at %s.", slot, from->address);
    } else {
        console_say(
            console, CONSOLE_BAD,
            "[ERR] Slot %zu is partly migrated from %s to %s, and both serve it. Finish with "
            "'--cluster fix %s'.",
            slot, from->address, to->address, mover->view->servers[0]->address);
    }
    console_say(console, CONSOLE_BAD, " %zu slots had already been moved.\n", mover->moved_count);
}

bool mover_move_slot(struct mover *mover, struct server *from, struct server *to, size_t slot)
{
    if (!open_slot(from, to, slot)) {
        console_say(mover->view->console, CONSOLE_BAD,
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
