/* The following half: one state machine from an address to an applied stream.
 *
 * Its shape: orders and events change `state` through replica_move; whatever ends a link goes
 * through lose_link; received bytes are walked by replica_received, which takes lines while
 * shaking hands, snapshot bytes while transferring and commands once connected. */
#include "repl/replica.h"

#include "base/compatible.h"
#include "base/compress.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "repl/internal.h"
#include "repl/refusal.h"
#include "repl/replica_state.h"
#include "repl/replica_words.h"
#include "resp/reply.h"

#include <stdio.h>

#define LINE_SIZE_MAX   1024 /* of handshake answers; a FULLRESYNC line has some 80 bytes */

/* A failover settles within seconds: until then a primary that is not yet one is asked again
 * soon, but not by all its new replicas in the same millisecond. */
#define SETTLING_MS         15000
#define RETRY_QUICK_LOW_MS  40
#define RETRY_QUICK_HIGH_MS 90
#define RETRY_MS            1000
/* A stream that breaks is asked to go on at once. One that breaks as soon as it begins would turn
 * that into a busy loop: it may so often, until one has flowed for long enough. */
#define QUICK_TRIES 4
#define FLOWED_MS   1000

/* Answers are awaited in the order of the requests. */
enum handshake_step {
    STEP_PING,
    STEP_AUTH,
    STEP_PORT,
    STEP_IP,
    STEP_CAPABILITIES,
    STEP_VERSION,
    STEP_NODE_ID,
    STEP_PINNED,
    STEP_COUNT,
};

/* An election that is called off may leave nobody to say whom to follow: then, well after any
 * election has looked at what was drained, the former primary is tried again. */
#define DRAIN_MS 2000

static const unsigned replica_may_become[] = {
    [REPLICA_IDLE] = 1u << REPLICA_WAITING,
    [REPLICA_WAITING] = 1u << REPLICA_CONNECTING | 1u << REPLICA_WAITING | 1u << REPLICA_IDLE,
    [REPLICA_CONNECTING] = 1u << REPLICA_HANDSHAKE | 1u << REPLICA_WAITING | 1u << REPLICA_IDLE,
    [REPLICA_HANDSHAKE] = 1u << REPLICA_SYNC | 1u << REPLICA_WAITING | 1u << REPLICA_IDLE,
    [REPLICA_SYNC] = 1u << REPLICA_TRANSFER | 1u << REPLICA_CONNECTED | 1u << REPLICA_WAITING |
                     1u << REPLICA_IDLE,
    [REPLICA_TRANSFER] = 1u << REPLICA_CONNECTED | 1u << REPLICA_WAITING | 1u << REPLICA_IDLE,
    [REPLICA_CONNECTED] = 1u << REPLICA_WAITING | 1u << REPLICA_IDLE,
};

static void replica_move(struct replica *replica, enum replica_state next)
{
    ensure(replica_may_become[replica->state] & 1u << next);
    replica->state = next;
}

struct replica *replica_create(const struct replica_options *options, struct backlog *backlog,
                               uint64_t seed)
{
    struct replica *replica = memory_alloc_zero(sizeof(*replica));
    replica->options = *options;
    replica->backlog = backlog;
    replica->durable_offset = -1;
    prng_init(&replica->prng, seed);
    stream_init(&replica->stream, backlog);
    replica->stream.db_count = options->database_count;
    return replica;
}

void replica_destroy(struct replica *replica)
{
    if (replica == NULL) return;
    unpacker_destroy(replica->unpacker);
    stream_fini(&replica->stream);
    buffer_fini(&replica->line);
    buffer_fini(&replica->early);
    memory_free(replica->host);
    memory_free(replica);
}

void replica_configure(struct replica *replica, const struct replica_options *options)
{
    replica->options = *options;
}

void replica_set_durable(struct replica *replica, int64_t offset)
{
    /* A client of the primary may wait for this (WAITAOF): the next ACK is due now. */
    if (offset > replica->durable_offset && replica->state == REPLICA_CONNECTED)
        replica->beat_ms = 0;
    replica->durable_offset = offset;
}

/* ---- the end of a link ---- */

/* Nothing of this link is left but commands that were received whole. */
static void forget_link(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    if (replica->is_loading) repl_effect_add(effects, REPL_LOAD_ABORT);
    if (replica->was_connected) replica->link_down_ms = now_ms;
    replica->is_loading = false;
    replica->was_connected = false;
    replica->link = 0;
    replica->output = NULL;
    read_index_end_link(&replica->stream.read_index);
    unpacker_destroy(replica->unpacker);
    replica->unpacker = NULL;
    replica->awaited = 0;
    buffer_clear(&replica->line);
    buffer_fini(&replica->early);
}

static void close_link(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    if (replica->link == 0) return;
    repl_effect_link(effects, REPL_CLOSE, replica->link);
    forget_link(replica, now_ms, effects);
}

static time_ms retry_delay(struct replica *replica, time_ms now_ms)
{
    if (now_ms >= replica->settling_until_ms) return RETRY_MS;
    return prng_between(&replica->prng, RETRY_QUICK_LOW_MS, RETRY_QUICK_HIGH_MS);
}

