/* Function libraries that the cluster shares through the metadata.
 *
 * Libraries are part of the data, so only a primary that may write updates its libraries from the
 * metadata, and it replicates those updates. A promoted replica applies the updates that it has
 * missed.
 *
 * Sharing starts when one primary puts its libraries into the metadata. A node without libraries
 * may have lost its disk, so it starts sharing only on a client's command. An item with an empty
 * name in the metadata records that sharing has started. */
#include "base/memory.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "engine/intercept.h"
#include "keyspace/keyspace.h"
#include "node/core/events.h"
#include "node/core/permit.h"
#include "node/share/internal.h"
#include "persist/dump.h"

#define START_MARK BYTES("")

static bool has_started(const struct shared_items *items)
{
    return shared_items_find(items, SHARED_LIBRARY, START_MARK) != NULL;
}

static void put_library(void *items, struct bytes name, struct bytes code)
{
    shared_items_put(items, SHARED_LIBRARY, name, code);
}

/* Whether this node may change its function libraries now. The conditions are those for a client's
 * write. */
static bool may_write(struct node *node)
{
    if (!node->has_begun || node->is_stopping || node_is_replica(node)) return false;
    if (node->is_standby || node_is_loading(node) || !node_keyspace_is_consistent(node))
        return false;
    if (node->permit_is_stale) permit_refresh(node);
    const struct permit *permit = engine_permit(node->engine);
    if (permit->not_serving != NULL || permit->misconf != NULL) return false;
    if (engine_is_paused(node->engine) || engine_stream_is_paused(node->engine)) return false;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    return group.is_started && permit_has_lease(permit, node->clock.now_ms) &&
           !wait_is_set(node->engine, WAIT_QUIESCE);
}

/* --- following the metadata --- */

static void propagate(struct node *node, const struct bytes *argv, uint32_t argc)
{
    keyspace_dirty_add(node->keyspace, 1);
    engine_propagate(node->engine, -1, argc, argv);
}

/* The missing libraries are loaded all at once, because a function may have moved from one library
 * to another. */
static void load_missing(struct node *node, const struct bytes *codes, size_t count)
{
    char reason[256];
    if (!scripts_replace_libraries(node->scripts, codes, count, reason, sizeof(reason))) {
        share_of(node)->have_functions_failed = true;
        node_emit(node, EVENT_SHARED_NOT_APPLIED, .quote = BYTES(SHARED_FUNCTIONS), .cause = reason,
                  .is_cause_private = true);
        return;
    }
    struct buffer payload = { 0 };
    dump_write_libraries_portable(codes, count, &payload);
    struct bytes argv[] = { BYTES("FUNCTION"), BYTES("RESTORE"), buffer_bytes(&payload),
                            BYTES("REPLACE") };
    propagate(node, argv, COUNT_OF(argv));
    buffer_fini(&payload);
}

void shared_functions_apply(struct node *node, const struct shared_items *items)
{
    struct share *share = share_of(node);
    if (!has_started(items) || share->have_functions_failed || !may_write(node)) return;
    struct shared_items own = { 0 };
    scripts_visit_libraries(node->scripts, put_library, &own);
    SHARED_EACH(&own, SHARED_LIBRARY, item)
    {
        if (shared_items_find(items, SHARED_LIBRARY, item->name) != NULL) continue;
        scripts_delete_library(node->scripts, item->name);
        propagate(node, (struct bytes[]){ BYTES("FUNCTION"), BYTES("DELETE"), item->name }, 3);
    }
    struct bytes *codes = memory_alloc(items->count * sizeof(*codes));
    size_t count = 0;
    SHARED_EACH(items, SHARED_LIBRARY, item)
    {
        if (item->name.size > 0 && !shared_items_have(&own, item->kind, item->name, item->value))
            codes[count++] = item->value;
    }
    if (count > 0) load_missing(node, codes, count);
    memory_free(codes);
    shared_items_fini(&own);
    share->are_functions_current = !share->have_functions_failed;
}

/* --- changes --- */

static void start_with_own(struct node *node, struct proposal *proposal)
{
    put_library(&proposal->change, START_MARK, BYTES(""));
    scripts_visit_libraries(node->scripts, put_library, &proposal->change);
}

bool shared_functions_start(struct node *node, struct proposal *proposal)
{
    if (has_started(proposal->base) || scripts_look(node->scripts).library_count == 0) return false;
    if (!may_write(node) || cluster_peer_slot_count(node->cluster, 0) == 0) return false;
    start_with_own(node, proposal);
    return true;
}

