/* The subcommand rebalance: gives every primary its weighted share of the slots. */
#include "tools/cluster/balance.h"
#include "tools/cluster/check.h"
#include "tools/cluster/json.h"
#include "tools/cluster/move.h"
#include "tools/cluster/run.h"

#include "base/memory.h"
#include "base/number.h"
#include "tools/cluster/standby_report.h"

struct balance {
    struct remote_node **servers; /* owned; the primaries among which slots are rebalanced */
    struct slot_share *shares;    /* owned: each primary's slot count and weight */
    size_t count;
    double total_weight;
    struct transfers transfers; /* owned: the planned moves of slots between the primaries */
    struct slot_bitmap *slots;  /* owned; for each of `transfers`, the slots that it moves */
};

static void balance_fini(struct balance *balance)
{
    memory_free(balance->servers);
    memory_free(balance->shares);
    memory_free(balance->slots);
    transfers_fini(&balance->transfers);
}

/* --- Weights --- */

/* Finds the primary whose id has this prefix. Returns NULL unless exactly one matches. */
static struct remote_node *find_primary(const struct view *view, struct bytes beginning)
{
    struct remote_node *found = NULL;
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        if (server->self.is_replica || !bytes_starts_with(bytes_text(server->self.id), beginning))
            continue;
        if (found != NULL) return NULL;
        found = server;
    }
    return found;
}

/* Parses one node=weight argument. */
static bool read_weight(const struct cluster_run *run, const char *text,
                        struct remote_node **server, double *weight)
{
    struct bytes name = bytes_text(text);
    ptrdiff_t equals = bytes_index_of(name, '=');
    if (equals < 1 || !number_parse_double(bytes_from(name, (size_t)equals + 1), weight) ||
        *weight < 0 || *weight > 1e9) {
        console_print(run->view.console, CONSOLE_BAD,
                      "*** Invalid weight '%s': expected node=number\n", text);
        return false;
    }
    name.size = (size_t)equals;
    *server = find_primary(&run->view, name);
    if (*server == NULL)
        console_print(run->view.console, CONSOLE_BAD, "*** No such primary node %.*s\n",
                      (int)name.size, name.data);
    return *server != NULL;
}

static bool add_participants(struct cluster_run *run, struct balance *balance)
{
    const struct view *view = &run->view;
    balance->servers = memory_alloc(view->count * sizeof(struct remote_node *));
    balance->shares = memory_alloc(view->count * sizeof(struct slot_share));
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        if ((server->self.slots.count == 0 && !run->options->uses_empty_primaries) ||
            !server_can_own_slots(server))
            continue;
        balance->servers[balance->count] = server;
        balance->shares[balance->count++] =
            (struct slot_share){ .slot_count = server->self.slots.count, .weight = 1 };
    }
    for (size_t i = 0; i < run->options->weight_count; ++i) {
        struct remote_node *server;
        double weight;
        if (!read_weight(run, run->options->weights[i], &server, &weight)) return false;
        for (size_t j = 0; j < balance->count; ++j)
            if (balance->servers[j] == server) balance->shares[j].weight = weight;
    }
    for (size_t i = 0; i < balance->count; ++i) balance->total_weight += balance->shares[i].weight;
    if (balance->total_weight > 0) return true;
    console_print(view->console, CONSOLE_BAD,
                  "*** No primary has a weight above 0, so none can take the slots\n");
    return false;
}

static bool is_needed(const struct balance *balance, double threshold)
{
    for (size_t i = 0; i < balance->count; ++i)
        if (balance_error(&balance->shares[i], balance->total_weight) > threshold) return true;
    return false;
}

/* --- Moves --- */

/* Picks the slots for each transfer, lowest first and none twice. */
static void choose_slots(struct balance *balance)
{
    balance->slots = memory_alloc_zero((balance->transfers.count + 1) * sizeof(struct slot_bitmap));
    struct slot_bitmap chosen = { 0 };
    for (size_t i = 0; i < balance->transfers.count; ++i) {
        const struct balance_move *transfer = &balance->transfers.items[i];
        const struct slot_bitmap *owned = &balance->servers[transfer->from]->self.slots;
        for (size_t slot = 0; slot < SLOT_COUNT && balance->slots[i].count < transfer->slot_count;
             ++slot) {
            if (!slot_set_has(owned, slot) || slot_set_has(&chosen, slot)) continue;
            slot_set_add(&balance->slots[i], slot);
            slot_set_add(&chosen, slot);
        }
    }
}

