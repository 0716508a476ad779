/* Refuses search where another shard has keys, or is about to get some. The answer of one shard
 * would look like the whole answer. */
#include "node/search/shards.h"

#include "base/error_text.h"
#include "cluster/view.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"

/* While the first slot moves to a second shard, only one shard owns slots. But its keys may have
 * left one by one, or leave all at once before a query ends. */
static bool has_one_shard(const struct node *node)
{
    if (node->cluster == NULL) return true;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    return status.size <= 1 && !status.import_or_migration_open &&
           !slot_jobs_run(&node->migrations->jobs);
}

const char *indexes_refusal(const struct node *node, bool creates)
{
    if (has_one_shard(node)) return NULL;
    return creates ? error_search_create_shards : error_search_query_shards;
}
