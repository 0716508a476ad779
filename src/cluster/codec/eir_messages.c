/* Payloads of MESSAGE_EIR: bytes to plain structs and back.
 *
 * A reader takes a cursor over the payload; every take checks what is left first, and a whole
 * payload must be used up: trailing bytes are malformed, so that a later version has to bring a
 * type of its own instead of a field that this one would misread.
 *
 *   NACK     | epoch 8 | wait 4 | reason 1 |
 *   OFFSET   | primary 40 | offset 8 | eligible 1 |          also LINEAGE, HAND_OVER
 *   POSITION | primary 40 | purpose 1 | eligible 1 | exists 1 | attached 1 | keys 1 | diverged 1 |
 *            | config epoch 8 | restart 8 | replication id 40 | offset 8 |
 *   CASTS    | n 4 | n x (candidate 40, primary 40, epoch 8) |
 *   TOMBSTONE| n 4 | n x (id 40, count 8) |
 *   DUPLICATE_ID | incarnation 8 | ip 46 | port 2 |
 *   HEARTBEATS | incarnation 8 |
 *   BALLOT   | kind 1 | round 4 | epoch 8 | known epoch 8 | source 40 | target 40 | slots 2048 |
 *   VERDICT  | round 4 | verdict 1 |
 *   RENEWAL  | answer 1 | sequence 4 | promise 4 |
 *   INTRODUCTION | flags 1 | name size 1 | name | shards 4 | replicas 4 |
 *   FORMATION| phase 1 | name size 1 | name | shards 4 | replicas 4 | set 8 |
 *            | round 4 | refused n 4 | n x 8 | heard n 4 | n x (id 40, ip 46, ports 3 x 2) |
 *            | members n 4 | n x (id 40, locked 1, host 46) | 1, only if the sender brings data |
 *
 * Releases that would make such a sender a replica drop the longer message, and form no cluster
 * with it. */
#include "base/ensure.h"
#include "base/memory.h"
#include "cluster/codec/cursor.h"
#include "cluster/codec/eir_messages.h"

#define CAST_SIZE     (2 * NODE_ID_SIZE + 8)
#define TOMBSTONE_SIZE (NODE_ID_SIZE + 8)
#define HEARD_SIZE    (NODE_ID_SIZE + ADDRESS_IP_SIZE + 6)
#define MEMBER_SIZE   (NODE_ID_SIZE + 1 + ADDRESS_IP_SIZE)

/* Zero padded text with at least one zero; what follows the first zero must be zero too. */
static void take_ip(struct cursor *cursor, char ip[ADDRESS_IP_SIZE])
{
    const char *data = take(cursor, ADDRESS_IP_SIZE);
    if (data == NULL) return;
    size_t size = strnlen(data, ADDRESS_IP_SIZE);
    if (size == ADDRESS_IP_SIZE) cursor->failed = true;
    for (size_t i = 0; i < size; i++) {
        /* It comes to stand in nodes.conf: nothing there may look like a separator. */
        bool is_plain = data[i] > ' ' && data[i] < 0x7f && data[i] != ',' && data[i] != '=';
        if (!is_plain) cursor->failed = true;
    }
    for (size_t i = size; i < ADDRESS_IP_SIZE; i++) {
        if (data[i] != 0) cursor->failed = true;
    }
    if (!cursor->failed) memcpy(ip, data, ADDRESS_IP_SIZE);
}

void eir_nack_write(const struct eir_nack *nack, struct buffer *into)
{
    ensure(nack->reason != 0);
    put_number(into, nack->epoch, 8);
    put_number(into, nack->wait_ms, 4);
    put_number(into, nack->reason, 1);
}

enum err eir_nack_read(struct bytes payload, struct eir_nack *nack)
{
    struct cursor cursor = { .left = payload };
    *nack = (struct eir_nack){ 0 };
    nack->epoch = take_number(&cursor, 8);
    nack->wait_ms = (uint32_t)take_number(&cursor, 4);
    nack->reason = (uint8_t)take_number(&cursor, 1);
    if (nack->reason == 0) cursor.failed = true; /* that would be a vote */
    return cursor_end(&cursor);
}

void eir_offset_write(const struct eir_offset *offset, struct buffer *into)
{
    put_id(into, &offset->primary);
    put_number(into, offset->offset, 8);
    put_number(into, offset->is_eligible, 1);
}

enum err eir_offset_read(struct bytes payload, struct eir_offset *offset)
{
    struct cursor cursor = { .left = payload };
    *offset = (struct eir_offset){ 0 };
    take_id(&cursor, &offset->primary);
    offset->offset = take_number(&cursor, 8);
    offset->is_eligible = take_bool(&cursor);
    return cursor_end(&cursor);
}

