/* The row of all commands that change an index. One shard acts on its own catalog, and several are
 * asked by spread.c. A command that works in slices may begin in the one way and end in the other,
 * since a second shard may get its first slot meanwhile. */
#include "node/search/change.h"

#include "base/error_text.h"
#include "engine/wait/yield.h"
#include "node/core/state.h"
#include "node/migrate/definitions.h"
#include "node/search/commands.h"
#include "node/search/deletion.h"
#include "node/search/report.h"
#include "node/search/spread.h"
#include "search/arguments.h"

struct ongoing_change {
    const struct change_verb *verb;
    bool deletes_keys;
    struct index_deletion *deletion; /* owned; NULL unless this node deletes keys by itself */
    struct spread *spread;           /* owned; NULL unless shards are being asked */
};

enum progress { IS_ANSWERED, HAS_MORE, AWAITS_HANDOVER, AWAITS_SHARDS };

static void ongoing_destroy(void *state)
{
    struct ongoing_change *change = state;
    deletion_destroy(change->deletion);
    spread_destroy(change->spread);
    memory_free(change);
}

static enum progress refuse(struct call *call, const char *error)
{
    reply_error(call, error);
    return IS_ANSWERED;
}

static bool is_in_pinned(const struct call *call)
{
    return keyspace_is_pinned(call->keyspace, (uint32_t)call->session->db);
}

static bool has_several_shards(const struct call *call)
{
    return engine_permit(call->engine)->is_sharded && !is_in_pinned(call);
}

static enum progress step_here(struct call *call, struct ongoing_change *change)
{
    if (has_several_shards(call)) return refuse(call, error_index_change_spans);
    if (slot_definitions_are_frozen(node_of(call)))
        return call_may_yield(call) ? AWAITS_HANDOVER : refuse(call, error_index_change_paused);
    const struct change_verb *verb = change->verb;
    struct index_change own = { .verb = verb, .name = call_arg(call, verb->name_at) };
    struct catalog_entry *entry = verb->takes_alias ? index_find(call, own.name) : NULL;
    if (change->deletes_keys && change->deletion == NULL && entry != NULL)
        change->deletion = deletion_create(call, entry);
    if (change->deletion != NULL) {
        enum deletion_state state = deletion_step(call, change->deletion);
        if (state != DELETION_DONE) return state == DELETION_MORE ? HAS_MORE : IS_ANSWERED;
        entry = deletion_entry(change->deletion);
    }
    if (entry != NULL) own.name = catalog_definition(entry)->name;
    enum change_outcome outcome = verb->make(call, &own);
    if (outcome == CHANGE_MADE)
        reply_ok(call);
    else if (outcome != CHANGE_ANSWERED)
        index_reply_change_error(call, bytes_text(own.error.text));
    return IS_ANSWERED;
}

static enum progress step(struct call *call, struct ongoing_change *change)
{
    if (change->spread == NULL) {
        if (!call_spans_shards(call)) return step_here(call, change);
        /* A replica without search may be elected, so it forbids all but removals. */
        if (!change->verb->removes && has_several_shards(call) &&
            members_lack_search(node_of(call), false))
            return refuse(call, error_member_lacks_search);
        deletion_destroy(change->deletion);
        change->deletion = NULL;
        change->spread = spread_create(call, change->verb, change->deletes_keys);
    }
    return spread_step(call, change->spread) ? IS_ANSWERED : AWAITS_SHARDS;
}

/* redis-py sends an empty word for the absence of a drop's keyword. */
static bool check_keyword(struct call *call, const struct change_verb *verb)
{
    bool has_keyword = call_arg_is(call, 2, verb->keyword);
    if (call->argc > 3)
        reply_wrong_arity(call);
    else if (call->argc == 3 && !has_keyword && call_arg(call, 2).size > 0)
        reply_error_format(call, "Unknown argument `%s`", search_shown(call_arg(call, 2)).text);
    else
        return true;
    return false;
}

/* NULL: the call is answered. */
static struct ongoing_change *ongoing_create(struct call *call)
{
    const struct change_verb *verb = change_verb_find(bytes_text(call->command->name));
    ensure(verb != NULL);
    if (verb->keyword != NULL && !check_keyword(call, verb)) return NULL;
    struct ongoing_change *change = memory_alloc(sizeof(*change));
    *change =
        (struct ongoing_change){ .verb = verb, .deletes_keys = change_deletes_keys(call, verb) };
    return change;
}

void ft_change(struct call *call)
{
    struct ongoing_change *change = call_yielded_state(call);
    if (change == NULL) change = ongoing_create(call);
    if (change == NULL) return;
    enum progress progress = step(call, change);
    while (progress == HAS_MORE && !call_may_yield(call)) progress = step(call, change);
    if (progress != IS_ANSWERED)
        call_yield(call, &(struct yield){ .state = change,
                                          .destroy = ongoing_destroy,
                                          .deadline_ms = TIME_NEVER,
                                          .is_idle = progress == AWAITS_HANDOVER,
                                          .is_asleep = progress == AWAITS_SHARDS });
    else if (call_yielded_state(call) == NULL)
        ongoing_destroy(change);
}
