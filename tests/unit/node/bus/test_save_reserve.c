/* Tests saves on a full disk: they go on, and a power cut never tears the file. */
#include "lib/memory_disk.h"
#include "lib/unit.h"
#include "node/bus/save_reserve.h"

#define NAME "saved"

static struct memory_disk *disk;
static struct save_reserve reserve;
static char space[200 * KIB];

/* A content is one letter, repeated. Its size follows from the letter, so a torn one shows. */
static size_t size_of(char letter)
{
    return letter >= 'a' ? 6000 : 12000;
}

static enum err save_sized(char letter, size_t size)
{
    memset(space, letter, size);
    return save_reserve_replace(&reserve, disk_replace, memory_disk_disk(disk), NAME,
                                bytes_of(space, size));
}

static enum err save(char letter)
{
    return save_sized(letter, size_of(letter));
}

static char letter_after_power_cut(uint64_t seed)
{
    struct memory_disk *copy = memory_disk_snapshot(disk);
    struct prng prng;
    prng_init(&prng, seed);
    memory_disk_crash(copy, &prng);
    struct bytes content = memory_disk_content(copy, NAME);
    ck_assert_uint_gt(content.size, 0);
    char letter = content.data[0];
    ck_assert_uint_eq(content.size, size_of(letter));
    ck_assert(memcmp(content.data, content.data + 1, content.size - 1) == 0);
    memory_disk_destroy(copy);
    return letter;
}

static void set_up(void)
{
    disk = memory_disk_create();
    ck_assert_int_eq(save('a'), ERR_NONE);
    memory_disk_set_capacity(disk, 1);
}

static void tear_down(void)
{
    save_reserve_fini(&reserve);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

TEST(saves_of_both_sizes_go_on_although_freed_space_is_lost)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (unsigned i = 0; i < 300; i++) {
        char letter = (char)((prng_chance(&prng, 1, 2) ? 'a' : 'A') + i % 26);
        ck_assert_int_eq(save(letter), ERR_NONE);
        ck_assert_int_eq(letter_after_power_cut(i), letter);
    }
}

TEST(a_process_that_starts_on_a_full_disk_has_the_reserve_of_the_last)
{
    save_reserve_fini(&reserve);
    memory_disk_process_end(disk);
    save_reserve_fill(&reserve, memory_disk_disk(disk), NAME, 0);
    ck_assert_int_eq(save('B'), ERR_NONE);
}

TEST(the_reserve_is_whole_again_after_a_save_with_room)
{
    for (size_t size = 20000; size < 24000; size += 1000)
        ck_assert_int_eq(save_sized('x', size), ERR_NONE);
    memory_disk_set_capacity(disk, 0);
    ck_assert_int_eq(save('b'), ERR_NONE);
    memory_disk_set_capacity(disk, 1);
    ck_assert_int_eq(save_sized('x', 100 * KIB), ERR_NONE);
}

TEST(space_is_freed_for_a_content_that_fits_into_no_piece)
{
    memory_disk_set_capacity(disk, 512 * KIB);
    ck_assert_int_eq(save_sized('x', sizeof(space)), ERR_NONE);
    ck_assert_uint_eq(memory_disk_content(disk, NAME).size, sizeof(space));
}

static void expect_whole_file(enum memory_disk_operation operation)
{
    (void)operation;
    for (uint64_t seed = 0; seed < 16; seed++) (void)letter_after_power_cut(seed);
}

/* The sync that fails is, in turn, each of the three of a save. The last leaves an exchange that
 * a power cut can undo, and the next save picks the very file that was replaced. */
TEST_LOOP(no_power_cut_tears_the_file_even_after_a_failed_sync, 1, 4)
{
    ck_assert_int_eq(save('b'), ERR_NONE);
    memory_disk_watch(disk, expect_whole_file);
    memory_disk_fail(disk, MEMORY_DISK_SYNC, (uint64_t)_i, ERR_IO);
    ck_assert_int_eq(save('c'), ERR_IO);
    ck_assert_int_eq(save('d'), ERR_NONE);
    ck_assert_int_eq(save('E'), ERR_NONE);
    ck_assert_int_eq(letter_after_power_cut(1), 'E');
}
