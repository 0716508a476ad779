/* The cluster's metadata: its members, its shards and who owns which slots. They are the data of a
 * consensus value. Addresses and health are not among them: those travel by gossip. */
#ifndef EIR_CLUSTER_CONSENSUS_METADATA_H
#define EIR_CLUSTER_CONSENSUS_METADATA_H

#include "cluster/consensus/value.h"

#define METADATA_FORMAT      1
#define METADATA_MEMBERS_MAX 16000
#define FORMER_PRIMARIES_MAX 16
#define NO_SHARD             UINT16_MAX

enum group_phase { GROUP_PREPARING, GROUP_ON, GROUP_OFF, GROUP_PHASE_COUNT };

/* One period in which a cluster decides by consensus. */
struct metadata_group {
    uint64_t number; /* above that of every earlier group */
    struct node_id founder;
    enum group_phase phase; /* GROUP_OFF is final */
};

struct metadata_member {
    struct voter_identity identity;
    uint16_t shard; /* an index; NO_SHARD: a spare or a witness */
    bool is_witness;
};

/* One period in which one process is the primary of a shard. */
struct tenure {
    struct node_id node;  /* none: the shard has no primary */
    uint64_t incarnation; /* of the process */
    uint64_t version;     /* of the metadata that promoted it */
};

struct metadata_shard {
    struct node_id id;
    /* The version that last changed this shard, its slots or its members. */
    uint64_t revision;
    uint64_t config_epoch;
    struct tenure primary;
    /* Earlier primaries whose leases may still run. The primary serves once they are fenced. */
    struct tenure *former; /* owned */
    unsigned former_count;
};

struct metadata {
    struct metadata_group group;
    uint64_t highest_epoch;
    uint64_t members_revision;       /* the version that last added or removed a member */
    struct metadata_member *members; /* owned; sorted by node id */
    size_t member_count;
    struct metadata_shard *shards; /* owned; each has at least one member */
    size_t shard_count;
    uint16_t owners[SLOT_COUNT]; /* the index of each slot's shard, or NO_SHARD */
};

/* Without members, and with all slots unassigned. */
struct metadata *metadata_create(const struct metadata_group *group);
void metadata_destroy(struct metadata *metadata);

/* NULL if there is none. Borrowed until members or shards are added or removed. */
struct metadata_member *metadata_find_member(const struct metadata *metadata,
                                             const struct node_id *node);
struct metadata_shard *metadata_find_shard(const struct metadata *metadata,
                                           const struct node_id *id);
/* A spare. There must be room, and no member with that node id. */
struct metadata_member *metadata_add_member(struct metadata *metadata,
                                            const struct voter_identity *identity);
void metadata_remove_member(struct metadata *metadata, struct metadata_member *member);
/* Its only member is `member`, a spare so far. It has no primary and no slots. */
struct metadata_shard *metadata_add_shard(struct metadata *metadata, const struct node_id *id,
                                          struct metadata_member *member);
/* Removes the shard and unassigns its slots, if it has no member left. */
void metadata_remove_shard_if_empty(struct metadata *metadata, uint16_t index);

void metadata_write(const struct metadata *metadata, struct buffer *into);
/* ERR_UNSUPPORTED: of a later format. */
NODISCARD enum err metadata_read(struct bytes bytes, struct metadata **metadata);

#endif
