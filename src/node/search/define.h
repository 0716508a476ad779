/* The commands that change an index, as they act on one node's catalog. */
#ifndef EIR_NODE_SEARCH_DEFINE_H
#define EIR_NODE_SEARCH_DEFINE_H

#include "engine/call.h"
#include "search/catalog.h"

enum change_outcome {
    CHANGE_MADE,
    CHANGE_NEEDLESS, /* the index is already as the command would make it, which is an error */
    CHANGE_REFUSED,
    CHANGE_ANSWERED, /* the client lacks a right, and the call has that error */
};

struct index_change {
    const struct change_verb *verb;
    struct bytes name;         /* of the index, and never an alias */
    bool is_for_shards;        /* other shards will get the outcome */
    struct search_error error; /* why the change is needless or refused */
};

struct change_verb {
    const char *name; /* of the command's row */
    uint32_t name_at; /* the argument that names the index */
    bool takes_alias; /* that argument may be an alias */
    bool removes;     /* it needs no memory, and no support by replicas */
    bool gives_alias; /* the first argument */
    /* Of a command that drops: whether it deletes the keys, unless `keyword` follows the name. */
    bool deletes_keys;
    const char *keyword;
    enum change_outcome (*make)(struct call *call, struct index_change *change);
};

/* NULL: no command of that name changes an index. */
const struct change_verb *change_verb_find(struct bytes name);
/* Whether the client's command, which has this verb, deletes the keys of its index. */
bool change_deletes_keys(const struct call *call, const struct change_verb *verb);
/* Reads the call's FT.CREATE. NULL: it is wrong, or some node might be unable to have the index. */
struct search_definition *index_definition_create(const struct call *call,
                                                  struct search_error *error);
/* Finds an index of the session's database, but not by an alias. NULL: there is none. */
struct catalog_entry *index_find_named(const struct call *call, struct bytes name);

#endif
