/* A primary's side of changes across shards. Each command replies with a report (report.h).
 *
 *     FT._INDEXES ALL               the records of all databases that are not pinned
 *     FT._INDEXES NAMED word ...    the record of the index with that name or alias, if any
 *     FT._INDEXES NAMES "" ...      what FT._LIST or FT._ALIASLIST finds on this shard
 *     FT._CHANGE step name run-id record time ...
 *
 * The dots stand for the client's command. The steps of FT._CHANGE are:
 *
 *     DECIDE    runs that command, and reports the new record
 *     SET       takes the record, which the process with this run id has just made
 *     LOAD      the same for an older record (INDEX_LOAD)
 *     DELETE    the same, and then deletes the index's keys
 *
 * An empty record stands for an index that does not exist. The time is the latest that the
 * sender has heard of (index_format/time.h). */
#include "base/number.h"
#include "cluster/view.h"
#include "engine/wait/yield.h"
#include "node/core/index_copy.h"
#include "node/core/state.h"
#include "node/migrate/definitions.h"
#include "node/search/change.h"
#include "node/search/commands.h"
#include "node/search/define.h"
#include "node/search/deletion.h"
#include "node/search/fetch.h"
#include "node/search/report.h"
#include "search/stored.h"

/* The number of arguments before the client's command. */
#define INDEXES_HEAD_COUNT 3
#define CHANGE_HEAD_COUNT  6

static void add_record(struct buffer *list, const struct catalog_entry *entry)
{
    if (entry == NULL) return;
    struct buffer text = { 0 };
    stored_write(entry, INDEX_LOAD, &text);
    index_records_add(list, buffer_bytes(&text));
    buffer_fini(&text);
}

static bool is_in_pinned(const struct call *call)
{
    return keyspace_is_pinned(call->keyspace, (uint32_t)call->session->db);
}

/* ---- FT._INDEXES ---- */

static void list_records(const struct call *call, struct buffer *list)
{
    const struct search_catalog *catalog = index_catalog(call);
    for (size_t i = 0; i < catalog_count(catalog); i++) {
        const struct catalog_entry *entry = catalog_at(catalog, i);
        if (!keyspace_is_pinned(call->keyspace, catalog_db(entry))) add_record(list, entry);
    }
}

/* Checks the user's rights to the keys of the index, and that this shard can read a new definition,
 * so that it refuses a change before any other has made it. */
static bool may_change(struct call *inner, const struct catalog_entry *entry)
{
    const struct change_verb *verb = change_verb_find(inner->argv[0]);
    if (entry != NULL && verb != NULL && change_deletes_keys(inner, verb))
        return index_permit_deletion(inner, catalog_definition(entry));
    if (!bytes_is_word(inner->argv[0], "ft.create"))
        return entry == NULL || index_permit(inner, catalog_definition(entry), ACL_WRITES);
    if (entry != NULL) return true;
    struct search_error error;
    struct search_definition *definition = index_definition_create(inner, &error);
    if (definition == NULL) reply_error(inner, error.text);
    bool is_allowed = definition != NULL && index_permit(inner, definition, ACL_WRITES);
    search_definition_destroy(definition);
    return is_allowed;
}

void ft_indexes_part(struct call *call)
{
    if (!gather_admit(call)) return;
    bool is_all = call_arg_is(call, 1, "all"), is_named = call_arg_is(call, 1, "named");
    if (!is_all &&
        (call->argc <= INDEXES_HEAD_COUNT || !(is_named || call_arg_is(call, 1, "names")))) {
        reply_syntax_error(call);
        return;
    }
    struct call inner;
    if (!is_all && !index_inner_call(call, INDEXES_HEAD_COUNT, &inner)) return;
    if (is_all && restore_mark_is_closed(&engine_permit(call->engine)->restore_mark)) {
        gather_send_back(call, "a backup is being restored");
        return;
    }
    /* ALL is a fetch itself, and two new primaries must not wait for each other. */
    if (!is_all && indexes_are_awaited(call)) return;
    if (!is_all && is_named && !may_change(&inner, index_find(call, call_arg(call, 2)))) {
        call->is_failed = true;
        return;
    }
    struct buffer list = { 0 };
    if (is_named)
        add_record(&list, index_find(call, call_arg(call, 2)));
    else if (is_all)
        list_records(call, &list);
    else
        index_list_names(&inner, &list);
    report_reply(call, &(struct index_report){ .is_settled = indexes_are_settled(node_of(call)),
                                               .list = buffer_bytes(&list) });
    buffer_fini(&list);
}

/* ---- FT._CHANGE ---- */

static int64_t time_of(const struct call *call)
{
    int64_t time;
    return number_parse(call_arg(call, 5), &time) ? time : 0;
}

