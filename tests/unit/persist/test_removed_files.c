/* The bounds of the files removed-TIME.rdb and removed-TIME.aof. */
#include "persist/removed_files.h"

#include "lib/memory_disk.h"

#define DAY_MS ((time_ms)24 * 60 * 60 * 1000)

static struct memory_disk *disk;

static void set_up(void)
{
    disk = memory_disk_create();
    const char *names[] = { "removed-900.rdb", "removed-1000.rdb", "removed-950.aof",
                            "removed-1.rdb.kept", "removed-x.rdb" };
    for (size_t i = 0; i < COUNT_OF(names); i++)
        memory_disk_put(disk, names[i], BYTES("0123456789"));
}

static void tear_down(void)
{
    ck_assert(memory_disk_exists(disk, "removed-1.rdb.kept"));
    ck_assert(memory_disk_exists(disk, "removed-x.rdb"));
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

static void expect(struct removed_file file, enum err err, bool has_900, bool has_950)
{
    ck_assert_int_eq(removed_files_make_room(memory_disk_disk(disk), &file), err);
    ck_assert_int_eq(memory_disk_exists(disk, "removed-900.rdb"), has_900);
    ck_assert_int_eq(memory_disk_exists(disk, "removed-950.aof"), has_950);
    ck_assert(memory_disk_exists(disk, "removed-1000.rdb"));
}

TEST(a_third_snapshot_replaces_the_oldest_when_that_is_a_day_old)
{
    struct removed_file file = { .is_snapshot = true, .wall_ms = DAY_MS + 899 };
    expect(file, ERR_EXISTS, true, true);
    file.is_required = true;
    expect(file, ERR_NONE, true, true);
    file.wall_ms = 9 * DAY_MS;
    expect(file, ERR_NONE, false, true);
}

TEST(commands_are_bounded_by_their_bytes)
{
    struct removed_file file = { .wall_ms = 2000, .size = REMOVED_COMMANDS_BYTES_MAX - 10 };
    expect(file, ERR_NONE, true, true);
    file.size++;
    expect(file, ERR_EXISTS, true, true);
    file.wall_ms = 9 * DAY_MS;
    expect(file, ERR_NONE, true, false);
}

TEST(old_files_of_both_kinds_make_room_but_not_in_vain)
{
    memory_disk_set_capacity(disk, 100);
    struct removed_file file = { .is_required = true, .wall_ms = DAY_MS + 999, .free_min = 71 };
    expect(file, ERR_NO_SPACE, true, true);
    file.free_min = 70;
    expect(file, ERR_NONE, false, false);
}
