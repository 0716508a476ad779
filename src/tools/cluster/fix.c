/* eir-cli --cluster fix: runs the cluster checks in order, and repairs what each check finds. */
#include "tools/cluster/adopt.h"
#include "tools/cluster/check.h"
#include "tools/cluster/module_keys.h"
#include "tools/cluster/run.h"

#include "base/memory.h"

/* --- Open slots --- */

/* The migration state of an open slot: its owners, and the nodes that import it. */
struct open_migration {
    size_t slot;
    struct remote_node *owner;
    size_t owner_count;
    struct remote_node *target; /* the importing node with the most keys */
    size_t importing_count;
    bool owner_migrates;
};

static const struct open_slot *open_state(const struct remote_node *server, size_t slot)
{
    for (size_t i = 0; i < server->self.open_count; ++i)
        if (server->self.open[i].slot == slot) return &server->self.open[i];
    return NULL;
}

static void print_states(struct view *view, size_t slot, bool is_importing)
{
    struct buffer list = { 0 };
    for (size_t i = 0; i < view->count; ++i) {
        const struct open_slot *open = open_state(view->servers[i], slot);
        if (view->servers[i]->self.is_replica || open == NULL || open->is_importing != is_importing)
            continue;
        if (list.size > 0) buffer_append_byte(&list, ',');
        buffer_append_text(&list, view->servers[i]->address);
    }
    buffer_append_byte(&list, '\0');
    if (list.size > 1)
        console_print(view->console, CONSOLE_PLAIN, "Set as %s in: %s\n",
                      is_importing ? "importing" : "migrating", list.data);
    buffer_fini(&list);
}

static void read_migration(struct view *view, const int64_t *keys, struct open_migration *migration)
{
    size_t slot = migration->slot;
    int64_t most = -1;
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        const struct open_slot *open = open_state(server, slot);
        if (server->self.is_replica) continue;
        if (slot_set_has(&server->self.slots, slot)) {
            migration->owner = server;
            ++migration->owner_count;
            migration->owner_migrates = open != NULL && !open->is_importing;
        } else if (open != NULL && open->is_importing) {
            ++migration->importing_count;
            if (keys[i] > most) {
                most = keys[i];
                migration->target = server;
            }
        } else if (keys[i] > 0) {
            console_print(view->console, CONSOLE_WARNING,
                          "*** Found keys about slot %zu in non-owner node %s!\n", slot,
                          server->address);
        }
    }
}

static bool can_finish(const struct open_migration *migration)
{
    struct remote_node *owner = migration->owner;
    if (!server_supports(owner, "MIGRATE")) return false;
    struct slot_bitmap one = { 0 };
    struct buffer why = { 0 };
    slot_set_add(&one, migration->slot);
    bool is_unfit = module_keys_find_unfit(owner, migration->target, &one, &why);
    if (is_unfit) console_print(owner->console, CONSOLE_WARNING, "*** %s\n", why.data);
    buffer_fini(&why);
    return !is_unfit;
}

/* Completes the migration of a slot that is MIGRATING on its owner and IMPORTING on another node.
 * If that is impossible and no key has moved yet, the owner keeps the slot instead. */
static struct remote_node *finish_migration(struct mover *mover,
                                            const struct open_migration *migration,
                                            const int64_t *keys)
{
    struct view *view = mover->view;
    size_t slot = migration->slot;
    bool has_left = false;
    for (size_t i = 0; i < view->count; ++i)
        has_left |= view->servers[i] != migration->owner && keys[i] > 0;
    if (!has_left && !can_finish(migration)) {
        console_print(view->console, CONSOLE_TITLE,
                      ">>> Closing slot %zu on %s: no key has migrated yet\n", slot,
                      migration->owner->address);
        return migration->owner;
    }
    if (migration->importing_count == 1)
        console_print(view->console, CONSOLE_TITLE, ">>> Case 1: Moving slot %zu from %s to %s\n",
                      slot, migration->owner->address, migration->target->address);
    else
        console_print(view->console, CONSOLE_TITLE,
                      ">>> Case 3: Moving slot %zu from %s to %s and closing it on all the other "
                      "importing nodes.\n",
                      slot, migration->owner->address, migration->target->address);
    return migration->target;
}

