/* The members of a cluster as one node reports them, parsed from CLUSTER NODES. */
#ifndef EIR_TOOLS_CLIENT_MEMBERS_H
#define EIR_TOOLS_CLIENT_MEMBERS_H

#include "tools/client/slots.h"
#include "tools/common/route.h"

#define MEMBER_ID_SIZE  40
#define MEMBER_HOST_MAX ROUTE_HOST_MAX
/* The most lines that are accepted in a reply to CLUSTER NODES: enough for one primary per slot. */
#define MEMBERS_MAX 16384

/* A slot that is being migrated to, or imported from, the node `other_id`. */
struct open_slot {
    uint16_t slot;
    bool is_importing; /* true: importing the slot from `other_id`; false: migrating it there */
    char other_id[MEMBER_ID_SIZE + 1];
};

struct member {
    char id[MEMBER_ID_SIZE + 1];
    char host[MEMBER_HOST_MAX]; /* the node's host; empty if it does not know its own address yet */
    uint16_t port;
    uint16_t bus_port; /* the node's cluster bus port; 0 if CLUSTER NODES does not report it */
    char hostname[MEMBER_HOST_MAX]; /* empty: the node announces no hostname */
    /* The host at which other nodes reach this node, from CLUSTER ADDRESSES; empty: not known. */
    char inner_host[MEMBER_HOST_MAX];
    uint16_t inner_port;
    bool is_myself;
    bool is_replica;
    bool is_reachable; /* the node has an address and is not in handshake */
    bool is_failed;    /* marked FAIL by the answering node */
    bool is_heard;     /* the answering node is connected to this node, and does not suspect it */
    bool is_in_handshake;
    char primary_id[MEMBER_ID_SIZE + 1]; /* the id of a replica's primary; empty otherwise */
    int64_t epoch;
    struct slot_bitmap slots;
    /* Owned; the node's migrating and importing slots. CLUSTER NODES shows them only for the node
     * that answers. */
    struct open_slot *open;
    size_t open_count;
};

struct members {
    struct member *items; /* owned; an array of `count` cluster members */
    size_t count;
};

/* Parses a reply of CLUSTER NODES. Returns false if the text is malformed; nothing needs to be
 * freed then. */
bool members_read(struct members *members, struct bytes text);
void members_fini(struct members *members);
void member_fini(struct member *member);
/* Returns the member's addresses. Their host strings are borrowed from the member. */
struct node_addresses member_addresses(const struct member *member);
/* Returns the entry of the answering node, or NULL. */
struct member *members_find_myself(const struct members *members);
/* Digests slot ownership: equal for two lists in which every slot has the same owner. */
void members_digest(const struct members *members, uint8_t digest[SHA1_SIZE]);

#endif
