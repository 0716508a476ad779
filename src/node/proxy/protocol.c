/* Messages and frames, to and from bytes.
 *
 *   message   *n  "\xfe"  name  text  number ...
 *   frame     >3  name  text  request
 *
 * All elements are bulk strings, and numbers are decimal. A reader ignores further numbers, so a
 * later release can add some. Those that an earlier release leaves out have a default. */
#include "node/proxy/protocol.h"

#include "base/digest.h"
#include "base/number.h"
#include "resp/read.h"

/* The first word of a proxy's message. It is not UTF-8, so nobody renames a command to it. */
#define MARK BYTES("\xfe")

enum { AT_NAME = 1, AT_TEXT, AT_NUMBERS };
enum {
    AT_DB,
    AT_FLAGS,
    AT_SYNC,
    AT_VERSION,
    AT_SLOT,
    AT_DIGEST,
    AT_TENURE,
    AT_WAITED,
    AT_CLIENT_PORT,
    STATE_NUMBER_COUNT
};
enum {
    IS_USER_OPEN = 1,
    IS_PINNED = 2,
    IS_RESP3 = 4,
    IS_NO_TOUCH = 8,
    HAS_SLOT = 16,
    ANSWERS_PING = 32,
    IS_GLIDE = 64,
    IS_PART = 128,
    IS_OF_NODE = 256,
    IS_SHARED = 512,
    IS_LIBRARY_OF_REDIS = 1024,
    IS_FOR_REPLICA = 2048
};

static const struct {
    const char *name;
    uint32_t number_count;
    /* How many of the message's trailing numeric arguments may be omitted. */
    uint32_t optional_count;
} messages[HOP_MESSAGE_TYPE_COUNT] = {
    [HOP_STATE] = { "state", STATE_NUMBER_COUNT, 1 },
    [HOP_MULTI] = { "multi", 0 },
    [HOP_UNWATCH] = { "unwatch", 0 },
    [HOP_SCRIPT] = { "script", 0 },
    [HOP_NO_SOURCE] = { "no-source", 0 },
    [HOP_TRACK] = { "track", 1 },
    [HOP_CACHING] = { "caching", 0 },
    [HOP_PONG] = { "pong", 0 },
    [HOP_CONFIRM] = { "confirm", 0 },
    [HOP_FIND_SCRIPT] = { "find-script", 0 },
    [HOP_SUBSCRIBE] = { "subscribe", 2, 1 },
    [HOP_UNSUBSCRIBE] = { "unsubscribe", 1 },
    [HOP_SYNC] = { "sync", 1 },
};

static const char *const frame_names[FRAME_TYPE_COUNT] = {
    [FRAME_NOT_RUN] = "not-run",     [FRAME_UNBLOCKED] = "unblocked",
    [FRAME_NO_SCRIPT] = "no-script", [FRAME_CLOSING] = "closing",
    [FRAME_SYNCED] = "synced",       [FRAME_STALE] = "stale",
    [FRAME_ALL_STALE] = "all-stale", [FRAME_PING] = "ping",
};

/* ---- messages ------------------------------------------------------------------------------ */

static void state_to_numbers(const struct hop_state *state, uint64_t *numbers)
{
    numbers[AT_DB] = state->db;
    numbers[AT_FLAGS] =
        (state->is_user_open ? IS_USER_OPEN : 0) | (state->is_pinned ? IS_PINNED : 0) |
        (state->is_resp3 ? IS_RESP3 : 0) | (state->is_no_touch ? IS_NO_TOUCH : 0) |
        (state->has_slot ? HAS_SLOT : 0) | (state->answers_ping ? ANSWERS_PING : 0) |
        (state->library == LIBRARY_GLIDE ? IS_GLIDE : 0) |
        (state->library == LIBRARY_OF_REDIS ? IS_LIBRARY_OF_REDIS : 0) |
        (state->is_part ? IS_PART : 0) | (state->is_of_node ? IS_OF_NODE : 0) |
        (state->is_shared ? IS_SHARED : 0) | (state->is_for_replica ? IS_FOR_REPLICA : 0);
    numbers[AT_SYNC] = state->sync;
    numbers[AT_VERSION] = state->version;
    numbers[AT_SLOT] = state->slot;
    numbers[AT_DIGEST] = state->digest;
    numbers[AT_TENURE] = state->tenure;
    numbers[AT_WAITED] = (uint64_t)MIN(state->waited_ms, (time_ms)UINT32_MAX * 1000);
    numbers[AT_CLIENT_PORT] = state->client_port;
}

