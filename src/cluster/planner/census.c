/* The census: what the planner's input says of each shard and member, gathered in linear time. */
#include "cluster/planner/internal.h"

#include <stdlib.h>

/* The planner's searches stop after this many comparisons of two members, which take about a fifth
 * of a millisecond. */
#define WORK_MAX 40000
/* The planner breaks ties by the number of spare nodes in a zone, for at most this many zones. */
#define ZONES_MAX 16

/* The planner's penalties for a member of a shard, highest first: it should be a spare; it shares a
 * zone with another member; it shares a host with one. Each penalty outweighs any sum of the next
 * lower one, in a shard of any size. */
#define COST_UNWANTED ((int64_t)1 << 40)
#define COST_ZONE     ((int64_t)1 << 20)
#define COST_HOST     1

/* --- members --- */

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static size_t count_digits(const char *text)
{
    size_t count = 0;
    while (is_digit(text[count])) count++;
    return count;
}

int member_compare(const struct census_member *a, const struct census_member *b)
{
    const char *left = a->entry->name, *right = b->entry->name;
    while (*left != 0 && *left == *right) left++, right++;
    /* Numbers in member names sort by value, so "node-9" precedes "node-10": after the common
     * prefix, more digits mean a larger number. */
    size_t left_digits = count_digits(left), right_digits = count_digits(right);
    if (left_digits != right_digits) return left_digits < right_digits ? -1 : 1;
    if (*left != *right) return (unsigned char)*left < (unsigned char)*right ? -1 : 1;
    return node_id_compare(&a->entry->identity.node, &b->entry->identity.node);
}

int64_t member_cost(struct census *census, const struct census_member *member,
                    const struct census_shard *shard, const struct census_member *without)
{
    int64_t cost = member->is_unwanted ? COST_UNWANTED : 0;
    MEMBERS_EACH(shard, other)
    {
        census->work_left--;
        if (other == member || other == without || !other->is_kept) continue;
        if (member->facts->zone != 0 && member->facts->zone == other->facts->zone)
            cost += COST_ZONE;
        if (member->facts->host == other->facts->host) cost += COST_HOST;
    }
    return cost;
}

static int compare_members(const void *a, const void *b)
{
    return member_compare(*(struct census_member *const *)a, *(struct census_member *const *)b);
}

/* If there are more members than the wanted shards and replicas need, those with the highest names
 * must become the spares, because a Kubernetes StatefulSet that shrinks removes those pods. */
static void find_unwanted(struct census *census, size_t wanted)
{
    struct census_member **named =
        memory_alloc((census->member_count + 1) * sizeof(struct census_member *));
    size_t count = 0;
    bool are_all_named = true;
    for (size_t i = 0; i < census->member_count; i++) {
        struct census_member *member = &census->members[i];
        if (member->shard == NULL || !member->is_kept) continue;
        are_all_named &= member->entry->name[0] != 0;
        named[count++] = member;
    }
    census->plan->missing_nodes = (unsigned)(wanted - MIN(wanted, count));
    if (are_all_named && count > wanted) {
        qsort(named, count, sizeof(struct census_member *), compare_members);
        for (size_t i = wanted; i < count; i++) named[i]->is_unwanted = true;
    }
    memory_free(named);
}

/* --- shards --- */

bool slot_is_pinned(const struct census *census, unsigned slot)
{
    return slot_set_has(&census->shape->pinned, slot) && !TEST_HOOK(census->input->ignores_pins);
}

/* What a node uses beside its slots counts against its capacity, and so does an error in their
 * estimates. So a shard's load is 1 exactly when its smallest member is full. */
uint64_t shard_capacity(const struct census_shard *shard)
{
    ensure(shard->has_loads && shard->primary != NULL);
    uint64_t limit = LOAD_BYTES_MAX, used = shard->primary->facts->load.used_bytes;
    MEMBERS_EACH(shard, member)
    {
        if (member_is_up(member)) limit = MIN(limit, member->facts->load.limit_bytes);
    }
    return MAX(limit + shard->bytes - MIN(limit + shard->bytes, used), limit / 100 + 1);
}

/* A tenth of each member's limit is kept free, for errors in the size estimates and for writes
 * while slots move. */
uint64_t shard_bytes_allowed(const struct census_shard *shard)
{
    ensure(shard->has_loads && shard->primary != NULL);
    uint64_t allowed = UINT64_MAX, used = shard->primary->facts->load.used_bytes;
    MEMBERS_EACH(shard, member)
    {
        if (!member_is_up(member)) continue;
        const struct member_load *load = &member->facts->load;
        uint64_t most = load->limit_bytes - load->limit_bytes / 10 + shard->bytes;
        allowed = MIN(allowed, most - MIN(most, MAX(used, load->used_bytes)));
    }
    return allowed;
}

uint64_t shard_room(const struct census_shard *shard)
{
    uint64_t allowed = shard_bytes_allowed(shard);
    return allowed - MIN(allowed, shard->bytes);
}

const struct census_member *shard_find_differing(const struct census_shard *shard,
                                                 const struct census_member *other)
{
    MEMBERS_EACH(shard, member)
    {
        if (member_is_up(member) && pinned_databases_differ(member, other)) return member;
    }
    return NULL;
}

