/* Tests the search for duplicate keys in snapshots, also with more keys than fit into the memory
 * that the search may use. */
#include "tools/common/duplicates.h"

#include "lib/unit.h"

TEST(a_key_is_the_same_only_in_the_same_database)
{
    struct duplicates *duplicates = duplicates_create(0);
    struct duplicates_found found;
    duplicates_add(duplicates, 7, 0, BYTES("key"));
    duplicates_add(duplicates, 1, 1, BYTES("key"));
    duplicates_add(duplicates, 1, 0, BYTES("other"));
    ck_assert_int_eq(duplicates_find(duplicates, &found), ERR_NONE);
    ck_assert_uint_eq(found.count, 0);

    duplicates_add(duplicates, 2, 0, BYTES("key"));
    ck_assert_int_eq(duplicates_find(duplicates, &found), ERR_NONE);
    ck_assert_uint_eq(found.count, 1);
    ck_assert(found.parts[0] == 2 && found.parts[1] == 7);
    ck_assert(duplicates_is_key(duplicates, &found, 0, BYTES("key")));
    ck_assert(!duplicates_is_key(duplicates, &found, 1, BYTES("key")));
    duplicates_destroy(duplicates);
}

/* There are so many keys that each bucket of key fingerprints spills two blocks to the file, and
 * the small hash table needs several rounds to search it. */
TEST(all_copies_are_found_among_more_keys_than_the_memory_holds)
{
    struct duplicates *duplicates = duplicates_create(256);
    struct duplicates_found found;
    for (uint32_t key = 0; key < 600000; key++)
        duplicates_add(duplicates, 0, 0, bytes_of(&key, sizeof(key)));
    for (uint32_t key = 0; key < 600000; key += 100)
        duplicates_add(duplicates, 1, 0, bytes_of(&key, sizeof(key)));
    ck_assert_int_eq(duplicates_find(duplicates, &found), ERR_NONE);
    ck_assert_uint_eq(found.count, 6000);
    duplicates_destroy(duplicates);
}