static void consider_drained(struct replica *replica, struct repl_effects *effects)
{
    if (!replica->is_draining || replica->is_drained) return;
    if (replica->link != 0 || replica->stream.has_item) return;
    replica->is_drained = true;
    repl_effect_add(effects, REPL_DRAINED);
    repl_effect_add(effects, REPL_CHANGED);
}

static void refuse_hand_over(struct replica *replica, const char *why, struct repl_effects *effects)
{
    replica->hand_over = HAND_OVER_NONE;
    repl_effect_add(effects, REPL_HAND_OVER_REFUSED)->text = memory_copy_text(why);
}

static struct event_node event_primary(const struct replica *replica)
{
    return (struct event_node){ .host = replica->host, .port = replica->port, .is_primary = true };
}

static void tell_loss(struct replica *replica, const char *why, struct repl_effects *effects)
{
    if (replica->state == REPLICA_CONNECTED)
        repl_emit(effects, EVENT_PRIMARY_LOST, .node = event_primary(replica), .cause = why);
    else if (!attempt_log_failure(&replica->attempt_log, bytes_text(why)))
        return;
    else if (replica->state == REPLICA_CONNECTING)
        repl_emit(effects, EVENT_PRIMARY_UNREACHABLE, .node = event_primary(replica), .cause = why);
    else
        repl_emit(effects, EVENT_SYNC_FAILED, .node = event_primary(replica), .cause = why);
}

/* It quotes the primary and goes into INFO, so it must stay one line of plain text. */
static void note_error(struct replica *replica, const char *why)
{
    (void)snprintf(replica->error, sizeof(replica->error), "%s", why);
    for (char *at = replica->error; *at != '\0'; at++)
        if (*at < ' ' || *at > '~' || *at == ',' || *at == '=') *at = ' ';
}

/* Backs off after a full sync has failed, since each attempt costs the primary a snapshot. */
static void postpone(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    replica->reload.done_ms = now_ms; /* only a sync that succeeds resets the delay */
    time_ms delay_ms = resync_plan(&replica->reload, now_ms);
    resync_done(&replica->reload, now_ms);
    replica->due_ms = now_ms + delay_ms;
    repl_emit(effects, EVENT_SYNC_POSTPONED, .node = event_primary(replica),
              .count = delay_ms / 1000);
}

/* The link is lost or given up: try again, unless the stream is only being drained. */
static void lose_link(struct replica *replica, const char *why, time_ms now_ms,
                      struct repl_effects *effects)
{
    bool was_connected = replica->state == REPLICA_CONNECTED;
    bool backs_off = replica->state == REPLICA_TRANSFER && replica->options.is_standby;
    bool has_flowed = was_connected && now_ms - replica->connected_ms >= FLOWED_MS;
    if (has_flowed) replica->quick_tries = QUICK_TRIES;
    bool is_quick = was_connected && replica->quick_tries > 0;
    if (is_quick) replica->quick_tries--;
    if (!was_connected) note_error(replica, why);
    tell_loss(replica, why, effects);
    close_link(replica, now_ms, effects);
    replica_move(replica, REPLICA_WAITING);
    if (was_connected) replica->settling_until_ms = now_ms + SETTLING_MS;
    replica->due_ms = is_quick ? now_ms : now_ms + retry_delay(replica, now_ms);
    if (backs_off) postpone(replica, now_ms, effects);
    if (replica->hand_over == HAND_OVER_PLANNED) refuse_hand_over(replica, why, effects);
    if (replica->hand_over == HAND_OVER_ASKED) replica->hand_over = HAND_OVER_UNKNOWN;
    repl_effect_add(effects, REPL_CHANGED);
    consider_drained(replica, effects);
}

/* What came over it is wrong, and will hardly be right a moment later. */
static void reject_link(struct replica *replica, const char *why, time_ms now_ms,
                        struct repl_effects *effects)
{
    lose_link(replica, why, now_ms, effects);
    replica->due_ms = MAX(replica->due_ms, now_ms + RETRY_MS);
}

/* ---- a new link ---- */

static void restart_timeout(struct replica *replica, time_ms now_ms)
{
    replica->silent_since_ms = now_ms;
    replica->due_ms = now_ms + replica->options.timeout_ms;
}

static void connect(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    ensure(replica->link == 0);
    ensure(!replica->stream.has_item);
    stream_drop(&replica->stream);
    replica_move(replica, REPLICA_CONNECTING);
    replica->link = REPLICA_LINK | ++replica->links_so_far;
    restart_timeout(replica, now_ms);
    if (attempt_log_begin(&replica->attempt_log, now_ms))
        repl_emit(effects, EVENT_PRIMARY_CONNECTING, .node = event_primary(replica));
    struct repl_effect *effect = repl_effect_add(effects, REPL_CONNECT);
    effect->link = replica->link;
    effect->host = memory_copy_text(replica->host);
    effect->port = replica->port;
}

