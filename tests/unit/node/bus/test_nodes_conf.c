/* nodes.conf, written at once and beside the loop: what stands on the disk after each order. */
#include "base/memory.h"
#include "cluster/cluster.h"
#include "cluster/view.h"
#include "lib/memory_disk.h"
#include "lib/suite.h"
#include "node/bus/bus.h"
#include "node/bus/nodes_conf.h"
#include "node/core/effects.h"
#include "node/core/state.h"
#include "node/node.h"
#include <stdio.h>

static struct memory_disk *memory_disk;
static struct node *node;
static struct node_effects effects;

static struct config *cluster_config(void)
{
    struct config *config = config_create();
    struct config_error error;
    config_error_init(&error);
    ck_assert(config_parse(config, NULL, BYTES("port 7000\ncluster-enabled yes\n"), &error));
    config_error_fini(&error);
    return config;
}

static uint64_t no_ticks(void)
{
    return 0;
}

static void drop_effects(void)
{
    for (size_t i = 0; i < effects.count; i++)
        if (effects.items[i].type == NODE_RUN)
            effects.items[i].work->destroy(effects.items[i].work);
    node_effects_clear(&effects);
}

/* A save that the first turn has begun stays in `effects`. */
static void start(void)
{
    struct node_options options = { .config = cluster_config(),
                                    .disk = memory_disk_disk(memory_disk),
                                    .seed = 1,
                                    .ticks = no_ticks,
                                    .executable = "eir-server",
                                    .config_path = "" };
    struct node_clock clock = { .now_ms = 1000, .wall_ms = 5000000 };
    char why[256];
    ck_assert_int_eq(node_create(&options, clock, &node, why), ERR_NONE);
    node_turn(node, clock, NULL, 0, &effects);
    if (!node->conf_writing->is_running) drop_effects();
    node->effects = &effects; /* as in a turn */
}

static void set_up(void)
{
    memory_disk = memory_disk_create();
    node_effects_init(&effects);
    start();
}

static void tear_down(void)
{
    drop_effects();
    node_destroy(node);
    node_effects_fini(&effects);
    memory_disk_destroy(memory_disk);
}

/* Makes the next text another one. */
static void change(uint64_t epoch)
{
    struct cluster_order order = { .type = ORDER_SET_CONFIG_EPOCH,
                                   .epoch = epoch,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms };
    struct cluster_answer answer = { 0 };
    struct cluster_effects ignored;
    cluster_effects_init(&ignored);
    cluster_order(node->cluster, &order, &ignored, &answer);
    cluster_effects_fini(&ignored);
}

static bool has_epoch(const char *name, uint64_t epoch)
{
    char text[64];
    snprintf(text, sizeof(text), "currentEpoch %llu ", (unsigned long long)epoch);
    struct bytes content = memory_disk_content(memory_disk, name);
    return content.size > 0 && memmem(content.data, content.size, text, strlen(text)) != NULL;
}

/* What the shell does with the one job that was handed out; false when there is none. */
static bool run_job(bool succeeds)
{
    struct node_job *job = NULL;
    for (size_t i = 0; i < effects.count; i++) {
        if (effects.items[i].type != NODE_RUN) continue;
        ck_assert_ptr_null(job);
        job = effects.items[i].work;
    }
    if (job == NULL) return false;
    node_effects_clear(&effects);
    if (!succeeds) memory_disk_fail(memory_disk, MEMORY_DISK_SYNC, 1, ERR_IO);
    job->run(job);
    node_job_ran(node, job);
    return true;
}

/* The text is written; if it takes the place of nodes.conf, then that name is synced. */
static bool write_file(bool succeeds)
{
    bool is_renamed = succeeds && !node->conf_writing->is_stale;
    if (!run_job(succeeds)) return false;
    if (is_renamed) (void)run_job(true);
    return true;
}

START_TEST(what_may_wait_takes_its_place_when_it_is_written)
{
    ck_assert(has_epoch("nodes.conf", 0));
    change(7);
    nodes_conf_save_later(node);
    ck_assert(has_epoch("nodes.conf", 0));
    ck_assert(write_file(true));
    ck_assert(has_epoch("nodes.conf", 7));
    ck_assert(!memory_disk_exists(memory_disk, "nodes.conf.later"));
    ck_assert(!write_file(true));
}
END_TEST

START_TEST(only_the_newest_text_waits_for_the_one_on_its_way)
{
    nodes_conf_save_later(node);
    nodes_conf_save_later(node);
    change(7);
    nodes_conf_save_later(node);
    ck_assert(write_file(true));
    ck_assert(has_epoch("nodes.conf", 0));
    ck_assert(write_file(true));
    ck_assert(has_epoch("nodes.conf", 7));
    ck_assert(!write_file(true));
}
END_TEST

