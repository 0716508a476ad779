/* Histories of an active cluster and its standby: some episodes, with an audit after each.
 *
 * An episode harms at most one node of each site, unless AOFs keep the data or it tells the checker
 * that a shard is lost. So a write that has reached a shard's replicas must survive. */
#include "standby.h"

#include "cluster/consensus/pair.h"
#include "cluster/loss_view.h"
#include "harm.h"
#include "look.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "operator.h"
#include "sites.h"
#include "trace.h"
#include <stdarg.h>
#include <stdio.h>

#define PAIR_ID    "0123456789abcdef0123456789abcdef%08x" /* with the number of the pair */
#define EPISODES   5
#define SHARDS_MAX 3
#define SWITCH_MS  8000  /* a switch is over by then, or cancelled */
#define RESHAPE_MS 15000 /* the standby has begun to follow a new slot map by then */
#define SERVE_MS   30000

/* The roles as they are when an episode begins. */
struct scene {
    struct sites *sites;
    struct deep *deep;
    bool is_story;
    unsigned active, standby; /* the sites */
    unsigned group;           /* the episode concerns the shards of this group */
    unsigned primaries[2];    /* theirs, by site */
    bool is_harmed[2];
    bool moves_slots; /* so a lost shard may have any slot */
};

static unsigned draw(struct deep *deep, unsigned bound)
{
    return (unsigned)prng_below(&deep->prng, bound);
}

/* Short times are likelier, since most steps of a protocol take milliseconds. */
static void run_up_to(struct deep *deep, unsigned limit_ms)
{
    deep_run(deep, draw(deep, 1 + (limit_ms >> draw(deep, 6))));
}

/* Sends a command to random ones of these nodes until one accepts it. */
__attribute__((format(printf, 3, 4))) static void order(struct deep *deep, node_set nodes,
                                                        const char *format, ...)
{
    char command[200];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(command, sizeof(command), format, arguments);
    va_end(arguments);
    for (unsigned tries = 0; tries < 20 && deep_violation(deep) == NULL; tries++) {
        if (operator_call(deep, harm_draw_node(deep, nodes), "%s", command)) return;
        deep_run(deep, 1000);
    }
    deep_violate(deep, "refused: %s", command);
}

/* ---- faults ---- */

static void cut_link(struct scene *scene)
{
    const node_set *sites = scene->sites->nodes;
    trace_note(scene->deep, "the link between the sites is cut");
    deep_cut(scene->deep, sites[0], sites[1], CUT_DATA);
    deep_cut(scene->deep, sites[1], sites[0], CUT_DATA);
}

static void break_link(struct scene *scene)
{
    struct deep *deep = scene->deep;
    node_set site = scene->sites->nodes[draw(deep, 2)];
    unsigned kind = draw(deep, 4);
    if (kind == 0) cut_link(scene);
    if (kind > 0) trace_note(deep, "the link %s", kind == 2 ? "is reset" : "is cut one way");
    if (kind == 1) deep_cut(deep, site, ~site, CUT_DATA);
    if (kind == 2) deep_reject(deep, site, CUT_DATA);
    if (kind == 3) deep_cut(deep, site, ~site, CUT_DIALS);
}

static void harm_site(struct scene *scene, unsigned site)
{
    struct deep *deep = scene->deep;
    if (scene->is_harmed[site]) return;
    scene->is_harmed[site] = true;
    unsigned who = scene->primaries[site];
    if (draw(deep, 2) == 0) who = harm_draw_node(deep, scene->sites->nodes[site]);
    harm_apply(deep, harm_draw(deep), who);
    if (draw(deep, 3) == 0) deep_start_later(deep, who, draw(deep, 3000));
}

/* Adds up to three faults, each within `limit_ms` of the one before. */
static void disturb(struct scene *scene, unsigned limit_ms)
{
    struct deep *deep = scene->deep;
    if (scene->is_story) return;
    for (unsigned left = draw(deep, 4); left > 0; left--) {
        run_up_to(deep, limit_ms);
        if (draw(deep, 3) == 0)
            break_link(scene);
        else
            harm_site(scene, draw(deep, 2));
        if (left == 1) deep_run(deep, harm_draw_duration(deep));
    }
}