static void connect_when_due(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    if (replica->state != REPLICA_WAITING || replica->is_draining) return;
    if (replica->stream.has_item || now_ms < replica->due_ms) return;
    connect(replica, now_ms, effects);
}

static void say(struct replica *replica, size_t argc, const struct bytes *argv,
                struct repl_effects *effects)
{
    ensure(replica->output != NULL);
    resp_output_command(replica->output, argc, argv);
    repl_effect_link(effects, REPL_SEND, replica->link);
}

static void say_replconf(struct replica *replica, enum handshake_step step, const char *name,
                         const char *value, struct repl_effects *effects)
{
    struct bytes words[] = { BYTES("REPLCONF"), bytes_text(name), bytes_text(value) };
    say(replica, COUNT_OF(words), words, effects);
    replica->awaited |= 1u << step;
}

static void say_auth(struct replica *replica, struct repl_effects *effects)
{
    const struct replica_options *options = &replica->options;
    if (options->password.size == 0) return;
    struct bytes words[] = { BYTES("AUTH"), bytes_text(options->user), options->password };
    bool has_user = options->user[0] != '\0';
    if (!has_user) words[1] = words[2];
    say(replica, has_user ? 3 : 2, words, effects);
    replica->awaited |= 1u << STEP_AUTH;
}

/* PING was answered: all the rest goes out at once. */
static void say_who_we_are(struct replica *replica, struct repl_effects *effects)
{
    const struct replica_options *options = &replica->options;
    char port[NUMBER_TEXT_MAX];
    port[number_print(options->announced_port, port)] = '\0';

    say_auth(replica, effects);
    say_replconf(replica, STEP_PORT, "listening-port", port, effects);
    if (options->announced_ip[0] != '\0')
        say_replconf(replica, STEP_IP, "ip-address", options->announced_ip, effects);
    replica_write_capabilities(options, replica->output);
    replica->awaited |= 1u << STEP_CAPABILITIES;
    say_replconf(replica, STEP_VERSION, "version", VALKEY_VERSION, effects);
    if (options->node_id[0] != '\0')
        say_replconf(replica, STEP_NODE_ID, "SET-CLUSTER-NODE-ID", options->node_id, effects);
    replica->is_unchecked = false;
    if (database_set_is_empty(&options->pinned)) return;
    replica_write_pinned(options, replica->output);
    replica->awaited |= 1u << STEP_PINNED;
}

static void say_psync(struct replica *replica, struct repl_effects *effects)
{
    const struct lineage *lineage = backlog_lineage(replica->backlog);
    char offset[NUMBER_TEXT_MAX];
    struct bytes words[] = { BYTES("PSYNC"), BYTES("?"), BYTES("-1"), BYTES("FAILOVER") };
    if (!replica->asks_in_full && !backlog_has_diverged(replica->backlog)) {
        words[1] = bytes_of(lineage->id, REPL_ID_SIZE);
        /* The id stays, which FAILOVER asks for; no backlog holds the offset -1. */
        if (!replica->has_diverged)
            words[2] = bytes_of(offset, number_print(lineage->offset + 1, offset));
    }
    replica_move(replica, REPLICA_SYNC);
    say(replica, replica->hand_over == HAND_OVER_NONE ? 3 : 4, words, effects);
    if (replica->hand_over == HAND_OVER_PLANNED) replica->hand_over = HAND_OVER_ASKED;
}

static void say_ack(struct replica *replica, struct repl_effects *effects)
{
    char offset[NUMBER_TEXT_MAX];
    char durable[NUMBER_TEXT_MAX];
    char heartbeat[NUMBER_TEXT_MAX];
    struct bytes words[7] = { BYTES("REPLCONF"), BYTES("ACK") };
    size_t count = 3;
    const struct lineage *lineage = backlog_lineage(replica->backlog);
    int64_t good = lineage->offset;
    if (backlog_has_diverged(replica->backlog)) good = MAX(lineage->former_end - 1, 0);
    words[2] = bytes_of(offset, number_print(good, offset));
    if (replica->durable_offset >= 0) {
        size_t size = number_print(MIN(replica->durable_offset, good), durable);
        words[count++] = BYTES("FACK");
        words[count++] = bytes_of(durable, size);
    }
    if (replica->options.is_standby) {
        words[count++] = BYTES(PAIR_HEARTBEAT_WORD);
        words[count++] = bytes_of(heartbeat, number_print(lineage->heartbeat.wall_ms, heartbeat));
    } else if (replica->options.syncs_always) {
        words[count++] = BYTES(ACK_FSYNC);
        words[count++] = BYTES("always");
    }
    say(replica, count, words, effects);
}

const struct read_index *replica_read_index(const struct replica *replica)
{
    return &replica->stream.read_index;
}

bool replica_has_stream(const struct replica *replica)
{
    return replica->state == REPLICA_CONNECTED && replica->output != NULL && !replica->is_draining;
}

