/* Repairing the ownership of a slot that is unowned, has several owners, or has keys on other
 * nodes.
 *
 * The chosen owner bumps its epoch, so that its claim wins over any that is still being gossiped. A
 * node that holds keys without owning the slot is set to IMPORTING, because only then does it
 * accept MIGRATE for them. */
#include "tools/cluster/adopt.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include <stdio.h>

int64_t *adopt_count_keys(struct view *view, size_t slot)
{
    int64_t *keys = memory_alloc_zero(view->count * sizeof(*keys));
    for (size_t i = 0; i < view->count; ++i) {
        if (view->servers[i]->self.is_replica) continue;
        keys[i] = server_count_keys(view->servers[i], slot);
        if (keys[i] >= 0) continue;
        memory_free(keys);
        return NULL;
    }
    return keys;
}

struct remote_node *adopt_choose(struct view *view, const int64_t *keys, size_t slot,
                                 bool only_owners)
{
    struct remote_node *best = NULL;
    int64_t most = 0;
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        if ((only_owners && !slot_set_has(&server->self.slots, slot)) ||
            !server_can_own_slots(server))
            continue;
        bool is_better = best == NULL || keys[i] > most ||
                         (keys[i] == most && server->self.slots.count < best->self.slots.count);
        if (!is_better) continue;
        best = server;
        most = keys[i];
    }
    ensure(best != NULL);
    return best;
}

/* Runs CLUSTER DELSLOTS or ADDSLOTS. With `may_fail`, an error reply (nothing to delete) is
 * ignored. */
static bool change_claim(struct remote_node *server, const char *subcommand, size_t slot,
                         bool may_fail)
{
    char number[NUMBER_TEXT_MAX];
    snprintf(number, sizeof(number), "%zu", slot);
    struct bytes argv[] = { BYTES("CLUSTER"), bytes_text(subcommand), bytes_text(number) };
    struct resp_value *value = server_try(server, 3, argv);
    bool is_good = value != NULL && (may_fail || value->type != RESP_ERROR);
    if (value != NULL && !is_good) server_print_error(server, value);
    resp_value_destroy(value);
    return is_good;
}

static bool claim(struct remote_node *owner, size_t slot)
{
    if (slot_set_has(&owner->self.slots, slot))
        return server_command(owner, "CLUSTER", "BUMPEPOCH", NULL);
    /* DELSLOTS precedes ADDSLOTS, because the new owner may still attribute the slot to a node that
     * is gone or has given it up. */
    if (!change_claim(owner, "DELSLOTS", slot, true) ||
        !change_claim(owner, "ADDSLOTS", slot, false))
        return false;
    slot_set_add(&owner->self.slots, slot);
    return server_command(owner, "CLUSTER", "BUMPEPOCH", NULL);
}

static bool migrate_to_owner(struct mover *mover, struct remote_node *from,
                             struct remote_node *owner, size_t slot)
{
    console_print(mover->view->console, CONSOLE_PLAIN, "Moving slot %zu from %s to %s", slot,
                  from->address, owner->address);
    /* First tell the node that holds the keys who owns the slot now. It may still see the slot as
     * unowned, and would then reject the commands that move the keys. */
    bool is_good = server_set_slot(from, slot, "NODE", owner->self.id) &&
                   server_set_slot(from, slot, "IMPORTING", owner->self.id) &&
                   mover_move_keys(mover, from, owner, slot);
    console_print(mover->view->console, CONSOLE_PLAIN, "\n");
    return is_good;
}

/* Checks in advance that every node with keys of the slot can migrate them. */
static bool can_gather(struct mover *mover, const struct remote_node *owner, size_t slot,
                       const int64_t *keys)
{
    struct slot_bitmap one = { 0 };
    slot_set_add(&one, slot);
    for (size_t i = 0; i < mover->view->count; ++i)
        if (mover->view->servers[i] != owner && keys[i] > 0 &&
            !mover_can(mover, mover->view->servers[i], &one))
            return false;
    return true;
}

bool adopt_claim(struct mover *mover, struct remote_node *owner, size_t slot, const int64_t *keys)
{
    struct view *view = mover->view;
    if (!can_gather(mover, owner, slot, keys)) return false;
    if (server_has_open_slot(owner, slot) && !server_set_slot(owner, slot, "STABLE", NULL))
        return false;
    bool is_contested = !slot_set_has(&owner->self.slots, slot);
    for (size_t i = 0; i < view->count; ++i)
        if (view->servers[i] != owner)
            is_contested |= slot_set_has(&view->servers[i]->self.slots, slot);
    if (is_contested && !claim(owner, slot)) return false;
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        if (server == owner || !slot_set_has(&server->self.slots, slot)) continue;
        if (!change_claim(server, "DELSLOTS", slot, true)) return false;
        slot_set_remove(&server->self.slots, slot);
    }
    return true;
}

bool adopt_gather(struct mover *mover, struct remote_node *owner, size_t slot, const int64_t *keys)
{
    struct view *view = mover->view;
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        if (server == owner || server->self.is_replica) continue;
        if (keys[i] > 0 && !migrate_to_owner(mover, server, owner, slot)) return false;
        if (keys[i] == 0 && !server_has_open_slot(server, slot)) continue;
        console_print(view->console, CONSOLE_TITLE, ">>> Setting %zu as STABLE in %s\n", slot,
                      server->address);
        if (!server_set_slot(server, slot, "STABLE", NULL)) return false;
    }
    return true;
}

bool adopt_slot(struct mover *mover, struct remote_node *owner, size_t slot, const int64_t *keys)
{
    return adopt_claim(mover, owner, slot, keys) && adopt_gather(mover, owner, slot, keys);
}
