/* The service for the settings that all nodes share (cluster-share). In each turn, before clients
 * are served, it applies the committed metadata, replies to the command whose change was committed,
 * and proposes the next change.
 *
 * A command needs a commit even if it changes nothing. This node's metadata may be old, and only
 * the commit shows that the command's change was computed from the newest metadata. */
#include "base/error_text.h"
#include "base/memory.h"
#include "base/test_hooks.h"
#include "cluster/group_view.h"
#include "node/bus/bus.h"
#include "node/bus/pending_orders.h"
#include "node/core/events.h"
#include "node/repl/cutover.h"
#include "node/repl/follow.h"
#include "node/share/internal.h"
#include <stdio.h>

/* The pause before this node retries a failed change of a shared setting that comes from
 * configuration files, not from a client. */
#define RETRY_MS       1000
#define COPIES_REFUSED "ERR " SHARED_SYNC_COPIES

/* --- following the metadata --- */

static void notice_change(struct node *node, const struct metadata *metadata)
{
    struct share *share = share_of(node);
    const struct metadata_shared *shared = &metadata->shared;
    /* Compare the id of the last change as well as the revision. When the cluster goes on after
     * losing most voters, the shared settings may go back to an earlier revision, and revision
     * numbers are then reused. */
    uint64_t change_id = shared->change_ids[(shared->revision - 1) % SHARED_HISTORY];
    bool is_same_group = share->group_number == metadata->group.number;
    if (is_same_group && share->revision == shared->revision && share->change_id == change_id)
        return;
    if (!is_same_group) {
        share->entered_ms = node->clock.now_ms;
        share->files.is_compared = false;
        share->stored_guarantees = 0;
    }
    share->group_number = metadata->group.number;
    share->revision = shared->revision;
    share->change_id = change_id;
    share->is_current = share->are_functions_current = false;
    share->have_functions_failed = share->is_refusal_logged = false;
    share->is_sync_refusal_logged = false;
    share->is_due = true;
}

static void follow(struct node *node, const struct shared_items *items)
{
    struct share *share = share_of(node);
    bool is_protected = share_bus_is_protected(node->config);
    if (!share->is_current) {
        engine_begin(node->engine, node_engine_clock(node));
        share->is_current = shared_options_apply(node, items);
        if (is_protected) shared_users_apply(node, items);
        if (share->is_current) own_files_review(node, items);
        bool is_ignored = !is_protected && shared_list(items).size > 0;
        if (is_ignored && !share->is_unprotected_logged)
            node_emit(node, EVENT_SHARED_NOT_APPLIED, .quote = BYTES(SHARED_LIST),
                      .cause = SHARE_UNPROTECTED);
        share->is_unprotected_logged = is_ignored;
    }
    if (is_protected && !share->are_functions_current) shared_functions_apply(node, items);
}

/* Admits clients once this node no longer waits for the metadata with the shared users. Until then
 * it has only the users of its own files, which may be outdated and include a deleted user. */
static void review_admission(struct node *node)
{
    struct permit *permit = engine_permit(node->engine);
    if (permit->not_admitting == NULL || cluster_may_find_metadata(node->cluster)) return;
    permit->not_admitting = NULL;
    engine_permit_changed(node->engine);
}

/* --- orders --- */

static void give(struct node *node, struct cluster_order order, struct share_command *command)
{
    struct share *share = share_of(node);
    ensure(!share->is_ordered);
    share->is_ordered = true;
    share->ordered = command;
    order.now_ms = node->clock.now_ms;
    order.wall_ms = node->clock.wall_ms;
    order.change = buffer_bytes(&share->change);
    order.ticket = pending_order_await(node, &share->answer);
    struct cluster_answer answer;
    bus_order(node, &order, &answer);
    if (!answer.is_pending) pending_order_answer(node, order.ticket, &answer);
}

static void give_change(struct node *node, struct proposal *proposal, struct share_command *command)
{
    struct share *share = share_of(node);
    shared_change_reduce(&proposal->change, proposal->base);
    put_shared_items(&share->change, &proposal->change);
    ensure(share->change.size <= SHARED_CHANGE_MAX);
    buffer_append(&share->reply,
                  proposal->reply.size > 0 ? buffer_bytes(&proposal->reply) : BYTES("+OK"));
    buffer_append_byte(&share->reply, '\0');
    give(node,
         (struct cluster_order){ .type = ORDER_SHARE,
                                 .change_id = prng_next(&node->prng) | 1,
                                 .group_number = share->group_number,
                                 .revision = share->revision },
         command);
}