START_TEST(a_save_that_was_asked_for_earlier_undoes_no_later_one)
{
    nodes_conf_save_later(node);
    nodes_conf_save_later(node);
    change(7);
    ck_assert(nodes_conf_save(node));
    ck_assert(has_epoch("nodes.conf", 7));
    ck_assert(write_file(true));
    ck_assert(has_epoch("nodes.conf", 7));
    ck_assert(!memory_disk_exists(memory_disk, "nodes.conf.later"));
    ck_assert(!write_file(true));
    nodes_conf_save_later(node);
    ck_assert(write_file(true));
    ck_assert(has_epoch("nodes.conf", 7));
}
END_TEST

START_TEST(what_changes_behind_a_save_is_written_too)
{
    nodes_conf_save_later(node);
    ck_assert(nodes_conf_save(node));
    change(7);
    nodes_conf_save_later(node);
    ck_assert(write_file(true));
    ck_assert(has_epoch("nodes.conf", 0));
    ck_assert(write_file(true));
    ck_assert(has_epoch("nodes.conf", 7));
}
END_TEST

START_TEST(a_failure_is_made_good)
{
    change(7);
    nodes_conf_save_later(node);
    ck_assert(write_file(false));
    ck_assert(has_epoch("nodes.conf", 0));
    struct node_clock clock = { .now_ms = 3000, .wall_ms = 5002000 };
    node_turn(node, clock, NULL, 0, &effects);
    node->effects = &effects;
    ck_assert(write_file(true));
    ck_assert(has_epoch("nodes.conf", 7));
}
END_TEST

static void restart(void)
{
    drop_effects();
    node_destroy(node);
    start();
}

/* A sync fails; or no file can be created; or a save that waits fails beside one that does not. */
START_TEST(a_failure_ends_nothing_and_every_start_learns_of_it_until_a_save_succeeds)
{
    nodes_conf_save_later(node);
    if (_i == 1) memory_disk_fail_always(memory_disk, MEMORY_DISK_OPEN, ERR_NO_SPACE);
    if (_i == 2) {
        memory_disk_fail(memory_disk, MEMORY_DISK_SYNC, 1, ERR_IO);
        nodes_conf_flush(node);
    }
    ck_assert(write_file(_i != 0));
    ck_assert_int_ne(nodes_conf_error(node), ERR_NONE);
    for (size_t i = 0; i < effects.count; i++) ck_assert_int_ne(effects.items[i].type, NODE_EXIT);
    memory_disk_fail_always(memory_disk, MEMORY_DISK_OPEN, ERR_NONE);
    restart();
    restart();
    ck_assert(nodes_conf_tidy(node));
    ck_assert(nodes_conf_save(node));
    (void)write_file(true);
    restart();
    ck_assert(!nodes_conf_tidy(node));
}
END_TEST

START_TEST(a_disk_that_is_filled_again_and_again_takes_every_save_that_is_waited_for)
{
    uint64_t capacity = 16 * MIB;
    memory_disk_set_capacity(memory_disk, capacity);
    change(7);
    for (int i = 0; i < 100; i++) {
        capacity -= disk_room(memory_disk_disk(memory_disk), ".").free;
        memory_disk_set_capacity(memory_disk, capacity);
        ck_assert(nodes_conf_save(node));
    }
    ck_assert(has_epoch("nodes.conf", 7));
}
END_TEST

static bool wants_exit(void)
{
    for (size_t i = 0; i < effects.count; i++)
        if (effects.items[i].type == NODE_EXIT) return true;
    return false;
}

static bool serves(void)
{
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    return status.serves;
}

static void order_epoch(uint64_t epoch)
{
    struct cluster_order order = { .type = ORDER_SET_CONFIG_EPOCH,
                                   .epoch = epoch,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms };
    bus_order(node, &order, &(struct cluster_answer){ 0 });
}

/* The node is alone, so no packet makes it try again. */
START_TEST(a_shortage_ends_no_primary_and_it_recovers_by_itself)
{
    ck_assert(serves());
    memory_disk_fail_always(memory_disk, MEMORY_DISK_OPEN, _i == 0 ? ERR_NO_FILES : ERR_NO_SPACE);
    order_epoch(7);
    for (int second = 0; second < 6; second++) {
        ck_assert(!wants_exit());
        if (second <= 3) ck_assert(!serves());
        if (second == 3) memory_disk_fail_always(memory_disk, MEMORY_DISK_OPEN, ERR_NONE);
        (void)write_file(true);
        struct node_clock clock = { .now_ms = node->clock.now_ms + 1000,
                                    .wall_ms = node->clock.wall_ms + 1000 };
        node_turn(node, clock, NULL, 0, &effects);
        node->effects = &effects;
    }
    ck_assert(has_epoch("nodes.conf", 7));
    ck_assert(serves());
}
END_TEST