/* Ends all of these processes at once, so that their shards keep only what is in files. */
static void end_nodes(struct scene *scene, unsigned site, node_set nodes, bool loses_files)
{
    static const enum harm harms[] = { HARM_KILL, HARM_POWER_OFF };
    struct sites *sites = scene->sites;
    enum harm harm = harms[draw(scene->deep, COUNT_OF(harms))];
    const char *config = scene->deep->nodes[scene->primaries[site]].config;
    bool is_whole = !loses_files && strstr(config, "appendonly yes") != NULL &&
                    (harm == HARM_KILL || strstr(config, "appendfsync always") != NULL);
    bool is_first = !scene->is_harmed[site];
    scene->is_harmed[site] = sites->has_lost_shard[site] = true;
    if (site == sites->active) {
        sites->is_crash_only = is_whole && is_first && !sites->has_old_disks;
        sites->writes_before_loss = sites->write_count;
        if (!scene->is_story) sites->choice = draw(scene->deep, CHOICE_COUNT);
    }
    for (unsigned i = 0; i < SITES_GROUPS; i++) {
        if (!scene->moves_slots && !(sites_claimants(sites, site, i) & nodes)) continue;
        sites->groups[i].may_be_empty = true;
        if (site != sites->active) continue;
        sites->groups[i].required = 0;
        sites->groups[i].must_be_kept =
            (!is_whole || sites->has_old_disks) && (sites_claimants(sites, site, i) & nodes) != 0;
    }
    NODES_EACH(nodes, who)
    {
        harm_apply(scene->deep, harm, who);
        if (loses_files) fault_lose_data_files(scene->deep, who);
    }
}

/* ---- episodes ---- */

static void play_faults(struct scene *scene)
{
    harm_site(scene, draw(scene->deep, 2));
    disturb(scene, 8000);
    run_up_to(scene->deep, 8000);
}

static void play_link(struct scene *scene)
{
    for (unsigned left = 3; left > 0; left--) {
        break_link(scene);
        run_up_to(scene->deep, 20000);
        deep_heal(scene->deep);
        run_up_to(scene->deep, 5000);
    }
    disturb(scene, 2000);
}

static void lose_shard(struct scene *scene, unsigned site)
{
    struct deep *deep = scene->deep;
    node_set shard = look_shard(deep, scene->primaries[site]);
    end_nodes(scene, site, shard, scene->is_story || draw(deep, 2) == 0);
    NODES_EACH(shard, who) deep_start_later(deep, who, draw(deep, 2000));
    disturb(scene, 8000);
}

static void play_active_loss(struct scene *scene)
{
    lose_shard(scene, scene->active);
}

static void play_standby_loss(struct scene *scene)
{
    lose_shard(scene, scene->standby);
}

static bool is_served_at_standby(struct deep *deep, unsigned group)
{
    return sites_primary(deep->sites, 1 - deep->sites->active, group) != DEEP_NOBODY;
}

static void play_standby_failover(struct scene *scene)
{
    unsigned primary = scene->primaries[scene->standby];
    if (!scene->is_story && draw(scene->deep, 2) == 0) {
        cut_link(scene);
        /* The replicas must stay eligible although their stream is silent beyond repl-timeout. */
        deep_run(scene->deep, draw(scene->deep, 6) == 0 ? 130000 : draw(scene->deep, 15000));
    }
    harm_apply(scene->deep, HARM_KILL, primary);
    if (!deep_await(scene->deep, is_served_at_standby, scene->group, SERVE_MS))
        deep_violate(scene->deep, "no failover: nobody replaces n%u", primary);
}

/* From now on, only the other site can get what the primary writes. */
static void cut_replicas(struct scene *scene, unsigned site)
{
    unsigned primary = scene->primaries[site];
    trace_note(scene->deep, "the replicas of n%u get no stream", primary);
    deep_cut(scene->deep, NODE_BIT(primary), look_replicas(scene->deep, primary), CUT_DATA);
    deep_run(scene->deep, 2000);
}

