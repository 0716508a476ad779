/* Tests the table of services: which callbacks are called, in which order, and the state of each
 * service. */
#include "base/memory.h"
#include "lib/unit.h"
#include "node/core/defrag.h"
#include "node/core/state.h"
#include <signal.h>
#include <stdio.h>

static struct node *node;
static char calls[64];

static void note(char call)
{
    size_t size = strlen(calls);
    ck_assert_uint_lt(size + 1, sizeof(calls));
    calls[size] = call;
}

static void step_a(struct node *of)
{
    note('a');
}

static void step_b(struct node *of)
{
    note('b');
}

static enum err open_well(struct node *of, char *why)
{
    note('w');
    return ERR_NONE;
}

static enum err open_badly(struct node *of, char *why)
{
    (void)snprintf(why, 256, "no file");
    return ERR_NOT_FOUND;
}

static time_ms due_soon(const struct node *of)
{
    return 5;
}

static time_ms due_later(const struct node *of)
{
    return 9;
}

static bool yes(const struct node *of)
{
    return true;
}

static bool no(const struct node *of)
{
    return false;
}

static void received(struct node *of, struct link *link, struct bytes bytes)
{
    note('r');
}

static void closed(struct node *of, struct link *link, enum close_cause cause)
{
    node_link_release(of, link);
}

static void released(struct node *of, struct link *link)
{
    ck_assert_uint_ne(link->number, 0);
    note('x');
}

static const struct connection_handler targets = {
    .kind = CONNECTION_TARGET, .received = received, .closed = closed, .released = released
};

static const struct service empty = { .name = "empty" };
static const struct service first = {
    .name = "first",
    .size = sizeof(uint64_t),
    .create = step_a,
    .open = open_well,
    .destroy = step_a,
    .turn[PHASE_TIMERS] = step_a,
    .turn[PHASE_REPLIES] = step_b,
    .deadline = due_later,
    .is_busy = no,
    .connections = &targets,
};
static const struct service second = {
    .name = "second",
    SERVICE_FIELD(defrag),
    .create = step_b,
    .open = open_badly,
    .destroy = step_b,
    .turn[PHASE_TIMERS] = step_b,
    .deadline = due_soon,
    .is_busy = yes,
};

#define USE_ROWS(...)                                                                              \
    do {                                                                                           \
        const struct service *const rows[] = { __VA_ARGS__ };                                      \
        services_init(node, rows, COUNT_OF(rows));                                                 \
    } while (0)

static void set_up(void)
{
    node = memory_alloc_zero(sizeof(*node));
    memset(calls, 0, sizeof(calls));
}

static void tear_down(void)
{
    services_fini(node);
    memory_free(node);
}

TEST_FIXTURE(set_up, tear_down);

TEST(a_phase_runs_its_steps_in_the_order_of_the_list)
{
    USE_ROWS(&second, &empty, &first);
    services_run_phase(node, PHASE_TIMERS);
    ck_assert_str_eq(calls, "ba");
    services_run_phase(node, PHASE_CLIENTS);
    ck_assert_str_eq(calls, "ba");
    services_run_phase(node, PHASE_REPLIES);
    ck_assert_str_eq(calls, "bab");
}

TEST(a_row_needs_nothing_but_a_name)
{
    USE_ROWS(&empty);
    char why[256];
    services_create(node);
    ck_assert_int_eq(services_open(node, why), ERR_NONE);
    services_begin(node);
    services_configure(node, CONFIG_STAGE_APPLY, 0);
    services_role_changed(node);
    services_slot_lost(node, 0);
    ck_assert(services_deadline(node) == TIME_NEVER);
    ck_assert(!services_are_busy(node));
    ck_assert(!services_await_snapshot_file(node));
    services_destroy(node);
}

TEST(opening_ends_at_the_first_error_and_all_are_destroyed)
{
    USE_ROWS(&second, &first);
    char why[256];
    services_create(node);
    ck_assert_int_eq(services_open(node, why), ERR_NOT_FOUND);
    ck_assert_str_eq(why, "no file");
    services_destroy(node);
    ck_assert_str_eq(calls, "baba");
}

TEST(the_earliest_deadline_counts_and_any_busy_service)
{
    USE_ROWS(&first, &second);
    ck_assert_int_eq(services_deadline(node), 5);
    ck_assert(services_are_busy(node));
    services_fini(node);
    USE_ROWS(&first);
    ck_assert_int_eq(services_deadline(node), 9);
    ck_assert(!services_are_busy(node));
}

TEST(each_service_has_its_own_zeroed_state_until_the_end)
{
    size_t used_before = memory_used();
    USE_ROWS(&empty, &first, &second);
    ck_assert_uint_eq(*(uint64_t *)service_state(node, &first), 0);
    ck_assert_ptr_eq(service_state(node, &second), node->defrag);
    ck_assert_ptr_ne(service_state(node, &first), node->defrag);
    ck_assert_uint_eq(node->defrag->active_before, 0);
    services_fini(node);
    ck_assert_uint_eq(memory_used(), used_before);
    USE_ROWS(&empty);
}

TEST(a_service_hears_of_each_released_link_of_its_kind)
{
    USE_ROWS(&first);
    node_links_init(node);
    node_link_close(node, node_link_create(node, CONNECTION_TARGET));
    ck_assert_str_eq(calls, "x");
    (void)node_link_create(node, CONNECTION_TARGET);
    node_links_fini(node);
    ck_assert_str_eq(calls, "xx");
}

TEST_SIGNAL(the_state_of_an_unlisted_service_is_a_broken_invariant, SIGABRT)
{
    USE_ROWS(&second);
    (void)service_state(node, &first);
}

TEST_SIGNAL(a_service_is_listed_once, SIGABRT)
{
    USE_ROWS(&empty, &empty);
}

TEST_SIGNAL(a_kind_of_connection_has_one_service, SIGABRT)
{
    static const struct service rival = { .name = "rival", .connections = &targets };
    USE_ROWS(&first, &rival);
}
