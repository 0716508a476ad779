/* --cluster recover: brings back a cluster that waits for nodes which are gone.
 *
 * Each round surveys all nodes anew and takes the steps that this state needs. So a node that
 * returns meanwhile is heard, and nothing is done on the strength of an old answer. The operator's
 * consent covers only the nodes that were missing when it was given. */
#include "base/memory.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/cluster/recover_report.h"
#include "tools/cluster/standby_report.h"
#include <stdio.h>

#define PAUSE_US 250000
/* The time within which a failover, a leader election or a rescue of the quorum that is under way
 * ends. The tool also waits this long before it repeats a recovery command. */
#define SETTLE_MS 5000

struct recover {
    struct cluster_run *run;
    struct console *console;
    struct recover_survey approved; /* the cluster's state as it was shown to the operator */
    struct buffer error;
    struct buffer said;  /* the progress message that was printed last */
    struct buffer steps; /* the commands sent in the last SETTLE_MS, one on each line */
    time_ms steps_ms;
    /* When the recovery began to seem to require that the absent nodes are stopped, which the plan
     * approved by the operator did not require; 0: it does not seem so. */
    time_ms worse_ms;
};

static void say_waiting(struct recover *recover, const struct recover_survey *survey)
{
    struct buffer text = { 0 };
    if (survey->plan.serves)
        buffer_printf(&text, "The cluster serves, but not yet in consensus mode: %s.",
                      survey->classic_reason);
    else if (survey->plan.obstacle_node != NULL)
        recover_explain(survey, &text);
    else
        buffer_append_text(&text, "The cluster does not serve yet.");
    if (!bytes_equal(buffer_bytes(&text), buffer_bytes(&recover->said)))
        console_print(recover->console, CONSOLE_PLAIN, "Waiting. %.*s\n", (int)text.size,
                      text.data);
    buffer_fini(&recover->said);
    recover->said = text;
}

/* --- steps --- */

/* Sends one recovery command to a node. An error reply does not fail the recovery yet: most such
 * errors end once the absent nodes are marked as failed. */
static void send_step(struct recover *recover, const struct recover_node *node,
                      const char *const words[4])
{
    struct bytes argv[4];
    size_t argc = 0;
    struct buffer line = { 0 };
    buffer_printf(&line, ">>> %s:", node->address);
    for (; argc < COUNT_OF(argv) && words[argc] != NULL; argc++) {
        argv[argc] = bytes_text(words[argc]);
        buffer_printf(&line, " %s", words[argc]);
    }
    buffer_append(&line, bytes_of("\n", 2));
    if (clock_now_ms() - recover->steps_ms >= SETTLE_MS) buffer_clear(&recover->steps);
    const struct buffer *sent = &recover->steps;
    if (sent->size == 0 || memmem(sent->data, sent->size, line.data, line.size) == NULL) {
        buffer_append(&recover->steps, buffer_bytes(&line));
        console_print(recover->console, CONSOLE_TITLE, "%s", line.data);
        struct resp_value *reply = server_try(node->server, argc, argv);
        if (reply != NULL && reply->type == RESP_ERROR)
            console_print(recover->console, CONSOLE_WARNING, "%s\n", reply->text.data);
        resp_value_destroy(reply);
        recover->steps_ms = clock_now_ms();
    }
    buffer_fini(&line);
}

#define STEP(recover, node, ...) send_step(recover, node, (const char *const[4]){ __VA_ARGS__ })

static void forget(struct recover *recover, const struct recover_survey *survey,
                   const struct recover_node *absent)
{
    for (size_t i = 0; i < survey->count; i++)
        if (survey->nodes[i].answers)
            STEP(recover, &survey->nodes[i], "CLUSTER", "FORGET", absent->member.id);
}

/* Sends CLUSTER RECOVER to `node` if the cluster has no quorum. Without a quorum, the unreachable
 * nodes may know higher config epochs than the reachable ones, and only this command picks an epoch
 * above those. Returns false if the command is not needed, or the node's release lacks it. */
static bool outbid(struct recover *recover, const struct recover_node *node,
                   const struct recover_node *primary)
{
    struct recover_node *before = recover_survey_find(&recover->approved, node->member.id);
    if (recover->approved.plan.has_quorum || node->position.is_offset_only || before == NULL)
        return false;
    STEP(recover, node, "CLUSTER", "RECOVER", primary->member.id);
    before->was_recovered = true;
    return true;
}

/* Sends CLUSTER RECOVER, where needed, to every primary with slots, so that its config epoch beats
 * those of the unreachable nodes. Even a primary that never stopped needs this: those nodes may
 * have replaced it in a failover that it has not heard of. */
