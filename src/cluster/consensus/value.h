/* The value that voters agree on: opaque bytes, with a stamp (term and version) and the list of the
 * voters that decide it. */
#ifndef EIR_CLUSTER_CONSENSUS_VALUE_H
#define EIR_CLUSTER_CONSENSUS_VALUE_H

#include "cluster/codec/cursor.h"

#define VOTERS_WANTED_MAX 7
#define VOTERS_MAX        8 /* one extra, as a new voter is added before the old one is removed */

/* The size limit of the encoded metadata. Those of 16,000 nodes, each in a shard of its own, take
 * less than half of it. */
#define CONSENSUS_DATA_MAX (16u << 20)
/* The limit for terms and versions, low enough that incrementing them never overflows. */
#define STAMP_NUMBER_MAX ((uint64_t)1 << 62)

/* A stamp puts proposals of the consensus protocol in order: by the term of the leader that made
 * the proposal, then by version. All zero: no proposal. */
struct stamp {
    uint64_t term;
    uint64_t version; /* one more than the version of the metadata that the proposal changes */
};

int stamp_compare(struct stamp a, struct stamp b);

/* Identifies a voter by its node id and the id of its saved consensus state. A node that has lost
 * that state has forgotten its votes, so it comes back as a different voter. */
struct voter_identity {
    struct node_id node;
    /* A random id of the node's saved consensus state; 0 if this struct names no voter. */
    uint64_t store_id;
};

bool voter_identity_equal(const struct voter_identity *a, const struct voter_identity *b);

struct voter_config {
    struct stamp id; /* the term and version of the metadata that introduced this configuration */
    uint32_t silence_ms; /* the heartbeat timeout, and the length of a lease grant */
    /* The length of the longest lease that may still be running. It is at least silence_ms. */
    uint32_t lease_ms;
    unsigned count;                           /* the number of voters, from 1 to VOTERS_MAX */
    struct voter_identity voters[VOTERS_MAX]; /* the voters, sorted by node id; no id repeats */
};

/* Returns the index of `voter` in the configuration's list of voters, or -1 if it is not listed. */
int voter_config_find(const struct voter_config *config, const struct voter_identity *voter);
/* Returns false and changes nothing if the configuration is full or has a voter with that node
 * id. */
bool voter_config_add(struct voter_config *config, const struct voter_identity *voter);
void voter_config_remove(struct voter_config *config, unsigned index);
unsigned voter_config_majority(const struct voter_config *config);
/* Counts the voters that are in only one of the two configurations. */
unsigned voter_config_distance(const struct voter_config *a, const struct voter_config *b);
/* Whether two configurations have equal voters and timeouts. Their ids are ignored. */
bool voter_config_equal(const struct voter_config *a, const struct voter_config *b);
bool voter_config_is_valid(const struct voter_config *config);

/* A consensus value is immutable, and shared by reference count. */
struct consensus_value {
    unsigned references;
    struct stamp stamp;
    struct voter_config config;
    size_t size;
    char data[];
};

struct consensus_value *consensus_value_create(struct stamp stamp,
                                               const struct voter_config *config,
                                               struct bytes data);
/* Returns a new reference to `value`, which may be NULL. */
struct consensus_value *consensus_value_share(struct consensus_value *value);
void consensus_value_destroy(struct consensus_value *value); /* `value` may be NULL */
/* Releases the value in `*place`, and stores a new reference to `value` there. */
void consensus_value_assign(struct consensus_value **place, struct consensus_value *value);
/* Returns the stamp (term and version) of a consensus value, or a zero stamp if `value` is NULL. */
struct stamp consensus_value_stamp(const struct consensus_value *value);
bool consensus_value_equal(const struct consensus_value *a, const struct consensus_value *b);

static inline struct bytes consensus_value_bytes(const struct consensus_value *value)
{
    return bytes_of(value->data, value->size);
}

/* These functions encode and decode parts of messages and of the store. Malformed input marks the
 * cursor as failed. A consensus value may be NULL. */
void put_stamp(struct buffer *into, struct stamp stamp);
void put_voter_identity(struct buffer *into, const struct voter_identity *voter);
void put_consensus_value(struct buffer *into, const struct consensus_value *value);
uint64_t take_stamp_number(struct cursor *cursor);
struct stamp take_stamp(struct cursor *cursor);
void take_voter_identity(struct cursor *cursor, struct voter_identity *voter);
struct consensus_value *take_consensus_value(struct cursor *cursor);

#endif