static const struct shared_item *find_code(const struct shared_items *items, struct bytes code)
{
    SHARED_EACH(items, SHARED_LIBRARY, item)
    {
        if (item->name.size > 0 && bytes_equal(item->value, code)) return item;
    }
    return NULL;
}

/* Computes the change for a FUNCTION command that loads libraries. Clients send such a command to
 * every primary, so it is not an error if the same code is already loaded. */
static void load(struct node *node, const struct share_command *command, struct proposal *proposal)
{
    bool is_flush = command->action == LIBRARIES_FLUSH;
    struct shared_items present = { 0 }, loaded = { 0 };
    if (!is_flush) scripts_visit_libraries(node->scripts, put_library, &present);
    struct bytes *codes = memory_alloc((command->word_count + 1) * sizeof(*codes));
    struct library_command rest = { command->action, codes, 0 };
    for (size_t i = 0; i < command->word_count; i++) {
        const struct shared_item *same = find_code(&present, command->words[i]);
        if (same != NULL)
            put_library(&loaded, same->name, same->value);
        else
            codes[rest.count++] = command->words[i];
    }
    struct buffer error = { 0 };
    if (!scripts_try_libraries(node->scripts, &rest, put_library, &loaded, &error))
        buffer_printf(&proposal->reply, "-%.*s", (int)error.size, error.data);
    else if (command->action == LIBRARIES_LOAD || command->action == LIBRARIES_LOAD_REPLACE)
        buffer_printf(&proposal->reply, "$%.*s", (int)loaded.rows[0].name.size,
                      loaded.rows[0].name.data);
    SHARED_EACH(&loaded, SHARED_LIBRARY, item)
    put_library(&proposal->change, item->name, item->value);
    buffer_fini(&error);
    memory_free(codes);
    shared_items_fini(&loaded);
    shared_items_fini(&present);
}

/* Whether replication has given this replica exactly the function libraries that the shared
 * settings list. */
static bool has_caught_up(struct node *node, const struct shared_items *items)
{
    if (!has_started(items)) return !node_is_loading(node) && node->has_lineage;
    struct shared_items own = { 0 };
    scripts_visit_libraries(node->scripts, put_library, &own);
    size_t count = 0;
    bool has_all = true;
    SHARED_EACH(items, SHARED_LIBRARY, item)
    {
        if (item->name.size == 0) continue;
        has_all &= shared_items_have(&own, item->kind, item->name, item->value);
        count++;
    }
    has_all &= count == own.count;
    shared_items_fini(&own);
    return has_all;
}

static void compute(struct node *node, const struct share_command *command,
                    struct proposal *proposal)
{
    bool is_started = has_started(proposal->base);
    bool is_flush = command->action == LIBRARIES_FLUSH;
    if (node->is_standby || (node_is_replica(node) && !command->is_of_proxy_port)) {
        buffer_append_text(&proposal->reply,
                           "-READONLY You can't write against a read only replica.");
        return;
    }
    /* New function code is checked against this node's libraries, so those must be up to date
     * first. */
    bool needs_own = is_started && !is_flush && command->action != LIBRARIES_DELETE;
    if (node_is_replica(node))
        proposal->must_wait = !has_caught_up(node, proposal->base);
    else
        proposal->must_wait =
            !may_write(node) || (needs_own && !share_of(node)->are_functions_current);
    if (proposal->must_wait) return;
    if (is_flush) {
        shared_change_clear(&proposal->change, proposal->base, SHARED_LIBRARY);
        put_library(&proposal->change, START_MARK, BYTES(""));
    } else if (!is_started) {
        start_with_own(node, proposal);
    }
    if (command->action != LIBRARIES_DELETE)
        load(node, command, proposal);
    else if (command->words[0].size > 0)
        shared_change_remove(&proposal->change, SHARED_LIBRARY, command->words[0]);
}

bool shared_functions_take(struct call *call, const struct library_command *command)
{
    bool is_of_proxy_port = call_origin(call) == ORIGIN_PROXY_PORT;
    return share_take(call, &(struct share_command){ .compute = compute,
                                                     .is_of_proxy_port = is_of_proxy_port,
                                                     .setting = SHARED_FUNCTIONS,
                                                     .action = command->action,
                                                     .words = command->words,
                                                     .word_count = command->count });
}
