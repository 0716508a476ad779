/* Tests emptying a slot as a reshard does: by repeatedly listing a few of its keys and deleting
 * them. */
#include "keyspace/internal.h"
#include "lib/unit.h"
#include <stdio.h>

#define KEYS 40000
#define STEP 10

struct listed {
    char names[STEP][16];
    size_t count;
};

static void list_key(void *context, const struct entry *entry)
{
    struct listed *listed = context;
    bytes_to_text(entry_key(entry), listed->names[listed->count++], sizeof(*listed->names));
}

static void count_cell(void *context, const struct table_cell *cell)
{
    ++*(size_t *)context;
}

/* Returns the longest run of empty buckets, which a listing of keys may have to cross before it
 * finds a key. */
static size_t longest_empty_run(const struct table *table)
{
    size_t longest = 0;
    for (size_t bucket = 0, run = 0; bucket < table_bucket_count(table); bucket++) {
        size_t count = 0;
        table_visit_bucket(table, bucket, count_cell, &count);
        run = count == 0 ? run + 1 : 0;
        longest = MAX(longest, run);
    }
    return longest;
}

TEST(a_slot_that_is_drained_has_no_long_run_of_empty_buckets)
{
    struct keyspace_options options = { .database_count = 1, .is_clustered = true };
    struct keyspace *keyspace = keyspace_create(&options);
    struct access access = { .wall_ms = 1 };
    struct key key;
    for (int i = 0; i < KEYS; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "{b}%d", i);
        key = keyspace_key(keyspace, 0, bytes_text(name));
        keyspace_put_string(keyspace, &access, &key, BYTES("v"),
                            &(struct put){ .expiry_ms = EXPIRY_NONE });
    }
    uint32_t slot = key.slot;
    for (int left = KEYS; left > 0; left -= STEP) {
        const struct table *table = database_table(keyspace_database(keyspace, 0), slot);
        /* The deletions must be spread over the hash table. If each listing of keys began at the
         * same bucket, a third of all buckets would form one empty stretch. */
        if (left % 2000 == 0) ck_assert_uint_lt(longest_empty_run(table), KEYS / 50);
        struct listed listed = { .count = 0 };
        ck_assert_uint_eq(keyspace_visit_slot(keyspace, 0, slot, STEP, list_key, &listed), STEP);
        for (size_t i = 0; i < STEP; i++) {
            key = keyspace_key(keyspace, 0, bytes_text(listed.names[i]));
            ck_assert(keyspace_delete(keyspace, &access, &key));
        }
    }
    ck_assert_uint_eq(keyspace_slot_count(keyspace, 0, slot), 0);
    keyspace_destroy(keyspace);
}
