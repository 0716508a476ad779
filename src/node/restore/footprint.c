/* Decides whether a backup fits into this node's memory.
 *
 * Every backup of a node with the same options must be accepted, even if that node's memory was
 * full. So only memory that depends on the backup counts. The replication backlog and the clients
 * do not, since they may have used less memory when the keys were written. */
#include "node/restore/footprint.h"

void footprint_add(struct footprint *footprint, uint64_t bytes, enum footprint_key kind)
{
    footprint->bytes += bytes;
    if (kind == FOOTPRINT_VOLATILE) footprint->volatile_bytes += bytes;
    if (kind == FOOTPRINT_PROTECTED) footprint->protected_bytes += bytes;
    footprint->largest_bytes = MAX(footprint->largest_bytes, bytes);
}

uint64_t footprint_kept_bytes(const struct footprint *footprint, enum footprint_eviction eviction)
{
    if (eviction == EVICTS_ANY_KEY) return footprint->protected_bytes;
    return footprint->bytes - (eviction == EVICTS_VOLATILE_KEYS ? footprint->volatile_bytes : 0);
}

uint64_t footprint_least_bytes(const struct footprint *footprint, const struct footprint_room *room)
{
    return room->base_bytes + footprint_kept_bytes(footprint, room->eviction);
}

bool footprint_fits(const struct footprint *footprint, const struct footprint_room *room)
{
    uint64_t limit = room->limit_bytes;
    if (limit == 0) return true;
    /* Let the restored data exceed maxmemory by one write: a server accepts a write while its
     * memory is below the limit, so its last write may have gone beyond it. That may have been the
     * largest key, or many small keys. The allowance is at most a quarter of the limit, as for an
     * import. */
    uint64_t last_write = MIN(MAX(footprint->largest_bytes, limit / 64), limit / 4);
    return footprint_least_bytes(footprint, room) <= MAX(limit + last_write, room->used_bytes);
}
