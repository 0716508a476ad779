/* Finding an index for a client, and what that client may do with it. */
#include "config/config.h"
#include "engine/acl/acl.h"
#include "node/core/state.h"
#include "node/search/commands.h"
#include "node/search/shards.h"

struct search_catalog *index_catalog(const struct call *call)
{
    return node_of(call)->catalog;
}

struct catalog_entry *index_find(const struct call *call, struct bytes name)
{
    return catalog_find(index_catalog(call), (uint32_t)call->session->db, name);
}

/* Rights to only some of the keys are not enough: a total, a distance or an error would tell of the
 * others. */
bool index_permit(struct call *call, const struct search_definition *definition,
                  enum acl_access access)
{
    if (acl_call_covers_prefixes(call, definition->prefixes, definition->prefix_count, access))
        return true;
    acl_log_refusal(call, (struct acl_verdict){ ACL_DENIED_KEY, 1 });
    reply_error_format(call, "NOPERM No permissions to %s all keys with the prefixes of the index",
                       access == ACL_READS ? "read" : "write");
    return false;
}

bool index_is_served(struct call *call, bool defines)
{
    const char *refusal = indexes_refusal(node_of(call), defines);
    if (refusal != NULL) reply_error(call, refusal);
    return refusal == NULL;
}

/* GLIDE fails on RediSearch's maps, and other libraries fail on valkey-search's arrays. */
bool index_replies_flat(const struct call *call)
{
    if (call->writer->protocol == 2) return true;
    int choice = node_of(call)->config->search.resp3_replies;
    if (choice != CONFIG_SEARCH_BY_CLIENT) return choice == CONFIG_SEARCH_ARRAYS;
    return call->session->is_glide;
}