void replica_ask_read_index(struct replica *replica, struct repl_effects *effects)
{
    struct read_index *index = &replica->stream.read_index;
    ensure(replica_has_stream(replica) && read_index_is_answered(index));
    char number[NUMBER_TEXT_MAX];
    struct bytes words[] = { BYTES("REPLCONF"), BYTES(READ_INDEX_WORD),
                             bytes_of(number, number_print_unsigned(++index->question, number)) };
    say(replica, COUNT_OF(words), words, effects);
}

/* ---- the stream ---- */

static void notice_divergence(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    if (replica->resync.due_ms != 0 || !backlog_has_diverged(replica->backlog)) return;
    repl_emit(effects, EVENT_REPLICA_DIVERGED, .node = event_primary(replica),
              .offset = backlog_lineage(replica->backlog)->former_end - 1,
              .count = resync_plan(&replica->resync, now_ms) / 1000);
    repl_effect_add(effects, REPL_CHANGED);
}

/* Deals with what is ours and stops before the next command for the engine. */
static void settle(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    for (;;) {
        enum stream_item item = stream_next(&replica->stream);
        notice_divergence(replica, now_ms, effects);
        switch (item) {
        case STREAM_COMMAND: repl_effect_add(effects, REPL_APPLY); return;
        case STREAM_NONE:
            consider_drained(replica, effects);
            connect_when_due(replica, now_ms, effects);
            return;
        case STREAM_GETACK:
            /* The answer says what is applied before this very command. */
            if (replica->output != NULL) say_ack(replica, effects);
            stream_done(&replica->stream);
            break;
        case STREAM_HEARTBEAT:
            stream_done(&replica->stream);
            if (replica->output != NULL) say_ack(replica, effects);
            break;
        case STREAM_OTHER_SLOTS:
            stream_drop(&replica->stream);
            replica->asks_in_full |= replica->options.is_standby;
            if (replica->link == 0) return;
            reject_link(replica, "slots have moved in the active cluster", now_ms, effects);
            return;
        case STREAM_BROKEN:
            stream_drop(&replica->stream);
            if (replica->link == 0) return;
            reject_link(replica, "protocol error in the replication stream", now_ms, effects);
            return;
        }
    }
}

bool replica_next(struct replica *replica, struct replica_command *command)
{
    if (stream_next(&replica->stream) != STREAM_COMMAND) return false;
    const struct request *request = &replica->stream.request;
    *command = (struct replica_command){ .argv = request->argv,
                                         .argc = request->argc,
                                         .db = replica->stream.db,
                                         .is_continued = replica->stream.is_in_transaction };
    return true;
}

const struct request_run *replica_next_run(struct replica *replica)
{
    return stream_take_run(&replica->stream) ? &replica->stream.run : NULL;
}

void replica_ran(struct replica *replica, size_t size, time_ms now_ms, struct repl_effects *effects)
{
    stream_ran(&replica->stream, size);
    settle(replica, now_ms, effects);
}

void replica_refuse(struct replica *replica, struct bytes name)
{
    stream_refuse(&replica->stream, name);
}

void replica_applied(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    ensure(replica->stream.has_item);
    stream_done(&replica->stream);
    settle(replica, now_ms, effects);
}

static void go_online(struct replica *replica, int db, time_ms now_ms, struct repl_effects *effects)
{
    backlog_start(replica->backlog);
    replica->stream.lacked = replica->options.unused;
    if (replica->is_unchecked)
        database_set_add_all(&replica->stream.lacked, &replica->options.pinned);
    replica->stream.is_foreign = replica->options.follows_source;
    replica->stream.slots = replica->options.slots;
    stream_begin(&replica->stream, db);
    replica_move(replica, REPLICA_CONNECTED);
    replica->was_connected = true;
    replica->has_synced = true;
    replica->error[0] = '\0';
    replica->reload = (struct resync){ 0 };
    replica->attempt_log.quiet_until_ms = 0;
    replica->asks_in_full = replica->has_diverged = false;
    replica->link_down_ms = 0;
    replica->connected_ms = now_ms;
    restart_timeout(replica, now_ms);
    replica->beat_ms = now_ms + replica->options.ack_period_ms;
    say_ack(replica, effects);
    repl_effect_add(effects, REPL_CHANGED);
}

/* ---- answers ---- */

static void full_sync_begins(struct replica *replica, struct bytes rest, time_ms now_ms,
                             struct repl_effects *effects)
{
    int64_t offset;
    if (rest.size < REPL_ID_SIZE + 2 || rest.data[REPL_ID_SIZE] != ' ' ||
        !number_parse(bytes_from(rest, REPL_ID_SIZE + 1), &offset) || offset < 0) {
        reject_link(replica, "FULLRESYNC without id and offset", now_ms, effects);
        return;
    }
    memcpy(replica->sync_id, rest.data, REPL_ID_SIZE);
    replica->sync_offset = offset;
    replica->transfer = (struct transfer){ .frame = TRANSFER_UNKNOWN };
    replica->transfer_last_ms = now_ms;
    replica->beat_ms = now_ms + replica->options.ack_period_ms;
    replica_move(replica, REPLICA_TRANSFER);
    repl_emit(effects, EVENT_FULL_SYNC_RECEIVING, .node = event_primary(replica),
              .name = bytes_of(replica->sync_id, REPL_ID_SIZE), .offset = offset);
    repl_effect_add(effects, REPL_CHANGED);
}

