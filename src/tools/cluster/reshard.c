/* The subcommand reshard: moves a number of slots from some primaries to one target. It prompts for
 * whatever the options leave out. */
#include "tools/cluster/balance.h"
#include "tools/cluster/check.h"
#include "tools/cluster/move.h"
#include "tools/cluster/run.h"

#include "base/memory.h"
#include "base/number.h"
#include "tools/cluster/standby_report.h"
#include <stdio.h>
#include <stdlib.h>

struct reshard_plan {
    struct remote_node *target;
    /* The nodes that give slots away. The array is owned; the nodes belong to the cluster view. */
    struct remote_node **sources;
    struct slot_bitmap *slots; /* owned; for each node in `sources`, the slots that it gives up */
    size_t source_count;
    size_t slot_count;
};

static void plan_init(struct reshard_plan *plan, const struct view *view)
{
    *plan =
        (struct reshard_plan){ .sources = memory_alloc(view->count * sizeof(struct remote_node *)),
                               .slots =
                                   memory_alloc_zero(view->count * sizeof(struct slot_bitmap)) };
}

static void plan_fini(struct reshard_plan *plan)
{
    memory_free(plan->sources);
    memory_free(plan->slots);
}

/* --- Questions --- */

static struct remote_node *find_primary(struct view *view, struct bytes id)
{
    for (size_t i = 0; i < view->count; ++i)
        if (!view->servers[i]->self.is_replica &&
            bytes_equal(bytes_text(view->servers[i]->self.id), id))
            return view->servers[i];
    console_print(view->console, CONSOLE_BAD,
                  "*** The specified node (%.*s) is not known or not a primary, please retry.\n",
                  (int)id.size, id.data);
    return NULL;
}

static bool choose_count(struct cluster_run *run, struct reshard_plan *plan)
{
    struct buffer answer = { 0 };
    int64_t count = run->options->slots;
    bool has_answer = true;
    while (has_answer && (count < 1 || count > SLOT_COUNT)) {
        has_answer = console_ask(run->view.console,
                                 "How many slots do you want to move (from 1 to 16384)? ", &answer);
        if (!number_parse(buffer_bytes(&answer), &count)) count = 0;
    }
    buffer_fini(&answer);
    plan->slot_count = (size_t)count;
    return has_answer;
}

static bool choose_target(struct cluster_run *run, struct reshard_plan *plan)
{
    struct buffer answer = { 0 };
    if (run->options->to != NULL) {
        plan->target = find_primary(&run->view, bytes_text(run->options->to));
        return plan->target != NULL;
    }
    while (plan->target == NULL &&
           console_ask(run->view.console, "What is the receiving node ID? ", &answer))
        plan->target = find_primary(&run->view, buffer_bytes(&answer));
    buffer_fini(&answer);
    return plan->target != NULL;
}

static void add_source(struct view *view, struct reshard_plan *plan, struct remote_node *server)
{
    if (server == plan->target) {
        console_print(view->console, CONSOLE_BAD,
                      "*** It is not possible to use the target node as source node.\n");
        return;
    }
    for (size_t i = 0; i < plan->source_count; ++i)
        if (plan->sources[i] == server) return;
    plan->sources[plan->source_count++] = server;
}

static void add_all_sources(struct view *view, struct reshard_plan *plan)
{
    plan->source_count = 0;
    for (size_t i = 0; i < view->count; ++i)
        if (view->servers[i] != plan->target && !view->servers[i]->self.is_replica &&
            view->servers[i]->self.slots.count > 0)
            plan->sources[plan->source_count++] = view->servers[i];
}

static void ask_sources(struct view *view, struct reshard_plan *plan)
{
    struct buffer answer = { 0 };
    char question[64];
    console_print(view->console, CONSOLE_PLAIN,
                  "Please enter all the source node IDs.\n"
                  "  Type 'all' to use all the nodes as source nodes for the hash slots.\n"
                  "  Type 'done' once you entered all the source nodes IDs.\n");
    for (;;) {
        snprintf(question, sizeof(question), "Source node #%zu: ", plan->source_count + 1);
        if (!console_ask(view->console, question, &answer)) plan->source_count = 0;
        if (answer.size == 0 || bytes_equal(buffer_bytes(&answer), BYTES("done"))) break;
        if (bytes_equal(buffer_bytes(&answer), BYTES("all"))) {
            add_all_sources(view, plan);
            break;
        }
        struct remote_node *server = find_primary(view, buffer_bytes(&answer));
        if (server != NULL) add_source(view, plan, server);
    }
    buffer_fini(&answer);
}

/* Parses --cluster-from: comma-separated ids, or "all". Returns false for an unknown id. */
static bool read_sources(struct view *view, struct reshard_plan *plan, struct bytes ids)
{
    while (ids.size > 0) {
        ptrdiff_t comma = bytes_index_of(ids, ',');
        struct bytes id = comma < 0 ? ids : bytes_of(ids.data, (size_t)comma);
        ids = comma < 0 ? BYTES_EMPTY : bytes_from(ids, (size_t)comma + 1);
        if (bytes_equal(id, BYTES("all"))) {
            add_all_sources(view, plan);
            return true;
        }
        struct remote_node *server = find_primary(view, id);
        if (server == NULL) return false;
        add_source(view, plan, server);
    }
    return true;
}

