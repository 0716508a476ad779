/* Tests the spool, a byte stream that spills to a file for slow readers. Every reader must get
 * every byte, in whatever way the disk fails. */
#include "base/ensure.h"
#include "base/hash.h"
#include "base/memory.h"
#include "lib/memory_disk.h"
#include "lib/unit.h"
#include "persist/spool.h"

static uint64_t disk_used;

static struct spool_options options_on(struct memory_disk *disk)
{
    return (struct spool_options){ .disk = memory_disk_disk(disk),
                                   .name = "spill",
                                   .memory_usual = 1000,
                                   .disk_used = &disk_used,
                                   .disk_max = 5000,
                                   .memory_max = 1 * MIB };
}

static enum err write_more(struct spool *spool, size_t size)
{
    char bytes[300];
    for (size_t i = 0; i < size; i++) bytes[i] = (char)hash_integer(spool->end + i);
    return spool->sink.write(&spool->sink, bytes_of(bytes, size));
}

static void read_more(struct spool *spool, uint64_t *at, size_t size)
{
    struct buffer got = { 0 };
    ensure(spool_read(spool, *at, size, &got) == ERR_NONE);
    ensure((got.size == 0) == (*at == spool->end));
    for (size_t i = 0; i < got.size; i++) ensure(got.data[i] == (char)hash_integer(*at + i));
    *at += got.size;
    buffer_fini(&got);
}

TEST(readers_of_any_pace_get_all_bytes_though_the_disk_fails)
{
    uint64_t spilled = 0;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct memory_disk *disk = memory_disk_create();
        struct spool_options options = options_on(disk);
        if (seed % 3 == 0) options.memory_usual = 100; /* for several files at a time */
        struct spool spool;
        struct prng prng;
        uint64_t fast = 0, slow = 0;
        prng_init(&prng, seed);
        spool_init(&spool, &options);
        memory_disk_fail(disk, seed % 2 ? MEMORY_DISK_APPEND : MEMORY_DISK_OPEN, seed / 2 + 1,
                         ERR_IO);
        for (int step = 0; step < 500; step++) {
            ensure(write_more(&spool, prng_below(&prng, 300)) == ERR_NONE);
            read_more(&spool, &fast, 1 + prng_below(&prng, 400));
            if (prng_chance(&prng, 1, 8)) read_more(&spool, &slow, 1 + prng_below(&prng, 9000));
            spool_release(&spool, MIN(fast, slow));
        }
        while (slow < spool.end) read_more(&spool, &slow, 1000);
        ck_assert(!memory_disk_exists(disk, "spill"));
        spilled += spool.spilled;
        spool_fini(&spool);
        memory_disk_destroy(disk);
    }
    ck_assert_uint_gt(spilled, 0);
    ck_assert_uint_eq(disk_used, 0);
    ck_assert_uint_eq(memory_waiting(MEMORY_SNAPSHOTS), 0);
}

TEST(past_both_limits_writing_fails)
{
    struct memory_disk *disk = memory_disk_create();
    struct spool_options options = options_on(disk);
    struct spool spool;
    options.memory_max = 3000;
    spool_init(&spool, &options);
    for (int i = 0; i < 80; i++) ck_assert_int_eq(write_more(&spool, 100), ERR_NONE);
    ck_assert_uint_eq(spool.spilled, 5000);
    ck_assert_int_eq(write_more(&spool, 1), ERR_TOO_LARGE);
    spool_fini(&spool);
    memory_disk_destroy(disk);
}

TEST(a_reader_that_is_barely_faster_needs_little_more_room_than_its_lag)
{
    struct memory_disk *disk = memory_disk_create();
    struct spool_options options = options_on(disk);
    struct spool spool;
    options.memory_usual = 100;
    options.disk_max = 140000;
    spool_init(&spool, &options);
    for (int i = 0; i < 1000; i++) ck_assert_int_eq(write_more(&spool, 100), ERR_NONE);
    for (uint64_t at = 0, wanted = 0; at < spool.end;) {
        ck_assert_int_eq(write_more(&spool, 100), ERR_NONE);
        for (wanted += 105; at < MIN(wanted, spool.end);) read_more(&spool, &at, wanted - at);
        spool_release(&spool, at);
        ensure(!spool.refusal);
    }
    ck_assert_uint_gt(spool.spilled, 10 * options.disk_max);
    ck_assert_uint_eq(disk_used, 0);
    spool_fini(&spool);
    memory_disk_destroy(disk);
}

TEST(spools_share_their_limit)
{
    struct memory_disk *disk = memory_disk_create();
    struct spool_options options = options_on(disk);
    struct spool one, other;
    spool_init(&one, &options);
    spool_init(&other, &options);
    for (int i = 0; i < 35; i++) ck_assert_int_eq(write_more(&one, 100), ERR_NONE);
    for (int i = 0; i < 35; i++) ck_assert_int_eq(write_more(&other, 100), ERR_NONE);
    ck_assert_uint_eq(one.spilled, 3000);
    ck_assert_uint_eq(other.spilled, 2000);
    ck_assert_int_eq(other.refusal, ERR_TOO_LARGE);
    spool_fini(&one);
    spool_fini(&other);
    memory_disk_destroy(disk);
}

TEST(spools_take_no_more_room_than_stays_free)
{
    struct memory_disk *disk = memory_disk_create();
    struct spool_options options = options_on(disk);
    struct spool spool;
    memory_disk_set_capacity(disk, 4500); /* all stays free: unlinked files do not count */
    spool_init(&spool, &options);
    for (int i = 0; i < 60; i++) ck_assert_int_eq(write_more(&spool, 100), ERR_NONE);
    ck_assert_uint_eq(spool.spilled, 3000);
    ck_assert_int_eq(spool.refusal, ERR_NO_SPACE);
    spool_fini(&spool);
    memory_disk_destroy(disk);
}
