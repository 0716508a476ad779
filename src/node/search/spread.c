/* A change of an index across shards, in rounds of questions (change_parts.c).
 *
 * The owner of the name's slot decides, so that changes of one index have an order. All others get
 * its whole record. Two clients' records may arrive in either order, so each command ends by asking
 * the owner again, and starts over with a newer record. The last record that a shard gets is
 * therefore the owner's. A command that the owner refuses spreads the record too, if the shards
 * differ: that is how repeating a command completes it. */
#include "node/search/spread.h"

#include "base/error_text.h"
#include "base/number.h"
#include "index_format/record.h"
#include "node/core/state.h"
#include "node/search/commands.h"
#include "node/search/report.h"

/* Only other clients' changes of the same index make a command start over. */
#define REPEATS_MAX 16

enum round {
    ROUND_SURVEY,  /* all: finds the name behind an alias, and fails early if a shard is down */
    ROUND_LOOK_UP, /* the owner, for DD: a leftover on another shard must not cost any keys */
    ROUND_DELETE,  /* all, for DD */
    ROUND_DECIDE,  /* the owner */
    ROUND_COPY,    /* all */
    ROUND_CONFIRM, /* the owner */
};

struct spread {
    const struct change_verb *verb;
    bool deletes_keys;
    enum round round;
    struct gather *gather; /* owned; that of the present round */
    struct buffer name;
    /* The owner's last record, and the process that has sent it. Before that, what the survey has
     * found on every shard if `is_unanimous`. */
    struct buffer record, run_id;
    bool is_unanimous;
    int64_t time;        /* the latest that a shard has reported */
    bool has_begun;      /* a shard may have been changed */
    struct buffer error; /* the reply to the client; empty: OK */
    unsigned repeat_count;
};

static struct gather *gather_for(struct call *call, const struct bytes *name,
                                 const struct bytes *argv, uint32_t argc)
{
    uint32_t db = (uint32_t)call->session->db;
    struct gather_request request = {
        .reach = GATHER_SLOT, .argv = argv, .argc = argc, .session = call->session
    };
    if (keyspace_is_pinned(call->keyspace, db))
        request.slot = (uint16_t)pinned_slot(db);
    else if (name != NULL)
        request.slot = key_slot(*name);
    else
        request.reach = GATHER_PRIMARIES;
    return gather_create(node_of(call), &request);
}

struct gather *spread_ask_all(struct call *call, const struct bytes *argv, uint32_t argc)
{
    return gather_for(call, NULL, argv, argc);
}

/* ---- Questions ---- */

/* The client's command follows `head`, since each shard checks the user's right to it. */
static void ask(struct call *call, struct spread *spread, enum round round,
                const struct bytes *head, uint32_t head_count)
{
    uint32_t argc = head_count + call->argc;
    struct bytes *argv = memory_alloc(argc * sizeof(*argv));
    memcpy(argv, head, head_count * sizeof(*argv));
    memcpy(argv + head_count, call->argv, call->argc * sizeof(*argv));
    argv[head_count] = bytes_text(spread->verb->name);
    struct bytes name = buffer_bytes(&spread->name);
    bool is_for_owner = round == ROUND_LOOK_UP || round == ROUND_DECIDE || round == ROUND_CONFIRM;
    gather_destroy(spread->gather);
    spread->gather = gather_for(call, is_for_owner ? &name : NULL, argv, argc);
    spread->round = round;
    memory_free(argv);
}

static void ask_for_record(struct call *call, struct spread *spread, enum round round)
{
    struct bytes argv[] = { BYTES("FT._INDEXES"), BYTES("NAMED"), buffer_bytes(&spread->name) };
    ask(call, spread, round, argv, COUNT_OF(argv));
}

static void ask_to_change(struct call *call, struct spread *spread, enum round round,
                          const char *word)
{
    char time[NUMBER_TEXT_MAX];
    struct bytes argv[] = {
        BYTES("FT._CHANGE"),           bytes_text(word),
        buffer_bytes(&spread->name),   buffer_bytes(&spread->run_id),
        buffer_bytes(&spread->record), bytes_of(time, number_print(spread->time, time))
    };
    spread->has_begun |= round != ROUND_DECIDE;
    ask(call, spread, round, argv, COUNT_OF(argv));
}

/* ---- Answers. A function that returns true has ended the change ---- */

static void replace(struct buffer *buffer, struct bytes text)
{
    buffer_clear(buffer);
    buffer_append(buffer, text);
}

/* Returns no bytes if the record is malformed. */
static struct bytes name_of(struct bytes text)
{
    struct index_record record;
    if (!index_record_parse(text, &record)) return BYTES_EMPTY;
    struct bytes name = record.argv[0];
    index_record_fini(&record);
    return name;
}

/* Returns the part's record if it is that of the index, and not of one that has such an alias. */
static struct bytes record_at(const struct spread *spread, size_t index)
{
    struct index_report report = report_at(spread->gather, index);
    struct bytes text = report_first(&report);
    return bytes_equal(name_of(text), buffer_bytes(&spread->name)) ? text : BYTES_EMPTY;
}

/* Keeps the owner's record. True: it differs from the last one. */
static bool keep_record(struct spread *spread)
{
    bool differs = !bytes_equal(record_at(spread, 0), buffer_bytes(&spread->record));
    replace(&spread->record, record_at(spread, 0));
    replace(&spread->run_id, report_at(spread->gather, 0).run_id);
    return differs;
}

