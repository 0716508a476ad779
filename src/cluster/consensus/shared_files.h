/* Decides when an edit of the nodes' configuration files changes a cluster-wide setting.
 *
 * The metadata override the files, so edits must be detected. A node without a disk cannot remember
 * its old file, so the metadata keep a note for each member: a digest of each shared setting in its
 * files. Notes are kept by member name, if any, so a replacement inherits its note.
 *
 * A setting changes when a member's note changes to a value that most members now have, and most
 * did not have before. One of them then requests that value like any other change. So new members
 * alone change nothing, however many they are, and neither does the repair of a stale file, nor the
 * second half of a rolling restart. */
#ifndef EIR_CLUSTER_CONSENSUS_SHARED_FILES_H
#define EIR_CLUSTER_CONSENSUS_SHARED_FILES_H

#include "cluster/consensus/metadata.h"

#define NOTE_BYTES_MAX (4 * KIB)

/* What a member's configuration files say about one cluster-wide setting. The metadata keep a
 * sequence of these entries for each member, called its note. */
struct note_entry {
    struct bytes setting; /* the setting's name, up to 255 bytes */
    uint32_t digest;      /* a hash of the setting's value, made by shared_digest */
    /* Whether CONFIG REWRITE or ACL SAVE wrote the cluster-wide value into the member's
     * configuration file. If so, the file's value does not count as a request to change the
     * setting. */
    bool is_written;
};

/* Returns the checksum of a setting's value; 0 for an empty value. */
uint32_t shared_digest(struct bytes value);
void put_note_entry(struct buffer *into, const struct note_entry *entry);

/* Returns the metadata's record of what a node's own files say about the shared settings. It is
 * empty if the node has no such record or is not a member. */
struct bytes shared_note_of(const struct metadata *metadata, const struct node_id *node);
/* Replaces the metadata's record of the shared settings in a member's configuration files. Returns
 * false and changes nothing if `note` is malformed or does not fit. */
bool shared_apply_note(struct metadata *metadata, const struct node_id *node, struct bytes note);

/* These two functions read an item of the kind SHARED_AGREED, whose name is that of a setting. */
bool shared_is_due(const struct shared_item *agreed);
uint32_t shared_agreed_digest(const struct shared_item *agreed);
/* Records in `change` that a shared setting no longer has to be updated to the value in the
 * members' configuration files. */
void shared_change_settle(struct shared_items *change, struct bytes setting, uint32_t digest);

#endif