static void play_standby_ahead(struct scene *scene)
{
    cut_replicas(scene, scene->active);
    harm_apply(scene->deep, HARM_POWER_OFF, scene->primaries[scene->active]);
    wires_drop_held(scene->deep, scene->primaries[scene->active]);
    scene->is_harmed[scene->active] = true;
    disturb(scene, 8000);
}

/* The primary is back at once, without its data. The standby reaches it while it looks for a
 * replica to take over, which lacks the last moments. */
static void play_quick_restart(struct scene *scene)
{
    unsigned primary = scene->primaries[scene->active];
    cut_replicas(scene, scene->active);
    harm_apply(scene->deep, HARM_KILL, primary);
    wires_drop_held(scene->deep, primary);
    fault_lose_data_files(scene->deep, primary);
    scene->sites->has_lost_shard[scene->active] = true;
    scene->sites->choice = FOLLOWS_LATER;
}

static bool is_confirmed(struct deep *deep, unsigned group)
{
    return deep->sites->groups[group].is_confirmed;
}

static bool await_confirmed_write(struct scene *scene)
{
    scene->sites->groups[scene->group].is_confirmed = false;
    return deep_await(scene->deep, is_confirmed, scene->group, SERVE_MS);
}

static bool is_down(struct deep *deep, unsigned who)
{
    return !deep_is_up(deep, who);
}

static void play_freeze(struct scene *scene)
{
    struct deep *deep = scene->deep;
    unsigned primary = scene->primaries[scene->active];
    NODES_EACH(scene->sites->nodes[scene->standby], who) deep_stop(deep, who, 3 * SERVE_MS);
    deep_run(deep, 1000);
    if (!await_confirmed_write(scene))
        deep_violate(deep, "standby counts: n%u confirms no write while it is frozen", primary);
    harm_apply(deep, HARM_SHUTDOWN, primary);
    if (!deep_await(deep, is_down, primary, 9000)) /* less than shutdown-timeout */
        deep_violate(deep, "standby counts: n%u does not stop while it is frozen", primary);
    NODES_EACH(scene->sites->nodes[scene->standby], who) deep_resume(deep, who);
}

/* Another primary of the active site, or DEEP_NOBODY. */
static unsigned draw_target(struct scene *scene)
{
    node_set owners = 0;
    for (unsigned i = 0; i < SITES_GROUPS; i++)
        owners |= sites_claimants(scene->sites, scene->active, i);
    return harm_draw_node(scene->deep, owners & ~NODE_BIT(scene->primaries[scene->active]));
}

static bool is_reshaping(struct deep *deep, unsigned site)
{
    NODES_EACH(sites_live(deep->sites, site), who)
    {
        if (slot_jobs_run(&deep->nodes[who].node->migrations->jobs)) return true;
    }
    return false;
}

/* Returns whether the commit was confirmed. */
static bool begin_switch(struct scene *scene)
{
    unsigned who = harm_draw_node(scene->deep, sites_live(scene->sites, scene->active));
    scene->sites->is_switching = true;
    scene->sites->has_loss_in_switch = false;
    scene->sites->dropped_write = 0;
    return operator_call(scene->deep, who, "CLUSTER STANDBY YIELD " PAIR_ID " %llu",
                         scene->sites->pair_count,
                         (unsigned long long)sites_view(scene->sites, who).generation);
}

static void promote(struct scene *scene)
{
    struct sites *sites = scene->sites;
    sites->is_promoted = true;
    sites->is_switching = false;
    sites->active = scene->standby;
    order(scene->deep, sites->nodes[scene->standby], "CLUSTER STANDBY PROMOTE");
}

/* Lets faults, a loss, a switch or a promotion meet the slot moves of either site. */
static void disturb_moves(struct scene *scene)
{
    struct deep *deep = scene->deep;
    if (scene->is_story) return;
    deep_await(deep, is_reshaping, draw(deep, 2), RESHAPE_MS);
    run_up_to(deep, 300);
    scene->moves_slots = true;
    unsigned kind = draw(deep, 8);
    if (kind == 0) begin_switch(scene);
    if (kind == 1) promote(scene);
    if (kind == 2) play_active_loss(scene);
    if (kind == 3) play_standby_loss(scene);
    disturb(scene, 2000);
}

