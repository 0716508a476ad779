/* The encoding of group messages. A row for each type says which fields follow the common part.
 *
 *   | type 1 | incarnation 8 | group 8 | version 8 | fields | CRC-32C of all before 4 | */
#include "cluster/consensus/group_messages.h"

#include "base/crc32c.h"

#define CRC_SIZE 4

/* The optional fields of a group message, in their order on the wire. Sizes are in bytes. */
enum field {
    /* The sender's status. In bytes: store id 8, answered 8, digest 8, flags 2, standing 1, further
     * bits 1. */
    FIELD_STATUS = 1 << 0,
    FIELD_NODE = 1 << 1,   /* an optional node id */
    FIELD_SHARD = 1 << 2,  /* an optional shard id, then the shard's metadata revision in 8 bytes */
    FIELD_TOKEN = 1 << 3,  /* the encoded message has the field `token`, which takes 8 bytes */
    FIELD_OFFSET = 1 << 4, /* the encoded message has the field `offset`, which takes 8 bytes */
    FIELD_TIMES = 1 << 5,  /* a lease's request time in 8 bytes, then its duration in 4 bytes */
    FIELD_SLOTS = 1 << 6,
    FIELD_REQUEST = 1 << 7,
    FIELD_STAMP = 1 << 8,
    FIELD_BODY = 1 << 9, /* all remaining bytes of the message */
    /* The sender's member name and an 8-byte hash of the cluster name. A sender without a member
     * name omits this field. */
    FIELD_NAME = 1 << 15,
};

/* Further flags of a GROUP_STATUS message. They are in the last byte of the encoded status, because
 * its 16-bit flags field is full. */
#define WANTS_REPLY      1
#define HAS_CRASHED_LOAD 2

static const unsigned fields_of[GROUP_MESSAGE_END] = {
    [GROUP_STATUS] = FIELD_STATUS | FIELD_SHARD | FIELD_NAME,
    [GROUP_CONSENSUS] = FIELD_BODY,
    [GROUP_DELTA] = FIELD_BODY,
    [GROUP_FETCH] = 0,
    [GROUP_REQUEST] = FIELD_NODE | FIELD_REQUEST,
    [GROUP_FENCE] = FIELD_SHARD | FIELD_TOKEN,
    [GROUP_LEASE_ASK] = FIELD_TOKEN | FIELD_TIMES,
    [GROUP_LEASE_GRANT] = FIELD_TOKEN | FIELD_TIMES,
    [GROUP_OFFER] = FIELD_SHARD | FIELD_OFFSET | FIELD_SLOTS,
    [GROUP_RELEASE] = FIELD_NODE | FIELD_SHARD | FIELD_SLOTS,
    [GROUP_RELEASE_REFUSED] = FIELD_SLOTS,
    [GROUP_REPORT_ASK] = FIELD_TOKEN,
    [GROUP_REPORT] = FIELD_BODY,
    [GROUP_STEP] = FIELD_BODY,
    [GROUP_RESCUE_ASK] = FIELD_TOKEN | FIELD_STAMP,
    [GROUP_RESCUE_VOTE] = FIELD_NODE | FIELD_TOKEN,
    [GROUP_COPY] = FIELD_SHARD | FIELD_TOKEN | FIELD_BODY,
    [GROUP_RESCUE_REFUSAL] = FIELD_TOKEN,
    [GROUP_TENURE_ASK] = FIELD_SHARD,
    [GROUP_TENURE_ANSWER] = FIELD_SHARD | FIELD_BODY,
};

static void put_status(struct buffer *into, const struct group_message *message)
{
    const struct group_status *status = &message->status;
    ensure(status->store_id != 0);
    put_number(into, status->store_id, 8);
    put_number(into, status->answered, 8);
    put_number(into, status->digest, 8);
    put_number(into, status->flags & UINT16_MAX, 2);
    put_number(into, status->standing, 1);
    unsigned bits = message->wants_reply ? WANTS_REPLY : 0;
    if (status->flags & GROUP_HAS_CRASHED_LOAD) bits |= HAS_CRASHED_LOAD;
    put_number(into, bits, 1);
}

