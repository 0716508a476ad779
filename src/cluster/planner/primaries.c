/* Spreading the primaries over the hosts, by one planned failover at a time.
 *
 * A shard can move its primary to the host of any of its replicas. The search looks for a chain of
 * such moves from one host to another that has at least two primaries less, and takes the last move
 * of a shortest chain. That either shortens the chain, or ends it and lowers the sum of the squares
 * of all counts. So the rule comes to rest without remembering anything, whoever leads. */
#include "cluster/planner/internal.h"

#include <stdlib.h>

struct host {
    size_t first, end; /* the index range of this host's cluster members in the array `sorted` */
    unsigned primaries;
    bool is_reached;
};

struct primary_search {
    struct census *census;
    const struct census_member **sorted; /* owned; the members of shards with slots, by host */
    struct host *hosts;                  /* owned; an array of the hosts that the members run on */
    struct host **host_of;               /* owned; each member's host, by member index */
    /* Owned; the hosts in the order in which the breadth-first search has reached them. */
    struct host **queue;
    size_t host_count, queue_first, queue_end;
    unsigned most; /* the highest number of primaries on one host */
};

static int compare_hosts(const void *a, const void *b)
{
    const struct census_member *left = *(const struct census_member *const *)a;
    const struct census_member *right = *(const struct census_member *const *)b;
    if (left->facts->host == right->facts->host) return member_compare(left, right);
    return left->facts->host < right->facts->host ? -1 : 1;
}

static void search_init(struct primary_search *search, struct census *census)
{
    size_t capacity = census->member_count + 1, count = 0;
    *search =
        (struct primary_search){ .census = census,
                                 .sorted = memory_alloc(capacity * sizeof(struct census_member *)),
                                 .hosts = memory_alloc_zero(capacity * sizeof(struct host)),
                                 .host_of = memory_alloc_zero(capacity * sizeof(struct host *)),
                                 .queue = memory_alloc(capacity * sizeof(struct host *)) };
    for (size_t i = 0; i < census->member_count; i++) {
        const struct census_member *member = &census->members[i];
        if (member->shard != NULL && member->shard->slots > 0) search->sorted[count++] = member;
    }
    qsort(search->sorted, count, sizeof(struct census_member *), compare_hosts);
    for (size_t i = 0; i < count; i++) {
        const struct census_member *member = search->sorted[i];
        if (i == 0 || member->facts->host != search->sorted[i - 1]->facts->host)
            search->hosts[search->host_count++].first = i;
        struct host *host = &search->hosts[search->host_count - 1];
        host->end = i + 1;
        host->primaries += member == member->shard->primary;
        search->host_of[member - census->members] = host;
        search->most = MAX(search->most, host->primaries);
    }
}

static void search_fini(struct primary_search *search)
{
    memory_free(search->queue);
    memory_free(search->host_of);
    memory_free(search->hosts);
    memory_free(search->sorted);
}

static void reach(struct primary_search *search, struct host *host)
{
    if (host->is_reached) return;
    ensure(search->queue_end < search->host_count);
    host->is_reached = true;
    search->queue[search->queue_end++] = host;
}

/* Looks at the replicas that could take over from the primaries on `host`, and adds their hosts to
 * the search queue. Returns the replica whose host has the fewest primaries, or NULL if each host
 * has more than `most`. */
static const struct census_member *visit(struct primary_search *search, const struct host *host,
                                         unsigned most)
{
    const struct census_member *best = NULL;
    unsigned limit = most + 1;
    for (size_t i = host->first; i < host->end; i++) {
        const struct census_shard *shard = search->sorted[i]->shard;
        if (search->sorted[i] != shard->primary) continue;
        MEMBERS_EACH(shard, replica)
        {
            if (!replica_may_take_over(replica) || replica->facts->has_disk_alarm) continue;
            if (!replica_fits(search->census, replica, shard)) continue;
            struct host *other = search->host_of[replica - search->census->members];
            reach(search, other);
            if (other->primaries >= limit) continue;
            best = replica;
            limit = other->primaries;
        }
    }
    return best;
}

/* Finds a replica whose promotion spreads the primaries more evenly over the hosts. A breadth-first
 * search goes from a host to the hosts of its primaries' replicas, looking for one with few
 * primaries. It starts at the fullest hosts, and is repeated from less full ones. Each repeat needs
 * an even emptier host, so the hosts already visited are skipped. */
static const struct census_member *find_successor(struct primary_search *search)
{
    unsigned gap = TEST_HOOK(search->census->input->primaries_swing) ? 1 : 2;
    for (unsigned level = search->most; level >= gap; level--) {
        for (size_t i = 0; i < search->host_count; i++)
            if (search->hosts[i].primaries == level) reach(search, &search->hosts[i]);
        while (search->queue_first < search->queue_end) {
            const struct host *host = search->queue[search->queue_first++];
            const struct census_member *replica = visit(search, host, level - gap);
            if (replica != NULL) return replica;
        }
    }
    return NULL;
}

/* Whether the cluster has its wanted numbers of shards and replicas, and the planner has no other
 * work than spreading the primaries over hosts. */
static bool is_healthy(const struct census *census)
{
    const struct plan *plan = census->plan;
    if (plan->step_count > 0 || plan->reason[0] != 0 || plan->degraded_shards > 0) return false;
    if (census->is_changing || census->has_marks || census->is_any_busy) return false;
    SHARDS_EACH(census, shard)
    {
        if (shard->slots > 0 && !(shard_is_settled(shard) && shard->has_loads)) return false;
    }
    return balance_find_obstacle(census) == NULL;
}

void primaries_spread(struct census *census)
{
    if (!census->shape->rebalances || !census->input->is_calm || !is_healthy(census)) return;
    struct primary_search search;
    search_init(&search, census);
    const struct census_member *replica = find_successor(&search);
    if (replica != NULL)
        step_add(census, STEP_FAILOVER, REASON_PRIMARIES, replica, replica->shard->primary);
    search_fini(&search);
}