static void outbid_at_all_primaries(struct recover *recover, const struct recover_survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) {
        const struct recover_node *node = &survey->nodes[i];
        const struct recover_node *before =
            recover_survey_find(&recover->approved, node->member.id);
        if (node->answers && node->member.slots.count > 0 && before != NULL &&
            !before->was_recovered)
            outbid(recover, node, node);
    }
}

static void forget_absent_replicas(struct recover *recover, const struct recover_survey *survey,
                                   const struct recover_node *primary)
{
    for (size_t i = 0; i < survey->count; i++) {
        const struct recover_node *node = &survey->nodes[i];
        if (node != primary && !node->answers && recover_is_in_shard(node, primary))
            forget(recover, survey, node);
    }
}

static void promote(struct recover *recover, const struct recover_survey *survey,
                    const struct recover_shard *shard)
{
    const struct recover_plan *plan = &survey->plan;
    const struct recover_node *best = shard->best;
    if (shard->primary->answers && !shard->primary->is_waiting) {
        /* This primary runs, but voters that have voted for one of its absent replicas may deny it
         * a lease. Making the cluster forget those replicas ends that. First give earlier recovery
         * commands SETTLE_MS to work, since they may restore the lease by themselves. */
        if (clock_now_ms() - recover->steps_ms >= SETTLE_MS)
            forget_absent_replicas(recover, survey, shard->primary);
        return;
    }
    if (!plan->is_in_consensus && outbid(recover, best, shard->primary)) return;
    if (best == shard->primary) {
        STEP(recover, best, "CLUSTER", "SERVE-EMPTY");
        return;
    }
    /* Prefer CLUSTER FAILOVER FORCE: it waits until the old primary's lease has surely ended, while
     * TAKEOVER would end consensus mode if the quorum were lost right now. The exception is
     * cluster-sync-copies, with which only TAKEOVER promotes a node outside the in-sync set. A
     * Valkey replica also needs TAKEOVER if its primary answers: that primary serves nothing, and
     * casts no vote for it. */
    bool skips_election = !plan->has_quorum || (plan->is_in_consensus && best->has_sync_copies) ||
                          (shard->primary->answers && !best->is_eir);
    STEP(recover, best, "CLUSTER", "FAILOVER", skips_election ? "TAKEOVER" : "FORCE");
}

static void add_slots(struct recover *recover, const struct recover_node *node,
                      const struct slot_bitmap *slots)
{
    struct slot_range range;
    for (size_t from = 0; slot_set_find_range(slots, from, &range); from = range.last + 1) {
        char first[24], last[24];
        (void)snprintf(first, sizeof(first), "%zu", range.first);
        (void)snprintf(last, sizeof(last), "%zu", range.last);
        STEP(recover, node, "CLUSTER", "ADDSLOTSRANGE", first, last);
    }
}

/* Gives unassigned slots an owner. Fails if some primary still has keys in those slots, because
 * they could be lost here; only --cluster fix preserves such keys. */
static bool assign(struct recover *recover, const struct recover_survey *survey,
                   const struct slot_bitmap *slots)
{
    struct slot_bitmap found = { 0 };
    for (size_t i = 0; i < survey->count; i++) {
        const struct recover_node *node = &survey->nodes[i];
        if (node->answers && !node->member.is_replica &&
            !server_find_keys(node->server, slots, &found))
            /* The node could not be asked whether it has keys in the unassigned slots. That is no
             * error: the tool asks again after its next survey of the nodes. */
            return true;
    }
    if (found.count > 0 || survey->plan.taker == NULL) {
        buffer_append_text(&recover->error,
                           found.count > 0 ? "Slots without an owner have keys: use --cluster fix."
                                           : "No node that answers can own slots.");
        return false;
    }
    add_slots(recover, survey->plan.taker, slots);
    return true;
}

static bool knows_slots_of(const struct recover_node *node, const struct recover_node *primary)
{
    struct members listed;
    /* If the node does not answer, assume that it knows which slots `primary` owns, until the
     * recovery asks it again. */
    if (!server_refresh(node->server, &listed)) return true;
    bool knows = false;
    for (size_t i = 0; i < listed.count; i++)
        knows |=
            listed.items[i].slots.count > 0 && strcmp(listed.items[i].id, primary->member.id) == 0;
    members_fini(&listed);
    return knows;
}

/* Removes a shard whose data are lost. In classic mode the cluster does not forget its nodes: if
 * they came back, they would run as a second cluster. In consensus mode they could not, for lack of
 * a quorum. So there they are forgotten, and CLUSTER RECOVER only records the data loss. */
