/* Only for 0.6: finds out whether a node of that release could get a query or a definition. */
#include "node/search/upgrade.h"

#include "base/error_text.h"
#include "cluster/view.h"
#include "node/core/state.h"
#include "repl/primary.h"
#include "search/query/request.h"

bool members_are_upgraded(const struct node *node)
{
    return node->cluster == NULL || !cluster_has_older_member(node->cluster);
}

bool copies_are_upgraded(const struct node *node)
{
    return members_are_upgraded(node) && !primary_has_older_follower(node->primary);
}

void reply_needs_upgrade(struct call *call, const char *what)
{
    reply_error_format(call, "%s%s", error_search_needs_upgrade, what);
}

bool request_suits_older_shards(struct call *call, const struct search_request *request)
{
    if (request->new_in_0_7 != NULL) reply_needs_upgrade(call, request->new_in_0_7);
    return request->new_in_0_7 == NULL;
}