static bool choose_sources(struct cluster_run *run, struct reshard_plan *plan)
{
    const char *from = run->options->from;
    if (from == NULL)
        ask_sources(&run->view, plan);
    else if (!read_sources(&run->view, plan, bytes_text(from)))
        return false;
    if (plan->source_count == 0)
        console_fail(run->view.console, "*** No source nodes given, operation aborted.\n");
    return plan->source_count > 0;
}

/* --- The plan --- */

static int has_more_slots(const void *a, const void *b)
{
    const struct remote_node *left = *(struct remote_node *const *)a;
    const struct remote_node *right = *(struct remote_node *const *)b;
    if (left->self.slots.count != right->self.slots.count)
        return left->self.slots.count < right->self.slots.count ? 1 : -1;
    return strcmp(left->self.id, right->self.id);
}

static void choose_slots(struct reshard_plan *plan)
{
    size_t *counts = memory_alloc_zero(plan->source_count * 2 * sizeof(*counts));
    size_t *taken = counts + plan->source_count;
    qsort(plan->sources, plan->source_count, sizeof(struct remote_node *), has_more_slots);
    for (size_t i = 0; i < plan->source_count; ++i) counts[i] = plan->sources[i]->self.slots.count;
    balance_take(counts, plan->source_count, plan->slot_count, taken);
    for (size_t i = 0; i < plan->source_count; ++i)
        for (size_t slot = 0; slot < SLOT_COUNT && plan->slots[i].count < taken[i]; ++slot)
            if (slot_set_has(&plan->sources[i]->self.slots, slot))
                slot_set_add(&plan->slots[i], slot);
    memory_free(counts);
}

static void print_nodes(struct view *view, const struct reshard_plan *plan)
{
    console_print(view->console, CONSOLE_PLAIN, "\nReady to move %zu slots.\n  Source nodes:\n",
                  plan->slot_count);
    for (size_t i = 0; i < plan->source_count; ++i) view_print_server(view, plan->sources[i], 4);
    console_print(view->console, CONSOLE_PLAIN, "  Destination node:\n");
    view_print_server(view, plan->target, 4);
}

static void print_slots(struct view *view, const struct reshard_plan *plan)
{
    console_print(view->console, CONSOLE_PLAIN, "  Resharding plan:\n");
    for (size_t i = 0; i < plan->source_count; ++i) {
        struct buffer ranges = { 0 };
        if (plan->slots[i].count == 0) continue;
        slot_set_print_plan(&plan->slots[i], &ranges);
        buffer_append_byte(&ranges, '\0');
        console_print(view->console, CONSOLE_PLAIN, "    Moving slot range %s from %s\n",
                      ranges.data, plan->sources[i]->self.id);
        buffer_fini(&ranges);
    }
}

static bool confirm(struct cluster_run *run)
{
    if (run->options->says_yes) return true;
    struct buffer answer = { 0 };
    bool is_yes =
        console_ask(run->view.console,
                    "Do you want to proceed with the proposed reshard plan (yes/no)? ", &answer) &&
        bytes_equal(buffer_bytes(&answer), BYTES("yes"));
    buffer_fini(&answer);
    return is_yes;
}

static bool move(struct mover *mover, const struct reshard_plan *plan)
{
    for (size_t i = 0; i < plan->source_count; ++i)
        if (!mover_can(mover, plan->sources[i], &plan->slots[i]) ||
            !mover_target_can(plan->sources[i], plan->target, &plan->slots[i]))
            return false;
    for (size_t i = 0; i < plan->source_count; ++i)
        if (!mover_move_slots(mover, plan->sources[i], plan->target, &plan->slots[i])) return false;
    return true;
}

int subcommand_reshard(struct cluster_run *run)
{
    struct view *view = &run->view;
    struct findings findings;
    if (!view_load(view, run->host, run->port) || standby_refuses(view)) return 1;
    if (!cluster_is_healthy(view, true, &findings)) {
        console_fail(run->view.console, "*** Please fix your cluster problems before resharding\n");
        return 1;
    }
    struct reshard_plan plan;
    struct mover mover = { .view = view, .options = run->options };
    plan_init(&plan, view);
    bool is_good =
        choose_count(run, &plan) && choose_target(run, &plan) && choose_sources(run, &plan);
    if (is_good) {
        print_nodes(view, &plan);
        choose_slots(&plan); /* choosing the slots also reorders the plan's source nodes */
        print_slots(view, &plan);
        is_good = confirm(run) && move(&mover, &plan) && view_settle(view);
    }
    plan_fini(&plan);
    return is_good ? 0 : 1;
}
