/* Changes of the shared settings, and their section of the metadata.
 *
 *   | revision 8 | the ids of the last changes, oldest first, 8 each | items |
 */
#include "cluster/consensus/shared.h"

#include "cluster/consensus/metadata.h"

/* The size limit for all SHARED_AGREED items. It allows for the longest cluster-share list with the
 * longest names. */
#define AGREED_BYTES_MAX (16 * KIB)

const struct shared_guarantee shared_guarantees[] = {
    { .name = SHARED_ACCEPT_LOSS, .preset = "auto", .absent = "auto", .omits_absent = true },
    { .name = SHARED_SYNC_COPIES, .preset = "0", .absent = "0" },
    { .name = SHARED_SYNC_DEFAULT, .preset = "no", .absent = "no" },
    { .name = SHARED_VOTER_PREFERENCE,
      .preset = "primaries",
      .absent = "replicas",
      .ignores_files = true },
};
const size_t shared_guarantee_count = COUNT_OF(shared_guarantees);

const struct shared_guarantee *shared_guarantee_find(struct bytes name)
{
    for (size_t i = 0; i < shared_guarantee_count; i++)
        if (bytes_equal(name, bytes_text(shared_guarantees[i].name))) return &shared_guarantees[i];
    return NULL;
}

struct bytes shared_list(const struct shared_items *items)
{
    const struct shared_item *list = shared_items_find(items, SHARED_OPTION, BYTES(SHARED_LIST));
    return list != NULL ? list->value : BYTES("");
}

bool shared_list_has(struct bytes list, struct bytes name)
{
    for (struct bytes word; list.size > 0 && bytes_next_part(&list, ' ', &word);)
        if (bytes_equal(word, name)) return true;
    return false;
}

bool metadata_accepts_loss(const struct metadata *metadata)
{
    return shared_items_have(&metadata->shared.items, SHARED_OPTION, BYTES(SHARED_ACCEPT_LOSS),
                             BYTES("yes"));
}

/* --- changes --- */

bool shared_items_fit(const struct shared_items *items)
{
    size_t size = shared_items_size(items, SHARED_OPTION) + shared_items_size(items, SHARED_USER) +
                  shared_items_size(items, SHARED_LIBRARY);
    return size <= SHARED_BYTES_MAX && shared_items_size(items, SHARED_AGREED) <= AGREED_BYTES_MAX;
}

void shared_advance(struct metadata_shared *shared, uint64_t change_id)
{
    ensure(shared->revision + 1 < STAMP_NUMBER_MAX);
    shared->change_ids[shared->revision++ % SHARED_HISTORY] = change_id;
}

bool shared_apply(struct metadata_shared *shared, struct bytes change, uint64_t change_id)
{
    struct cursor cursor = { .left = change };
    struct shared_items parsed = { 0 };
    take_shared_items(&cursor, true, &parsed);
    struct shared_items result = shared_change_apply(&parsed, &shared->items);
    bool is_valid = !cursor_end(&cursor) && shared_items_first(&parsed, SHARED_NOTE) == NULL &&
                    shared_items_fit(&result) && shared->revision + 1 < STAMP_NUMBER_MAX;
    shared_items_fini(&parsed);
    shared_items_fini(is_valid ? &shared->items : &result);
    if (!is_valid) return false;
    shared->items = result;
    shared_advance(shared, change_id);
    return true;
}

enum shared_outcome shared_outcome(const struct metadata_shared *shared, uint64_t revision,
                                   uint64_t change_id)
{
    ensure(change_id != 0);
    if (shared->revision == revision) return SHARED_OPEN;
    if (shared->revision < revision || shared->revision - revision > SHARED_HISTORY)
        return SHARED_UNKNOWN;
    return shared->change_ids[revision % SHARED_HISTORY] == change_id ? SHARED_APPLIED
                                                                      : SHARED_OVERTAKEN;
}

/* --- encoding --- */

static uint64_t oldest_kept(const struct metadata_shared *shared)
{
    return shared->revision - MIN(shared->revision, SHARED_HISTORY);
}

void put_shared(struct buffer *into, const struct metadata *metadata)
{
    const struct metadata_shared *shared = &metadata->shared;
    if (shared->revision == 0 && shared->items.count == 0) return;
    put_number(into, shared->revision, 8);
    for (uint64_t revision = oldest_kept(shared); revision < shared->revision; revision++)
        put_number(into, shared->change_ids[revision % SHARED_HISTORY], 8);
    put_shared_items(into, &shared->items);
}

void take_shared(struct cursor *cursor, struct metadata *metadata)
{
    struct metadata_shared *shared = &metadata->shared;
    shared->revision = take_stamp_number(cursor);
    for (uint64_t revision = oldest_kept(shared); revision < shared->revision; revision++)
        shared->change_ids[revision % SHARED_HISTORY] = take_number(cursor, 8);
    take_shared_items(cursor, false, &shared->items);
    if (shared->revision == 0 && shared->items.count == 0) cursor->failed = true;
}
