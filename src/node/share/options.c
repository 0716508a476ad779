/* Options whose values all nodes of a cluster share. The option cluster-share lists what is shared,
 * and is itself shared. */
#include "node/core/options.h"
#include "base/log.h"
#include "base/memory.h"
#include "cluster/consensus/in_sync_set.h"
#include "cluster/group/pair_record.h"
#include "node/aof/aof.h"
#include "node/core/events.h"
#include "node/share/internal.h"

#define PASSWORD_IN_CLEAR "a password in clear can be shared only with tls-cluster yes"

static bool has_secret(const struct config *config)
{
    return config->cluster_secret.count > 0 || config->cluster_secret_file[0] != '\0';
}

static bool is_password(struct bytes name)
{
    const struct config_row *row = config_row_find(name);
    return row != NULL && row->flags & CONFIG_SECRET;
}

const char *shared_list_obstacle(const struct config *config, struct bytes list)
{
    if (list.size > 0 && !share_bus_is_protected(config)) return SHARE_UNPROTECTED;
    for (struct bytes name; list.size > 0 && bytes_next_part(&list, ' ', &name);)
        if (is_password(name) && !config->tls_cluster) return PASSWORD_IN_CLEAR;
    return NULL;
}

const char *share_check_config(const struct node *node, const struct config *before,
                               const char **blamed)
{
    const struct config *config = node->config;
    const char *refusal = sync_options_refusal(node, before, config, blamed);
    if (refusal != NULL || node->cluster == NULL) return refusal;
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    *blamed = "cluster-consensus";
    bool ends_consensus = config->cluster_consensus == CONFIG_CONSENSUS_NO &&
                          before->cluster_consensus != CONFIG_CONSENSUS_NO;
    if (ends_consensus && cluster_pair(node->cluster)->role != PAIR_NONE)
        return "a pair of clusters needs consensus mode: run eir-cli --cluster standby end first";
    if (ends_consensus && metadata != NULL && metadata_sync_copies(metadata) > 0)
        return "synchronous commands need consensus mode: set cluster-sync-copies to 0 first";
    *blamed = config->tls_cluster != before->tls_cluster ? "tls-cluster" : SHARED_LIST;
    if (config->cluster_secret_required != before->cluster_secret_required)
        *blamed = "cluster-secret-required";
    if (shared_list_obstacle(before, bytes_text(before->cluster_share)) != NULL) return NULL;
    if (metadata != NULL && before->tls_cluster && !config->tls_cluster)
        SHARED_EACH(&metadata->shared.items, SHARED_OPTION, item)
        {
            if (is_password(item->name)) return PASSWORD_IN_CLEAR;
        }
    return shared_list_obstacle(config, bytes_text(config->cluster_share));
}

/* --- following the metadata --- */

bool shared_option_has_value(const struct config *config, struct bytes name, struct bytes value)
{
    struct buffer own = { 0 };
    bool is_equal = config_print(config, name, &own) && bytes_equal(buffer_bytes(&own), value);
    buffer_fini(&own);
    return is_equal;
}

static void log_line(void *context, bool is_grave, const char *message)
{
    log_warning("%s", message);
}

/* Applies a shared option on this node. With `keeps_user`, setting requirepass does not change the
 * default user, because that user is shared as a whole. */
static void set_here(struct node *node, struct bytes name, struct bytes value, bool keeps_user)
{
    if (shared_option_has_value(node->config, name, value)) return;
    const struct config_row *row = config_row_find(name);
    struct config_set_result result;
    struct buffer error = { 0 };
    if (row == NULL || (!share_is_always(row->name) && config_why_not_shared(row) != NULL) ||
        !config_set(node->config, (struct bytes[]){ name, value }, 1, false, &result, &error)) {
        node_emit(node, EVENT_SHARED_NOT_APPLIED, .quote = name,
                  .cause = "this node does not know the option or its value");
        buffer_fini(&error);
        return;
    }
    /* Log warnings about a shared option only if this node's value has changed. An earlier release
     * may have stored a number that this release adjusts to a limit. That number never equals this
     * node's value, so it would cause a warning at every commit. */
    if (result.areas != 0) config_warnings_of_change(node->config, result.before, log_line, NULL);
    if (keeps_user) node->config->requirepass_sets = result.before->requirepass_sets;
    options_apply(node, result.areas);
    aof_before_clients(node);
    services_configure(node, CONFIG_STAGE_FINAL, result.areas);
    config_destroy(result.before);
}

