/* Tests the manifest and the tar stream of a backup: what is refused, and why. */
#include "tools/backup/stream.h"

#include "lib/memory_disk.h"
#include "lib/unit.h"
#include "tools/backup/reader.h"
#include <inttypes.h>

#define ID   "0123456789012345678901234567890123456789"
#define PART "part snapshot a.rdb 0 0000000000000000\nsource " ID " eir-0.3.0\n"

static enum err parse_sealed(const char *lines, struct backup_manifest *manifest)
{
    struct buffer text = { 0 };
    buffer_printf(&text, "eir-backup 1\n%s", lines);
    buffer_printf(&text, "end %016" PRIx64 "\n", crc64(0, buffer_bytes(&text)));
    enum err err = backup_manifest_parse(buffer_bytes(&text), manifest);
    buffer_fini(&text);
    return err;
}

TEST(bad_manifests_are_refused_despite_their_checksum)
{
    static const char *const bad[] = {
        "",
        PART PART,
        PART "part users ../users.acl 0 0000000000000000\n",
        PART "part users /etc/passwd 0 0000000000000000\n",
        PART "part users .. 0 0000000000000000\n",
        PART "part users backup.manifest 0 0000000000000000\n",
        PART "part users u 18446744073709551615 0000000000000000\n",
        PART "slots 0-9 9-10\n",
        PART "slots 0-16384\n",
        PART "importing 5-5 5-5\n",
        PART "database 1 5\ndatabase 1 5\n",
        PART "cut no \x1b[2J\n",
        "slots 0-9\n" PART,
    };
    struct backup_manifest manifest;
    for (size_t i = 0; i < COUNT_OF(bad); i++)
        ck_assert_msg(parse_sealed(bad[i], &manifest) == ERR_MALFORMED, "%s", bad[i]);
    ck_assert_int_eq(parse_sealed(PART "of-a-later-release 1\ndatabase 1 5\n", &manifest), 0);
    ck_assert_uint_eq(backup_manifest_key_count(&manifest), 5);
    backup_manifest_fini(&manifest);
}

TEST(every_changed_or_missing_byte_of_a_manifest_is_noticed)
{
    struct backup_manifest manifest;
    struct buffer text = { 0 };
    ck_assert_int_eq(parse_sealed(PART "slots 0-9\n", &manifest), ERR_NONE);
    backup_manifest_write(&manifest, &text);
    backup_manifest_fini(&manifest);
    for (size_t at = 0; at < text.size; at++) {
        ck_assert_int_ne(backup_manifest_parse(bytes_of(text.data, at), &manifest), ERR_NONE);
        text.data[at] ^= 1;
        ck_assert_int_ne(backup_manifest_parse(buffer_bytes(&text), &manifest), ERR_NONE);
        text.data[at] ^= 1;
    }
    buffer_fini(&text);
}

static bool take_any(void *context, size_t part_index, struct bytes bytes)
{
    return true;
}

static bool end_any(void *context, size_t part_index)
{
    return true;
}

/* Writes a backup stream with the two chunks "ab" and "cd", numbered `first` and `second`. Reads
 * the stream back, and returns the reader's error code. */
static enum err round_trip(uint64_t first, uint64_t second, const char *listed, size_t cut_bytes)
{
    struct backup_manifest manifest;
    struct buffer stream = { 0 };
    ck_assert_int_eq(parse_sealed(PART, &manifest), ERR_NONE);
    backup_stream_write_header(&manifest, &stream);
    backup_stream_write_chunk(&manifest, 0, first, BYTES("ab"), &stream);
    backup_stream_write_chunk(&manifest, 0, second, BYTES("cd"), &stream);
    manifest.parts[0].size = strlen(listed);
    manifest.parts[0].checksum = backup_checksum(0, bytes_text(listed));
    backup_stream_write_end(&manifest, &stream);

    struct memory_disk *disk = memory_disk_create();
    struct file *file;
    memory_disk_put(disk, "stream", bytes_of(stream.data, stream.size - cut_bytes));
    ck_assert_int_eq(disk_open(memory_disk_disk(disk), "stream", DISK_READ, &file), ERR_NONE);
    struct backup_reader reader;
    struct backup_consumer consumer = { .take = take_any, .end = end_any };
    bool is_good = backup_reader_open_file(&reader, file) && backup_reader_read(&reader, &consumer);
    enum err err = reader.err;
    ck_assert(is_good == (err == ERR_NONE));
    backup_reader_fini(&reader);
    memory_disk_destroy(disk);
    backup_manifest_fini(&manifest);
    buffer_fini(&stream);
    return err;
}

TEST(a_stream_must_match_its_manifest)
{
    ck_assert_int_eq(round_trip(0, 1, "abcd", 0), ERR_NONE);
    ck_assert_int_eq(round_trip(1, 0, "abcd", 0), ERR_MALFORMED);
    ck_assert_int_eq(round_trip(0, 2, "abcd", 0), ERR_MALFORMED);
    ck_assert_int_eq(round_trip(0, 1, "abcdef", 0), ERR_TRUNCATED);
    ck_assert_int_eq(round_trip(0, 1, "abce", 0), ERR_CHECKSUM);
    ck_assert_int_eq(round_trip(0, 1, "abcd", (size_t)3 * TAR_BLOCK_SIZE), ERR_TRUNCATED);
}
