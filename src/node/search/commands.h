/* What the files of the FT.* commands share.
 *
 *   rows_search    the rows
 *   access         finding an index for a client, and the client's rights to it
 *   change, list   the rows that change and list indexes
 *   define         what a change does to one node's catalog; deletion: the keys of DD
 *   spread         a change across shards; change_parts: a shard's side; report: its replies
 *   explain_key    why a key is or is not in an index
 *   fetch, flush   definitions at a new primary, and after a flush
 *
 * query.h has the files of the commands that read an index. */
#ifndef EIR_NODE_SEARCH_COMMANDS_H
#define EIR_NODE_SEARCH_COMMANDS_H

#include "engine/acl/selector.h"
#include "engine/call.h"
#include "search/run.h"

/* ---- access.c. A function that returns false has replied ---- */

/* What a query says after the name of a missing index, and what a change says without it. */
#define INDEX_NOT_FOUND ": no such index"
#define INDEX_UNKNOWN   "Unknown index name"

struct search_catalog *index_catalog(const struct call *call);
/* Finds an index of the session's database by name or alias; NULL if there is none. */
struct catalog_entry *index_find(const struct call *call, struct bytes name);
/* Whether the client has `access` to all keys that such an index may hold. */
bool index_permit(struct call *call, const struct search_definition *definition,
                  enum acl_access access);
/* Whether the client may run DEL on all keys that such an index may hold. */
bool index_permit_deletion(struct call *call, const struct search_definition *definition);
/* Whether the call's reply may name the index. This one never replies. */
bool index_may_be_named(const struct call *call, const struct catalog_entry *entry);
/* Replies with a shard's error for a query. */
void index_reply_error(struct call *call, struct bytes text);
/* Replies with the error of a change, this node's or a shard's, as the client's library needs it.
 */
void index_reply_change_error(struct call *call, struct bytes text);
/* Returns the one slot that has all keys of such an index, or -1 if they may be in any. */
int32_t index_owner_slot(const struct call *call, const struct search_definition *definition);
/* The slot that an index of this name has if it has one owner, or -1 if it cannot have one. */
int32_t index_name_slot(const struct call *call, struct bytes name);
/* Whether this node serves all keys of such an index; with NULL, of any in the session's database.
 * A transaction or script needs that, and the second function tells it so. */
bool index_has_all_keys(const struct call *call, const struct search_definition *definition);
bool index_is_here(struct call *call, const struct search_definition *definition);
/* Makes the call of the client's command that an internal one carries after `skip` arguments,
 * under its original name, and checks the user's right to it. The row yields with the outer call.
 */
bool index_inner_call(struct call *call, uint32_t skip, struct call *inner);
/* Whether the client gets the flat arrays of RESP2, even if it speaks RESP3. */
bool index_replies_flat(const struct call *call);

/* ---- The functions of the rows ---- */

void ft_search(struct call *call); /* also FT.TAGVALS, FT.EXPLAIN and FT.EXPLAINCLI */
void ft_hybrid(struct call *call);
void ft_profile(struct call *call);
void ft_info(struct call *call);
void ft_explain_key(struct call *call);
void ft_part(struct call *call);

/* ---- query_steps.c ---- */

/* The work of one slice. It has no limit if the call cannot yield. */
int64_t command_slice_work(const struct call *call);
/* Steps the run until it has an outcome, awaits a backfill, or has spent `work`. */
enum run_state query_step(const struct call *call, struct search_run *run, int64_t *work,
                          struct search_error *error);

#endif