bool shared_options_apply(struct node *node, const struct shared_items *items)
{
    /* Do not apply the cluster's shared options while a local CONFIG SET is pending. If that
     * command fails, it restores all options, and would undo these changes too. */
    if (node->change->before != NULL) return false;
    bool is_protected = share_bus_is_protected(node->config);
    SHARED_EACH(items, SHARED_OPTION, item)
    {
        if (share_is_record(item->name)) continue;
        if (is_protected || share_is_guarantee(item->name))
            set_here(node, item->name, item->value, share_is_in(items, SHARED_USERS));
    }
    bool keeps = sync_options_are_awaited(node, cluster_shared_metadata(node->cluster));
    share_of(node)->keeps_sync_options = keeps;
    for (size_t i = 0; i < shared_guarantee_count; i++) {
        struct bytes name = bytes_text(shared_guarantees[i].name);
        if (shared_items_find(items, SHARED_OPTION, name) != NULL)
            share_of(node)->stored_guarantees |= 1u << i;
        else if (!share_gives_first_value(node, i) && !(keeps && sync_option_is_one(name)))
            set_here(node, name, bytes_text(shared_guarantees[i].absent), false);
    }
    return true;
}

/* --- changes --- */

static void put_option(struct proposal *proposal, const struct config *config, struct bytes name)
{
    const struct shared_guarantee *guarantee = shared_guarantee_find(name);
    struct buffer value = { 0 };
    if (guarantee != NULL && guarantee->omits_absent &&
        shared_option_has_value(config, name, bytes_text(guarantee->absent)))
        shared_change_remove(&proposal->change, SHARED_OPTION, name);
    else if (config_print(config, name, &value))
        shared_items_put(&proposal->change, SHARED_OPTION, name, buffer_bytes(&value));
    buffer_fini(&value);
}

static void unshare(struct proposal *proposal, struct bytes name)
{
    shared_change_remove(&proposal->change, SHARED_AGREED, name);
    shared_change_remove(&proposal->change, SHARED_OPTION, name);
    if (bytes_equal(name, BYTES(SHARED_USERS)))
        shared_change_clear(&proposal->change, proposal->base, SHARED_USER);
    if (bytes_equal(name, BYTES(SHARED_FUNCTIONS)))
        shared_change_clear(&proposal->change, proposal->base, SHARED_LIBRARY);
}

/* Decides whether requirepass is among the shared options. Without a cluster secret, members log in
 * to each other with requirepass, so each needs it in clear text. */
static void review_requirepass(struct node *node, struct proposal *proposal, struct bytes list)
{
    struct bytes name = BYTES("requirepass");
    bool is_needed = shared_list_has(list, BYTES(SHARED_USERS)) && !has_secret(node->config) &&
                     node->config->tls_cluster;
    shared_items_delete(&proposal->change, SHARED_OPTION, name);
    if (!is_needed && !shared_list_has(list, name))
        shared_change_remove(&proposal->change, SHARED_OPTION, name);
    else if (shared_items_find(proposal->base, SHARED_OPTION, name) == NULL)
        put_option(proposal, node->config, name);
}

