/* The rows of the search commands.
 *
 * Only FT.EXPLAINKEY has a key: the name of an index is none to ACL, to transactions or to the
 * proxy. Cluster clients route by it all the same (CMD_NAMES_INDEX). */
#include "node/search/rows_search.h"

#include "node/search/change.h"
#include "node/search/commands.h"
#include "node/search/cursors.h"

#define OF_SEARCH .acl = ACL_SEARCH, .group = GROUP_MODULE, .since = "9.1.0"
#define READS     (CMD_READ | CMD_NAMES_INDEX)
#define DEFINES   (CMD_WRITE | CMD_DENY_OOM | CMD_NAMES_INDEX)
/* The keys that a drop deletes are in many slots, so they are propagated in no transaction. */
#define DROPS (CMD_WRITE | CMD_NAMES_INDEX | CMD_FINDS_KEYS)
/* Only other nodes can send these (gather_admit). No ACL rule applies to them, because the user's
 * rights are checked for the client's command that they carry. */
#define INTERNAL (CMD_NO_AUTH | CMD_NO_SCRIPT | CMD_NO_MULTI)

/* clang-format off */
static const struct command cursor_subcommands[] = {
    { .name = "read", .run = ft_cursor_read, .arity = -4, .flags = READS, OF_SEARCH,
      .args = "index cursor:integer [COUNT=count:integer]", .complexity = "O(N) for N rows.",
      .is_ours = true,
      .summary = "Returns the next rows of an aggregation." },
    { .name = "del", .run = ft_cursor_del, .arity = 4, .flags = READS, OF_SEARCH,
      .args = "index cursor:integer", .complexity = "O(1)",
      .is_ours = true,
      .summary = "Ends a cursor, and frees its rows." },
    { .name = "help", .run = ft_cursor_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      OF_SEARCH, .complexity = "O(1)",
      .is_ours = true,
      .summary = "Returns helpful text about the different subcommands." },
    { 0 },
};

