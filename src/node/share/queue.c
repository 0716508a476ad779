/* Which commands concern the whole cluster, and the queue in which they wait for their commit. */
#include "base/error_text.h"
#include "base/memory.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "engine/wait/deferred.h"
#include "node/bus/pending_orders.h"
#include "node/share/internal.h"

#define FOUNDER_MS      2000
#define QUEUE_BYTES_MAX (16 * MIB)

/* --- routes --- */

bool share_is_guarantee(struct bytes setting)
{
    return shared_guarantee_find(setting) != NULL;
}

bool share_is_record(struct bytes name)
{
    return bytes_equal(name, BYTES(SHARED_SOURCE)) || bytes_equal(name, BYTES(SHARED_PAIR)) ||
           bytes_equal(name, BYTES(SHARED_PAIR_SLOTS));
}

bool share_is_always(const char *setting)
{
    return strcmp(setting, SHARED_LIST) == 0 || share_is_guarantee(bytes_text(setting)) ||
           share_is_record(bytes_text(setting));
}

/* Whether the setting is shared under this cluster-share list. Sharing the users includes
 * requirepass, which is the password of the default user. */
static bool is_listed(struct bytes list, const char *setting)
{
    if (share_is_always(setting) || shared_list_has(list, bytes_text(setting))) return true;
    return strcmp(setting, "requirepass") == 0 && shared_list_has(list, BYTES(SHARED_USERS));
}

bool share_is_in(const struct shared_items *items, const char *setting)
{
    return is_listed(shared_list(items), setting);
}

/* Whether the bus is safe enough for shared settings. On an open bus anybody can forge metadata,
 * and would then choose the passwords. */
bool share_bus_is_protected(const struct config *config)
{
    return config->cluster_secret_required || config->tls_cluster;
}

bool share_is_founder(const struct node *node)
{
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    return metadata != NULL && share_of(node)->entered_ms != 0 &&
           memcmp(metadata->group.founder.hex, node->node_id, NODE_ID_SIZE) == 0;
}

bool share_gives_first_value(const struct node *node, size_t guarantee_index)
{
    if (shared_guarantees[guarantee_index].ignores_files) return false;
    bool was_stored = share_of(node)->stored_guarantees & 1u << guarantee_index;
    return share_is_founder(node) &&
           !(was_stored && shared_guarantees[guarantee_index].omits_absent);
}

bool share_awaits_list(const struct node *node)
{
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    return metadata != NULL && node->config->cluster_share[0] != '\0' &&
           shared_items_find(&metadata->shared.items, SHARED_OPTION, BYTES(SHARED_LIST)) == NULL;
}

bool share_is_founders_time(const struct node *node)
{
    time_ms entered_ms = share_of(node)->entered_ms;
    return entered_ms != 0 && node->clock.now_ms - entered_ms < FOUNDER_MS;
}

bool share_awaits_founder(const struct node *node)
{
    return share_is_founders_time(node) && share_awaits_list(node);
}

/* Decides whether a change of a setting applies to this node only, or to the whole cluster through
 * the metadata. A setting that is about to be shared is not changed locally: the client would get
 * OK, and the shared value would then overwrite its change. */
enum share_route share_route(const struct node *node, const char *setting)
{
    if (node->cluster == NULL) return ROUTE_LOCAL;
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    if (metadata != NULL && !share_awaits_list(node))
        return share_is_in(&metadata->shared.items, setting) ? ROUTE_SHARED : ROUTE_LOCAL;
    if (!is_listed(bytes_text(node->config->cluster_share), setting)) return ROUTE_LOCAL;
    if (metadata != NULL || cluster_awaits_metadata(node->cluster)) return ROUTE_SHARED;
    if (share_is_guarantee(bytes_text(setting))) return ROUTE_LOCAL;
    bool is_alone =
        cluster_peer_count(node->cluster) == 1 && !cluster_may_find_metadata(node->cluster);
    return is_alone ? ROUTE_LOCAL : ROUTE_BLOCKED;
}

bool share_is_shared(const struct node *node, const char *setting)
{
    return share_route(node, setting) == ROUTE_SHARED;
}

/* --- the queue --- */

static size_t size_of_words(const struct share_command *model)
{
    size_t size = 0;
    for (size_t i = 0; i < model->word_count; i++)
        size += sizeof(struct bytes) + model->words[i].size;
    return size;
}

static struct share_command *copy_command(const struct share_command *model)
{
    struct share_command *command = memory_alloc(sizeof(*command) + size_of_words(model));
    struct bytes *words = (struct bytes *)(command + 1);
    char *text = (char *)(words + model->word_count);
    for (size_t i = 0; i < model->word_count; i++) {
        words[i] = bytes_of(text, model->words[i].size);
        if (words[i].size > 0) memcpy(text, model->words[i].data, words[i].size);
        text += words[i].size;
    }
    *command = *model;
    command->words = words;
    return command;
}

static bool refuses(struct call *call, const struct share_command *model)
{
    const struct node *node = node_of(call);
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    if (share_route(node, model->setting) == ROUTE_BLOCKED)
        reply_error_format(call,
                           "ERR Shared settings need consensus mode, which is off: %s. To change "
                           "this node alone, set its cluster-share to \"\"",
                           group.reason);
    else if (!share_is_always(model->setting) && !share_bus_is_protected(node->config))
        reply_error(call, "ERR " SHARE_UNPROTECTED);
    else if (model->size > SHARED_CHANGE_MAX)
        reply_error(call, "ERR Too large: " SHARE_TOO_LARGE);
    else if (share_of(node)->command_bytes + model->size > QUEUE_BYTES_MAX)
        reply_error(call, error_many_changes);
    else
        return false;
    return true;
}

void share_queue(struct node *node, const struct share_command *model)
{
    struct share *share = share_of(node);
    struct share_command *command = copy_command(model);
    command->until_ms = node->clock.now_ms + ORDER_TIMEOUT_MS + model->extra_ms;
    list_append(&share->commands, &command->link);
    share->command_bytes += command->size;
    share->is_due = true;
}

bool share_take(struct call *call, struct share_command *model)
{
    struct node *node = node_of(call);
    /* A command from the replication stream or the AOF runs locally and proposes no change of the
     * shared settings: the primary that wrote it took that change from the metadata. */
    if (call->session->kind != SESSION_CLIENT || call->session->flags & SESSION_MEMBER)
        return false;
    if (share_route(node, model->setting) == ROUTE_LOCAL) return false;
    model->size =
        sizeof(*model) + size_of_words(model) + shared_items_size(&model->users, SHARED_USER);
    if (refuses(call, model)) {
        shared_items_fini(&model->users);
        return true;
    }
    model->session_id = call->session->id;
    model->ticket = pending_order_ticket(node);
    share_queue(node, model);
    call_defer_part(call, model->ticket);
    return true;
}

void share_command_destroy(struct share_command *command)
{
    list_remove(&command->link);
    shared_items_fini(&command->users);
    memory_free(command);
}

void share_finish(struct node *node, struct share_command *command, const char *line)
{
    struct session *session = engine_session_find(node->engine, command->session_id);
    if (session != NULL && command->ticket != 0)
        engine_answer_part(node->engine, session, command->ticket, line);
    share_of(node)->command_bytes -= command->size;
    if (command->finished != NULL) command->finished(node);
    share_command_destroy(command);
}
