/* What the files of the FT.* commands share.
 *
 *   rows_search    the rows
 *   access         finding an index for a client, and the client's rights to it
 *   define         FT.CREATE, FT.ALTER, the aliases and FT._LIST
 *   drop           FT.DROPINDEX and FT.DROP
 *   query          FT.SEARCH and FT.INFO, from their arrival to their reply
 *   reply_rows, reply_info    those two replies */
#ifndef EIR_NODE_SEARCH_COMMANDS_H
#define EIR_NODE_SEARCH_COMMANDS_H

#include "engine/acl/selector.h"
#include "engine/call.h"
#include "search/run.h"

/* ---- access.c. A function that returns false has replied ---- */

struct search_catalog *index_catalog(const struct call *call);
/* Finds an index of the session's database by name or alias; NULL if there is none. */
struct catalog_entry *index_find(const struct call *call, struct bytes name);
/* Whether the client has `access` to all keys that such an index may hold. */
bool index_permit(struct call *call, const struct search_definition *definition,
                  enum acl_access access);
/* Whether the cluster's shape allows a query, or else a change of definitions. */
bool index_is_served(struct call *call, bool defines);
/* Returns the one slot that has all keys of such an index, or -1 if they may be in any. */
int32_t index_owner_slot(const struct call *call, const struct search_definition *definition);
bool index_has_hash_tag(struct bytes name);
/* Whether this node has all those keys. A transaction or script needs that; the second replies. */
bool index_has_all_keys(const struct call *call, const struct search_definition *definition);
bool index_is_here(struct call *call, const struct search_definition *definition);
/* Whether the client gets the flat arrays of RESP2, even if it speaks RESP3. */
bool index_replies_flat(const struct call *call);

/* ---- The functions of the rows ---- */

void ft_create(struct call *call);
void ft_alter(struct call *call);
void ft_aliasadd(struct call *call);
void ft_aliasupdate(struct call *call);
void ft_aliasdel(struct call *call);
void ft_list(struct call *call);
void ft_dropindex(struct call *call);
void ft_drop(struct call *call);
void ft_search(struct call *call);
void ft_info(struct call *call);

/* ---- query.c ---- */

/* The work of one slice. It has no limit if the call cannot yield. */
int64_t command_slice_work(const struct call *call);
/* Steps the run until it has an outcome, awaits a backfill, or has spent `work`. */
enum run_state query_step(const struct call *call, struct search_run *run, int64_t *work,
                          struct search_error *error);

/* ---- Replies ---- */

/* The run must be done. `dialect` is the one that applies to its request. */
void reply_search_rows(struct call *call, const struct search_run *run, unsigned dialect);
void reply_index_info(struct call *call, const struct catalog_entry *entry);

#endif