static bool run_transfer(struct mover *mover, struct balance *balance, size_t index)
{
    const struct balance_move *transfer = &balance->transfers.items[index];
    struct remote_node *from = balance->servers[transfer->from];
    struct remote_node *to = balance->servers[transfer->to];
    struct console *console = mover->view->console;
    console_print(console, CONSOLE_PLAIN, "Moving %zu slots from %s to %s\n", transfer->slot_count,
                  from->address, to->address);
    const struct slot_bitmap *slots = &balance->slots[index];
    bool is_good = mover->options->simulates || mover_move_slots(mover, from, to, slots);
    for (size_t i = 0; mover->options->simulates && i < slots->count; ++i)
        console_print(console, CONSOLE_PLAIN, "#");
    console_print(console, CONSOLE_PLAIN, "\n");
    return is_good;
}

static void write_plan(const struct balance *balance)
{
    struct json json = { 0 };
    json_open(&json, NULL, '{');
    json_number(&json, "total_weight", balance->total_weight);
    json_open(&json, "moves", '[');
    for (size_t i = 0; i < balance->transfers.count; ++i) {
        const struct balance_move *transfer = &balance->transfers.items[i];
        json_open(&json, NULL, '{');
        json_text(&json, "from", balance->servers[transfer->from]->self.id);
        json_text(&json, "to", balance->servers[transfer->to]->self.id);
        json_integer(&json, "slot_count", (int64_t)transfer->slot_count);
        json_slots(&json, "slots", &balance->slots[i]);
        json_close(&json, '}');
    }
    json_close(&json, ']');
    json_close(&json, '}');
    console_print_json(balance->servers[0]->console, &json);
    json_fini(&json);
}

static bool rebalance(struct mover *mover, struct balance *balance)
{
    struct console *console = mover->view->console;
    double threshold = mover->options->threshold;
    if (is_needed(balance, threshold))
        balance_plan(balance->shares, balance->count, balance->total_weight, &balance->transfers);
    choose_slots(balance);
    if (console->is_json && mover->options->simulates) write_plan(balance);
    if (balance->transfers.count == 0) {
        console_print(console, CONSOLE_PLAIN,
                      "*** No rebalancing needed! All nodes are within the %.2f%% threshold.\n",
                      threshold);
        return true;
    }
    console_print(console, CONSOLE_TITLE, ">>> Rebalancing across %zu nodes. Total weight = %.2f\n",
                  balance->count, balance->total_weight);
    for (size_t i = 0; i < balance->transfers.count && !mover->options->simulates; ++i) {
        struct remote_node *from = balance->servers[balance->transfers.items[i].from];
        struct remote_node *to = balance->servers[balance->transfers.items[i].to];
        if (!mover_can(mover, from, &balance->slots[i]) ||
            !mover_target_can(from, to, &balance->slots[i]))
            return false;
    }
    for (size_t i = 0; i < balance->transfers.count; ++i)
        if (!run_transfer(mover, balance, i)) return false;
    return mover->options->simulates || view_settle(mover->view);
}

int subcommand_rebalance(struct cluster_run *run)
{
    struct view *view = &run->view;
    if (!view_load(view, run->host, run->port) || standby_refuses(view)) return 1;
    struct balance balance = { 0 };
    struct findings findings;
    struct mover mover = { .view = view, .options = run->options, .is_brief = true };
    bool is_good = add_participants(run, &balance);
    if (is_good && !cluster_is_healthy(view, false, &findings)) {
        console_print(view->console, CONSOLE_BAD,
                      "*** Please fix your cluster problems before rebalancing\n");
        is_good = false;
    }
    is_good = is_good && rebalance(&mover, &balance);
    balance_fini(&balance);
    return is_good ? 0 : 1;
}
