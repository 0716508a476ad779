/* The cluster's metadata: its members, its shards and who owns which slots. This is what the voters
 * agree on by consensus. Addresses and health are not part of it: those travel by gossip. */
#ifndef EIR_CLUSTER_CONSENSUS_METADATA_H
#define EIR_CLUSTER_CONSENSUS_METADATA_H

#include "cluster/consensus/shape.h"
#include "cluster/consensus/shared.h"
#include "cluster/consensus/value.h"

#define METADATA_FORMAT      1
#define METADATA_MEMBERS_MAX 16000
/* The longest cluster-member-name. This is the limit of a DNS label, such as the name of a pod. */
#define MEMBER_NAME_MAX 63
#define NO_SHARD        UINT16_MAX

enum group_phase {
    GROUP_PREPARING,
    GROUP_ON,
    GROUP_OFF,       /* consensus mode was on and has ended; this phase is final */
    GROUP_CANCELLED, /* the switch to consensus mode was cancelled; this phase is final */
    GROUP_PHASE_COUNT
};

/* A consensus group: one period that a cluster spends in consensus mode. */
struct metadata_group {
    uint64_t number; /* identifies this consensus group; higher than that of any earlier group */
    struct node_id founder;
    enum group_phase phase;
    bool is_self_formed; /* the cluster formed itself, so its members want consensus by default */
};

struct metadata_member {
    struct voter_identity identity;
    /* The index of the member's shard; NO_SHARD for a witness. A spare node is alone in an empty
     * shard. */
    uint16_t shard;
    bool is_witness;
    bool is_draining;               /* after CLUSTER DRAIN: the member gives up its data and vote */
    char name[MEMBER_NAME_MAX + 1]; /* cluster-member-name; empty: the member has none */
    bool is_succeeded; /* a new node has taken this member's name; the member awaits removal */
    /* The incarnation with which this member is in its shard's in-sync set; 0: it is not in the
     * set. */
    uint64_t in_sync_incarnation;
};

/* One period in which one process is the primary of a shard. */
struct tenure {
    struct node_id node;  /* the primary's node id; unset if this struct is empty */
    uint64_t incarnation; /* identifies the primary's process */
    uint64_t version;     /* the metadata version in which this process became the primary */
};

enum shard_state {
    SHARD_SERVING, /* the shard's primary may serve, and the voters grant it leases */
    SHARD_FENCING, /* the primary's tenure has ended, but its lease may still run */
    /* The former primary's lease has ended, and no node has asked to be promoted. */
    SHARD_VACANT,
    SHARD_STATE_COUNT
};

/* A position in a shard's history of writes, which tells how new a copy of its data is. All zero is
 * below every position. */
struct shard_position {
    uint64_t epoch, offset;
};

struct metadata_shard {
    struct node_id id;
    /* The version of the metadata that last changed this shard, its slots or its members. */
    uint64_t revision;
    uint64_t config_epoch;
    enum shard_state state;
    /* The shard's last tenure that has started; always set. The node of that tenure is a member of
     * the cluster, unless the shard is vacant (has no primary). */
    struct tenure primary;
    /* In SHARD_FENCING, the next primary's tenure, or none. It starts when most voters have
     * confirmed that the old primary's lease has ended. The successor has never served, so another
     * can replace it without a second such confirmation. */
    struct tenure successor;
    /* The lowest replication position at which a node has all keys that were migrated to this
     * shard. No automatic failover promotes a node whose data are older. */
    struct shard_position minimum;
    enum shard_mark mark;
    /* A shard has an in-sync set from when the set is first filled until cluster-sync-copies
     * becomes 0 (in_sync_set.h). */
    bool has_in_sync_set;
};

struct metadata {
    struct metadata_group group;
    struct node_id leader; /* the leader that proposed this version of the metadata */
    uint64_t highest_epoch;
    uint64_t members_revision;       /* the metadata version that last added or removed a member */
    struct metadata_member *members; /* owned; the cluster's members, sorted by node id */
    size_t member_count;
    struct metadata_shard *shards; /* owned; the shards, each with at least one member */
    size_t shard_count;
    uint16_t owners[SLOT_COUNT]; /* the index of each slot's shard, or NO_SHARD */
    struct metadata_shape shape;
    struct metadata_shared shared;
};

/* Creates metadata without members, and with all slots unassigned. */
struct metadata *metadata_create(const struct metadata_group *group);
struct metadata *metadata_clone(const struct metadata *metadata);
void metadata_destroy(struct metadata *metadata);

/* These lookups return NULL for an unknown id. The result is borrowed until members or shards are
 * added or removed. */
struct metadata_member *metadata_find_member(const struct metadata *metadata,
                                             const struct node_id *node);
struct metadata_shard *metadata_find_shard(const struct metadata *metadata,
                                           const struct node_id *id);
/* Adds a member that is in no shard yet. There must be room, and no member with that node id. */
struct metadata_member *metadata_add_member(struct metadata *metadata,
                                            const struct voter_identity *identity);
void metadata_remove_member(struct metadata *metadata, struct metadata_member *member);
/* Moves `member` into a new shard without slots, as its primary. */
struct metadata_shard *metadata_add_shard(struct metadata *metadata, const struct node_id *id,
                                          struct metadata_member *member,
                                          const struct tenure *tenure);
/* The shard of a member; NULL for a witness, and for a node that is no member. */
struct metadata_shard *metadata_shard_of(const struct metadata *metadata,
                                         const struct node_id *node);
bool metadata_shard_has_slots(const struct metadata *metadata, const struct metadata_shard *shard);
/* Removes the shard and unassigns its slots, if it has no member left. */
void metadata_remove_shard_if_empty(struct metadata *metadata, uint16_t index);

static inline bool group_has_ended(const struct metadata_group *group)
{
    return group->phase == GROUP_OFF || group->phase == GROUP_CANCELLED;
}

/* member_name.c: encodes and decodes the names of members. An encoded name is never empty. */
void put_member_name(struct buffer *into, const char *name);
void take_member_name(struct cursor *cursor, char name[MEMBER_NAME_MAX + 1]);
void put_names(struct buffer *into, const struct metadata *metadata);
void take_names(struct cursor *cursor, struct metadata *metadata);

/* metadata_codec.c: encodes and decodes the metadata. */
void metadata_write(const struct metadata *metadata, struct buffer *into);
/* Returns ERR_UNSUPPORTED if the metadata have a later format. */
NODISCARD enum err metadata_read(struct bytes bytes, struct metadata **metadata);

#endif