static void play_scale(struct scene *scene)
{
    if (scene->deep->options.hides_cluster) return;
    unsigned shards = scene->is_story ? SHARDS_MAX : 1 + draw(scene->deep, SHARDS_MAX);
    scene->sites->has_moved_slots = true;
    order(scene->deep, scene->sites->nodes[scene->active], "CLUSTER SCALE SHARDS %u", shards);
    disturb_moves(scene);
}

static void play_move(struct scene *scene)
{
    unsigned target = draw_target(scene), slot = scene->sites->groups[scene->group].slot;
    if (target == DEEP_NOBODY) return;
    scene->sites->has_moved_slots = true;
    operator_call(scene->deep, scene->primaries[scene->active],
                  "CLUSTER MIGRATESLOTS SLOTSRANGE %u %u NODE %.40s", slot, slot,
                  ID_OF(scene->deep, target));
    disturb_moves(scene);
}

/* No node is harmed while the slot is open, because a move by keys may then lose them. */
static void play_move_keys(struct scene *scene)
{
    struct deep *deep = scene->deep;
    const struct sites_group *group = &scene->sites->groups[scene->group];
    unsigned source = scene->primaries[scene->active], target = draw_target(scene);
    if (target == DEEP_NOBODY || look_has_in_sync_set(deep, source)) return;
    unsigned slot = group->slot;
    scene->sites->has_moved_slots = true;
    operator_call(deep, target, "CLUSTER SETSLOT %u IMPORTING %.40s", slot, ID_OF(deep, source));
    operator_call(deep, source, "CLUSTER SETSLOT %u MIGRATING %.40s", slot, ID_OF(deep, target));
    operator_call(deep, source, "MIGRATE %s 7000 \"\" 0 5000 KEYS %s %s %s", deep->nodes[target].ip,
                  group->keys[0], group->keys[1], group->keys[2]);
    run_up_to(deep, RESHAPE_MS);
    order(deep, NODE_BIT(target), "CLUSTER SETSLOT %u NODE %.40s", slot, ID_OF(deep, target));
    deep_run(deep, 100);
    disturb_moves(scene);
}

static bool has_stopped(struct deep *deep, unsigned group)
{
    sites_restart(deep->sites);
    return sites_stopped_primary(deep->sites, group) != DEEP_NOBODY;
}

/* Faults that must not end a stop. The standby's files are whole in all of them. */
static void disturb_stop(struct scene *scene)
{
    struct deep *deep = scene->deep;
    struct sites *sites = scene->sites;
    unsigned primary = sites_stopped_primary(sites, scene->group), kind = draw(deep, 5);
    unsigned source = sites_primary(sites, scene->active, scene->group);
    deep_run(deep, 1500); /* a heartbeat tells the replicas of the stop */
    if (kind == 0) harm_apply(deep, HARM_KILL, primary);
    if (kind == 1 && strstr(deep->nodes[primary].config, "appendonly yes") != NULL) {
        NODES_EACH(sites->nodes[scene->standby], who) harm_apply(deep, HARM_KILL, who);
        sites->has_lost_shard[scene->standby] = true; /* an in-sync set may need an operator */
    }
    if (kind == 2 && source != DEEP_NOBODY) harm_apply(deep, HARM_SHUTDOWN, source);
    if (kind == 3 && source != DEEP_NOBODY && !deep->options.hides_cluster) {
        /* Only the shard that has stopped is sure to have compared its offsets. */
        for (unsigned i = 0; i < SITES_GROUPS; i++)
            sites->groups[i].must_be_kept &= sites_stopped_primary(sites, i) != DEEP_NOBODY;
        operator_call(deep, source, "CLUSTER SCALE SHARDS %u", 1 + draw(deep, SHARDS_MAX));
        deep_run(deep, 2 * RESHAPE_MS);
    }
    deep_run(deep, 3000);
}