static bool state_of_numbers(const uint64_t *numbers, struct hop_state *state)
{
    if (numbers[AT_DB] > INT32_MAX || numbers[AT_SYNC] > HOP_SYNC_OFF) return false;
    if (numbers[AT_SLOT] >= SLOT_COUNT || numbers[AT_WAITED] > (uint64_t)UINT32_MAX * 1000)
        return false;
    if (numbers[AT_CLIENT_PORT] > UINT16_MAX) return false;
    uint64_t flags = numbers[AT_FLAGS];
    *state = (struct hop_state){ .is_user_open = flags & IS_USER_OPEN,
                                 .db = (uint32_t)numbers[AT_DB],
                                 .is_pinned = flags & IS_PINNED,
                                 .is_resp3 = flags & IS_RESP3,
                                 .answers_ping = flags & ANSWERS_PING,
                                 .is_no_touch = flags & IS_NO_TOUCH,
                                 .library = flags & IS_GLIDE              ? LIBRARY_GLIDE
                                            : flags & IS_LIBRARY_OF_REDIS ? LIBRARY_OF_REDIS
                                                                          : LIBRARY_OTHER,
                                 .is_part = flags & IS_PART,
                                 .is_of_node = flags & IS_OF_NODE,
                                 .is_shared = flags & IS_SHARED,
                                 .is_for_replica = flags & IS_FOR_REPLICA,
                                 .sync = (enum hop_sync)numbers[AT_SYNC],
                                 .version = numbers[AT_VERSION],
                                 .has_slot = flags & HAS_SLOT,
                                 .slot = (uint16_t)numbers[AT_SLOT],
                                 .digest = numbers[AT_DIGEST],
                                 .tenure = numbers[AT_TENURE],
                                 .waited_ms = (time_ms)numbers[AT_WAITED],
                                 .client_port = (uint16_t)numbers[AT_CLIENT_PORT] };
    return true;
}

static bool has_kind(enum hop_message_type type)
{
    return type == HOP_SUBSCRIBE || type == HOP_UNSUBSCRIBE;
}

void hop_message_write(const struct hop_message *message, struct buffer *into)
{
    enum hop_message_type type = message->type;
    uint64_t numbers[STATE_NUMBER_COUNT] = { has_kind(type) ? message->kind : message->number,
                                             message->number };
    if (type == HOP_STATE) state_to_numbers(&message->state, numbers);
    struct bytes argv[AT_NUMBERS + STATE_NUMBER_COUNT] = { MARK, bytes_text(messages[type].name),
                                                           type == HOP_STATE ? message->state.user
                                                                             : message->text };
    char texts[STATE_NUMBER_COUNT][NUMBER_TEXT_MAX];
    for (uint32_t i = 0; i < messages[type].number_count; i++)
        argv[AT_NUMBERS + i] = bytes_of(texts[i], number_print_unsigned(numbers[i], texts[i]));
    resp_write_command(into, AT_NUMBERS + messages[type].number_count, argv);
}

bool hop_message_is(const struct bytes *argv)
{
    return bytes_equal(argv[0], MARK);
}