static struct remote_node *choose_owner(struct mover *mover, struct open_migration *migration,
                                        const int64_t *keys)
{
    struct view *view = mover->view;
    size_t slot = migration->slot;
    if (migration->owner_count != 1) {
        console_print(
            view->console, CONSOLE_TITLE,
            ">>> No single clear owner for the slot, selecting an owner by # of keys...\n");
        struct remote_node *owner = adopt_choose(view, keys, slot, migration->owner_count > 0);
        console_print(view->console, CONSOLE_WARNING, "*** Configuring %s as the slot owner\n",
                      owner->address);
        return owner;
    }
    if (migration->owner_migrates && migration->importing_count > 0)
        return finish_migration(mover, migration, keys);
    if (migration->importing_count > 0)
        console_print(view->console, CONSOLE_TITLE,
                      ">>> Case 2: Moving all the %zu slot keys to its owner %s\n", slot,
                      migration->owner->address);
    else
        console_print(view->console, CONSOLE_TITLE, ">>> Case 4: Closing slot %zu on %s\n", slot,
                      migration->owner->address);
    return migration->owner;
}

static bool fix_open_slot(struct mover *mover, size_t slot)
{
    struct view *view = mover->view;
    console_print(view->console, CONSOLE_TITLE, ">>> Fixing open slot %zu\n", slot);
    int64_t *keys = adopt_count_keys(view, slot);
    if (keys == NULL) return false;
    struct open_migration migration = { .slot = slot };
    print_states(view, slot, false);
    print_states(view, slot, true);
    read_migration(view, keys, &migration);
    struct remote_node *owner = choose_owner(mover, &migration, keys);
    bool is_good = true;
    if (migration.owner_count == 1 && owner != migration.owner) {
        struct slot_bitmap one = { 0 };
        slot_set_add(&one, slot);
        console_print(view->console, CONSOLE_PLAIN, "Moving slot %zu from %s to %s", slot,
                      migration.owner->address, owner->address);
        is_good = mover_can(mover, migration.owner, &one) &&
                  mover_move_slot(mover, migration.owner, owner, slot);
        console_print(view->console, CONSOLE_PLAIN, "\n");
        for (size_t i = 0; i < view->count; ++i)
            if (view->servers[i] == migration.owner || view->servers[i] == owner) keys[i] = 0;
        is_good = is_good && server_refresh(owner, NULL) && server_refresh(migration.owner, NULL);
    }
    is_good = is_good && adopt_slot(mover, owner, slot, keys);
    memory_free(keys);
    return is_good;
}

/* --- Uncovered slots --- */

enum holders { HELD_BY_NOBODY, HELD_BY_ONE, HELD_BY_SEVERAL, HOLDERS_COUNT };

/* Assigns all slots before moving any key: while slots are uncovered, the cluster rejects every
 * command on keys, including MIGRATE. */
static bool cover(struct mover *mover, const struct slot_bitmap *slots)
{
    struct remote_node **owners = memory_alloc_zero(SLOT_COUNT * sizeof(struct remote_node *));
    bool is_good = true;
    for (int is_owned = 0; is_owned <= 1; ++is_owned) {
        for (size_t slot = 0; slot < SLOT_COUNT && is_good; ++slot) {
            if (!slot_set_has(slots, slot)) continue;
            int64_t *keys = adopt_count_keys(mover->view, slot);
            if (keys == NULL) {
                is_good = false;
            } else if (is_owned) {
                is_good = adopt_gather(mover, owners[slot], slot, keys);
            } else {
                owners[slot] = adopt_choose(mover->view, keys, slot, false);
                console_print(mover->view->console, CONSOLE_TITLE,
                              ">>> Covering slot %zu with %s\n", slot, owners[slot]->address);
                is_good = adopt_claim(mover, owners[slot], slot, keys);
            }
            memory_free(keys);
        }
    }
    memory_free(owners);
    return is_good;
}

static bool sort_by_holders(struct view *view, const struct slot_bitmap *uncovered,
                            struct slot_bitmap groups[HOLDERS_COUNT])
{
    for (size_t slot = 0; slot < SLOT_COUNT; ++slot) {
        if (!slot_set_has(uncovered, slot)) continue;
        int64_t *keys = adopt_count_keys(view, slot);
        if (keys == NULL) return false;
        size_t holders = 0;
        for (size_t i = 0; i < view->count; ++i) holders += keys[i] > 0;
        slot_set_add(&groups[MIN(holders, HELD_BY_SEVERAL)], slot);
        memory_free(keys);
    }
    return true;
}