static void remove_shard(struct recover *recover, const struct recover_survey *survey,
                         const struct recover_node *primary)
{
    const struct recover_node *taker = survey->plan.taker;
    if (!taker->position.is_offset_only) {
        /* The node that takes over the lost primary's slots may not know which slots those are, as
         * when it joined after that primary was lost. In that case, assign the slots to it
         * explicitly. */
        bool is_unknown = !survey->plan.is_in_consensus && !knows_slots_of(taker, primary);
        if (is_unknown) add_slots(recover, taker, &primary->member.slots);
        STEP(recover, taker, "CLUSTER", "RECOVER", (is_unknown ? taker : primary)->member.id);
        if (!survey->plan.is_in_consensus) return;
    }
    forget_absent_replicas(recover, survey, primary);
    forget(recover, survey, primary);
}

static bool take_steps(struct recover *recover, const struct recover_survey *survey)
{
    const struct recover_plan *plan = &survey->plan;
    if (plan->is_in_consensus && !plan->has_quorum) {
        for (size_t i = 0; i < survey->count; i++) {
            if (!survey->nodes[i].is_in_consensus) continue;
            /* Only one node gets CLUSTER ABANDON, because that node tells the others. */
            STEP(recover, &survey->nodes[i], "CLUSTER", "ABANDON");
            break;
        }
        return true;
    }
    bool promotes = false;
    for (size_t i = 0; i < plan->shard_count; i++) {
        promotes |= plan->shards[i].best != NULL;
        if (plan->shards[i].best != NULL) promote(recover, survey, &plan->shards[i]);
    }
    if (promotes) return true;
    for (size_t i = 0; i < plan->shard_count && plan->taker != NULL; i++)
        remove_shard(recover, survey, plan->shards[i].primary);
    return (plan->shard_count > 0 && plan->taker != NULL) ||
           assign(recover, survey, &plan->unassigned);
}

/* Returns the cluster to consensus mode, if it was in that mode before the recovery. True if the
 * cluster is in its former mode, or cannot return to it. */
static bool restore_mode(struct recover *recover, const struct recover_survey *survey)
{
    if (!recover->approved.plan.is_in_consensus) return true;
    size_t running_count = 0, classic_count = 0;
    for (size_t i = 0; i < survey->count; i++) {
        const struct recover_node *node = &survey->nodes[i];
        running_count += node->answers;
        classic_count += node->answers && node->member.slots.count > 0 && !node->is_in_consensus;
    }
    if (classic_count > 0 && running_count == 1)
        console_print(recover->console, CONSOLE_WARNING,
                      "Consensus mode, which synchronous commands need, begins again when a second "
                      "node has joined.\n");
    if (strstr(survey->classic_reason, "no node has cluster-consensus yes") != NULL)
        STEP(recover, survey->nodes, "CONFIG", "SET", "cluster-consensus", "yes");
    return classic_count == 0 || running_count == 1;
}

/* --- rounds --- */

static bool has_consent(struct recover *recover, const struct recover_survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) {
        const struct recover_node *node = &survey->nodes[i];
        const struct recover_node *before =
            recover_survey_find(&recover->approved, node->member.id);
        bool has_restarted = before != NULL && before->answers && node->is_waiting &&
                             before->position.exists && !node->position.exists;
        if (!has_restarted && (node->answers || (before != NULL && !before->answers))) continue;
        buffer_printf(&recover->error, "Node %s has failed meanwhile. Repeat this command.",
                      node->address);
        return false;
    }
    return !recover_explain_stopped(survey, &recover->error);
}

/* Whether to doubt a survey of the cluster that looks worse than the one that the operator has
 * approved. It is doubted for SETTLE_MS, because nodes are asked one after another, so during a
 * promotion slots may seem to have no owner. */
static bool may_be_torn(struct recover *recover, const struct recover_survey *survey)
{
    bool is_worse = survey->plan.needs_stopped && !recover->approved.plan.needs_stopped;
    if (!is_worse) recover->worse_ms = 0;
    if (is_worse && recover->worse_ms == 0) recover->worse_ms = clock_now_ms();
    return is_worse && clock_now_ms() - recover->worse_ms < SETTLE_MS;
}

/* Time in which a node loads does not count towards the timeout: loading has no known bound. */
static bool is_overdue(const struct recover *recover, const struct recover_survey *survey,
                       time_ms *began_ms)
{
    if (survey->plan.obstacle == RECOVER_NODE_LOADS) *began_ms = clock_now_ms();
    return clock_now_ms() - *began_ms >= recover->run->options->timeout_ms;
}