bool hop_message_read(const struct bytes *argv, uint32_t argc, struct hop_message *message)
{
    if (argc < AT_NUMBERS) return false;
    enum hop_message_type type = 0;
    while (type < HOP_MESSAGE_TYPE_COUNT && !bytes_is_word(argv[AT_NAME], messages[type].name))
        type++;
    if (type == HOP_MESSAGE_TYPE_COUNT) return false;
    uint32_t count = MIN(argc - AT_NUMBERS, messages[type].number_count);
    if (count < messages[type].number_count - messages[type].optional_count) return false;
    uint64_t numbers[STATE_NUMBER_COUNT] = { 0, type == HOP_SUBSCRIBE };
    for (uint32_t i = 0; i < count; i++)
        if (!number_parse_unsigned(argv[AT_NUMBERS + i], &numbers[i])) return false;

    *message = (struct hop_message){ .type = type, .text = argv[AT_TEXT], .number = numbers[0] };
    if (has_kind(type)) {
        if (numbers[0] >= PUBSUB_KIND_COUNT || numbers[1] > UINT32_MAX) return false;
        message->kind = (enum pubsub_kind)numbers[0];
        message->number = numbers[1];
    }
    if (type == HOP_STATE && !state_of_numbers(numbers, &message->state)) return false;
    message->state.user = argv[AT_TEXT];
    return true;
}

/* ---- frames -------------------------------------------------------------------------------- */

void frame_write(const struct hop_frame *frame, struct output *into)
{
    struct resp_writer writer = { .output = into, .protocol = 3 };
    resp_push(&writer, 3);
    resp_bulk_text(&writer, frame_names[frame->type]);
    resp_bulk(&writer, frame->text);
    resp_bulk(&writer, frame->request);
}

void frame_append(const struct hop_frame *frame, struct buffer *into)
{
    size_t start = into->size;
    struct bytes items[] = { bytes_text(frame_names[frame->type]), frame->text, frame->request };
    resp_write_command(into, COUNT_OF(items), items);
    into->data[start] = RESP_PUSH;
}

/* Reads the elements of `reply` into `items`, and returns their number. Returns 0 if there are more
 * than `capacity`, or if one is not a bulk string. */
static size_t read_bulks(struct bytes reply, enum resp_type type, struct bytes *items,
                         size_t capacity)
{
    struct resp_head head;
    if (resp_head_read(reply, &head) != RESP_READY || head.type != type) return 0;
    if (head.number < 0 || (size_t)head.number > capacity) return 0;
    size_t count = (size_t)head.number;
    reply = bytes_from(reply, head.consumed);
    for (size_t i = 0; i < count; i++) {
        if (resp_head_read(reply, &head) != RESP_READY || head.type != RESP_BULK) return 0;
        if (head.number < 0 || reply.size - head.consumed < (size_t)head.number + 2) return 0;
        items[i] = bytes_of(reply.data + head.consumed, (size_t)head.number);
        reply = bytes_from(reply, head.consumed + items[i].size + 2);
    }
    return count;
}

bool frame_read(struct bytes reply, struct hop_frame *frame)
{
    struct bytes items[3];
    if (read_bulks(reply, RESP_PUSH, items, COUNT_OF(items)) != COUNT_OF(items)) return false;
    for (enum frame_type type = 0; type < FRAME_TYPE_COUNT; type++) {
        *frame = (struct hop_frame){ type, items[1], items[2] };
        if (bytes_is_word(items[0], frame_names[type])) return true;
    }
    return false;
}

bool published_message_read(struct bytes reply, struct published_message *message)
{
    struct bytes items[4];
    size_t count = read_bulks(reply, RESP_ARRAY, items, COUNT_OF(items));
    if (count < 3) return false;
    bool is_shard = bytes_is_word(items[0], "smessage");
    enum pubsub_kind kind = count == 4 ? PUBSUB_PATTERN : is_shard ? PUBSUB_SHARD : PUBSUB_CHANNEL;
    *message = (struct published_message){ kind, items[1], items[count - 2], items[count - 1] };
    return true;
}

uint64_t slots_digest_add(uint64_t digest, unsigned first, unsigned end)
{
    const uint8_t run[] = { (uint8_t)(first >> 8), (uint8_t)first, (uint8_t)(end >> 8),
                            (uint8_t)end };
    return crc64(digest, bytes_of(run, sizeof(run))) | 1;
}
