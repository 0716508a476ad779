/* When a changed configuration file changes a shared setting.
 *
 * The metadata override the files. A node without a disk does not know what its file said before,
 * so the metadata keep a note for each member: a digest of what its files say of each shared
 * setting. The note goes by the member's name, if it has one, so that a successor inherits it.
 *
 * A setting becomes due when a member's note changes to what most members' notes say, unless most
 * said that before. One of these members then requests its file's value as any other change. So
 * new members alone change nothing, however many they are, and neither does the repair of a stale
 * file, nor the second half of a rolling restart. */
#ifndef EIR_CLUSTER_CONSENSUS_SHARED_FILES_H
#define EIR_CLUSTER_CONSENSUS_SHARED_FILES_H

#include "cluster/consensus/metadata.h"

#define NOTE_BYTES_MAX (4 * KIB)

/* What a member's files say of one shared setting. The member's note is a sequence of such
 * entries. */
struct note_entry {
    struct bytes setting; /* up to 255 bytes */
    uint32_t digest;      /* shared_digest of the value */
    /* CONFIG REWRITE or ACL SAVE put the shared value into the file, so the entry is no request to
     * change the setting. */
    bool is_written;
};

uint32_t shared_digest(struct bytes value); /* 0 for an empty value */
void put_note_entry(struct buffer *into, const struct note_entry *entry);

/* Returns the note of what a node's files say. It is empty if the node has no note or is no
 * member. */
struct bytes shared_note_of(const struct metadata *metadata, const struct node_id *node);
/* Replaces the note of what a member's files say. False, and nothing has changed, if the note is
 * malformed or does not fit. */
bool shared_apply_note(struct metadata *metadata, const struct node_id *node, struct bytes note);

/* These two functions read an item of the kind SHARED_AGREED, whose name is that of a setting. */
bool shared_is_due(const struct shared_item *agreed);
uint32_t shared_agreed_digest(const struct shared_item *agreed);
/* Records in `change` that the setting no longer has to be updated from the members' files. */
void shared_change_settle(struct shared_items *change, struct bytes setting, uint32_t digest);

#endif
