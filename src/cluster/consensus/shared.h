/* The shared settings in the metadata: the users, function libraries and options that cluster-share
 * names (docs/shared-settings.md).
 *
 * A change names the revision that it was computed from, and applies only to that. Whoever loses to
 * another change computes its own again. */
#ifndef EIR_CLUSTER_CONSENSUS_SHARED_H
#define EIR_CLUSTER_CONSENSUS_SHARED_H

#include "base/units.h"
#include "cluster/consensus/pair.h"
#include "cluster/consensus/shared_items.h"

/* The size limit for shared options, users and libraries together. Every commit, even that of a
 * failover, writes them to each node's disk. */
#define SHARED_BYTES_MAX (512 * KIB)
/* The size limit for one change of the shared settings. It is enough to remove all settings, and to
 * add as many bytes of new ones. */
#define SHARED_CHANGE_MAX (2 * SHARED_BYTES_MAX + 64 * KIB)
#define SHARED_HISTORY    64

/* Names of settings. The first four options are always shared; cluster-share names the others. */
#define SHARED_LIST         "cluster-share"
#define SHARED_ACCEPT_LOSS  "cluster-accept-loss"
#define SHARED_SYNC_COPIES  "cluster-sync-copies"
#define SHARED_SYNC_DEFAULT "cluster-sync-default"
#define SHARED_USERS        "users"
#define SHARED_FUNCTIONS    "functions"
/* The option cluster-voter-preference is always kept in the shared metadata, from the founding of a
 * consensus group on. Eir 0.3 did not store it, and prefers replicas as voters. */
#define SHARED_VOTER_PREFERENCE "cluster-voter-preference"
/* The cluster's replication source is kept like an option that is always shared, but no
 * configuration file has it: see node/repl/source.h. */
#define SHARED_SOURCE "cluster-source"

/* Describes an option that decides which failures the cluster survives or which data it may lose.
 * All nodes always share one value of such an option, even if neither TLS nor a required secret
 * protects the bus. The first value comes from the node that starts consensus mode. It changes by a
 * command, or when the configuration files of most members change. */
struct shared_guarantee {
    const char *name;
    const char *preset; /* the option's value if a configuration file does not set it */
    const char *absent; /* the value to assume while the metadata lack this shared option */
    /* Whether this shared option is left out of the metadata while its value equals `absent`. That
     * is how stored metadata, and other members, say that value. */
    bool omits_absent;
    /* Whether this shared option ignores changes to the members' configuration files. Its value is
     * stored when consensus mode starts, and after that only a command changes it. */
    bool ignores_files;
};
extern const struct shared_guarantee shared_guarantees[];
extern const size_t shared_guarantee_count;
/* Finds an always-shared option by its name. Returns NULL for any other name. */
const struct shared_guarantee *shared_guarantee_find(struct bytes name);

struct metadata_shared {
    uint64_t revision; /* counts the changes of the shared settings */
    /* The ids of the latest changes of the shared settings; the change from revision r is at r %
     * SHARED_HISTORY. A node may learn of several commits at once. It looks here for its own
     * change, so as not to repeat a change that is already committed. */
    uint64_t change_ids[SHARED_HISTORY];
    struct shared_items items;
};

enum shared_outcome {
    SHARED_OPEN,
    SHARED_APPLIED,
    SHARED_OVERTAKEN, /* this change of shared settings can never apply: another came first */
    SHARED_UNKNOWN,   /* too many changes have followed to tell whether this one was applied */
};

struct metadata;

/* Returns the value of cluster-share: the names of the shared settings, separated by single
 * spaces. */
struct bytes shared_list(const struct shared_items *items);
bool shared_list_has(struct bytes list, struct bytes name);
bool metadata_accepts_loss(const struct metadata *metadata);

bool shared_items_fit(const struct shared_items *items);
/* Applies an encoded change to the shared settings. Returns false and changes nothing if the change
 * is malformed, or if the result would be too large. */
bool shared_apply(struct metadata_shared *shared, struct bytes change, uint64_t change_id);
void shared_advance(struct metadata_shared *shared, uint64_t change_id);
enum shared_outcome shared_outcome(const struct metadata_shared *shared, uint64_t revision,
                                   uint64_t change_id);

/* These encode and decode the metadata's section for shared settings. The section is omitted if no
 * setting was ever shared, or reported from a member's configuration files. */
void put_shared(struct buffer *into, const struct metadata *metadata);
void take_shared(struct cursor *cursor, struct metadata *metadata);

#endif
