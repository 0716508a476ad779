/* Tests the AOF reader with damage at every byte, and the AOF directory with a power cut at every
 * step. */
#include "base/crc32c.h"
#include "lib/memory_disk.h"
#include "lib/unit.h"
#include "persist/aof/directory.h"
#include "persist/aof/reader.h"

#define ID      "0123456789012345678901234567890123456789"
#define INCR    "*2\r\n$4\r\nINCR\r\n$7\r\ncounter\r\n"
#define BATCH   BYTES(INCR "*1\r\n$5\r\nMULTI\r\n" INCR INCR "*1\r\n$4\r\nEXEC\r\n")
#define BATCHES 3

static struct memory_disk *disk;
static struct buffer text;
static size_t last_batch_at;

/* Builds an AOF whose last fsync was begun, but has no annotation that records its completion. */
static void set_up(void)
{
    char line[AOF_ANNOTATION_MAX];
    struct aof_tail tail = { 0 };
    disk = memory_disk_create();
    text = (struct buffer){ 0 };
    buffer_append(&text, aof_annotation_id(line, ID, 0, 0));
    aof_tail_add(&tail, buffer_bytes(&text));
    for (size_t i = 1; i <= BATCHES; i++) {
        tail.synced = last_batch_at = text.size;
        buffer_append(&text, BATCH);
        aof_tail_add(&tail, BATCH);
        buffer_append(&text, aof_annotation_sync(line, &tail, (int64_t)(i * BATCH.size), 100));
    }
}

static void tear_down(void)
{
    buffer_fini(&text);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

struct reading {
    enum aof_step step;
    struct aof_damage damage;
    struct aof_summary summary;
};

static struct reading read_text(size_t size)
{
    struct reading reading = { 0 };
    struct file *file;
    memory_disk_put(disk, "log", bytes_of(text.data, size));
    ck_assert(!disk_open(memory_disk_disk(disk), "log", DISK_READ, &file));
    struct aof_reader *reader = aof_reader_create(file, 0, size, &reading.summary);
    while ((reading.step = aof_reader_next(reader)) < AOF_READ_END) continue;
    reading.damage = reader->damage;
    aof_reader_destroy(reader);
    file_close(file);
    return reading;
}

TEST(the_checksum_is_crc32c_on_any_processor)
{
    ck_assert_uint_eq(crc32c(0, BYTES("123456789")), 0xe3069283);
    ck_assert_uint_eq(crc32c(7, buffer_bytes(&text)), crc32c_portable(7, buffer_bytes(&text)));
}

TEST(a_file_that_ends_anywhere_gives_whole_transactions_and_their_offset)
{
    for (size_t size = 0; size <= text.size; size++) {
        struct reading reading = read_text(size);
        uint64_t commands = reading.summary.commands;
        ck_assert(reading.step == AOF_READ_END || reading.damage.verdict == AOF_TORN);
        ck_assert_uint_ne(commands % 3, 2);
        ck_assert(commands == 0 || reading.summary.lineage.is_known);
        ck_assert_uint_eq(reading.summary.lineage.offset,
                          commands / 3 * BATCH.size + commands % 3 * strlen(INCR));
    }
}

TEST(any_flipped_bit_of_what_was_synced_is_refused)
{
    for (size_t bit = 0; bit < 8 * last_batch_at; bit++) {
        ((uint8_t *)text.data)[bit / 8] ^= 1 << bit % 8;
        struct reading reading = read_text(text.size);
        ck_assert_msg(reading.step == AOF_READ_DAMAGE && reading.damage.verdict == AOF_WAS_SYNCED,
                      "byte %zu, bit %zu", bit / 8, bit % 8);
        ck_assert_uint_le(reading.damage.valid_size, bit / 8);
        ((uint8_t *)text.data)[bit / 8] ^= 1 << bit % 8;
    }
}

TEST(any_hole_in_the_last_write_takes_that_write_and_no_more)
{
    for (size_t from = 0; from < BATCH.size; from++) {
        for (size_t size = 1; from + size <= BATCH.size; size++) {
            memset(text.data + last_batch_at + from, 0, size);
            struct reading reading = read_text(text.size);
            ck_assert(reading.step == AOF_READ_DAMAGE && reading.damage.verdict == AOF_TORN);
            ck_assert_uint_eq(reading.damage.valid_size, last_batch_at);
            memcpy(text.data + last_batch_at, BATCH.data, BATCH.size);
        }
    }
}

TEST(a_hole_inside_a_value_is_seen_in_a_write_that_no_sync_followed)
{
    char line[AOF_ANNOTATION_MAX];
    size_t start = text.size;
    struct aof_tail tail = { .size = start };
    buffer_printf(&text, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2000\r\n%2000d\r\n", 1);
    aof_tail_add(&tail, bytes_from(buffer_bytes(&text), start));
    size_t record_end = text.size;
    buffer_append(&text, aof_annotation_write_end(line, &tail, 999));
    ck_assert_int_eq(read_text(text.size).summary.lineage.offset, 999);
    memset(text.data + 1024, 0, 512);
    ck_assert(!read_text(record_end).summary.lineage.is_known);
    for (size_t size = record_end + 1; size <= text.size; size++) {
        struct reading reading = read_text(size);
        ck_assert(reading.step == AOF_READ_DAMAGE && reading.damage.verdict == AOF_TORN);
        ck_assert_uint_eq(reading.damage.valid_size, start);
    }
}

TEST(on_a_full_disk_what_is_cut_is_named_and_not_kept)
{
    struct aof_cut cut;
    memory_disk_put(disk, "log", BYTES("ab123456789"));
    memory_disk_set_capacity(disk, 15);
    ck_assert(!aof_cut(memory_disk_disk(disk), "log", 2, &cut));
    ck_assert(cut.size == 9 && cut.checksum == 0xe3069283 && cut.kept.text[0] == 0);
    ck_assert(bytes_equal(memory_disk_content(disk, "log"), BYTES("ab")));
    ck_assert(!memory_disk_exists(disk, "log.cut-2"));
}

static enum err upgrade(void)
{
    struct aof_location location = { .disk = memory_disk_disk(disk),
                                     .directory = "dir",
                                     .stem = "log" };
    struct aof_manifest manifest = { 0 };
    char why[AOF_REASON_SIZE];
    bool is_upgraded;
    enum err err = disk_make_directory(location.disk, location.directory);
    if (!err || err == ERR_EXISTS)
        err = aof_directory_open(&location, &manifest, &is_upgraded, why);
    /* Opening the AOF directory may fail, but if it succeeds, the manifest must list the existing
     * AOF file. */
    ck_assert(err || manifest.count == 1);
    aof_manifest_fini(&manifest);
    return err;
}

TEST_LOOP(an_upgrade_that_fails_anywhere_is_finished_after_a_power_cut, 0,
          MEMORY_DISK_OPERATION_COUNT)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (unsigned round = 0; round < 60; round++) {
        memory_disk_wipe(disk);
        memory_disk_put(disk, "log", BATCH);
        memory_disk_fail(disk, _i, 1 + round % 6, ERR_IO);
        (void)upgrade();
        memory_disk_crash(disk, &prng);
        memory_disk_fail(disk, _i, UINT32_MAX, ERR_IO);
        ck_assert(!upgrade());
        ck_assert(bytes_equal(memory_disk_content(disk, "dir/log"), BATCH));
    }
}