void eir_position_write(const struct eir_position *message, struct buffer *into)
{
    const struct position *position = &message->position;
    put_id(into, &message->primary);
    put_number(into, message->purpose, 1);
    put_number(into, message->is_eligible, 1);
    put_number(into, position->exists, 1);
    put_number(into, position->is_attached, 1);
    put_number(into, position->has_keys, 1);
    put_number(into, position->has_diverged, 1);
    put_number(into, position->epoch.config_epoch, 8);
    put_number(into, position->epoch.restart_ms, 8);
    buffer_append(into, bytes_of(position->history_id, sizeof(position->history_id)));
    put_number(into, position->offset, 8);
    put_number(into, message->is_loading, 1);
    put_number(into, message->may_recover, 1);
    put_number(into, message->keeps_files, 1);
    put_number(into, message->needed_offset, 8);
    put_number(into, message->priority, 4);
}

enum err eir_position_read(struct bytes payload, struct eir_position *message)
{
    struct cursor cursor = { .left = payload };
    struct position *position = &message->position;
    *message = (struct eir_position){ 0 };
    take_id(&cursor, &message->primary);
    message->purpose = (uint8_t)take_number(&cursor, 1);
    message->is_eligible = take_bool(&cursor);
    position->exists = take_bool(&cursor);
    position->is_attached = take_bool(&cursor);
    position->has_keys = take_bool(&cursor);
    position->has_diverged = take_bool(&cursor);
    position->epoch.config_epoch = take_number(&cursor, 8);
    position->epoch.restart_ms = take_number(&cursor, 8);
    const char *id = take(&cursor, sizeof(position->history_id));
    if (id != NULL) memcpy(position->history_id, id, sizeof(position->history_id));
    position->offset = take_number(&cursor, 8);
    message->is_loading = take_bool(&cursor);
    message->may_recover = take_bool(&cursor);
    message->keeps_files = take_bool(&cursor);
    message->needed_offset = take_number(&cursor, 8);
    message->priority = (uint32_t)take_number(&cursor, 4);
    if (message->purpose >= POSITION_PURPOSE_COUNT) cursor.failed = true;
    return cursor_end(&cursor);
}

void eir_casts_write(const struct eir_cast *casts, uint32_t count, struct buffer *into)
{
    ensure(count <= EIR_CASTS_MAX);
    put_number(into, count, 4);
    for (uint32_t i = 0; i < count; i++) {
        put_id(into, &casts[i].candidate);
        put_id(into, &casts[i].primary);
        put_number(into, casts[i].epoch, 8);
    }
}

enum err eir_casts_read(struct bytes payload, struct eir_cast **casts, uint32_t *count)
{
    struct cursor cursor = { .left = payload };
    *casts = NULL;
    *count = take_count(&cursor, EIR_CASTS_MAX, CAST_SIZE);
    if (*count > 0) *casts = memory_alloc_zero(*count * sizeof(**casts));
    for (uint32_t i = 0; i < *count; i++) {
        take_id(&cursor, &(*casts)[i].candidate);
        take_id(&cursor, &(*casts)[i].primary);
        (*casts)[i].epoch = take_number(&cursor, 8);
        if ((*casts)[i].epoch == 0) cursor.failed = true;
    }
    enum err err = cursor_end(&cursor);
    if (!err) return ERR_NONE;
    memory_free(*casts);
    *casts = NULL;
    *count = 0;
    return err;
}

void eir_tombstones_write(const struct eir_tombstone *tombstones, uint32_t count,
                          struct buffer *into)
{
    ensure(count <= EIR_TOMBSTONES_MAX);
    put_number(into, count, 4);
    for (uint32_t i = 0; i < count; i++) {
        put_id(into, &tombstones[i].id);
        put_number(into, tombstones[i].count, 8);
    }
}

enum err eir_tombstones_read(struct bytes payload, struct eir_tombstone **tombstones,
                             uint32_t *count)
{
    struct cursor cursor = { .left = payload };
    *tombstones = NULL;
    *count = take_count(&cursor, EIR_TOMBSTONES_MAX, TOMBSTONE_SIZE);
    if (*count > 0) *tombstones = memory_alloc_zero(*count * sizeof(**tombstones));
    for (uint32_t i = 0; i < *count; i++) {
        take_id(&cursor, &(*tombstones)[i].id);
        (*tombstones)[i].count = take_number(&cursor, 8);
        if ((*tombstones)[i].count == 0) cursor.failed = true;
    }
    enum err err = cursor_end(&cursor);
    if (!err) return ERR_NONE;
    memory_free(*tombstones);
    *tombstones = NULL;
    *count = 0;
    return err;
}

void eir_duplicate_id_write(const struct eir_duplicate_id *duplicate_id, struct buffer *into)
{
    ensure(duplicate_id->incarnation != 0);
    put_number(into, duplicate_id->incarnation, 8);
    buffer_append(into, bytes_of(duplicate_id->address.ip, ADDRESS_IP_SIZE));
    put_number(into, duplicate_id->address.port, 2);
}