static void take_status(struct cursor *cursor, struct group_message *message)
{
    struct group_status *status = &message->status;
    status->store_id = take_number(cursor, 8);
    status->answered = take_stamp_number(cursor);
    status->digest = take_number(cursor, 8);
    status->flags = (uint16_t)take_number(cursor, 2);
    status->standing = (uint8_t)take_number(cursor, 1);
    uint64_t bits = take_number(cursor, 1);
    message->wants_reply = (bits & WANTS_REPLY) != 0;
    if (bits & HAS_CRASHED_LOAD) status->flags |= GROUP_HAS_CRASHED_LOAD;
    if (bits > (WANTS_REPLY | HAS_CRASHED_LOAD)) cursor->failed = true;
    if (status->store_id == 0 || status->standing >= STANDING_COUNT) cursor->failed = true;
}

void group_message_write(const struct group_message *message, struct buffer *into)
{
    ensure(message->type >= GROUP_STATUS && message->type < GROUP_MESSAGE_END);
    unsigned fields = fields_of[message->type];
    size_t start = into->size;
    put_number(into, message->type, 1);
    put_number(into, message->incarnation, 8);
    put_number(into, message->group_number, 8);
    put_number(into, message->version, 8);
    if (fields & FIELD_STATUS) put_status(into, message);
    if (fields & FIELD_NODE) put_optional_id(into, &message->node);
    if (fields & FIELD_SHARD) {
        put_optional_id(into, &message->shard.id);
        put_number(into, message->shard.revision, 8);
    }
    if (fields & FIELD_TOKEN) put_number(into, message->token, 8);
    if (fields & FIELD_OFFSET) put_number(into, message->offset, 8);
    if (fields & FIELD_TIMES) {
        put_number(into, (uint64_t)message->asked_ms, 8);
        put_number(into, message->length_ms, 4);
    }
    if (fields & FIELD_SLOTS) put_slots(into, &message->slots);
    if (fields & FIELD_REQUEST) put_request(into, &message->request);
    if (fields & FIELD_STAMP) put_stamp(into, message->stamp);
    if (fields & FIELD_BODY) buffer_append(into, message->body);
    if ((fields & FIELD_NAME) && message->name[0] != 0) {
        put_member_name(into, message->name);
        put_number(into, message->cluster_name_hash, 8);
    }
    put_number(into, crc32c(0, bytes_from(buffer_bytes(into), start)), CRC_SIZE);
}

static void take_fields(struct cursor *cursor, unsigned fields, struct group_message *message)
{
    if (fields & FIELD_STATUS) take_status(cursor, message);
    if (fields & FIELD_NODE) take_optional_id(cursor, &message->node);
    if (fields & FIELD_SHARD) {
        take_optional_id(cursor, &message->shard.id);
        message->shard.revision = take_stamp_number(cursor);
    }
    if (fields & FIELD_TOKEN) message->token = take_number(cursor, 8);
    if (fields & FIELD_OFFSET) message->offset = take_number(cursor, 8);
    if (fields & FIELD_TIMES) {
        message->asked_ms = (time_ms)take_stamp_number(cursor);
        message->length_ms = (uint32_t)take_number(cursor, 4);
    }
    if (fields & FIELD_SLOTS) take_slots(cursor, &message->slots);
    if (fields & FIELD_REQUEST) take_request(cursor, &message->request);
    if (fields & FIELD_STAMP) message->stamp = take_stamp(cursor);
    if (fields & FIELD_BODY) {
        message->body = cursor->left;
        cursor->left = BYTES_EMPTY;
    }
    if ((fields & FIELD_NAME) && cursor->left.size > 0) {
        take_member_name(cursor, message->name);
        message->cluster_name_hash = take_number(cursor, 8);
    }
}

enum err group_message_read(struct bytes payload, struct group_message *message)
{
    *message = (struct group_message){ 0 };
    if (payload.size < CRC_SIZE) return ERR_TRUNCATED;
    struct bytes body = bytes_of(payload.data, payload.size - CRC_SIZE);
    struct cursor cursor = { .left = bytes_from(payload, body.size) };
    if (take_number(&cursor, CRC_SIZE) != crc32c(0, body)) return ERR_CHECKSUM;

    cursor.left = body;
    uint64_t type = take_number(&cursor, 1);
    if (type < GROUP_STATUS) return ERR_MALFORMED;
    if (type >= GROUP_MESSAGE_END) return ERR_UNSUPPORTED;
    message->type = (enum group_message_type)type;
    message->incarnation = take_number(&cursor, 8);
    message->group_number = take_stamp_number(&cursor);
    message->version = take_stamp_number(&cursor);
    take_fields(&cursor, fields_of[type], message);
    return cursor_end(&cursor);
}