/* The whole active site goes down at once, and starts again by itself from what its files have. */
static void play_power_cut(struct scene *scene)
{
    struct deep *deep = scene->deep;
    end_nodes(scene, scene->active, scene->sites->nodes[scene->active], false);
    scene->sites->choice = draw(deep, 2) == 0 ? FOLLOWS_LATER : PROMOTES_LATER;
    run_up_to(deep, 8000);
    bool is_undisturbed = scene->is_story || draw(deep, 2) == 0;
    if (!is_undisturbed) disturb(scene, 3000);
    for (unsigned left = 50; is_undisturbed && left > 0; left--) {
        deep_run(deep, 200);
        if (!has_stopped(deep, scene->group)) continue;
        disturb_stop(scene);
        return;
    }
}

static void play_switch(struct scene *scene)
{
    if (draw(scene->deep, 4) == 0) disturb(scene, 100);
    begin_switch(scene);
    disturb(scene, 3000);
}

static bool has_switched(struct deep *deep)
{
    return !deep->sites->is_switching;
}

/* The site that has yielded does not learn that the other has taken over. */
static void play_switch_unheard(struct scene *scene)
{
    begin_switch(scene);
    deep_run_until(scene->deep, has_switched, SWITCH_MS);
    cut_link(scene);
    disturb(scene, 3000);
    deep_run(scene->deep, SWITCH_MS);
}

/* The standby cannot reach the site that yields, as when the load balancer there fails. */
static void play_switch_one_way(struct scene *scene)
{
    struct deep *deep = scene->deep;
    const node_set *sites = scene->sites->nodes;
    deep_cut(deep, sites[scene->standby], sites[scene->active], CUT_DIALS);
    begin_switch(scene);
    deep_run(deep, PAIR_SWITCH_MS - 500);
    /* If the link returns now, the cancellation races with the takeover. */
    if (!scene->is_story && draw(deep, 2) == 0) {
        deep_run(deep, draw(deep, 700));
        deep_heal(deep);
    }
    if (!await_confirmed_write(scene))
        deep_violate(deep, "no writer: the switch is neither finished nor cancelled");
}

/* Only one node of the standby gets the last writes before a switch, and then it dies. */
static void play_switch_unreplicated(struct scene *scene)
{
    cut_replicas(scene, scene->standby);
    begin_switch(scene);
    deep_run_until(scene->deep, has_switched, SWITCH_MS);
    harm_apply(scene->deep, HARM_KILL, scene->primaries[scene->standby]);
    wires_drop_held(scene->deep, scene->primaries[scene->standby]);
    /* A replica that lags takes over only after the node timeout. */
    deep_run(scene->deep, scene->deep->options.node_timeout_ms + 3000);
}

/* The site that has just taken over has only its AOFs. */
static void play_switch_blackout(struct scene *scene)
{
    const char *config = scene->deep->nodes[scene->primaries[scene->standby]].config;
    if (strstr(config, "appendonly yes") == NULL) return;
    bool syncs_always = strstr(config, "appendfsync always") != NULL;
    begin_switch(scene);
    deep_run_until(scene->deep, has_switched, SWITCH_MS);
    NODES_EACH(scene->sites->nodes[scene->standby], who)
    {
        harm_apply(scene->deep, syncs_always ? HARM_POWER_OFF : HARM_KILL, who);
    }
    scene->sites->has_lost_shard[scene->standby] = true; /* an in-sync set may need an operator */
}

/* The site that yields restarts with less data than the standby, before the switch is cancelled. */
static void restart_in_switch(struct scene *scene)
{
    struct deep *deep = scene->deep;
    node_set site = scene->sites->nodes[scene->active];
    deep_reject(deep, site, CUT_DATA);
    scene->sites->has_loss_in_switch = begin_switch(scene);
    end_nodes(scene, scene->active, site, scene->is_story || draw(deep, 2) == 0);
    deep_heal(deep);
    deep_cut(deep, site, scene->sites->nodes[scene->standby], CUT_DIALS);
    NODES_EACH(site, who) deep_start_later(deep, who, draw(deep, 200));
    deep_run(deep, SWITCH_MS);
}

/* A shard of the site that yields loses data, which the other site may have by then. */
static void play_switch_loss(struct scene *scene)
{
    if (scene->is_story || draw(scene->deep, 2) == 0) {
        restart_in_switch(scene);
        return;
    }
    scene->sites->has_loss_in_switch = begin_switch(scene);
    run_up_to(scene->deep, 200);
    if (scene->sites->is_switching) play_active_loss(scene);
}

