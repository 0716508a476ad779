/* The snapshot of a full sync: when it starts, who gets it, and how its bytes are framed.
 *
 * Each replica has a job of its own, which goes at its pace. All that wait begin together, so that
 * node can make one snapshot for those that want the same. */
#include "base/ensure.h"
#include "base/memory.h"
#include "repl/internal.h"

#include <inttypes.h>
#include <stdio.h>

/* Bytes of the snapshot that may wait in an output before no more of it is read: enough to keep a
 * fast link busy between two turns, little enough for many receivers. */
#define SNAPSHOT_AHEAD_MAX (1 * MIB)

static bool follower_waits(const struct follower *follower)
{
    return follower->state == FOLLOWER_WAITING && follower->job.number == 0;
}

static bool takes_functions(const struct follower *follower)
{
    return !follower->is_filtered || follower->wants_functions;
}

/* The first that waits and how many do; NULL when nobody does. */
static const struct follower *waiting_count(const struct primary *primary, unsigned *count)
{
    const struct follower *first = NULL;
    *count = 0;
    LIST_EACH(&primary->followers, const struct follower, follower, in_followers)
    {
        if (!follower_waits(follower)) continue;
        if (first == NULL) first = follower;
        ++*count;
    }
    return first;
}

time_ms snapshot_due_ms(const struct primary *primary)
{
    unsigned count;
    const struct follower *first = waiting_count(primary, &count);
    if (first == NULL) return TIME_NEVER;

    /* The delay gathers several replicas for one snapshot; it ends when nobody else can come, or
     * when a second snapshot would cost nothing. */
    const struct primary_facts *facts = &primary->facts;
    const struct primary_options *options = &primary->options;
    if (!options->is_diskless || !facts->has_keys || facts->is_fresh) return first->since_ms;
    if (options->sync_replicas_max > 0 && count >= options->sync_replicas_max)
        return first->since_ms;
    unsigned replica_count = primary->follower_count - primary->standby_count;
    if (facts->replicas_assigned > 0 && replica_count >= facts->replicas_assigned)
        return first->since_ms;
    if (count == 1 && follower_is_standby(first)) return first->since_ms; /* it shares none */
    return first->since_ms + options->sync_delay_ms;
}

/* The handshake of Redis 7.4 has nothing of its own; it is taken for Redis where Redis has been. */
static bool is_redis(const struct primary *primary, const struct follower *follower)
{
    const struct lineage *lineage = backlog_lineage(primary->backlog);
    if (follower->version != 0 || follower->is_rdb_only) return false;
    return (follower->capabilities & CAPABILITY_RDB_CHANNEL) || lineage->is_of_redis ||
           lineage->redis_offset > 0;
}

/* Whether the receiver is known to read only the older form of a back length (types/listpack.h).
 * Eir reads both, and tells the version of Valkey 9.1. A replica that tells no version is Valkey 7
 * or Redis. Redis 8.6 and 8.8 have the same handshake, so every Redis 8 gets the form of 8.8. */
static bool needs_older_back_lengths(const struct follower *follower)
{
    if (follower->version != 0) return follower->version < VERSION_9_1_0;
    bool is_replica = follower->capabilities & CAPABILITY_PSYNC2 && !follower->is_rdb_only;
    return is_replica && !(follower->capabilities & CAPABILITY_RDB_CHANNEL);
}

static struct repl_snapshot snapshot_for(const struct primary *primary,
                                         const struct follower *follower)
{
    /* A file always holds everything, so a part of it goes out as it is made. */
    bool is_part = follower->is_filtered;
    /* And a file is in Valkey's format, which Redis cannot read. */
    bool avoids_file = is_part || is_redis(primary, follower);
    bool is_streamed =
        (primary->options.is_diskless || avoids_file) && follower->capabilities & CAPABILITY_EOF;
    is_streamed |= follower_is_standby(follower);
    /* Valkey takes silence for an old version on a stream only; through a file it is always new. */
    bool is_old = follower->version == 0 ? is_streamed : follower->version < VERSION_9_0_0;
    return (struct repl_snapshot){
        .rdb_version = is_old ? REPL_RDB_VERSION_OLD : REPL_RDB_VERSION,
        .is_sized = !is_streamed,
        .has_keys = !follower->is_filtered,
        .has_functions = takes_functions(follower),
        .has_older_back_lengths = needs_older_back_lengths(follower),
        .skips_checksum = follower->capabilities & CAPABILITY_SKIP_CHECKSUM,
        .is_packed = follower_takes_packed(primary, follower),
        .is_for_standby = follower_is_standby(follower),
    };
}

