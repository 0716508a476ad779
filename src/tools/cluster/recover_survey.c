/* Gathers the state of the nodes for --cluster recover. No single node's list of members is
 * trusted: without a quorum the lists may differ, and an address may belong to another node by
 * now. */
#include "tools/cluster/recover_survey.h"

#include "base/memory.h"
#include "base/number.h"
#include "tools/cluster/check.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

#define TIMEOUT_MS 2000 /* the timeout for reaching a node; long enough to resend one lost SYN */

/* Returns the reply, which the caller destroys, or NULL for an error or a lost connection. */
static struct resp_value *ask(struct remote_node *server, const char *command, const char *word)
{
    struct bytes argv[] = { bytes_text(command), bytes_text(word) };
    struct resp_value *reply = server_try_long(server, 2, argv, 0);
    if (reply == NULL || reply->type != RESP_ERROR) return reply;
    resp_value_destroy(reply);
    return NULL;
}

/* --- one node --- */

static bool read_info(struct recover_node *node)
{
    struct resp_value *info = ask(node->server, "INFO", "default");
    if (info == NULL) return false;
    node->is_loading = info_reply_unsigned(info, "loading") != 0;
    for (const char *at = info->text.data; at != NULL && (at = strstr(at, ":keys=")) != NULL;) {
        at += strlen(":keys=");
        int64_t count;
        if (number_parse(bytes_of(at, strspn(at, "0123456789")), &count))
            node->key_count += MIN(count, INT64_MAX - node->key_count);
    }
    int64_t offset = info_reply_integer(info, "master_repl_offset", 0);
    node->position = position_from_offset((uint64_t)MAX(offset, 0));
    node->position.exists |= node->key_count > 0;
    resp_value_destroy(info);
    return true;
}

static bool read_cluster_info(struct recover_survey *survey, struct recover_node *node)
{
    struct resp_value *info = ask(node->server, "CLUSTER", "INFO");
    if (info == NULL) return false;
    node->is_eir = info->text.size > 0 && strstr(info->text.data, "\neir_") != NULL;
    node->is_waiting = info_reply_equals(info, "eir_serves", "0");
    node->is_ok = info_reply_equals(info, "cluster_state", "ok") && !node->is_waiting;
    node->is_in_consensus = info_reply_equals(info, "eir_consensus", "on");
    node->has_quorum = info_reply_unsigned(info, "eir_voters_reachable") >
                       info_reply_unsigned(info, "eir_voters") / 2;
    node->is_forked = bytes_starts_with(info_reply_find(info, "eir_not_serving_because"),
                                        BYTES("This node has seen two different metadata"));
    node->has_sync_copies = info_reply_unsigned(info, "eir_sync_copies") > 0;
    if (!node->is_in_consensus && node->member.slots.count > 0)
        (void)bytes_to_text(info_reply_find(info, "eir_consensus_reason"), survey->classic_reason,
                            sizeof(survey->classic_reason));
    resp_value_destroy(info);
    return true;
}

static void read_copy(struct recover_node *node, const struct resp_value *copy)
{
    struct position *position = &node->position;
    *position = (struct position){ .exists = field_integer(copy, "exists") != 0,
                                   .has_diverged = field_integer(copy, "diverged") != 0,
                                   .epoch.config_epoch = (uint64_t)field_integer(copy, "epoch"),
                                   .epoch.restart_ms = (uint64_t)field_integer(copy, "restart"),
                                   .offset = (uint64_t)MAX(field_integer(copy, "offset"), 0) };
    /* The tool reads each offset itself, so none is hidden as it is in a bus header. */
    position->is_attached = position->exists;
    const char *history = field_text(copy, "history");
    memcpy(position->history_id, history, MIN(strlen(history), sizeof(position->history_id)));
    node->is_waiting = strcmp(field_text(copy, "wait"), "none") != 0;
    const struct resp_value *left = resp_value_find(copy, "wait-ms");
    if (left != NULL && left->type == RESP_INTEGER) node->wait_ms = left->integer;
}

/* Valkey and earlier releases have no CLUSTER HEALTH, and are judged by their INFO alone. */
static void read_health(struct recover_survey *survey, struct recover_node *node)
{
    struct resp_value *health = ask(node->server, "CLUSTER", "HEALTH");
    if (health == NULL) return;
    const struct resp_value *problems = resp_value_find(health, "problems");
    for (size_t i = 0; problems != NULL && i < problems->count; i++) {
        const char *kind = field_text(&problems->items[i], "kind");
        node->is_excluded |= check_is_exclusion(&problems->items[i]);
        if (strcmp(kind, "no-quorum") == 0 || node->is_excluded) node->has_quorum = false;
        node->lacks_lease |= strcmp(kind, "no-lease") == 0 && !node->is_in_consensus &&
                             strcmp(field_text(&problems->items[i], "node"), node->member.id) == 0;
        if (strcmp(kind, "refuses-writes") == 0)
            (void)snprintf(survey->refusal, sizeof(survey->refusal), "%s",
                           field_text(&problems->items[i], "reason"));
        if (field_integer(&problems->items[i], "refuses") && strcmp(kind, "unassigned") != 0)
            node->is_ok = false;
    }
    if (!node->is_ok && survey->summary[0] == 0)
        (void)snprintf(survey->summary, sizeof(survey->summary), "%s",
                       field_text(health, "summary"));
    const struct resp_value *copy = resp_value_find(health, "copy");
    node->is_loading = copy == NULL || !resp_value_is_aggregate(copy);
    if (!node->is_loading) read_copy(node, copy);
    resp_value_destroy(health);
}