enum err eir_duplicate_id_read(struct bytes payload, struct eir_duplicate_id *duplicate_id)
{
    struct cursor cursor = { .left = payload };
    *duplicate_id = (struct eir_duplicate_id){ 0 };
    duplicate_id->incarnation = take_number(&cursor, 8);
    take_ip(&cursor, duplicate_id->address.ip);
    duplicate_id->address.port = (uint16_t)take_number(&cursor, 2);
    return cursor_end(&cursor);
}

void eir_heartbeats_write(uint64_t incarnation, struct buffer *into)
{
    put_number(into, incarnation, 8);
}

enum err eir_heartbeats_read(struct bytes payload, uint64_t *incarnation)
{
    struct cursor cursor = { .left = payload };
    *incarnation = take_number(&cursor, 8);
    return cursor_end(&cursor);
}

void eir_ballot_write(const struct eir_ballot *ballot, struct buffer *into)
{
    ensure(ballot->kind < BALLOT_KIND_COUNT);
    put_number(into, ballot->kind, 1);
    put_number(into, ballot->round, 4);
    put_number(into, ballot->epoch, 8);
    put_number(into, ballot->known_epoch, 8);
    put_id(into, &ballot->source);
    put_id(into, &ballot->target);
    buffer_append(into, bytes_of(ballot->slots.bits, sizeof(ballot->slots.bits)));
}

enum err eir_ballot_read(struct bytes payload, struct eir_ballot *ballot)
{
    struct cursor cursor = { .left = payload };
    *ballot = (struct eir_ballot){ 0 };
    ballot->kind = (uint8_t)take_number(&cursor, 1);
    if (ballot->kind >= BALLOT_KIND_COUNT) cursor.failed = true;
    ballot->round = (uint32_t)take_number(&cursor, 4);
    ballot->epoch = take_number(&cursor, 8);
    ballot->known_epoch = take_number(&cursor, 8);
    take_id(&cursor, &ballot->source);
    take_id(&cursor, &ballot->target);
    const char *bits = take(&cursor, sizeof(ballot->slots.bits));
    if (bits != NULL) memcpy(ballot->slots.bits, bits, sizeof(ballot->slots.bits));
    return cursor_end(&cursor);
}

void eir_verdict_write(const struct eir_verdict *verdict, struct buffer *into)
{
    ensure(verdict->verdict < BALLOT_VERDICT_COUNT);
    put_number(into, verdict->round, 4);
    put_number(into, verdict->verdict, 1);
}

enum err eir_verdict_read(struct bytes payload, struct eir_verdict *verdict)
{
    struct cursor cursor = { .left = payload };
    verdict->round = (uint32_t)take_number(&cursor, 4);
    verdict->verdict = (uint8_t)take_number(&cursor, 1);
    if (verdict->verdict >= BALLOT_VERDICT_COUNT) cursor.failed = true;
    return cursor_end(&cursor);
}

void eir_renewal_write(const struct eir_renewal *renewal, struct buffer *into)
{
    ensure(renewal->sequence != 0);
    put_number(into, renewal->is_answer, 1);
    put_number(into, renewal->sequence, 4);
    put_number(into, renewal->promise_ms, 4);
}

enum err eir_renewal_read(struct bytes payload, struct eir_renewal *renewal)
{
    struct cursor cursor = { .left = payload };
    renewal->is_answer = take_bool(&cursor);
    renewal->sequence = (uint32_t)take_number(&cursor, 4);
    renewal->promise_ms = (uint32_t)take_number(&cursor, 4);
    if (renewal->sequence == 0) cursor.failed = true;
    return cursor_end(&cursor);
}

void formation_message_write(const struct formation_message *message, struct buffer *into)
{
    ensure(message->phase < FORMATION_PHASE_COUNT);
    ensure(message->refused_count <= FORMATION_REFUSED_MAX);
    ensure(message->heard_count <= FORMATION_MEMBERS_MAX);
    ensure(message->member_count <= FORMATION_MEMBERS_MAX);

    put_number(into, message->phase, 1);
    put_number(into, strlen(message->name), 1);
    buffer_append(into, bytes_text(message->name));
    put_number(into, message->shards, 4);
    put_number(into, message->replicas_per_shard, 4);
    put_number(into, message->set, 8);
    put_number(into, message->round, 4);
    put_number(into, message->refused_count, 4);
    for (uint32_t i = 0; i < message->refused_count; i++) put_number(into, message->refused[i], 8);
    put_number(into, message->heard_count, 4);
    for (uint32_t i = 0; i < message->heard_count; i++) {
        const struct formation_heard *heard = &message->heard[i];
        put_id(into, &heard->id);
        buffer_append(into, bytes_of(heard->address.ip, ADDRESS_IP_SIZE));
        put_number(into, heard->address.port, 2);
        put_number(into, heard->address.port_other, 2);
        put_number(into, heard->address.bus_port, 2);
    }
    put_number(into, message->member_count, 4);
    for (uint32_t i = 0; i < message->member_count; i++) {
        put_id(into, &message->members[i].id);
        put_number(into, message->members[i].has_locked, 1);
        buffer_append(into, bytes_of(message->members[i].host, ADDRESS_IP_SIZE));
    }
    if (message->brings_data) put_number(into, 1, 1);
}

