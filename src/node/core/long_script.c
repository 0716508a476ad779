/* Helpers for the parts of a node that find a long script half done. They either postpone their
 * work, or abort the script and undo its writes.
 *
 * There is no undo log. A script is undone by a full sync from a node that has seen none of its
 * writes. Until that sync has finished, the local data are neither served nor saved. They are not
 * dropped either: if the other node dies first, they are the only copy. */
#include "node/core/long_script.h"

#include "base/error_text.h"
#include "engine/coroutine.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "repl/replica.h"
#include <stdio.h>

bool long_script_is_suspended(const struct node *node)
{
    return engine_coroutine(node->engine)->state == COROUTINE_SUSPENDED;
}

void long_script_describe(const struct node *node, char description[SCRIPT_DESCRIPTION_SIZE])
{
    const struct script_coroutine *coroutine = engine_coroutine(node->engine);
    const struct session *caller = coroutine->caller;
    (void)snprintf(
        description, SCRIPT_DESCRIPTION_SIZE,
        "%llu write%s of %s %.80s, client id=%llu addr=%s name=%.64s user=%.64s",
        (unsigned long long)coroutine->write_count, coroutine->write_count == 1 ? "" : "s",
        coroutine->script->is_function ? "function" : "script", coroutine->script->name,
        (unsigned long long)caller->id, caller->address, caller->name, session_user_name(caller));
}

const char *long_script_forced_text(const struct node *node)
{
    return engine_coroutine(node->engine)->script->is_function
               ? "ERR Script killed by user with FUNCTION KILL FORCE."
               : "ERR Script killed by user with SCRIPT KILL FORCE.";
}

void long_script_undo(struct node *node, const char *error)
{
    if (!long_script_is_suspended(node)) return;
    if (config_hides_cluster(node->config) && strcmp(error, error_script_role) == 0)
        error = error_script_role_standalone;
    if (node->long_script->hands_over) error = long_script_forced_text(node);
    char description[SCRIPT_DESCRIPTION_SIZE];
    long_script_describe(node, description);
    node_emit(node, EVENT_SCRIPT_UNDONE, .cause = strchr(error, ' ') + 1,
              .quote = bytes_text(description));
    coroutine_abort(node->engine, error);
    if (node_keyspace_is_consistent(node)) return;
    replica_set_diverged(node->replica, true);
    node->has_lineage = false;
}

void long_script_forget(struct node *node)
{
    long_script_undo(node, error_script_dataset);
    if (coroutine_is_unfinished(engine_coroutine(node->engine)))
        coroutine_discard_aborted(node->engine);
}

void long_script_drop_later(struct node *node, const struct slot_set *slots)
{
    struct long_script *script = node->long_script;
    if (script->lost_slots == NULL) script->lost_slots = memory_alloc_zero(sizeof(*slots));
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(slots, slot)) slot_set_add(script->lost_slots, slot);
}

/* A suspended script is aborted, not just dropped: only unwinding frees what its stack refers
 * to. */
void long_script_fini(struct node *node)
{
    if (long_script_is_suspended(node)) coroutine_abort(node->engine, error_script_exit);
    memory_free(node->long_script->lost_slots);
}