static void take_answer(struct node *node)
{
    struct share *share = share_of(node);
    struct share_command *command = share->ordered;
    if (command == NULL) {
        if (share->answer.is_error) share->files.next_ms = node->clock.now_ms + RETRY_MS;
        /* A change of shared settings that this node began by itself has no client to tell of a
         * failure, and is retried silently. But a change of cluster-sync-copies may be refused on
         * every retry, so log that refusal once. */
        if (strncmp(share->answer.text, COPIES_REFUSED, strlen(COPIES_REFUSED)) == 0 &&
            !share->is_refusal_logged) {
            node_emit(node, EVENT_SHARED_REFUSED, .name = BYTES(SHARED_SYNC_COPIES),
                      .cause = "a slot is migrating or importing");
            share->is_refusal_logged = true;
        }
    } else if (share->answer.is_error) {
        char line[1 + sizeof(share->answer.text)];
        (void)snprintf(line, sizeof(line), "-%s", share->answer.text);
        share_finish(node, command, line);
    } else if (strcmp(share->answer.text, ORDER_OVERTAKEN) != 0) {
        if (command->committed != NULL) command->committed(node, command);
        share_finish(node, command, share->reply.data);
    }
    share->is_ordered = false;
    share->ordered = NULL;
    buffer_fini(&share->change);
    buffer_fini(&share->reply);
}

/* --- proposals --- */

static void proposal_fini(struct proposal *proposal)
{
    shared_items_fini(&proposal->change);
    buffer_fini(&proposal->reply);
}

static bool is_refused(const struct proposal *proposal)
{
    return proposal->reply.size > 0 && proposal->reply.data[0] == '-';
}

static void compute(struct node *node, const struct share_command *command,
                    struct proposal *proposal)
{
    COVERAGE_MARK("list-later-than-founder",
                  share_awaits_list(node) && !share_is_founders_time(node));
    if (share_awaits_list(node) && !share_is_always(command->setting))
        proposal->must_wait = true;
    else if (!share_is_in(proposal->base, command->setting))
        buffer_printf(&proposal->reply, "-TRYAGAIN The cluster does not share %s",
                      command->setting);
    else
        command->compute(node, command, proposal);
    if (proposal->must_wait || is_refused(proposal)) return;
    struct shared_items result = shared_change_apply(&proposal->change, proposal->base);
    if (!shared_items_fit(&result)) {
        buffer_clear(&proposal->reply);
        buffer_append_text(&proposal->reply, "-ERR Too large: " SHARE_TOO_LARGE);
    }
    shared_items_fini(&result);
}

static void propose_command(struct node *node, const struct metadata *metadata,
                            struct share_command *command)
{
    struct proposal proposal = { .base = &metadata->shared.items };
    compute(node, command, &proposal);
    if (is_refused(&proposal)) {
        /* Replace line breaks with spaces: an error reply must be one line, but may quote what the
         * client sent. */
        for (size_t i = 0; i < proposal.reply.size; i++)
            if (strchr("\r\n", proposal.reply.data[i]) != NULL) proposal.reply.data[i] = ' ';
        buffer_append_byte(&proposal.reply, '\0');
        share_finish(node, command, proposal.reply.data);
    } else if (!proposal.must_wait) {
        give_change(node, &proposal, command);
    }
    proposal_fini(&proposal);
}

/* Proposes the changes of shared settings that come from this node itself, not from a client's
 * command. It does so only with a quorum: without one the proposal would wait in vain, and delay
 * the operator's commands. */
static void propose_own(struct node *node, const struct metadata *metadata)
{
    struct share *share = share_of(node);
    struct bytes note = buffer_bytes(&share->files.note);
    if (note.size == 0 && !share_is_founder(node) &&
        !sync_options_are_missing(node, &metadata->shared.items))
        return;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    if (!group.has_quorum || !group.is_member || node->clock.now_ms < share->files.next_ms) return;
    struct proposal proposal = { .base = &metadata->shared.items };
    struct node_id me;
    memcpy(me.hex, node->node_id, NODE_ID_SIZE);
    if (own_files_propose(node, &proposal)) {
        give_change(node, &proposal, NULL);
    } else if (note.size > 0 &&
               shared_digest(note) != shared_digest(shared_note_of(metadata, &me))) {
        buffer_append(&share->change, note);
        /* Check again in a millisecond whether the metadata hold this node's note (the digests of
         * its configuration files), because the order that stores it may be answered without a
         * commit. */
        share->files.next_ms = node->clock.now_ms + 1;
        give(node, (struct cluster_order){ .type = ORDER_NOTE_FILES }, NULL);
    }
    proposal_fini(&proposal);
}