const struct command node_search_rows[] = {
    { .name = "ft.create", .run = ft_change, .arity = -5, .flags = DEFINES, OF_SEARCH,
      .args = "index [ON=key-type(HASH|JSON)] [PREFIX=prefixes{count:integer prefix...}] "
              "[option...] SCHEMA=fields{field [AS=name] type(TEXT|TAG|NUMERIC|VECTOR) "
              "[field-option...]}...",
      .complexity = "O(1). The keys that exist are indexed in the background.",
      .is_ours = true, .more = "[The search reference](search.md#definitions) has the options.",
      .summary = "Creates a search index on hashes or JSON documents." },
    { .name = "ft.alter", .run = ft_change, .arity = -2, .flags = DEFINES, OF_SEARCH,
      .args = "index SCHEMA ADD=fields{field [AS=name] type(TEXT|TAG|NUMERIC|VECTOR) "
              "[field-option...]}...",
      .complexity = "O(1). The keys are indexed again in the background.",
      .is_ours = true,
      .summary = "Adds fields to a search index." },
    { .name = "ft.dropindex", .run = ft_change, .arity = -2, .flags = DROPS, OF_SEARCH,
      .args = "index [DD]", .complexity = "O(1); with DD, O(N) for N documents.",
      .is_ours = true,
      .summary = "Drops a search index, and with DD deletes its keys too." },
    { .name = "ft.drop", .run = ft_change, .arity = -2, .flags = DROPS, OF_SEARCH,
      .args = "index [KEEPDOCS]", .complexity = "O(N) for N documents; with KEEPDOCS, O(1).",
      .is_ours = true,
      .summary = "Drops a search index, and without KEEPDOCS deletes its keys too.",
      .doc_flags = DOC_DEPRECATED, .deprecated_since = "9.1.0", .replaced_by = "`FT.DROPINDEX`" },
    { .name = "ft.aliasadd", .run = ft_change, .arity = 3, .flags = DEFINES, OF_SEARCH,
      .args = "alias index", .complexity = "O(1)",
      .is_ours = true,
      .summary = "Gives a search index another name." },
    { .name = "ft.aliasupdate", .run = ft_change, .arity = 3, .flags = DEFINES, OF_SEARCH,
      .args = "alias index", .complexity = "O(1)",
      .is_ours = true,
      .summary = "Gives an alias to a search index, and takes it from the index that had it." },
    { .name = "ft.aliasdel", .run = ft_change, .arity = 2, .flags = CMD_WRITE | CMD_NAMES_INDEX,
      OF_SEARCH, .args = "alias", .complexity = "O(1)",
      .is_ours = true,
      .summary = "Removes an alias of a search index." },
    { .name = "ft.search", .run = ft_search, .arity = -3, .flags = READS, OF_SEARCH,
      .args = "index query [NOCONTENT] [RETURN=return{count:integer field...}] "
              "[SORTBY=sortby{field [order(ASC|DESC)]}] "
              "[LIMIT=limit{offset:integer count:integer}] "
              "[INKEYS=inkeys{count:integer name...}] [PARAMS=params{count:integer word...}] "
              "[DIALECT=dialect:integer] [TIMEOUT=milliseconds:integer] [option...]",
      .complexity = "O(N) for N documents that are evaluated.",
      .is_ours = true,
      .summary = "Returns the documents of a search index that match a query." },
    { .name = "ft.aggregate", .run = ft_search, .arity = -3, .flags = READS, OF_SEARCH,
      .args = "index query [step...] "
              "[WITHCURSOR=cursor{[COUNT=count:integer] [MAXIDLE=milliseconds:integer]}] "
              "[PARAMS=params{count:integer word...}] [DIALECT=dialect:integer] [option...]",
      .complexity = "O(N log N) for N documents that match.",
      .is_ours = true, .more = "[The reference of aggregations](aggregations.md) has the steps.",
      .summary = "Groups, computes and sorts the documents that match a query." },
    { .name = "ft.hybrid", .run = ft_hybrid, .arity = -7, .flags = READS, OF_SEARCH,
      .args = "index SEARCH=search{query [search-option...]} "
              "VSIM=vsim{field vector [vsim-option...]} "
              "[COMBINE=combine{method(RRF|LINEAR) count:integer [combine-option...]}] [step...] "
              "[PARAMS=params{count:integer word...}] [TIMEOUT=milliseconds:integer]",
      .complexity = "That of its two searches.", .is_ours = true,
      .more = "[The reference of hybrid queries](search-hybrid.md) has the options.",
      .summary = "Combines a search for keywords with one for a vector." },
    { .name = "ft.cursor", .arity = -2, OF_SEARCH, .complexity = "Depends on subcommand.",
      .is_ours = true, .subcommands = cursor_subcommands,
      .summary = "A container for the commands on the cursors of aggregations." },
    { .name = "ft.info", .run = ft_info, .arity = -2, .flags = READS, OF_SEARCH,
      .args = "index", .complexity = "O(N) for N fields.",
      .is_ours = true,
      .summary = "Returns the definition, size and state of a search index." },
    { .name = "ft.tagvals", .run = ft_search, .arity = 3, .flags = READS, OF_SEARCH,
      .args = "index field", .complexity = "O(N) for N tags.",
      .is_ours = true,
      .summary = "Returns the distinct tags of a field of a search index." },
    { .name = "ft.explain", .run = ft_search, .arity = -3, .flags = READS, OF_SEARCH,
      .args = "index query [option...]", .complexity = "O(N) for N clauses.",
      .is_ours = true,
      .summary = "Returns a text that shows how a query is read." },
    { .name = "ft.explaincli", .run = ft_search, .arity = -3, .flags = READS, OF_SEARCH,
      .args = "index query [option...]", .complexity = "O(N) for N clauses.",
      .is_ours = true,
      .summary = "Returns the lines of a text that shows how a query is read." },
    { .name = "ft.explainkey", .run = ft_explain_key, .arity = 3, .flags = CMD_READ, OF_SEARCH,
      .keys = KEY_AT(2), .args = "index key", .complexity = "O(N) for N bytes of indexed values.",
      .is_ours = true, .more = "[The search reference](search.md#ftexplainkey) has the answers.",
      .summary = "Returns why a key is or is not in a search index." },
    { .name = "ft.profile", .run = ft_profile, .arity = -5, .flags = READS, OF_SEARCH,
      .args = "index command(SEARCH|AGGREGATE) [LIMITED] QUERY=query [option...]",
      .complexity = "That of its query.", .is_ours = true,
      .summary = "Runs a query, and returns its result and where its time went." },
    { .name = "ft._part", .run = ft_part, .arity = -8, .flags = CMD_READ | INTERNAL, OF_SEARCH,
      .args = "scope dialect:integer timeout:integer flags:integer statistics command index "
              "[argument...]",
      .complexity = "That of its command.", .doc_flags = DOC_SYSTEM, .is_ours = true,
      .summary = "An internal command by which a shard gives its part of a query." },
    { .name = "ft._list", .run = ft_list, .arity = -1, .flags = CMD_READ, OF_SEARCH,
      .args = "[LOCAL]", .complexity = "O(N) for N indexes.",
      .is_ours = true,
      .summary = "Returns the names of the database's search indexes that the user may read." },
    { .name = "ft._aliaslist", .run = ft_list, .arity = -1, .flags = CMD_READ, OF_SEARCH,
      .args = "[LOCAL]", .complexity = "O(N) for N indexes and aliases.",
      .is_ours = true,
      .summary = "Returns each alias with its index, of the indexes that the user may read." },
    { .name = "ft._indexes", .run = ft_indexes_part, .arity = -2, .flags = CMD_READ | INTERNAL,
      OF_SEARCH, .args = "scope [argument...]", .complexity = "O(N) for N indexes.",
      .doc_flags = DOC_SYSTEM, .is_ours = true,
      .summary = "An internal command by which a shard tells the definitions of its indexes." },
    { .name = "ft._change", .run = ft_change_part, .arity = -8,
      .flags = CMD_WRITE | CMD_FINDS_KEYS | INTERNAL, OF_SEARCH,
      .args = "step index run-id record time command argument...",
      .complexity = "That of its command.", .doc_flags = DOC_SYSTEM, .is_ours = true,
      .summary = "An internal command by which a shard takes part in a change of an index." },
};
/* clang-format on */

const size_t node_search_row_count = COUNT_OF(node_search_rows);
