/* Scenarios of shards in classic mode that wait for an absent node. */
#include "sim/group/story_test.h"

#define MINUTE_MS 60000

/* The replica has no stream, so it hears its primary only by PINGs that are seconds apart. The
 * primary serves until it fails, at another moment between two PINGs in each run. */
START_TEST(the_minute_begins_no_sooner_than_the_primary_fails)
{
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = 3,
                                                        .replicas = 1,
                                                        .seed = 1,
                                                        .files = SIM_FILES_AOF,
                                                        .accept_loss = LOSS_YES,
                                                        .node_timeout_ms = 15000,
                                                        .has_outage = true });
    const sim_who replica = REPLICA(0, 0);
    wait_for(sim, sim_is_healthy, 20000, PRIMARY(0));
    sim_run(sim, 5000);
    sim_crash(sim, replica);
    sim_restart(sim, replica, RESTART_WITH_DATA);
    struct sim_data *data = &sim_node(sim, replica)->data;
    expect_within(sim, data->stream == STREAM_SYNCING, 5000);
    data->syncs_us = TIME_NEVER;
    sim_run(sim, 20000 + 1500 * (_i / 2));
    ck_assert(sim_may_write(sim, PRIMARY(0)));
    if (_i % 2 == 0)
        sim_crash(sim, PRIMARY(0));
    else
        sim_power_off(sim, PRIMARY(0));
    expect_throughout(sim, !sim_is_primary(sim, replica), MINUTE_MS - 100);
    expect_within(sim, sim_may_write(sim, replica), 15000 / 2 + 2000);
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("waits");
    tcase_add_loop_test(tcase, the_minute_begins_no_sooner_than_the_primary_fails, 0, 8);
    return run_stories(tcase, "waits");
}