static void partial_sync_begins(struct replica *replica, struct bytes rest, time_ms now_ms,
                                struct repl_effects *effects)
{
    bool needs_all =
        replica->asks_in_full || replica->has_diverged || backlog_has_diverged(replica->backlog);
    if (needs_all || (rest.size != 0 && rest.size != REPL_ID_SIZE)) {
        reject_link(replica, "unexpected CONTINUE reply", now_ms, effects);
        return;
    }
    const struct lineage *lineage = backlog_lineage(replica->backlog);
    if (rest.size == REPL_ID_SIZE) backlog_adopt_id(replica->backlog, rest.data);
    repl_emit(effects, EVENT_PARTIAL_SYNC_DONE, .node = event_primary(replica),
              .name = bytes_of(lineage->id, REPL_ID_SIZE), .offset = lineage->offset + 1);
    go_online(replica, lineage->db, now_ms, effects);
}

/* A replica that was asked before and leads by now has obeyed: it is followed like any other. */
static void hand_over_refused(struct replica *replica, struct bytes line, time_ms now_ms,
                              struct repl_effects *effects)
{
    char why[128];
    (void)snprintf(why, sizeof(why), "PSYNC FAILOVER answered: %.*s",
                   (int)MIN(line.size, (size_t)80), line.data);
    bool leads = bytes_starts_with(line, BYTES("-ERR PSYNC FAILOVER can't be sent to a master"));
    if (replica->hand_over == HAND_OVER_UNKNOWN && leads)
        replica->hand_over = HAND_OVER_NONE;
    else
        refuse_hand_over(replica, why, effects);
    lose_link(replica, why, now_ms, effects);
}

/* It loads, or looks after its own data first: nothing is wrong, so that is no warning.
 * Every new cluster has such a moment, which is not worth an event. */
static void tell_not_yet(struct replica *replica, struct bytes line, struct repl_effects *effects)
{
    if (!bytes_starts_with(line, BYTES("-LOADING")) &&
        !bytes_starts_with(line, BYTES("-NOMASTERLINK")))
        return;
    if (!attempt_log_passing_failure(&replica->attempt_log, line)) return;
    /* These two errors tell the state of the primary and repeat nothing that a client chose, so
     * the event may show them whole. */
    char why[256];
    bytes_to_text(line, why, sizeof(why));
    repl_emit(effects, EVENT_PRIMARY_NOT_READY, .node = event_primary(replica), .cause = why);
}

static void answered_psync(struct replica *replica, struct bytes line, time_ms now_ms,
                           struct repl_effects *effects)
{
    static const struct bytes full = { "+FULLRESYNC ", 12 };
    static const struct bytes partial = { "+CONTINUE", 9 };
    char why[192];
    bool follows = bytes_starts_with(line, full) || bytes_starts_with(line, partial);
    if (replica->hand_over != HAND_OVER_NONE && !follows) {
        hand_over_refused(replica, line, now_ms, effects);
        return;
    }
    replica->hand_over = HAND_OVER_NONE;
    if (bytes_starts_with(line, full)) {
        full_sync_begins(replica, bytes_from(line, full.size), now_ms, effects);
    } else if (bytes_starts_with(line, partial)) {
        partial_sync_begins(replica, bytes_trim(bytes_from(line, partial.size)), now_ms, effects);
    } else {
        if (!refusal_is_for_pinned(line)) tell_not_yet(replica, line, effects);
        (void)snprintf(why, sizeof(why), "PSYNC answered: %.*s%s", (int)MIN(line.size, (size_t)80),
                       line.data, refusal_advice(line));
        lose_link(replica, why, now_ms, effects);
    }
}

/* A primary whose disk fails refuses PING, and needs a replica more than ever. */
static bool is_alive_answer(struct bytes line)
{
    return line.data[0] == '+' || bytes_starts_with(line, BYTES("-NOAUTH")) ||
           bytes_starts_with(line, BYTES("-NOPERM")) ||
           bytes_starts_with(line, BYTES("-MISCONF")) ||
           bytes_starts_with(line, BYTES("-ERR operation not permitted"));
}

static void answered_handshake(struct replica *replica, struct bytes line, time_ms now_ms,
                               struct repl_effects *effects)
{
    ensure(replica->awaited != 0);
    enum handshake_step step = (enum handshake_step)__builtin_ctz(replica->awaited);
    ensure(step < STEP_COUNT);
    replica->awaited &= ~(1u << step);
    bool is_error = line.data[0] == '-';
    int shown = (int)MIN(line.size, (size_t)80);

