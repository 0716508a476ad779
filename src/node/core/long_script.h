/* A node while a script takes more than one slice (engine/slices.h): what waits for it, and what
 * ends it. docs/internals/design.md says why. */
#ifndef EIR_NODE_CORE_LONG_SCRIPT_H
#define EIR_NODE_CORE_LONG_SCRIPT_H

#include "cluster/codec/types.h"

struct node;

#define SCRIPT_STORY_SIZE 400
/* Clients know by its first word that they may ask again. */
#define SCRIPT_ROLE_TEXT "TRYAGAIN Script ended: this node changes its role."

struct long_script {
    uint64_t told_slow;          /* the log speaks once of each request: its long_count */
    uint64_t told_stop;          /* the same of a stop that waits for it */
    struct slot_set *lost_slots; /* owned; their keys are still to be dropped; NULL: none */

    /* KILL FORCE, while a replica is asked to take over. */
    bool hands_over;
    time_ms hand_over_by_ms;
    char story[SCRIPT_STORY_SIZE]; /* the script may be gone when the answer is due */
};

/* long_script.c: for those who meet a script in the middle of their own work. */

bool long_script_is_suspended(const struct node *node);
/* "2 writes of script DIGEST, client id=7 addr=... name=... user=...". */
void long_script_describe(const struct node *node, char story[SCRIPT_STORY_SIZE]);
/* The error of its client after KILL FORCE. */
const char *long_script_forced_text(const struct node *node);
/* Ends a script that is midway, if there is one, since the node's role changes. What it wrote is
 * shown to nobody, and goes with the full sync that the node will ask for. */
void long_script_undo(struct node *node, const char *error);
/* The keyspace is about to be replaced or emptied. */
void long_script_forget(struct node *node);
/* Keys of these slots are dropped when the data are whole again. */
void long_script_drop_later(struct node *node, const struct slot_set *slots);
void long_script_fini(struct node *node);

#endif