static void decide(struct call *call, struct call *inner)
{
    struct index_change change = { .verb = change_verb_find(bytes_text(inner->command->name)),
                                   .name = call_arg(call, 2),
                                   .is_for_shards = true };
    if (indexes_are_awaited(call)) return;
    if (!change.verb->removes && !call_is_allowed(call, CMD_DENY_OOM)) return;
    indexes_note_change(node_of(call));
    enum change_outcome outcome = change.verb->make(inner, &change);
    if (outcome == CHANGE_ANSWERED) return;
    if (outcome == CHANGE_MADE && !is_in_pinned(call)) indexes_advance_time(call, time_of(call));
    struct buffer list = { 0 };
    add_record(&list, index_find_named(call, change.name));
    report_reply(call, &(struct index_report){ .outcome = (uint8_t)outcome,
                                               .error = bytes_text(change.error.text),
                                               .list = buffer_bytes(&list) });
    buffer_fini(&list);
}

/* The client needs its rights on this shard too, to the index as it was and as it will be. */
static bool may_take(struct call *call, const struct index_record *record)
{
    const struct catalog_entry *entry = index_find_named(call, record->argv[0]);
    if (entry != NULL && !index_permit(call, catalog_definition(entry), ACL_WRITES)) return false;
    if (record->verb == INDEX_DROP) return true;
    struct search_error error;
    struct search_definition *definition =
        search_definition_create(record->argv, record->argc, &error);
    if (definition == NULL) reply_error(call, error.text);
    bool is_allowed = definition != NULL && index_permit(call, definition, ACL_WRITES);
    search_definition_destroy(definition);
    return is_allowed;
}

static bool take_record(struct call *call, struct call *inner, struct index_record *record)
{
    if (record->db != (uint32_t)call->session->db ||
        !bytes_equal(record->argv[0], call_arg(call, 2))) {
        reply_syntax_error(call);
        return false;
    }
    if (!may_take(inner, record)) return false;
    if (record->verb == INDEX_LOAD && call_arg_is(call, 1, "set")) record->verb = INDEX_SET;
    struct search_error error;
    indexes_note_change(node_of(call));
    if (indexes_take(node_of(call), call, record, &error) != INDEX_NOT_TAKEN) return true;
    reply_error_format(call, "ERR a shard cannot have the index: %s", error.text);
    return false;
}

/* False: the call is answered. */
static bool take(struct call *call, struct call *inner)
{
    /* The process that has decided may have decided again since. */
    const struct node *node = node_of(call);
    if (bytes_equal(call_arg(call, 3), bytes_of(node->run_id, sizeof(node->run_id)))) return true;
    struct index_record record = {
        .verb = INDEX_DROP, .db = (uint32_t)call->session->db, .argv = &call->argv[2], .argc = 1
    };
    if (call_arg(call, 4).size > 0 && !index_record_parse(call_arg(call, 4), &record)) {
        reply_error(call, "ERR the record of the index is damaged, or is of a later release");
        return false;
    }
    bool is_taken = take_record(call, inner, &record);
    if (is_taken) indexes_adopt_time(call, time_of(call));
    index_record_fini(&record);
    return is_taken;
}

/* A key could move from a shard that has not deleted it yet to one that has finished. */
static bool are_keys_moving(const struct call *call)
{
    struct cluster_status status;
    cluster_status(node_of(call)->cluster, &status);
    return status.import_or_migration_open && !is_in_pinned(call);
}

static void delete_keys(struct call *call, struct call *inner)
{
    if (are_keys_moving(call)) {
        gather_send_back(call, "a slot is being migrated key by key");
        return;
    }
    struct index_deletion *deletion = call_yielded_state(call);
    if (deletion == NULL) {
        if (!take(call, inner)) return;
        struct catalog_entry *entry = index_find_named(call, call_arg(call, 2));
        if (entry != NULL) deletion = deletion_create(call, entry);
    }
    enum deletion_state state = deletion != NULL ? deletion_step(call, deletion) : DELETION_DONE;
    if (state == DELETION_MORE) {
        call_yield(call, &(struct yield){ .state = deletion,
                                          .destroy = deletion_destroy,
                                          .deadline_ms = TIME_NEVER });
        return;
    }
    if (state == DELETION_DONE) report_reply(call, &(struct index_report){ 0 });
    if (call_yielded_state(call) == NULL) deletion_destroy(deletion);
}

void ft_change_part(struct call *call)
{
    if (!gather_admit(call)) return;
    call_propagate_nothing(call);
    struct call inner;
    if (!index_inner_call(call, CHANGE_HEAD_COUNT, &inner)) return;
    const struct change_verb *verb = change_verb_find(bytes_text(inner.command->name));
    bool is_copy = call_arg_is(call, 1, "set") || call_arg_is(call, 1, "load");
    if (slot_definitions_are_frozen(node_of(call)))
        gather_send_back(call, "slots are changing their owner");
    else if (verb != NULL && call_arg_is(call, 1, "decide"))
        decide(call, &inner);
    else if (verb != NULL && verb->keyword != NULL && call_arg_is(call, 1, "delete"))
        delete_keys(call, &inner);
    else if (verb == NULL || !is_copy)
        reply_syntax_error(call);
    else if (take(call, &inner))
        report_reply(call, &(struct index_report){ 0 });
    call->is_failed |= inner.is_failed;
}