/* --- all nodes --- */

struct recover_node *recover_survey_find(const struct recover_survey *survey, const char *id)
{
    for (size_t i = 0; i < survey->count; i++)
        if (strcmp(survey->nodes[i].member.id, id) == 0) return &survey->nodes[i];
    return NULL;
}

static void set_member(const struct recover_survey *survey, struct recover_node *node,
                       const struct member *member)
{
    node->member = *member;
    /* This shallow copy neither owns nor needs the list of migrating and importing slots. */
    node->member.open = NULL;
    node->member.open_count = 0;
    reach_print_address(&survey->route, member, node->address);
}

static void add_listing(struct recover_survey *survey, const struct member *member)
{
    struct recover_node *node = recover_survey_find(survey, member->id);
    if (node == NULL && survey->count == MEMBERS_MAX) return;
    if (node == NULL) {
        survey->nodes = memory_realloc(survey->nodes, (survey->count + 1) * sizeof(*node));
        node = &survey->nodes[survey->count++];
        *node = (struct recover_node){ .member.epoch = -1, .wait_ms = TIME_NEVER };
    }
    bool is_newer = member->epoch != node->member.epoch
                        ? member->epoch > node->member.epoch
                        : member->slots.count > node->member.slots.count;
    if (!node->answers && is_newer) set_member(survey, node, member);
    if (member->is_myself) return;
    node->is_heard |= member->is_heard;
    node->is_missed |= !member->is_heard;
}

/* Adds what the node at `index` says about itself and the cluster to the survey. Takes ownership of
 * the connection `server` and the member list `listed`. */
static void add_answer(struct recover_survey *survey, size_t index, struct remote_node *server,
                       struct members *listed)
{
    struct recover_node *node = &survey->nodes[index];
    node->server = server;
    set_member(survey, node, &server->self);
    (void)snprintf(node->address, sizeof(node->address), "%s", server->address);
    node->answers = read_info(node) && read_cluster_info(survey, node);
    node->is_heard |= !node->answers;
    read_health(survey, node);
    node->is_witness = !node->member.is_replica && !server_can_own_slots(server);
    for (size_t i = 0; i < listed->count; i++)
        if (!listed->items[i].is_myself && !listed->items[i].is_in_handshake)
            add_listing(survey, &listed->items[i]);
    members_fini(listed);
}

static void ask_node(struct recover_survey *survey, const struct cli_options *options, size_t index)
{
    struct recover_node *node = &survey->nodes[index];
    if (!node->member.is_reachable) return;
    struct reachability reach = { &survey->route, options, &survey->muted };
    struct members listed;
    enum reach_failure failure;
    struct remote_node *server = reach_member(reach, &node->member, &listed, &failure);
    if (server != NULL)
        add_answer(survey, index, server, &listed);
    else /* a node that rejects the tool's password is running, and must not count as absent */
        node->is_heard |= failure == REACH_REFUSED;
}

static bool is_listed(const char *list, const struct recover_node *node)
{
    for (const char *at = list; at != NULL && *at != 0;) {
        size_t size = strcspn(at, ",");
        struct bytes name = bytes_of(at, size);
        if (bytes_equal(name, bytes_text(node->member.id)) ||
            bytes_equal(name, bytes_text(node->address)) ||
            reach_is_address_of(&node->member, name))
            return true;
        at += size + (at[size] == ',');
    }
    return false;
}

bool recover_survey_init(struct recover_survey *survey, const struct cluster_run *run)
{
    *survey = (struct recover_survey){ .muted.is_muted = true };
    struct cli_options options = run->view.options;
    if (options.timeout_ms == 0) options.timeout_ms = TIMEOUT_MS;
    struct remote_node *entry = server_create(&options, run->view.console, run->host, run->port);
    struct members listed;
    if (entry == NULL || !server_refresh(entry, &listed)) {
        server_destroy(entry);
        return false;
    }
    survey->route = reach_route(entry, &listed, &options);
    add_listing(survey, &entry->self);
    add_answer(survey, 0, entry, &listed);
    for (size_t i = 1; i < survey->count; i++) ask_node(survey, &options, i);
    for (struct recover_node *node = survey->nodes; node < survey->nodes + survey->count; node++)
        node->is_stopped = is_listed(run->options->stopped, node);
    recover_plan_init(&survey->plan, survey->nodes, survey->count);
    return true;
}

void recover_survey_fini(struct recover_survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) server_destroy(survey->nodes[i].server);
    memory_free(survey->nodes);
    recover_plan_fini(&survey->plan);
    *survey = (struct recover_survey){ 0 };
}