    if (line.data[0] != '+' && !is_error) {
        reject_link(replica, "unexpected reply in the handshake", now_ms, effects);
        return;
    }
    if ((step == STEP_PING && !is_alive_answer(line)) || refusal_ends_handshake(line)) {
        char why[192];
        const char *request = step == STEP_PING ? "PING" : "REPLCONF";
        (void)snprintf(why, sizeof(why), "%s answered: %.*s%s", request, shown, line.data,
                       refusal_advice(line));
        lose_link(replica, why, now_ms, effects);
        return;
    }
    if (step == STEP_AUTH && is_error && !replica->options.is_ticket) {
        reject_link(replica, "AUTH was refused: check primaryauth and primaryuser", now_ms,
                    effects);
        return;
    }
    /* A lack of credentials is reported once, with the answer to PSYNC. */
    bool is_unknown = is_error && step > STEP_AUTH && !bytes_starts_with(line, BYTES("-NOAUTH"));
    if (step == STEP_PINNED && is_unknown && replica->options.caution == REPLICA_REFUSES) {
        reject_link(replica, "the primary does not support cluster-pinned-databases: upgrade it",
                    now_ms, effects);
        return;
    }
    if (step == STEP_PINNED)
        replica->is_unchecked = is_error && replica->options.caution != REPLICA_TRUSTS;
    if (is_unknown)
        repl_emit(effects, EVENT_REPLCONF_UNKNOWN, .node = event_primary(replica),
                  .quote = bytes_of(line.data, (size_t)shown));
    if (step == STEP_VERSION) replica->is_version_refused = is_error;
    if (step == STEP_PING) say_who_we_are(replica, effects);
    if (replica->awaited == 0) say_psync(replica, effects);
}

static void transfer_header(struct replica *replica, struct bytes line, time_ms now_ms,
                            struct repl_effects *effects)
{
    if (!transfer_begin(&replica->transfer, line)) {
        char why[128];
        (void)snprintf(why, sizeof(why), "no snapshot follows: %.*s",
                       (int)MIN(line.size, (size_t)80), line.data);
        reject_link(replica, why, now_ms, effects);
        return;
    }
    replica->is_loading = true;
    repl_effect_add(effects, REPL_LOAD_BEGIN);
}

/* ---- received bytes ---- */

/* Takes one line into replica->line; false: it is not whole yet. */
static bool take_line(struct replica *replica, struct bytes *bytes, time_ms now_ms,
                      struct repl_effects *effects)
{
    ptrdiff_t end = bytes_index_of(*bytes, '\n');
    size_t size = end < 0 ? bytes->size : (size_t)end;
    if (replica->line.size + size > LINE_SIZE_MAX) {
        reject_link(replica, "an answer is too long", now_ms, effects);
        return false;
    }
    buffer_append(&replica->line, bytes_of(bytes->data, size));
    *bytes = bytes_from(*bytes, end < 0 ? size : size + 1);
    return end >= 0;
}

static void received_line(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    char copy[LINE_SIZE_MAX];
    struct bytes line = bytes_trim(buffer_bytes(&replica->line));
    ensure(line.size <= sizeof(copy));
    if (line.size > 0) memcpy(copy, line.data, line.size);
    line = bytes_of(copy, line.size);
    buffer_clear(&replica->line); /* the answer may end the link */
    if (line.size == 0) return;   /* "I am still busy" */

    switch (replica->state) {
    case REPLICA_HANDSHAKE: answered_handshake(replica, line, now_ms, effects); break;
    case REPLICA_SYNC: answered_psync(replica, line, now_ms, effects); break;
    case REPLICA_TRANSFER: transfer_header(replica, line, now_ms, effects); break;
    default: ensure_unreachable();
    }
}

static void received_snapshot(struct replica *replica, struct bytes *bytes, time_ms now_ms,
                              struct repl_effects *effects)
{
    size_t taken = transfer_feed(&replica->transfer, *bytes, &replica->early, effects);
    *bytes = bytes_from(*bytes, taken);
    replica->transfer_last_ms = now_ms;
    if (replica->transfer.frame == TRANSFER_DONE) repl_effect_add(effects, REPL_LOAD_END);
    if (replica->transfer.frame == TRANSFER_BROKEN)
        reject_link(replica, "protocol error in the snapshot's transfer", now_ms, effects);
}

static void received_stream(struct replica *replica, struct bytes bytes, time_ms now_ms,
                            struct repl_effects *effects)
{
    if (replica->state != REPLICA_CONNECTED) {
        buffer_append(&replica->early, bytes);
        return;
    }
    struct bytes piece;
    enum err err;
    while (!(err = unpacker_next(replica->unpacker, &bytes, &piece)) && piece.size > 0)
        stream_feed(&replica->stream, piece);
    if (err || bytes.size > 0) {
        stream_drop(&replica->stream);
        reject_link(replica,
                    err ? unpacker_fault(replica->unpacker)
                        : "the compressed stream ended unexpectedly",
                    now_ms, effects);
        return;
    }
    settle(replica, now_ms, effects);
}

static void replica_received(struct replica *replica, struct bytes bytes, time_ms now_ms,
                             struct repl_effects *effects)
{
    uint64_t link = replica->link;
    replica->last_io_ms = now_ms;
    restart_timeout(replica, now_ms);
    while (bytes.size > 0 && replica->link == link) {
        bool is_stream =
            replica->state == REPLICA_CONNECTED ||
            (replica->state == REPLICA_TRANSFER && replica->transfer.frame == TRANSFER_DONE);
        if (is_stream) {
            received_stream(replica, bytes, now_ms, effects);
            return;
        }
        if (replica->state == REPLICA_TRANSFER && replica->is_loading)
            received_snapshot(replica, &bytes, now_ms, effects);
        else if (take_line(replica, &bytes, now_ms, effects))
            received_line(replica, now_ms, effects);
    }
}