/* The old site is dead, cut off, in the middle of a switch, or well. Later it returns. */
static void play_promote(struct scene *scene)
{
    struct deep *deep = scene->deep;
    unsigned kind = draw(deep, 4);
    if (kind == 2) begin_switch(scene);
    run_up_to(deep, 2000);
    if (kind < 3) cut_link(scene);
    run_up_to(deep, 3000);
    promote(scene);
    if (kind == 0) end_nodes(scene, scene->active, scene->sites->nodes[scene->active], false);
    if (kind < 2 && !await_confirmed_write(scene))
        deep_violate(deep, "no failover: the promoted site confirms no write without the other");
    run_up_to(deep, 8000);
    deep_heal(deep);
    disturb(scene, 3000);
}

/* The active site is promoted: after the other, while it is cut off, or while all is well. */
static void play_promote_active(struct scene *scene)
{
    struct sites *sites = scene->sites;
    unsigned kind = scene->is_story ? 0 : draw(scene->deep, 3);
    if (kind < 2) cut_link(scene);
    if (kind == 0) promote(scene);
    deep_run(scene->deep, SITES_SKEW_MS + 1000);
    order(scene->deep, sites->nodes[scene->active], "CLUSTER STANDBY PROMOTE");
    sites->active = scene->active;
    run_up_to(scene->deep, 3000);
    deep_heal(scene->deep);
    disturb(scene, 3000);
}

/* Returns whether the other site has taken over. */
static bool switch_from(struct scene *scene, unsigned site)
{
    begin_switch(&(struct scene){ .sites = scene->sites, .deep = scene->deep, .active = site });
    deep_run(scene->deep, SWITCH_MS);
    sites_heal_and_audit(scene->sites);
    return scene->sites->active != site;
}

/* The active site's disks are restored to a time before a switch there and back. */
static void play_old_disks(struct scene *scene)
{
    struct deep *deep = scene->deep;
    node_set site = scene->sites->nodes[scene->active];
    struct memory_disk *volumes[DEEP_NODES_MAX] = { NULL };
    NODES_EACH(site, who) volumes[who] = memory_disk_snapshot(deep_disk(deep, who));
    if (switch_from(scene, scene->active) && switch_from(scene, scene->standby)) {
        scene->moves_slots = scene->sites->has_old_disks = true;
        end_nodes(scene, scene->active, site, false);
        NODES_EACH(site, who) memory_disk_restore(deep_disk(deep, who), volumes[who]);
    }
    NODES_EACH(site, who) memory_disk_destroy(volumes[who]);
}

static bool has_paired(struct deep *deep, unsigned wanted)
{
    unsigned count = 0;
    for (unsigned who = 0; who < deep->node_count; who++)
        count += sites_view(deep->sites, who).is_paired;
    return count == wanted;
}

static void begin_pair(struct sites *sites)
{
    struct deep *deep = sites->deep;
    unsigned active = sites->active, standby = 1 - active, number = ++sites->pair_count;
    order(deep, sites->nodes[active], "CLUSTER STANDBY PAIR " PAIR_ID " ACTIVE %s 7000", number,
          sites_address(standby));
    order(deep, sites->nodes[standby], "CLUSTER STANDBY PAIR " PAIR_ID " STANDBY %s 7000", number,
          sites_address(active));
    /* A node that has not heard of the pair yet rightly accepts writes. */
    deep_await(deep, has_paired, deep->node_count, SERVE_MS);
    sites->is_paired = true;
}

/* A new pair counts its generations from 1 again, and the nodes keep what the old one has left. */
static void play_pair_again(struct scene *scene)
{
    struct sites *sites = scene->sites;
    sites_heal_and_audit(sites); /* the sites are equal now, so either may become active */
    sites->is_paused = true;
    order(scene->deep, sites->nodes[draw(scene->deep, 2)], "CLUSTER STANDBY END " PAIR_ID,
          sites->pair_count);
    if (!deep_await(scene->deep, has_paired, 0, SERVE_MS))
        deep_violate(scene->deep, "no catch-up: a site does not learn of the end");
    sites->active = scene->is_story ? scene->standby : draw(scene->deep, 2);
    begin_pair(sites);
    sites->is_paused = false;
    disturb(scene, 2000);
}