static void count_slots(struct census *census)
{
    const uint16_t *owners = census->input->metadata->owners;
    for (unsigned first = 0, end; first < SLOT_COUNT; first = end) {
        uint64_t bytes = 0, largest_bytes = 0, cpu_us_per_s = 0;
        unsigned pinned = 0;
        for (end = first; end < SLOT_COUNT && owners[end] == owners[first]; end++) {
            bytes += census_slot_bytes(census, end);
            largest_bytes = MAX(largest_bytes, census_slot_bytes(census, end));
            cpu_us_per_s += census_slot_cpu(census, end);
            pinned += slot_set_has(&census->shape->pinned, end);
        }
        if (owners[first] == NO_SHARD) continue;
        struct census_shard *shard = &census->shards[owners[first]];
        shard->slots += end - first;
        if (census->active == NULL) shard->pinned += pinned;
        shard->bytes += bytes;
        shard->largest_bytes = MAX(shard->largest_bytes, largest_bytes);
        shard->cpu_us_per_s += cpu_us_per_s;
        if (census->reference == NULL) census->reference = shard->primary;
    }
}

static void count_member(struct census *census, struct census_member *member)
{
    struct census_shard *shard = member->shard;
    const struct planner_member *facts = member->facts;
    member->next = shard->members;
    shard->members = member;
    shard->kept += member->is_kept;
    /* If the shard has an in-sync set with room left, the planner counts a replica as having the
     * data only once it has joined that set. */
    bool is_outside = shard->entry->has_in_sync_set && member->entry->in_sync_incarnation == 0 &&
                      in_sync_set_count(census->input->metadata, shard->entry) < IN_SYNC_MAX;
    bool is_synced = facts->is_synced && !is_outside;
    bool has_data = member_is_up(member) && (member_is_primary(member) || is_synced);
    if (member->is_kept && !has_data) shard->awaited = member;
    if (!member_is_up(member)) return;
    if (member_is_primary(member) && shard->entry->state == SHARD_SERVING) shard->primary = member;
    shard->up++;
    shard->copies += has_data;
    shard->is_busy |= facts->is_busy;
    shard->has_keys |= facts->has_keys;
    shard->has_loads &= facts->has_load;
    census->is_any_busy |= facts->is_busy;
}

/* --- spares --- */

static void count_zones(struct census *census)
{
    struct {
        uint32_t zone;
        unsigned spares;
    } zones[ZONES_MAX] = { 0 };
    for (unsigned pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < census->spare_count; i++) {
            struct census_member *spare = census->spares[i];
            unsigned at = 0;
            while (at < ZONES_MAX && zones[at].spares > 0 && zones[at].zone != spare->facts->zone)
                at++;
            if (at == ZONES_MAX) continue;
            zones[at].zone = spare->facts->zone;
            zones[at].spares += pass == 0;
            spare->zone_spares = zones[at].spares;
        }
    }
}

/* Lists the spares: running members of shards without slots, which the planner may use elsewhere. A
 * shard that has keys is left out, because an operator's slot import has begun there, or was left
 * unfinished. */
static void find_spares(struct census *census)
{
    census->spares = memory_alloc((census->member_count + 1) * sizeof(struct census_member *));
    for (size_t i = 0; i < census->member_count; i++) {
        struct census_member *member = &census->members[i];
        const struct census_shard *shard = member->shard;
        if (shard == NULL || shard->slots > 0 || shard->entry->mark != MARK_NONE) continue;
        if (member->is_kept && member_is_up(member) && !shard->has_keys)
            census->spares[census->spare_count++] = member;
    }
    census->plan->spares = (unsigned)census->spare_count;
    count_zones(census);
}

void census_init(struct census *census, const struct planner_input *input, struct plan *plan)
{
    const struct metadata *metadata = input->metadata;
    unsigned copies = metadata_sync_copies(metadata);
    *census = (struct census){ .input = input,
                               .shape = &metadata->shape,
                               .plan = plan,
                               .member_count = metadata->member_count,
                               .shard_count = metadata->shard_count,
                               .size = MAX(plan->wanted.replicas + 1u, copies),
                               .work_left = WORK_MAX };
    census->active = shared_pair_slots_create(&metadata->shared.items);
    census->least = MAX(MIN(census->size, 2u), copies);
    census->members = memory_alloc_zero((census->member_count + 1) * sizeof(*census->members));
    census->shards = memory_alloc_zero((census->shard_count + 1) * sizeof(*census->shards));
    for (size_t i = 0; i < census->shard_count; i++) {
        census->shards[i].entry = &metadata->shards[i];
        census->shards[i].has_loads = true;
        census->shards[i].is_leaving = metadata->shards[i].mark == MARK_LEAVING;
        census->has_leaving |= census->shards[i].is_leaving;
        census->has_marks |= metadata->shards[i].mark != MARK_NONE;
    }
    for (size_t i = 0; i < census->member_count; i++) {
        struct census_member *member = &census->members[i];
        member->entry = &metadata->members[i];
        member->facts = &input->members[i];
        member->is_kept = member->facts->health != HEALTH_LOST && !member->entry->is_draining;
        if (member->entry->shard == NO_SHARD) continue;
        member->shard = &census->shards[member->entry->shard];
        count_member(census, member);
    }
    count_slots(census);
    find_unwanted(census, (size_t)plan->wanted.shards * census->size);
    find_spares(census);
}

void census_fini(struct census *census)
{
    memory_free(census->matches);
    memory_free(census->active);
    memory_free(census->spares);
    memory_free(census->shards);
    memory_free(census->members);
}