static void read_heard(struct cursor *cursor, struct formation_message *message)
{
    uint32_t count = take_count(cursor, FORMATION_MEMBERS_MAX, HEARD_SIZE);
    if (count == 0) return;
    message->heard = memory_alloc_zero(count * sizeof(*message->heard));
    message->heard_count = count;
    for (uint32_t i = 0; i < count; i++) {
        struct formation_heard *heard = &message->heard[i];
        take_id(cursor, &heard->id);
        take_ip(cursor, heard->address.ip);
        heard->address.port = (uint16_t)take_number(cursor, 2);
        heard->address.port_other = (uint16_t)take_number(cursor, 2);
        heard->address.bus_port = (uint16_t)take_number(cursor, 2);
    }
}

static void read_members(struct cursor *cursor, struct formation_message *message)
{
    uint32_t count = take_count(cursor, FORMATION_MEMBERS_MAX, MEMBER_SIZE);
    if (count == 0) return;
    message->members = memory_alloc_zero(count * sizeof(*message->members));
    message->member_count = count;
    for (uint32_t i = 0; i < count; i++) {
        struct formation_member *member = &message->members[i];
        take_id(cursor, &member->id);
        member->has_locked = take_bool(cursor);
        take_ip(cursor, member->host);
        if (i > 0 && node_id_compare(&member[-1].id, &member->id) >= 0) cursor->failed = true;
    }
}

static void take_name(struct cursor *cursor, char name[FORMATION_NAME_MAX + 1])
{
    size_t size = (size_t)take_number(cursor, 1);
    const char *data = take(cursor, size);
    if (data != NULL && memchr(data, 0, size) != NULL) cursor->failed = true;
    if (data != NULL) memcpy(name, data, size);
}

static void read_head(struct cursor *cursor, struct formation_message *message)
{
    message->phase = (uint8_t)take_number(cursor, 1);
    if (message->phase >= FORMATION_PHASE_COUNT) cursor->failed = true;
    take_name(cursor, message->name);
    message->shards = (uint32_t)take_number(cursor, 4);
    message->replicas_per_shard = (uint32_t)take_number(cursor, 4);
    message->set = take_number(cursor, 8);
    message->round = (uint32_t)take_number(cursor, 4);
    message->refused_count = take_count(cursor, FORMATION_REFUSED_MAX, 8);
    for (uint32_t i = 0; i < message->refused_count; i++) {
        message->refused[i] = take_number(cursor, 8);
    }
}

enum err formation_message_read(struct bytes payload, struct formation_message *message)
{
    struct cursor cursor = { .left = payload };
    *message = (struct formation_message){ 0 };
    read_head(&cursor, message);
    read_heard(&cursor, message);
    read_members(&cursor, message);
    if (message->member_count > 0 && message->set == 0) cursor.failed = true;
    message->brings_data = cursor.left.size > 0;
    if (message->brings_data && (!take_bool(&cursor) || message->shards != 1)) cursor.failed = true;

    enum err err = cursor_end(&cursor);
    if (err) formation_message_fini(message);
    return err;
}

void formation_message_fini(struct formation_message *message)
{
    ensure(message->heard_count == 0 || message->heard != NULL);
    ensure(message->member_count == 0 || message->members != NULL);
    memory_free(message->heard);
    memory_free(message->members);
    *message = (struct formation_message){ 0 };
}

void eir_introduction_write(const struct eir_introduction *introduction, struct buffer *into)
{
    put_number(into, introduction->flags, 1);
    put_number(into, strlen(introduction->name), 1);
    buffer_append(into, bytes_text(introduction->name));
    put_number(into, introduction->shards, 4);
    put_number(into, introduction->replicas_per_shard, 4);
}

enum err eir_introduction_read(struct bytes payload, struct eir_introduction *introduction)
{
    struct cursor cursor = { .left = payload };
    *introduction = (struct eir_introduction){ .flags = (uint8_t)take_number(&cursor, 1) };
    take_name(&cursor, introduction->name);
    introduction->shards = (uint32_t)take_number(&cursor, 4);
    introduction->replicas_per_shard = (uint32_t)take_number(&cursor, 4);
    return cursor_end(&cursor);
}
