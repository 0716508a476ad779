/* Finds the definitions of search indexes in the auxiliary records of valkey-search and RediSearch.
 *
 * It only looks at the items of a record while the snapshot's reader steps over them. So a record
 * that makes no sense costs its indexes, and never the keys. */
#ifndef EIR_PERSIST_RDB_SEARCH_H
#define EIR_PERSIST_RDB_SEARCH_H

#include "persist/rdb_module.h"

enum rdb_search_state {
    SEARCH_IGNORES, /* the record is of another module, or its rest is of no use */
    SEARCH_KEEPS_ITEMS,
    SEARCH_AT_VERSION,
    SEARCH_AT_COUNT,
    SEARCH_AT_SECTION,
    SEARCH_AT_SUPPLEMENT,
    SEARCH_IN_SUPPLEMENT,
};

/* All zero ignores every item. */
struct rdb_search {
    enum rdb_search_state state;
    unsigned encoding;
    uint64_t supplements_left; /* of valkey-search's present section */
    struct buffer items;       /* of RediSearch, as the file has them */
    uint64_t items_size;       /* of all such items, packed and unpacked */
    struct buffer room;
    struct buffer found; /* a list of records (index_format/record.h), which the caller empties */
};

/* Begins the auxiliary record of the module with this id. False: it has no definitions. */
bool rdb_search_begin(struct rdb_search *search, uint64_t module_id);
/* Looks at the item at the cursor, which stays where it is. After RDB_OK the input has the item's
 * tag and its number or the head of its string, and the item must not be shown again. */
enum rdb_token rdb_search_look(struct rdb_search *search, struct rdb_cursor *cursor);
void rdb_search_fini(struct rdb_search *search);

/* rdb_redisearch.c: appends a record to the list for each index that these items define. */
void rdb_redisearch_translate(struct bytes items, unsigned encoding, struct buffer *list);

#endif