static void resolve_alias(struct spread *spread)
{
    struct bytes name = BYTES_EMPTY;
    for (size_t i = 0; i < gather_part_count(spread->gather); i++) {
        if (record_at(spread, i).size > 0) return;
        struct index_report report = report_at(spread->gather, i);
        if (name.size == 0) name = name_of(report_first(&report));
    }
    if (name.size > 0) replace(&spread->name, name);
}

static bool on_survey(struct call *call, struct spread *spread)
{
    if (spread->verb->takes_alias) resolve_alias(spread);
    replace(&spread->record, record_at(spread, 0));
    spread->is_unanimous = true;
    for (size_t i = 1; i < gather_part_count(spread->gather); i++)
        spread->is_unanimous &= bytes_equal(record_at(spread, i), buffer_bytes(&spread->record));
    if (spread->deletes_keys)
        ask_for_record(call, spread, ROUND_LOOK_UP);
    else
        ask_to_change(call, spread, ROUND_DECIDE, "DECIDE");
    return false;
}

static bool on_look_up(struct call *call, struct spread *spread)
{
    spread->is_unanimous &= !keep_record(spread);
    if (spread->record.size > 0)
        ask_to_change(call, spread, ROUND_DELETE, "DELETE");
    else
        ask_to_change(call, spread, ROUND_DECIDE, "DECIDE");
    return false;
}

static bool on_delete(struct call *call, struct spread *spread)
{
    ask_to_change(call, spread, ROUND_DECIDE, "DECIDE");
    return false;
}

static bool on_decide(struct call *call, struct spread *spread)
{
    struct index_report report = report_at(spread->gather, 0);
    bool is_complete = !keep_record(spread) && spread->is_unanimous;
    /* To a client, a change that some shard lacks has not been made yet. */
    bool succeeds =
        report.outcome == CHANGE_MADE || (report.outcome == CHANGE_NEEDLESS && !is_complete);
    if (!succeeds) replace(&spread->error, report.error);
    if (is_complete && report.outcome != CHANGE_MADE) return true;
    ask_to_change(call, spread, ROUND_COPY, report.outcome == CHANGE_MADE ? "SET" : "LOAD");
    return false;
}

static bool on_copy(struct call *call, struct spread *spread)
{
    ask_for_record(call, spread, ROUND_CONFIRM);
    return false;
}

static bool has_alias(struct bytes text, struct bytes alias)
{
    struct index_record record;
    if (!index_record_parse(text, &record)) return false;
    bool is_found = false;
    for (size_t i = 0; i < record.alias_count; i++)
        is_found |= bytes_equal(record.aliases[i], alias);
    index_record_fini(&record);
    return is_found;
}

static bool on_confirm(struct call *call, struct spread *spread)
{
    bool is_same_process =
        bytes_equal(report_at(spread->gather, 0).run_id, buffer_bytes(&spread->run_id));
    if (!keep_record(spread)) return true;
    /* A later change at the same owner comes after this one. But a successor may never have had
     * this one, and the owners of two indexes may have taken one alias from each other. */
    bool is_undone = !is_same_process || (spread->verb->gives_alias &&
                                          !has_alias(buffer_bytes(&spread->record), call->argv[1]));
    if (is_undone && spread->error.size == 0)
        replace(&spread->error, bytes_text(error_index_change_undone));
    if (++spread->repeat_count > REPEATS_MAX) {
        replace(&spread->error, bytes_text(error_index_differs));
        return true;
    }
    ask_to_change(call, spread, ROUND_COPY, "LOAD");
    return false;
}

static bool (*const handlers[])(struct call *call, struct spread *spread) = {
    [ROUND_SURVEY] = on_survey, [ROUND_LOOK_UP] = on_look_up, [ROUND_DELETE] = on_delete,
    [ROUND_DECIDE] = on_decide, [ROUND_COPY] = on_copy,       [ROUND_CONFIRM] = on_confirm,
};

struct spread *spread_create(struct call *call, const struct change_verb *verb, bool deletes_keys)
{
    struct spread *spread = memory_alloc(sizeof(*spread));
    *spread = (struct spread){ .verb = verb, .deletes_keys = deletes_keys };
    buffer_append(&spread->name, call_arg(call, verb->name_at));
    ask_for_record(call, spread, ROUND_SURVEY);
    return spread;
}

void spread_destroy(struct spread *spread)
{
    if (spread == NULL) return;
    gather_destroy(spread->gather);
    buffer_fini(&spread->name);
    buffer_fini(&spread->record);
    buffer_fini(&spread->run_id);
    buffer_fini(&spread->error);
    memory_free(spread);
}

/* A client takes a bare refusal to mean that nothing has run. The gather's own errors say more. */
static void keep_failure(struct spread *spread, struct bytes failure)
{
    replace(&spread->error, failure);
    if (spread->has_begun && gather_state(spread->gather) == GATHER_DONE)
        buffer_append_text(&spread->error, error_proxy_partly_run);
}

static bool on_reports(struct call *call, struct spread *spread)
{
    for (size_t i = 0; i < gather_part_count(spread->gather); i++) {
        int64_t time = report_at(spread->gather, i).time;
        spread->time = MAX(spread->time, time);
    }
    return handlers[spread->round](call, spread);
}

bool spread_step(struct call *call, struct spread *spread)
{
    for (bool has_ended = false; !has_ended;) {
        if (gather_state(spread->gather) == GATHER_WAITS) return false;
        struct buffer failure = { 0 };
        has_ended = reports_have_failed(spread->gather, &failure);
        if (has_ended)
            keep_failure(spread, buffer_bytes(&failure));
        else
            has_ended = on_reports(call, spread);
        buffer_fini(&failure);
    }
    if (spread->error.size == 0)
        reply_ok(call);
    else
        index_reply_change_error(call, buffer_bytes(&spread->error));
    return true;
}