/* ---- events ---- */

static void link_up(struct replica *replica, const struct replica_event *event,
                    struct repl_effects *effects)
{
    struct bytes ping = BYTES("PING");
    ensure(event->output != NULL);
    replica->output = event->output;
    replica->unpacker = unpacker_create(PACKED_STREAM);
    replica_move(replica, REPLICA_HANDSHAKE);
    replica->awaited = 1u << STEP_PING;
    restart_timeout(replica, event->now_ms);
    say(replica, 1, &ping, effects);
    repl_effect_add(effects, REPL_CHANGED);
}

static void link_ended(struct replica *replica, const char *why, time_ms now_ms,
                       struct repl_effects *effects)
{
    /* Closed already: forgotten first, so that lose_link has nothing to close. */
    forget_link(replica, now_ms, effects);
    lose_link(replica, why, now_ms, effects);
    connect_when_due(replica, now_ms, effects);
}

static void loaded(struct replica *replica, const struct replica_event *event,
                   struct repl_effects *effects)
{
    if (!replica->is_loading || replica->transfer.frame != TRANSFER_DONE) return;
    replica->is_loading = false;
    resync_done(&replica->resync, event->now_ms);
    backlog_restart(replica->backlog, replica->sync_id, replica->sync_offset, event->db);
    backlog_set_epoch(replica->backlog, &event->epoch);
    if (event->is_of_redis) backlog_note_redis_data(replica->backlog);
    go_online(replica, event->db, event->now_ms, effects);
    struct buffer early = replica->early;
    replica->early = (struct buffer){ 0 };
    if (early.size > 0) received_stream(replica, buffer_bytes(&early), event->now_ms, effects);
    buffer_fini(&early);
}

static void load_failed(struct replica *replica, const struct replica_event *event,
                        struct repl_effects *effects)
{
    if (!replica->is_loading) return;
    replica->is_loading = false; /* the second keyspace is gone already */
    replica->attempt_log.may_log = false; /* the node has logged the reason */
    stream_drop(&replica->stream);
    reject_link(replica, event->text == NULL ? "the snapshot cannot be loaded" : event->text,
                event->now_ms, effects);
    /* The next snapshot will hardly be different. */
    if (!replica->options.is_standby) postpone(replica, event->now_ms, effects);
}

static void drain_timeout(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    if (!replica->is_draining || now_ms < replica->drain_until_ms) return;
    replica->is_draining = replica->is_drained = false;
    if (replica->state == REPLICA_WAITING) replica->due_ms = now_ms;
    repl_effect_add(effects, REPL_CHANGED);
}

/* Looked at with every acknowledgement. True: the link was given up for a full sync. */
static bool resync_when_due(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    if (!backlog_has_diverged(replica->backlog) || replica->is_draining) return false;
    if (replica->resync.due_ms == 0 || now_ms < replica->resync.due_ms) return false;
    lose_link(replica, "this replica has diverged and needs a full sync", now_ms, effects);
    return true;
}

static void timeout(struct replica *replica, const struct pauses *pauses, time_ms now_ms,
                    struct repl_effects *effects)
{
    if (replica->state == REPLICA_IDLE) return;
    drain_timeout(replica, now_ms, effects);
    if (replica->state == REPLICA_WAITING) {
        connect_when_due(replica, now_ms, effects);
        return;
    }
    if (now_ms >= replica->due_ms)
        replica->due_ms = now_ms + replica->options.timeout_ms -
                          pauses_running_ms(pauses, replica->silent_since_ms, now_ms);
    if (now_ms >= replica->due_ms) {
        lose_link(replica, "no data received within repl-timeout", now_ms, effects);
        return;
    }
    if (now_ms < replica->beat_ms) return;
    if (replica->state == REPLICA_CONNECTED) {
        if (resync_when_due(replica, now_ms, effects)) return;
        say_ack(replica, effects);
    } else if (replica->state == REPLICA_TRANSFER) {
        output_append(replica->output, BYTES("\n"));
        repl_effect_link(effects, REPL_SEND, replica->link);
    }
    replica->beat_ms = now_ms + replica->options.ack_period_ms;
}

void replica_step(struct replica *replica, const struct replica_event *event,
                  struct repl_effects *effects)
{
    bool is_of_link = event->link != 0 && event->link == replica->link;
    switch (event->type) {
    case REPLICA_TIMEOUT: timeout(replica, event->pauses, event->now_ms, effects); break;
    case REPLICA_LINK_UP:
        if (is_of_link) link_up(replica, event, effects);
        break;
    case REPLICA_LINK_REFUSED:
        if (is_of_link)
            link_ended(replica, event->text != NULL ? event->text : "no connection", event->now_ms,
                       effects);
        break;
    case REPLICA_LINK_DOWN:
        if (is_of_link) link_ended(replica, "the connection was closed", event->now_ms, effects);
        break;
    case REPLICA_RECEIVED:
        if (is_of_link) replica_received(replica, event->bytes, event->now_ms, effects);
        break;
    case REPLICA_LOADED: loaded(replica, event, effects); break;
    case REPLICA_LOAD_FAILED: load_failed(replica, event, effects); break;
    }
}