/* A setting that is new in cluster-share starts with the value that this node has. */
static void propose_list(struct node *node, struct proposal *proposal, struct bytes list)
{
    struct bytes old = shared_list(proposal->base), name;
    const char *obstacle = shared_list_obstacle(node->config, list.size > 0 ? list : old);
    if (obstacle != NULL) {
        buffer_printf(&proposal->reply, "-ERR %s", obstacle);
        return;
    }
    for (struct bytes rest = old; rest.size > 0 && bytes_next_part(&rest, ' ', &name);)
        if (!shared_list_has(list, name)) unshare(proposal, name);
    for (struct bytes rest = list; rest.size > 0 && bytes_next_part(&rest, ' ', &name);) {
        if (shared_list_has(old, name)) continue;
        if (bytes_equal(name, BYTES(SHARED_USERS)))
            shared_users_collect(node, &proposal->change);
        else if (bytes_equal(name, BYTES(SHARED_FUNCTIONS)))
            shared_functions_start(node, proposal);
        else
            put_option(proposal, node->config, name);
    }
    review_requirepass(node, proposal, list);
    shared_items_put(&proposal->change, SHARED_OPTION, BYTES(SHARED_LIST), list);
}

void shared_option_propose(struct node *node, struct proposal *proposal,
                           const struct config *config, const char *name)
{
    bool has_item = shared_items_find(proposal->base, SHARED_OPTION, bytes_text(name)) != NULL;
    if (strcmp(name, SHARED_LIST) == 0)
        propose_list(node, proposal, bytes_text(config->cluster_share));
    else if (has_item && is_password(bytes_text(name)) && !node->config->tls_cluster)
        buffer_append_text(&proposal->reply, "-ERR " PASSWORD_IN_CLEAR);
    else if (has_item || share_is_always(name))
        put_option(proposal, config, bytes_text(name));
}

/* Returns a copy of the configuration with the name-value pairs applied, or NULL if they are
 * rejected. */
static struct config *try_pairs(const struct node *node, const struct bytes *pairs, size_t count,
                                bool is_local_client, struct buffer *error)
{
    struct config *config = config_copy(node->config);
    struct config_set_result result;
    bool is_set = config_set(config, pairs, count, is_local_client, &result, error);
    config_destroy(is_set ? result.before : config);
    return is_set ? config : NULL;
}

/* Makes a CONFIG SET prevail over the members' configuration files. In a new cluster, the members'
 * first reports of those files may still be on their way. They would look like edits of the files,
 * and would undo the command. */
static void overrule_files(const struct node *node, struct proposal *proposal, struct bytes name)
{
    const struct shared_guarantee *guarantee = shared_guarantee_find(name);
    if (guarantee == NULL || guarantee->ignores_files) return;
    const struct shared_item *agreed = shared_items_find(proposal->base, SHARED_AGREED, name);
    struct buffer own = { 0 };
    config_print(share_of(node)->files.config, name, &own);
    uint32_t digest =
        agreed != NULL ? shared_agreed_digest(agreed) : shared_digest(buffer_bytes(&own));
    shared_change_settle(&proposal->change, name, digest);
    buffer_fini(&own);
}

static void refuse_sync_options(const struct node *node, struct proposal *proposal,
                                const struct config *config)
{
    const char *blamed, *why = sync_options_refusal(node, node->config, config, &blamed);
    if (why != NULL)
        buffer_printf(&proposal->reply,
                      "-ERR CONFIG SET failed (possibly related to argument '%s') - %s", blamed,
                      why);
}

static void compute_set(struct node *node, const struct share_command *command,
                        struct proposal *proposal)
{
    struct buffer error = { 0 };
    struct config *config = try_pairs(node, command->words, command->word_count / 2, false, &error);
    if (config == NULL)
        buffer_printf(&proposal->reply, "-%.*s", (int)error.size, error.data);
    else
        refuse_sync_options(node, proposal, config);
    for (size_t i = 0; config != NULL && i < command->word_count; i += 2) {
        if (proposal->reply.size > 0) break;
        const char *name = config_row_find(command->words[i])->name;
        if (!share_is_in(proposal->base, name))
            buffer_printf(&proposal->reply, "-TRYAGAIN %s is not shared any more", name);
        else
            shared_option_propose(node, proposal, config, name);
        overrule_files(node, proposal, bytes_text(name));
        const char *implied = sync_option_implied(config, name);
        if (implied != NULL) {
            shared_option_propose(node, proposal, config, implied);
            overrule_files(node, proposal, bytes_text(implied));
        }
        bool is_of_user = strcmp(name, "requirepass") == 0 && proposal->reply.size == 0;
        if (is_of_user && share_is_in(proposal->base, SHARED_USERS))
            shared_users_require_password(node, proposal, command->words[i + 1]);
    }
    config_destroy(config);
    buffer_fini(&error);
}

