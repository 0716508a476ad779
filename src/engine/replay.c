/* Replaying an AOF. An unknown or malformed command ends the loading, because data would be
 * missing. The error of any other command goes to on_stream_error, as on a replica. */
#include "engine/replay.h"

#include "base/data_ping.h"
#include "base/ensure.h"
#include "engine/internal.h"

static bool belongs_in_aof(const struct command_entry *entry)
{
    if (entry->flags & (CMD_IS_MIGRATE | CMD_PUBSUB)) return false;
    if (entry->flags & (CMD_WRITE | CMD_MAY_REPLICATE)) return true;
    /* SCRIPT LOAD is valid in an AOF, because before Redis 7 an AOF contained scripts instead of
     * their effects. */
    return strcmp(entry->name, "script|load") == 0 || strcmp(entry->name, "cluster|syncslots") == 0;
}

/* Whether a command in the AOF cannot run because the node's cluster mode has changed since, such
 * as SWAPDB in a cluster. Such a command must not simply be skipped: that would bring deleted keys
 * back, or leave keys in the wrong database. */
static bool is_of_other_mode(const struct engine *engine, const struct command_entry *entry)
{
    if (keyspace_is_clustered(engine->keyspace)) return strcmp(entry->name, "swapdb") == 0;
    if (strcmp(entry->name, "trimslots") == 0) return true;
    return engine->permit.hides_cluster && strcmp(entry->name, "cluster|flushslot") == 0;
}

/* Runs a replayed command with `source` as the session's query buffer, so that a large stored value
 * can take over that memory without a copy (batch_item_source). */
static void execute_from(struct engine *engine, struct session *session, struct batch_item item,
                         const struct bytes *argv, struct buffer *source)
{
    ensure(session->input.data == NULL);
    session->input = *source;
    struct feed feed = { .session = session, .view = buffer_bytes(source) };
    item.feed = &feed;
    item.end = source->size;
    engine_run_request(engine, session, &item, argv);
    *source = session->input;
    buffer_init(&session->input);
}

enum replay_result engine_replay(struct engine *engine, struct session *session,
                                 const struct bytes *argv, uint32_t argc, struct buffer *source)
{
    ensure(session->kind == SESSION_LOADING);
    struct command_entry *entry = engine_find_streamed(engine, argv, argc);
    if (entry == NULL) return REPLAY_UNKNOWN_COMMAND;
    if (!command_takes(entry->command, argc)) return REPLAY_WRONG_ARITY;
    if (is_of_other_mode(engine, entry)) return REPLAY_OTHER_MODE;
    if (!belongs_in_aof(entry) && !ping_carries_data(argv, argc)) return REPLAY_DONE;
    if (source != NULL)
        execute_from(engine, session, (struct batch_item){ .entry = entry, .argc = argc }, argv,
                     source);
    else
        engine_execute(engine, session, argv, argc);
    return REPLAY_DONE;
}

/* Command names are short, so a loop is faster than a call of memcmp. */
static inline bool is_same_name(struct bytes a, struct bytes b)
{
    if (a.size != b.size) return false;
    for (size_t i = 0; i < a.size; i++)
        if (a.data[i] != b.data[i]) return false;
    return true;
}

bool engine_replay_run(struct engine *engine, struct session *session,
                       const struct request_run *run)
{
    ensure(session->kind == SESSION_LOADING);
    /* Do not replay AOF commands as a batch while clients are blocked on keys, as in BLPOP. Running
     * a batch wakes those clients, and they would pop elements from half-loaded data. */
    if (engine->counters.keys_awaited > 0) return false;
    const struct bytes *argv = run->argv;
    const struct bytes *before = NULL;
    for (uint32_t i = 0; i < run->count; before = argv, argv += run->argc[i++]) {
        if (i > 0 && run->argc[i] == run->argc[i - 1] && is_same_name(argv[0], before[0])) continue;
        const struct command_entry *entry = engine_find_streamed(engine, argv, run->argc[i]);
        if (entry == NULL || entry->parent != NULL || !belongs_in_aof(entry)) return false;
        if (!command_takes(entry->command, run->argc[i]) || is_of_other_mode(engine, entry))
            return false;
    }
    size_t done = engine_execute_run(engine, session, run);
    ensure(done == run->end[run->count - 1]);
    return true;
}
