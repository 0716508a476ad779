/* What one node says about the members of its cluster: the text of CLUSTER NODES, read. */
#ifndef EIR_TOOLS_CLIENT_MEMBERS_H
#define EIR_TOOLS_CLIENT_MEMBERS_H

#include "tools/client/slots.h"

#define MEMBER_ID_SIZE  40
#define MEMBER_HOST_MAX 256
#define MEMBERS_MAX     16384 /* a primary has a slot at least; more lines are no cluster */

/* A slot on its way; the other end is a node's id. */
struct open_slot {
    uint16_t slot;
    bool is_importing; /* false: migrating */
    char other_id[MEMBER_ID_SIZE + 1];
};

struct member {
    char id[MEMBER_ID_SIZE + 1];
    char host[MEMBER_HOST_MAX]; /* empty: it does not know its own address yet */
    uint16_t port;
    uint16_t bus_port; /* 0: not told */
    bool is_myself;
    bool is_replica;
    bool is_reachable;                   /* it has an address and has been met */
    bool is_failed;                      /* the one who speaks has marked it FAIL */
    char primary_id[MEMBER_ID_SIZE + 1]; /* of a replica; empty otherwise */
    int64_t epoch;
    struct slot_set slots;
    struct open_slot *open; /* owned; only a node itself tells them */
    size_t open_count;
};

struct members {
    struct member *items; /* owned */
    size_t count;
};

/* False when the text is not of that form; nothing needs to be freed then. */
bool members_read(struct members *members, struct bytes text);
void members_fini(struct members *members);
void member_fini(struct member *member);
/* The one who speaks, or NULL. */
struct member *members_find_myself(const struct members *members);
/* The same for two views in which every slot has the same owner. */
void members_digest(const struct members *members, uint8_t digest[SHA1_SIZE]);

#endif