static void propose_next(struct node *node, const struct metadata *metadata)
{
    struct share *share = share_of(node);
    bool is_ready = metadata != NULL && share->is_current;
    if (is_ready && !share->is_ordered) propose_own(node, metadata);
    is_ready = is_ready && !share->is_ordered;
    LIST_EACH(&share->commands, struct share_command, command, link)
    {
        if (command == share->ordered) continue;
        if (node->clock.now_ms >= command->until_ms) {
            share_finish(node, command,
                         "-TRYAGAIN The shared settings cannot be changed now. The command has not "
                         "taken effect");
        } else if (is_ready) {
            /* Propose the next command only if this one has finished, so that the commands of a
             * transaction keep their order. */
            size_t bytes_before = share->command_bytes;
            propose_command(node, metadata, command);
            is_ready = share->command_bytes < bytes_before;
        }
    }
}

/* --- the service --- */

static bool is_answered(const struct share *share)
{
    return share->is_ordered && !share->answer.is_pending;
}

static void share_turn(struct node *node)
{
    if (node->cluster == NULL) return;
    struct share *share = share_of(node);
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    if (metadata != NULL) notice_change(node, metadata);
    if (metadata != NULL) follow(node, &metadata->shared.items);
    review_admission(node);
    share->is_due |= cutover_take_news(node);
    if (!share->is_due && !is_answered(share)) return;
    share->is_due = false;
    if (is_answered(share)) take_answer(node);
    if (metadata != NULL) follow(node, &metadata->shared.items);
    propose_next(node, metadata);
}

static void share_cron(struct node *node)
{
    if (node->cluster == NULL) return;
    struct share *share = share_of(node);
    share->is_due = true;
    /* Have the shared settings applied again if this node has been waiting for them to appear in
     * the metadata since consensus mode began. That wait may be over now. */
    share->is_current &= share->files.is_compared && !share->keeps_sync_options;
}

static void share_role_changed(struct node *node)
{
    share_of(node)->are_functions_current = false;
}

static bool share_is_busy(const struct node *node)
{
    if (node->cluster == NULL) return false;
    const struct share *share = share_of(node);
    return share->is_due || is_answered(share);
}

static void share_configure(struct node *node, enum config_stage stage, uint32_t areas)
{
    /* Apply the shared settings again: some are accepted only if a secret or TLS protects the bus,
     * which may be the case now. */
    if (stage == CONFIG_STAGE_FINAL && areas & (CONFIG_AREA_SECRET | CONFIG_AREA_TLS))
        share_of(node)->is_current = false;
    if (stage == CONFIG_STAGE_FINAL && node->cluster != NULL) sync_options_on_configure(node);
}

static void share_create(struct node *node)
{
    list_init(&share_of(node)->commands);
    node->follow->change_source = source_run_replicaof;
    scripts_divert_changes(node->scripts, shared_functions_take);
}

static bool do_stored_users_cancel_password(const struct node *node)
{
    struct metadata *metadata = cluster_create_stored_metadata(node->cluster);
    if (metadata == NULL) return false;
    bool cancel = share_bus_is_protected(node->config) &&
                  shared_users_cancel_password(node, &metadata->shared.items);
    metadata_destroy(metadata);
    return cancel;
}

static enum err share_open(struct node *node, char *why)
{
    if (node->cluster == NULL) return ERR_NONE;
    struct bytes list = bytes_text(node->config->cluster_share);
    const char *obstacle = shared_list_obstacle(node->config, list);
    if (obstacle != NULL) {
        (void)snprintf(why, 256, "Cannot start: %s", obstacle);
        return ERR_INVALID;
    }
    own_files_init(node);
    if (do_stored_users_cancel_password(node)) {
        (void)snprintf(why, 256,
                       "Cannot start: a password is set, and the cluster's shared default user "
                       "lets everybody in without one. Start without the password, run CONFIG SET "
                       "requirepass, and then restart with it");
        return ERR_INVALID;
    }
    sync_options_restore(node);
    share_of(node)->group_number = bus_group_number(node);
    if (shared_list_has(list, BYTES(SHARED_USERS)))
        engine_permit(node->engine)->not_admitting = error_awaits_users;
    return ERR_NONE;
}

static void share_destroy(struct node *node)
{
    struct share *share = share_of(node);
    LIST_EACH(&share->commands, struct share_command, command, link) share_command_destroy(command);
    buffer_fini(&share->change);
    buffer_fini(&share->reply);
    own_files_fini(&share->files);
}

const struct service share_service = {
    .name = "share",
    SERVICE_FIELD(share),
    .create = share_create,
    .open = share_open,
    .destroy = share_destroy,
    .configure = share_configure,
    .turn[PHASE_CRON] = share_cron,
    .turn[PHASE_BEFORE_CLIENTS] = share_turn,
    .is_busy = share_is_busy,
    .role_changed = share_role_changed,
};