START_TEST(a_broken_disk_ends_a_primary)
{
    memory_disk_fail_always(memory_disk, MEMORY_DISK_OPEN, ERR_IO);
    order_epoch(7);
    ck_assert(wants_exit());
}
END_TEST

/* Each round needs the file of the reserve, so the round before must have taken it back. */
START_TEST(the_reserve_lends_its_inode_and_its_descriptor)
{
    for (int round = 0; round < 3; round++) {
        memory_disk_fail(memory_disk, MEMORY_DISK_OPEN, 1, _i == 0 ? ERR_NO_FILES : ERR_NO_SPACE);
        ck_assert(nodes_conf_save(node));
    }
}
END_TEST

START_TEST(the_end_waits_for_no_writer)
{
    nodes_conf_finish(node, true);
    ck_assert(has_epoch("nodes.conf", 0));
    change(7);
    nodes_conf_save_later(node);
    nodes_conf_finish(node, true);
    ck_assert(has_epoch("nodes.conf", 7));
}
END_TEST

/* Between any two steps the machine may lose power. */
START_TEST(a_crash_leaves_one_text_or_the_other)
{
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    change(7);
    nodes_conf_save_later(node);
    if (_i % 3 == 1) effects.items[0].work->run(effects.items[0].work);
    if (_i % 3 == 2) ck_assert(run_job(true));
    drop_effects();
    node_destroy(node);
    memory_disk_crash(memory_disk, &prng);
    ck_assert(has_epoch("nodes.conf", 0) || has_epoch("nodes.conf", 7));
    start();
    ck_assert(nodes_conf_save(node));
    (void)write_file(true);
    ck_assert(!memory_disk_exists(memory_disk, "nodes.conf.later"));
}
END_TEST

START_TEST(a_finished_save_outlasts_a_power_cut)
{
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    change(7);
    nodes_conf_save_later(node);
    while (run_job(true)) continue;
    node_destroy(node);
    memory_disk_crash(memory_disk, &prng);
    ck_assert(has_epoch("nodes.conf", 7));
    start();
}
END_TEST

START_TEST(a_name_that_cannot_be_synced_is_a_failed_save)
{
    nodes_conf_save_later(node);
    ck_assert(run_job(true));
    ck_assert(run_job(false));
    ck_assert_int_eq(nodes_conf_error(node), ERR_IO);
    node_turn(node, (struct node_clock){ .now_ms = 3000, .wall_ms = 5002000 }, NULL, 0, &effects);
    node->effects = &effects;
    while (run_job(true)) continue;
    ck_assert_int_eq(nodes_conf_error(node), ERR_NONE);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("nodes.conf");
    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_test(tcase, what_may_wait_takes_its_place_when_it_is_written);
    tcase_add_test(tcase, only_the_newest_text_waits_for_the_one_on_its_way);
    tcase_add_test(tcase, a_save_that_was_asked_for_earlier_undoes_no_later_one);
    tcase_add_test(tcase, what_changes_behind_a_save_is_written_too);
    tcase_add_test(tcase, a_failure_is_made_good);
    tcase_add_loop_test(
        tcase, a_failure_ends_nothing_and_every_start_learns_of_it_until_a_save_succeeds, 0, 3);
    tcase_add_test(tcase,
                   a_disk_that_is_filled_again_and_again_takes_every_save_that_is_waited_for);
    tcase_add_loop_test(tcase, a_shortage_ends_no_primary_and_it_recovers_by_itself, 0, 2);
    tcase_add_test(tcase, a_broken_disk_ends_a_primary);
    tcase_add_loop_test(tcase, the_reserve_lends_its_inode_and_its_descriptor, 0, 2);
    tcase_add_test(tcase, the_end_waits_for_no_writer);
    tcase_add_loop_test(tcase, a_crash_leaves_one_text_or_the_other, 0, 30);
    tcase_add_loop_test(tcase, a_finished_save_outlasts_a_power_cut, 0, 10);
    tcase_add_test(tcase, a_name_that_cannot_be_synced_is_a_failed_save);
    return suite_run("node/nodes_conf", tcase);
}