static const struct act {
    const char *name;
    void (*play)(struct scene *scene);
    unsigned weight;
} acts[] = {
    { "faults", play_faults, 4 },
    { "link", play_link, 1 },
    { "active-loss", play_active_loss, 2 },
    { "power-cut", play_power_cut, 4 },
    { "standby-loss", play_standby_loss, 1 },
    { "standby-failover", play_standby_failover, 2 },
    { "standby-ahead", play_standby_ahead, 1 },
    { "quick-restart", play_quick_restart, 1 },
    { "freeze", play_freeze, 1 },
    { "scale", play_scale, 3 },
    { "move", play_move, 2 },
    { "move-keys", play_move_keys, 1 },
    { "switch", play_switch, 4 },
    { "switch-unheard", play_switch_unheard, 1 },
    { "switch-one-way", play_switch_one_way, 1 },
    { "switch-unreplicated", play_switch_unreplicated, 1 },
    { "switch-blackout", play_switch_blackout, 2 },
    { "switch-loss", play_switch_loss, 1 },
    { "promote", play_promote, 3 },
    { "promote-active", play_promote_active, 1 },
    { "old-disks", play_old_disks, 1 },
    { "pair-again", play_pair_again, 2 },
};

static const struct act *find_act(struct bytes name)
{
    for (size_t i = 0; i < COUNT_OF(acts); i++)
        if (bytes_equal(name, bytes_text(acts[i].name))) return &acts[i];
    return NULL;
}

static const struct act *draw_act(struct deep *deep)
{
    const struct act *drawn = &acts[0];
    unsigned total = 0;
    for (size_t i = 0; i < COUNT_OF(acts); i++) {
        total += acts[i].weight;
        if (draw(deep, total) < acts[i].weight) drawn = &acts[i];
    }
    return drawn;
}

bool standby_story_is_valid(const char *story)
{
    for (struct bytes rest = bytes_text(story), name; bytes_next_part(&rest, ',', &name);)
        if (find_act(name) == NULL) return false;
    return true;
}

/* ---- a history ---- */

static struct scene draw_scene(struct sites *sites, bool is_story)
{
    struct scene scene = { .sites = sites,
                           .deep = sites->deep,
                           .is_story = is_story,
                           .active = sites->active,
                           .standby = 1 - sites->active };
    scene.group = is_story ? 0 : draw(sites->deep, SITES_GROUPS);
    for (unsigned site = 0; site < 2; site++)
        scene.primaries[site] = sites_primary(sites, site, scene.group);
    return scene;
}

static void add_site(struct sites *sites, unsigned site, unsigned shards, bool is_story)
{
    static const char *const files[] = { "", "save 2 1\n", "appendonly yes\n",
                                         "appendonly yes\nappendfsync always\n" };
    struct deep *deep = sites->deep;
    bool is_standalone = deep->options.hides_cluster;
    unsigned replicas = is_standalone || (!is_story && draw(deep, 8) == 0) ? 2 : 1;
    unsigned sync_copies = !is_story && draw(deep, 5) == 0 ? 2 : 0;
    unsigned backlog_kb = draw(deep, 2) == 0 ? 16 : 1024;
    char config[sizeof(deep->nodes[0].config)];
    snprintf(config, sizeof(config),
             "cluster-seeds node%u:7000 node%u:7000\ncluster-shards %u\n"
             "cluster-replicas-per-shard %u\ncluster-sync-copies %u\nrepl-backlog-size %ukb\n"
             "rdb-key-save-delay 3000\nauto-aof-rewrite-min-size 16kb\n%s",
             deep->node_count, deep->node_count + 1, is_standalone ? 1 : shards, replicas,
             sync_copies, backlog_kb, files[draw(deep, COUNT_OF(files))]);
    trace_note(deep, "site %u%s: %s", site, is_standalone ? ", standalone" : "", config);
    unsigned count = (is_standalone ? 1 : SHARDS_MAX) * (1 + replicas);
    /* As a standby, such a site must give up replicas for its last shard. */
    if (shards < SHARDS_MAX && deep->options.seed % 2 == 0) count = MIN(count, 2 * SHARDS_MAX);
    for (unsigned i = 0; i < count; i++) {
        unsigned who = deep_add_node(deep, config);
        deep->nodes[who].membership = FOREIGNER;
        sites->nodes[site] |= NODE_BIT(who);
    }
}