static bool carry_out(struct recover *recover)
{
    time_ms began_ms = clock_now_ms();
    bool is_done = false, goes_on = true;
    while (goes_on) {
        struct recover_survey survey;
        goes_on = recover_survey_init(&survey, recover->run);
        if (goes_on && survey.plan.serves) {
            outbid_at_all_primaries(recover, &survey);
            is_done = restore_mode(recover, &survey);
            if (is_done) recover_print_warnings(recover->console, &survey);
            goes_on = !is_done;
        } else if (goes_on && !may_be_torn(recover, &survey) &&
                   survey.plan.obstacle == RECOVER_POSSIBLE) {
            goes_on = has_consent(recover, &survey) && take_steps(recover, &survey);
        }
        if (goes_on) say_waiting(recover, &survey);
        if (goes_on && is_overdue(recover, &survey, &began_ms)) {
            if (survey.plan.serves)
                buffer_append(&recover->error, buffer_bytes(&recover->said));
            else
                recover_explain(&survey, &recover->error);
            goes_on = false;
        }
        recover_survey_fini(&survey);
        if (goes_on) terminal_pause(PAUSE_US);
    }
    return is_done;
}

/* Polls the nodes until the cluster serves again, or until it has had time to recover by itself and
 * no temporary obstacle to a manual recovery remains. */
static bool observe(struct recover *recover)
{
    struct recover_survey *survey = &recover->approved;
    time_ms began_ms = clock_now_ms();
    while (recover_survey_init(survey, recover->run)) {
        enum recover_obstacle obstacle = survey->plan.obstacle;
        bool is_settled = obstacle == RECOVER_POSSIBLE && clock_now_ms() - began_ms >= SETTLE_MS;
        if (survey->plan.serves || is_settled || obstacle == RECOVER_NO_CLUSTER ||
            recover->run->options->simulates || is_overdue(recover, survey, &began_ms))
            return true;
        say_waiting(recover, survey);
        recover_survey_fini(survey);
        terminal_pause(PAUSE_US);
    }
    return false;
}

/* Shows the plan and carries it out. Returns the outcome for --json, or NULL after a failure. */
static const char *decide_and_act(struct recover *recover)
{
    const struct recover_survey *survey = &recover->approved;
    struct buffer *error = &recover->error;
    recover_print_plan(recover->console, survey);
    if (survey->plan.serves) {
        recover_print_warnings(recover->console, survey);
        console_print(recover->console, CONSOLE_GOOD, "[OK] The cluster serves. Nothing to do.\n");
        return "serving";
    }
    size_t at = 0;
    while (at < survey->count && !survey->nodes[at].answers) at++;
    if (at < survey->count) standby_warn_of_recovery(survey->nodes[at].server, recover->console);
    if (survey->plan.obstacle != RECOVER_POSSIBLE) {
        recover_explain(survey, error);
        return NULL;
    }
    bool lacks_names = recover_explain_stopped(survey, error);
    if (recover->run->options->simulates) {
        if (lacks_names)
            console_print(recover->console, CONSOLE_PLAIN, "%.*s\n", (int)error->size, error->data);
        return "simulated";
    }
    if (lacks_names) return NULL;
    /* With --json the recovery plan has not been shown, so the user cannot be asked to confirm it,
     * and --cluster-yes is required. */
    if ((recover->console->is_json && !recover->console->says_yes) ||
        !console_confirm(recover->console, "Recover the cluster?", false)) {
        buffer_append_text(error, "Nothing was changed. To go on, type yes or use --cluster-yes.");
        return NULL;
    }
    if (!carry_out(recover)) return NULL;
    console_print(recover->console, CONSOLE_GOOD, "[OK] The cluster serves again.\n");
    return "recovered";
}

int subcommand_recover(struct cluster_run *run)
{
    struct recover recover = { .run = run, .console = run->view.console };
    bool has_survey = observe(&recover);
    const char *outcome = has_survey ? decide_and_act(&recover) : NULL;
    struct buffer *error = &recover.error;
    if (error->size == 0) buffer_printf(error, "Node %s:%u cannot be asked.", run->host, run->port);
    if (outcome == NULL)
        console_print(recover.console, CONSOLE_BAD, "[ERR] %.*s\n", (int)error->size, error->data);
    if (recover.console->is_json) {
        struct json json = { 0 };
        json_open(&json, NULL, '{');
        json_text(&json, "outcome", outcome != NULL ? outcome : "failed");
        if (outcome == NULL) json_bytes(&json, "error", buffer_bytes(error));
        if (has_survey) recover_write_plan(&json, &recover.approved);
        json_close(&json, '}');
        console_print_json(recover.console, &json);
        json_fini(&json);
    }
    recover_survey_fini(&recover.approved);
    buffer_fini(error);
    buffer_fini(&recover.said);
    buffer_fini(&recover.steps);
    return outcome != NULL ? 0 : 1;
}
