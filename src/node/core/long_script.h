/* The node's state while a script runs for more than one slice (engine/coroutine.h), and the
 * functions that end such a script. docs/internals/design.md gives the reasons. */
#ifndef EIR_NODE_CORE_LONG_SCRIPT_H
#define EIR_NODE_CORE_LONG_SCRIPT_H

#include "cluster/codec/types.h"

struct node;

#define SCRIPT_DESCRIPTION_SIZE 400

struct long_script {
    uint64_t logged_slow; /* the number of the last long script that was logged as slow */
    uint64_t logged_stop; /* the number of the last script logged as delaying a shutdown */
    /* Owned; the slots that this shard lost while a script ran, whose keys are still to be deleted.
     * NULL if there are none. */
    struct slot_set *lost_slots;

    /* These fields are set while a script's KILL FORCE waits for a replica to take over. */
    bool hands_over;
    time_ms hand_over_by_ms;
    /* A description of the script, kept because the reply to KILL FORCE may be sent after the
     * script has ended. */
    char description[SCRIPT_DESCRIPTION_SIZE];
};

/* ---- for other parts, whose work a suspended script may interrupt ---- */

bool long_script_is_suspended(const struct node *node);
/* Describes the script: "2 writes of script DIGEST, client id=7 addr=... name=... user=...". */
void long_script_describe(const struct node *node, char description[SCRIPT_DESCRIPTION_SIZE]);
/* The error that the script's caller gets after KILL FORCE. */
const char *long_script_forced_text(const struct node *node);
/* Ends the suspended script, if there is one, because the node's role changes. No client sees its
 * writes, and the full sync that the node will request discards them. */
void long_script_undo(struct node *node, const char *error);
/* Ends a suspended script, because the keyspace is about to be replaced or emptied. */
void long_script_forget(struct node *node);
/* Drops the keys of these slots later, when no script has left the keyspace half changed. */
void long_script_drop_later(struct node *node, const struct slot_set *slots);
void long_script_fini(struct node *node);

#endif
