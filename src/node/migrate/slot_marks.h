/* The record of a primary's slots in its stream: `PING eir-slots:DIGEST` stands before the first
 * write under other slots. So whoever reads the stream learns of a move before its deletions. */
#ifndef EIR_NODE_MIGRATE_SLOT_MARKS_H
#define EIR_NODE_MIGRATE_SLOT_MARKS_H

#include "cluster/codec/types.h"
#include "repl/backlog.h"

struct node;

enum slot_marks_reader { MARKS_FOR_STANDBY = 1, MARKS_FOR_READS = 2 };

struct slot_marks {
    unsigned readers; /* bits of that enum; without any, no record is written */
    struct slot_set slots;
    uint64_t digest;            /* of those; 0: not computed yet */
    uint64_t written;           /* the digest that this node has last written to the stream */
    char history[REPL_ID_SIZE]; /* the replication id of that stream */
};

void slot_marks_switch(struct node *node, enum slot_marks_reader reader, bool is_on);
/* Writes the record if it is due. That happens by itself before each write. */
void slot_marks_write(struct node *node);

/* The digest of the slots that this node owns. The second returns PAIR_SLOTS_MOVING while one is
 * open or being imported. */
uint64_t slots_digest(const struct node *node);
uint64_t slots_digest_at_rest(const struct node *node);

#endif
