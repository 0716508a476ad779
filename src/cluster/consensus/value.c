/* Stamps, voter configurations and values, and their encoding. Numbers are big-endian.
 *
 *   stamp    | term 8 | version 8 |
 *   identity | node id 40 | store id 8 |
 *   value    | present 1 | stamp | configuration id: stamp | silence 4 | lease 4 |
 *            | n 1 | n x identity | size 4 | data | */
#include "cluster/consensus/value.h"

#include "base/memory.h"

int stamp_compare(struct stamp a, struct stamp b)
{
    if (a.term != b.term) return a.term < b.term ? -1 : 1;
    if (a.version != b.version) return a.version < b.version ? -1 : 1;
    return 0;
}

bool voter_identity_equal(const struct voter_identity *a, const struct voter_identity *b)
{
    return a->store_id == b->store_id && node_id_equal(&a->node, &b->node);
}

/* --- configurations --- */

int voter_config_find(const struct voter_config *config, const struct voter_identity *voter)
{
    ensure(config->count <= VOTERS_MAX);
    for (unsigned i = 0; i < config->count; i++)
        if (voter_identity_equal(&config->voters[i], voter)) return (int)i;
    return -1;
}

bool voter_config_add(struct voter_config *config, const struct voter_identity *voter)
{
    ensure(voter->store_id != 0);
    if (config->count == VOTERS_MAX) return false;
    unsigned at = 0;
    while (at < config->count && node_id_compare(&config->voters[at].node, &voter->node) < 0) at++;
    if (at < config->count && node_id_equal(&config->voters[at].node, &voter->node)) return false;
    memmove(&config->voters[at + 1], &config->voters[at], (config->count - at) * sizeof(*voter));
    config->voters[at] = *voter;
    config->count++;
    return true;
}

void voter_config_remove(struct voter_config *config, unsigned index)
{
    ensure(index < config->count);
    config->count--;
    memmove(&config->voters[index], &config->voters[index + 1],
            (config->count - index) * sizeof(config->voters[0]));
}

unsigned voter_config_majority(const struct voter_config *config)
{
    ensure(config->count > 0);
    return config->count / 2 + 1;
}

unsigned voter_config_distance(const struct voter_config *a, const struct voter_config *b)
{
    unsigned common = 0;
    for (unsigned i = 0; i < a->count; i++) common += voter_config_find(b, &a->voters[i]) >= 0;
    ensure(common <= b->count);
    return a->count + b->count - 2 * common;
}

bool voter_config_equal(const struct voter_config *a, const struct voter_config *b)
{
    return a->silence_ms == b->silence_ms && a->lease_ms == b->lease_ms &&
           voter_config_distance(a, b) == 0;
}

bool voter_config_is_valid(const struct voter_config *config)
{
    if (config->count == 0 || config->count > VOTERS_MAX) return false;
    if (config->silence_ms == 0 || config->lease_ms < config->silence_ms) return false;
    for (unsigned i = 0; i < config->count; i++) {
        const struct voter_identity *voter = &config->voters[i];
        if (voter->store_id == 0) return false;
        if (i > 0 && node_id_compare(&voter[-1].node, &voter->node) >= 0) return false;
    }
    return true;
}

/* --- values --- */

struct consensus_value *consensus_value_create(struct stamp stamp,
                                               const struct voter_config *config, struct bytes data)
{
    ensure(stamp.term > 0 && stamp.version > 0);
    ensure(stamp_compare(config->id, stamp) <= 0);
    ensure(voter_config_is_valid(config));
    ensure(data.size <= CONSENSUS_DATA_MAX);
    struct consensus_value *value = memory_alloc(sizeof(*value) + data.size);
    value->references = 1;
    value->stamp = stamp;
    value->config = *config;
    value->size = data.size;
    if (data.size > 0) memcpy(value->data, data.data, data.size);
    return value;
}

struct consensus_value *consensus_value_share(struct consensus_value *value)
{
    if (value != NULL) value->references++;
    return value;
}

void consensus_value_destroy(struct consensus_value *value)
{
    if (value == NULL) return;
    ensure(value->references > 0);
    if (--value->references == 0) memory_free(value);
}

void consensus_value_assign(struct consensus_value **place, struct consensus_value *value)
{
    struct consensus_value *former = *place;
    *place = consensus_value_share(value);
    consensus_value_destroy(former);
}

struct stamp consensus_value_stamp(const struct consensus_value *value)
{
    return value != NULL ? value->stamp : (struct stamp){ 0 };
}

bool consensus_value_equal(const struct consensus_value *a, const struct consensus_value *b)
{
    return stamp_compare(a->stamp, b->stamp) == 0 && voter_config_equal(&a->config, &b->config) &&
           bytes_equal(consensus_value_bytes(a), consensus_value_bytes(b));
}

/* --- encoding --- */

void put_stamp(struct buffer *into, struct stamp stamp)
{
    put_number(into, stamp.term, 8);
    put_number(into, stamp.version, 8);
}

void put_voter_identity(struct buffer *into, const struct voter_identity *voter)
{
    ensure(voter->store_id != 0);
    put_id(into, &voter->node);
    put_number(into, voter->store_id, 8);
}

void put_consensus_value(struct buffer *into, const struct consensus_value *value)
{
    put_number(into, value != NULL, 1);
    if (value == NULL) return;
    const struct voter_config *config = &value->config;
    put_stamp(into, value->stamp);
    put_stamp(into, config->id);
    put_number(into, config->silence_ms, 4);
    put_number(into, config->lease_ms, 4);
    put_number(into, config->count, 1);
    for (unsigned i = 0; i < config->count; i++) put_voter_identity(into, &config->voters[i]);
    put_number(into, value->size, 4);
    buffer_append(into, consensus_value_bytes(value));
}

uint64_t take_stamp_number(struct cursor *cursor)
{
    uint64_t number = take_number(cursor, 8);
    if (number >= STAMP_NUMBER_MAX) cursor->failed = true;
    return number;
}

struct stamp take_stamp(struct cursor *cursor)
{
    uint64_t term = take_stamp_number(cursor);
    uint64_t version = take_stamp_number(cursor);
    if ((term == 0) != (version == 0)) cursor->failed = true;
    return (struct stamp){ term, version };
}

void take_voter_identity(struct cursor *cursor, struct voter_identity *voter)
{
    take_id(cursor, &voter->node);
    voter->store_id = take_number(cursor, 8);
    if (voter->store_id == 0) cursor->failed = true;
}

struct consensus_value *take_consensus_value(struct cursor *cursor)
{
    if (!take_bool(cursor)) return NULL;
    struct stamp stamp = take_stamp(cursor);
    struct voter_config config = { .id = take_stamp(cursor) };
    config.silence_ms = (uint32_t)take_number(cursor, 4);
    config.lease_ms = (uint32_t)take_number(cursor, 4);
    config.count = (unsigned)take_number(cursor, 1);
    for (unsigned i = 0; i < MIN(config.count, VOTERS_MAX); i++)
        take_voter_identity(cursor, &config.voters[i]);
    size_t size = take_number(cursor, 4);
    bool is_valid = config.id.term > 0 && stamp_compare(config.id, stamp) <= 0 &&
                    voter_config_is_valid(&config) && size <= CONSENSUS_DATA_MAX;
    if (!is_valid) cursor->failed = true;
    const char *data = take(cursor, size);
    return data != NULL ? consensus_value_create(stamp, &config, bytes_of(data, size)) : NULL;
}