bool snapshot_would_fail(const struct primary *primary, const struct follower *follower)
{
    if (!follower->needs_field_expiry || follower->version != 0 || follower->is_rdb_only)
        return false;
    struct repl_snapshot snapshot = snapshot_for(primary, follower);
    return snapshot.has_keys && snapshot.rdb_version == REPL_RDB_VERSION_OLD;
}

void snapshot_consider(struct primary *primary, time_ms now_ms, struct repl_effects *effects)
{
    if (snapshot_due_ms(primary) > now_ms) return;
    LIST_EACH(&primary->followers, struct follower, follower, in_followers)
    {
        if (!follower_waits(follower)) continue;
        struct repl_effect *start = repl_effect_add(effects, REPL_SNAPSHOT_START);
        start->job = ++primary->jobs_so_far;
        start->snapshot = snapshot_for(primary, follower);
        follower->job =
            (struct snapshot_job){ .number = start->job, .is_sized = start->snapshot.is_sized };
        prng_hex(&primary->prng, follower->job.marker, sizeof(follower->job.marker));
    }
}

/* The picture is open: the offset of now is where the receiver's stream begins. */
static void snapshot_started(struct primary *primary, struct follower *follower, time_ms now_ms,
                             struct repl_effects *effects)
{
    struct snapshot_job *job = &follower->job;
    const struct lineage *lineage = backlog_lineage(primary->backlog);
    char line[128];
    ensure(!job->is_started);
    ensure(backlog_is_started(primary->backlog));

    job->is_started = true;
    /* Writes before the first replica move no offset, so even offset 0 must be acknowledged. */
    follower->acked_offset = -1;
    follower->progress_ms = now_ms;
    if (!follower->is_rdb_only) {
        backlog_cursor_set(primary->backlog, &follower->cursor, lineage->offset);
        catch_up_begin(primary, follower);
    }
    if (!follower->is_plain_sync) {
        memcpy(follower->told_id, lineage->id, REPL_ID_SIZE);
        int size = snprintf(line, sizeof(line), "+FULLRESYNC %.*s %" PRId64 "\r\n", REPL_ID_SIZE,
                            lineage->id, lineage->offset);
        follower_write(follower, bytes_of(line, (size_t)size));
    }
    if (!job->is_sized) {
        int size = snprintf(line, sizeof(line), "$EOF:%.*s\r\n", REPL_ID_SIZE, job->marker);
        follower_write(follower, follower_is_standby(follower) ? BYTES(TRANSFER_INTERLEAVED "\r\n")
                                                               : bytes_of(line, (size_t)size));
        follower_move(follower, FOLLOWER_SENDING);
    }
    repl_effect_link(effects, REPL_SEND, follower->link);
    /* The stream of a full sync says its database first, whatever the snapshot says. A replica
     * does not write the stream and must not forget where its primary stands. */
    if (!primary->facts.is_replica) backlog_forget_db(primary->backlog);
    repl_emit(effects, EVENT_FULL_SYNC_STARTED, .node = event_follower(follower),
              .offset = lineage->offset, .cause = job->is_sized ? "via a file" : "diskless");
    repl_effect_add(effects, REPL_CHANGED);
}

static void snapshot_size(struct follower *follower, uint64_t size, struct repl_effects *effects)
{
    ensure(follower->job.is_sized);
    ensure(!follower->job.is_size_known);
    follower->job.is_size_known = true;
    follower->job.size = size;
    char line[64];
    int line_size = snprintf(line, sizeof(line), "$%" PRIu64 "\r\n", size);
    follower_write(follower, bytes_of(line, (size_t)line_size));
    follower_move(follower, FOLLOWER_SENDING);
    repl_effect_link(effects, REPL_SEND, follower->link);
}

/* A piece of the snapshot, in an output: counted apart from replies. */
struct piece {
    struct shared shared;
    size_t size;
    char data[];
};