/* Sets requirepass locally too. Other nodes get only the password's digest, but this node has
 * received the CONFIG SET, and so can show the password itself. */
static void on_set(struct node *node, const struct share_command *command)
{
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    if (metadata == NULL || node->change->before != NULL) return;
    if (shared_items_find(&metadata->shared.items, SHARED_OPTION, BYTES("requirepass"))) return;
    for (size_t i = 0; i < command->word_count; i += 2)
        if (bytes_is_word(command->words[i], "requirepass"))
            set_here(node, BYTES("requirepass"), command->words[i + 1], true);
}

/* The options of one CONFIG SET. */
struct option_routes {
    /* The names of the first cluster-wide option and the first node-local option in a CONFIG
     * SET. */
    const char *shared, *local;
    const char *changed; /* the first cluster-wide option whose value the CONFIG SET changes */
};

static struct option_routes routes_of(const struct call *call, const struct config *config)
{
    const struct node *node = node_of(call);
    struct option_routes routes = { 0 };
    for (uint32_t i = call->argc - 2; i >= 2; i -= 2) {
        const char *name = config_row_find(call->argv[i])->name;
        enum share_route route = share_route(node, name);
        struct buffer value = { 0 };
        config_print(config, call->argv[i], &value);
        bool is_same = shared_option_has_value(node->config, call->argv[i], buffer_bytes(&value));
        bool ends_sharing = strcmp(name, SHARED_LIST) == 0 && value.size == 0;
        buffer_fini(&value);
        if (route == ROUTE_BLOCKED && (is_same || ends_sharing)) route = ROUTE_LOCAL;
        *(route == ROUTE_LOCAL ? &routes.local : &routes.shared) = name;
        if (route != ROUTE_LOCAL && !is_same) routes.changed = name;
    }
    return routes;
}

static bool names_shared(const struct call *call)
{
    for (uint32_t i = 2; i < call->argc; i += 2) {
        const struct config_row *row = config_row_find(call->argv[i]);
        if (row != NULL && share_route(node_of(call), row->name) != ROUTE_LOCAL) return true;
    }
    return false;
}

bool share_takes_config_set(struct call *call, bool is_local_client)
{
    ensure(call->argc % 2 == 0);
    if (!names_shared(call)) return false;
    struct buffer error = { 0 };
    struct config *config =
        try_pairs(node_of(call), call->argv + 2, call->argc / 2 - 1, is_local_client, &error);
    buffer_fini(&error);
    /* Leave an invalid CONFIG SET to the local command, which replies with the error. */
    if (config == NULL) return false;
    struct option_routes routes = routes_of(call, config);
    /* Log a warning for each shared option whose value was clamped to its usable range. Only this
     * node sees the original value: the metadata store the clamped one, so that no release of Eir
     * aborts on it. */
    if (routes.local == NULL)
        config_warnings_of_change(config, node_of(call)->config, log_line, NULL);
    config_destroy(config);
    if (routes.local == NULL)
        return share_take(call, &(struct share_command){ .compute = compute_set,
                                                         .committed = on_set,
                                                         .setting = routes.shared,
                                                         .words = call->argv + 2,
                                                         .word_count = call->argc - 2 });
    /* One CONFIG SET must not change both shared and local options: one half could fail after the
     * other has taken effect. */
    if (routes.changed != NULL)
        reply_error_format(call,
                           "ERR CONFIG SET failed (possibly related to argument '%s') - it is "
                           "shared and '%s' is not: set them by separate commands",
                           routes.changed, routes.local);
    return routes.changed != NULL;
}