time_ms replica_deadline(const struct replica *replica)
{
    time_ms due_ms = replica->is_draining ? replica->drain_until_ms : TIME_NEVER;
    switch (replica->state) {
    case REPLICA_IDLE: return TIME_NEVER;
    case REPLICA_WAITING:
        if (replica->is_draining || replica->stream.has_item) return due_ms;
        return replica->due_ms;
    case REPLICA_TRANSFER:
    case REPLICA_CONNECTED: return MIN(due_ms, MIN(replica->due_ms, replica->beat_ms));
    default: return MIN(due_ms, replica->due_ms);
    }
}

/* ---- orders ---- */

static void stop_following(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    close_link(replica, now_ms, effects);
    if (replica->state != REPLICA_IDLE) replica_move(replica, REPLICA_IDLE);
    memory_free(replica->host);
    replica->host = NULL;
    replica->port = 0;
    replica->reload = (struct resync){ 0 };
    replica->error[0] = '\0';
    replica->is_draining = replica->is_drained = false;
    replica->hand_over = HAND_OVER_NONE;
    replica->link_down_ms = 0;
    repl_effect_add(effects, REPL_CHANGED);
}

void replica_follow(struct replica *replica, const char *host, uint16_t port, bool has_data,
                    time_ms now_ms, struct repl_effects *effects)
{
    bool is_same =
        replica->state != REPLICA_IDLE && replica->port == port && strcmp(replica->host, host) == 0;
    replica->settling_until_ms = now_ms + SETTLING_MS;
    if (is_same) {
        replica->is_draining = replica->is_drained = false;
        if (replica->state == REPLICA_WAITING) replica->due_ms = now_ms;
        connect_when_due(replica, now_ms, effects);
        return;
    }
    bool was_down = replica->state != REPLICA_IDLE && replica->state != REPLICA_CONNECTED;
    time_ms down_ms = was_down ? replica->link_down_ms : now_ms;
    stop_following(replica, now_ms, effects);
    replica->link_down_ms = down_ms;
    replica->host = memory_copy_text(host);
    replica->port = port;
    replica->quick_tries = QUICK_TRIES;
    replica->asks_in_full = !has_data && replica->options.node_id[0] != '\0';
    if (replica->asks_in_full) replica->has_synced = false; /* what it synced once is gone */
    replica_move(replica, REPLICA_WAITING);
    replica->due_ms = now_ms;
    replica->attempt_log = (struct attempt_log){ 0 };
    connect_when_due(replica, now_ms, effects);
}

void replica_leave_primary(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    if (replica->link == 0) return;
    close_link(replica, now_ms, effects);
    replica_move(replica, REPLICA_WAITING);
    replica->due_ms = now_ms;
    repl_effect_add(effects, REPL_CHANGED);
}

void replica_hand_over(struct replica *replica, const char *host, uint16_t port, time_ms now_ms,
                       struct repl_effects *effects)
{
    ensure(replica->state == REPLICA_IDLE);
    replica_follow(replica, host, port, true, now_ms, effects);
    replica->hand_over = HAND_OVER_PLANNED;
}

void replica_set_diverged(struct replica *replica, bool has_diverged)
{
    replica->has_diverged = has_diverged;
    if (has_diverged) replica->has_synced = false;
}

void replica_promote(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    stop_following(replica, now_ms, effects);
    stream_drop(&replica->stream);
    /* If this node is replaced later, its old stream says nothing of what the successor wrote. */
    replica->last_io_ms = 0;
    backlog_start(replica->backlog);
    backlog_fork_id(replica->backlog);
    const struct lineage *lineage = backlog_lineage(replica->backlog);
    repl_emit(effects, EVENT_REPLICATION_ID_CHANGED, .name = bytes_of(lineage->id, REPL_ID_SIZE),
              .other_name = bytes_of(lineage->former_id, REPL_ID_SIZE),
              .offset = lineage->former_end);
}

void replica_stop(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    stop_following(replica, now_ms, effects);
    stream_drop(&replica->stream);
}

void replica_drain(struct replica *replica, time_ms now_ms, struct repl_effects *effects)
{
    if (replica->state == REPLICA_IDLE || replica->is_draining) return;
    replica->is_draining = true;
    replica->drain_until_ms = now_ms + DRAIN_MS;
    if (replica->state != REPLICA_CONNECTED && replica->link != 0) {
        /* No stream flows here, so none will be missed. */
        close_link(replica, now_ms, effects);
        replica_move(replica, REPLICA_WAITING);
        replica->due_ms = now_ms;
    }
    consider_drained(replica, effects);
}