static bool fix_coverage(struct mover *mover, const struct slot_bitmap *uncovered)
{
    static const char *const texts[][2] = {
        [HELD_BY_NOBODY] = { "The following uncovered slots have no keys across the cluster:",
                             "Fix these slots by covering with a random node?" },
        [HELD_BY_ONE] = { "The following uncovered slots have keys in just one node:",
                          "Fix these slots by covering with those nodes?" },
        [HELD_BY_SEVERAL] = { "The following uncovered slots have keys in multiple nodes:",
                              "Fix these slots by moving keys into a single node?" },
    };
    struct view *view = mover->view;
    if (view->unreachable_primaries > 0 && !mover->options->fixes_with_unreachable) {
        console_print(
            view->console, CONSOLE_BAD,
            "*** %zu primaries with slots cannot be reached. Giving their slots to others can "
            "lose the data that they hold, so this is not done without "
            "--cluster-fix-with-unreachable-primaries.\n",
            view->unreachable_primaries);
        return false;
    }
    console_print(view->console, CONSOLE_TITLE, ">>> Fixing slots coverage...\n");
    struct slot_bitmap groups[HOLDERS_COUNT] = { 0 };
    if (!sort_by_holders(view, uncovered, groups)) return false;
    bool is_good = true;
    for (size_t i = 0; i < HOLDERS_COUNT; ++i) {
        if (groups[i].count == 0) continue;
        struct buffer list = { 0 };
        slot_set_print(&groups[i], &list);
        buffer_append_byte(&list, '\0');
        console_print(view->console, CONSOLE_PLAIN, "%s\n%s\n", texts[i][0], list.data);
        buffer_fini(&list);
        if (!console_confirm(view->console, texts[i][1], true))
            /* Go on after a refusal: the user may still agree to repair the next group of slots. */
            is_good = false;
        else if (!cover(mover, &groups[i]))
            return false;
    }
    return is_good;
}

/* --- Slots with several owners --- */

static bool fix_contested(struct mover *mover, size_t slot)
{
    struct view *view = mover->view;
    console_print(view->console, CONSOLE_TITLE, ">>> Fixing multiple owners for slot %zu...\n",
                  slot);
    int64_t *keys = adopt_count_keys(view, slot);
    if (keys == NULL) return false;
    struct remote_node *owner = adopt_choose(view, keys, slot, true);
    console_print(view->console, CONSOLE_TITLE, ">>> Setting slot %zu owner: %s\n", slot,
                  owner->address);
    bool is_good = adopt_slot(mover, owner, slot, keys);
    memory_free(keys);
    return is_good;
}

static bool fix_each(struct mover *mover, const struct slot_bitmap *slots,
                     bool (*fix)(struct mover *mover, size_t slot))
{
    bool is_good = true;
    for (size_t slot = 0; slot < SLOT_COUNT; ++slot)
        if (slot_set_has(slots, slot) && !fix(mover, slot)) is_good = false;
    return is_good;
}

/* Repairs need a reachable primary, because only primaries own slots. */
static bool has_primary(const struct view *view)
{
    for (size_t i = 0; i < view->count; ++i)
        if (server_can_own_slots(view->servers[i])) return true;
    console_print(
        view->console, CONSOLE_BAD,
        "[ERR] No primary can be reached, and replicas cannot own slots: promote one first with "
        "CLUSTER FAILOVER TAKEOVER.\n");
    return false;
}

int subcommand_fix(struct cluster_run *run)
{
    struct view *view = &run->view;
    if (!view_load(view, run->host, run->port) || !subcommand_report(view) || !has_primary(view))
        return 1;
    struct mover mover = { .view = view, .options = run->options };
    struct findings findings = { 0 };
    bool is_good = true;
    check_start(view, true);
    check_agreement(view, &findings);
    if (!check_open_slots(view, &findings))
        is_good = fix_each(&mover, &findings.open, fix_open_slot);
    /* Do not assign uncovered slots if some slots belong to a node that refused this tool's login.
     * That node is running, so its slots must not get a second owner. */
    if (!check_coverage(view, &findings) &&
        (view->unchecked.count > 0 || !fix_coverage(&mover, &findings.uncovered)))
        is_good = false;
    /* Keys on a node that does not own their slot may be stale, so they are moved only on
     * request. */
    if (!run->options->searches_owners)
        is_good = check_orphaned_keys(view, &findings) && is_good;
    else if (!check_owners(view, &findings))
        is_good = findings.contested.count > 0 &&
                  fix_each(&mover, &findings.contested, fix_contested) && is_good;
    return view_settle(view) && is_good ? 0 : 1;
}