static void form_pair(struct sites *sites, bool is_story)
{
    struct deep *deep = sites->deep;
    sites->latency_ms = 1 + draw(deep, 100);
    sites->bytes_per_ms = (size_t)10 << draw(deep, 5);
    unsigned shards = is_story ? 2 : 1 + draw(deep, SHARDS_MAX);
    add_site(sites, 0, shards, is_story);
    if (!is_story && draw(deep, 4) == 0) shards = 1 + draw(deep, SHARDS_MAX);
    add_site(sites, 1, shards, is_story);
    sites_heal_and_audit(sites);
    struct scene scene = draw_scene(sites, is_story);
    begin_pair(sites);
    if (draw(deep, 3) == 0) disturb(&scene, 2000);
    sites_heal_and_audit(sites);
}

static void play(struct sites *sites, const struct act *act, bool is_story)
{
    struct scene scene = draw_scene(sites, is_story);
    trace_note(sites->deep, "EPISODE %s: slot %u, active n%u, standby n%u", act->name,
               sites->groups[scene.group].slot, scene.primaries[scene.active],
               scene.primaries[scene.standby]);
    const struct node *node = sites->deep->nodes[scene.primaries[scene.active]].node;
    sites->old_losses = cluster_loss_count(node->cluster);
    deep_run(sites->deep, 200 + draw(sites->deep, 1000)); /* the clients write again */
    act->play(&scene);
    sites_heal_and_audit(sites);
}

static void report(struct sites *sites, const char *stage, struct history_result *result)
{
    struct deep *deep = sites->deep;
    const char *violation = deep_violation(deep);
    result->digest = deep->digest;
    result->counts = deep->ledger->counts;
    if (violation == NULL) return;
    snprintf(result->why, sizeof(result->why), "[%s, %lld ms] %s", stage,
             (long long)(deep->now_ms - DEEP_START_MS), violation);
    snprintf(result->invariant, sizeof(result->invariant), "%.*s", (int)strcspn(violation, ":"),
             violation);
    trace_nodes(deep);
    NODES_EACH(sites_live(sites, 0) | sites_live(sites, 1), who)
    {
        struct standby_view view = sites_view(sites, who);
        if (!view.is_paired) continue;
        trace_note(deep, "n%u is %s at %llu: %s, age %lld; %s; %s", who, view.role,
                   (unsigned long long)view.generation, standby_state_text(view.state),
                   (long long)view.age_ms, view.obstacle, view.contact_error);
    }
}

void standby_history_run(const struct history_plan *plan, struct history_result *result)
{
    bool is_story = plan->story != NULL;
    struct deep_options options = { .seed = plan->seed,
                                    .node_timeout_ms = 5000,
                                    .silence_timeout_ms = 2000,
                                    .has_consensus = true,
                                    .has_seeds = true,
                                    .hides_cluster = !is_story && plan->seed % 7 == 0,
                                    .has_quick_disks = is_story || plan->seed % 2 == 0,
                                    .cluster_plant = plan->cluster_plant,
                                    .trace = plan->trace };
    struct sites sites = { .deep = deep_create(&options) };
    sites.deep->sites = &sites;
    sites_data_init(&sites);
    form_pair(&sites, is_story);
    *result = (struct history_result){ .is_past_last_step = true };
    const char *stage = "formation";
    struct bytes rest = bytes_text(is_story ? plan->story : ""), name = BYTES_EMPTY;
    for (; deep_violation(sites.deep) == NULL; result->episodes++) {
        if (is_story ? !bytes_next_part(&rest, ',', &name) : result->episodes == EPISODES) break;
        const struct act *act = is_story ? find_act(name) : draw_act(sites.deep);
        stage = act->name;
        play(&sites, act, is_story);
    }
    report(&sites, stage, result);
    deep_destroy(sites.deep);
    sites_data_fini(&sites);
}
