/* The encoding of consensus messages. The bus has no checksum of its own, and one changed bit in a
 * value would be committed and copied to every node, so each message carries one.
 *
 *   | type 1 | sender: identity | term 8 | accepted: stamp | committed: stamp | ... | CRC-32C 4 |
 *
 *   PREVOTE        | is handover 1 |
 *   PREVOTE_GRANT  | asked term 8 |
 *   PROPOSAL       | acknowledged store id 8 | acknowledged: stamp | value |
 *   RELAY          | value | */
#include "cluster/consensus/messages.h"

#include "base/crc32c.h"

#define CRC_SIZE 4

void consensus_message_fini(struct consensus_message *message)
{
    consensus_value_assign(&message->value, NULL);
}

/* Checks the properties of a message on which the core relies, beyond its syntax. */
static bool is_consistent(const struct consensus_message *message)
{
    if (message->type < CONSENSUS_PREVOTE || message->type >= CONSENSUS_MESSAGE_END) return false;
    if (message->accepted.term > message->term) return false;
    if (stamp_compare(message->committed, message->accepted) > 0) return false;
    if (message->type == CONSENSUS_RELAY) return message->value != NULL && message->term == 0;
    if (message->type != CONSENSUS_PROPOSAL) return message->value == NULL;
    /* A proposal is valid only if it carries the current Raft term of the leader that sends it. */
    if (message->term == 0 || message->accepted.term != message->term) return false;
    return message->value == NULL || stamp_compare(message->value->stamp, message->accepted) == 0;
}

static bool has_value(enum consensus_message_type type)
{
    return type == CONSENSUS_PROPOSAL || type == CONSENSUS_RELAY;
}

void consensus_message_write(const struct consensus_message *message, struct buffer *into)
{
    ensure(is_consistent(message));
    size_t start = into->size;
    put_number(into, message->type, 1);
    put_voter_identity(into, &message->sender);
    put_number(into, message->term, 8);
    put_stamp(into, message->accepted);
    put_stamp(into, message->committed);
    if (message->type == CONSENSUS_PREVOTE) put_number(into, message->is_handover, 1);
    if (message->type == CONSENSUS_PREVOTE_GRANT) put_number(into, message->asked_term, 8);
    if (message->type == CONSENSUS_PROPOSAL) {
        put_number(into, message->acknowledged_store_id, 8);
        put_stamp(into, message->acknowledged);
    }
    if (has_value(message->type)) put_consensus_value(into, message->value);
    put_number(into, crc32c(0, bytes_from(buffer_bytes(into), start)), CRC_SIZE);
}

enum err consensus_message_read(struct bytes bytes, struct consensus_message *message)
{
    *message = (struct consensus_message){ 0 };
    if (bytes.size < CRC_SIZE) return ERR_TRUNCATED;
    struct bytes body = bytes_of(bytes.data, bytes.size - CRC_SIZE);
    struct cursor cursor = { .left = bytes_from(bytes, body.size) };
    if (take_number(&cursor, CRC_SIZE) != crc32c(0, body)) return ERR_CHECKSUM;

    cursor.left = body;
    message->type = (enum consensus_message_type)take_number(&cursor, 1);
    take_voter_identity(&cursor, &message->sender);
    message->term = take_stamp_number(&cursor);
    message->accepted = take_stamp(&cursor);
    message->committed = take_stamp(&cursor);
    if (message->type == CONSENSUS_PREVOTE) message->is_handover = take_bool(&cursor);
    if (message->type == CONSENSUS_PREVOTE_GRANT) message->asked_term = take_stamp_number(&cursor);
    if (message->type == CONSENSUS_PROPOSAL) {
        message->acknowledged_store_id = take_number(&cursor, 8);
        message->acknowledged = take_stamp(&cursor);
    }
    if (has_value(message->type)) message->value = take_consensus_value(&cursor);
    if (!cursor.failed && cursor.left.size == 0 && is_consistent(message)) return ERR_NONE;
    consensus_message_fini(message);
    return ERR_MALFORMED;
}