static void piece_release(struct shared *shared)
{
    struct piece *piece = CONTAINER_OF(shared, struct piece, shared);
    shared_freed(shared, MEMORY_STREAM, piece->size);
    memory_free_sized(piece, sizeof(*piece) + piece->size);
}

static void snapshot_bytes(struct follower *follower, struct bytes bytes,
                           struct repl_effects *effects)
{
    struct snapshot_job *job = &follower->job;
    if (bytes.size == 0) return;
    job->given += bytes.size;
    ensure(!job->is_sized || (job->is_size_known && job->given <= job->size));

    struct piece *piece = memory_alloc(sizeof(*piece) + bytes.size);
    *piece = (struct piece){ .shared = { .references = 1, .release = piece_release },
                             .size = bytes.size };
    memcpy(piece->data, bytes.data, piece->size);
    follower_write_head(follower, PART_SNAPSHOT, piece->size);
    follower_write_shared(follower, &piece->shared, bytes_of(piece->data, piece->size));
    repl_effect_link(effects, REPL_SEND, follower->link);
    shared_leave(&piece->shared, MEMORY_STREAM, piece->size);
}

static void snapshot_failed(struct primary *primary, struct follower *follower, const char *why,
                            struct repl_effects *effects)
{
    repl_emit(effects, EVENT_FULL_SYNC_FAILED, .node = event_follower(follower), .cause = why);
    follower->job.number = 0;
    follower_drop(primary, follower, false, effects);
}

static void snapshot_done(struct primary *primary, struct follower *follower, time_ms now_ms,
                          struct repl_effects *effects)
{
    struct snapshot_job *job = &follower->job;
    if (job->is_sized && (!job->is_size_known || job->given != job->size)) {
        snapshot_failed(primary, follower,
                        "the size of the snapshot differs from the announced one", effects);
        return;
    }
    job->number = 0;
    bool has_marker = !job->is_sized && !follower_is_standby(follower);
    if (has_marker) follower_write(follower, bytes_of(job->marker, sizeof(job->marker)));
    follower_write_head(follower, PART_END, 0);
    repl_effect_link(effects, REPL_SEND, follower->link);
    if (follower->is_rdb_only) {
        follower_drop(primary, follower, true, effects);
        return;
    }
    follower_move(follower, FOLLOWER_ONLINE);
    repl_emit(effects, EVENT_FULL_SYNC_SUCCEEDED, .node = event_follower(follower));
    follower->acked_ms = now_ms;
    /* Who reads up to a marker may read a little further; so the stream waits for its ACK. */
    follower->is_stream_held = has_marker;
    if (follower_is_fed(follower)) follower_hand_out(primary, follower, effects);
    repl_effect_add(effects, REPL_CHANGED);
}

/* NULL: the job was stopped meanwhile. */
static struct follower *receiver_of(const struct primary *primary, uint64_t job)
{
    ensure(job != 0);
    LIST_EACH(&primary->followers, struct follower, follower, in_followers)
    {
        if (follower->job.number == job) return follower;
    }
    return NULL;
}

void snapshot_event(struct primary *primary, const struct primary_event *event,
                    struct repl_effects *effects)
{
    struct follower *to = receiver_of(primary, event->job);
    if (to == NULL) return;
    switch (event->type) {
    case PRIMARY_SNAPSHOT_STARTED: snapshot_started(primary, to, event->now_ms, effects); break;
    case PRIMARY_SNAPSHOT_SIZE: snapshot_size(to, event->size, effects); break;
    case PRIMARY_SNAPSHOT_BYTES: snapshot_bytes(to, event->bytes, effects); break;
    case PRIMARY_SNAPSHOT_DONE: snapshot_done(primary, to, event->now_ms, effects); break;
    case PRIMARY_SNAPSHOT_FAILED:
        snapshot_failed(primary, to, "the snapshot could not be created", effects);
        break;
    case PRIMARY_TIMEOUT: /* of the whole core */
    case PRIMARY_FLUSH: ensure_unreachable();
    }
}

bool primary_wants_snapshot_bytes(const struct primary *primary, uint64_t job)
{
    const struct follower *follower = receiver_of(primary, job);
    return follower != NULL && follower->output->size < SNAPSHOT_AHEAD_MAX;
}
