/* Tests of Redis's versions of the format: what their numbers mean, and what Eir cannot hold.
 *
 * tests/data/redis holds what real servers saved. Forms that no server writes any more, or only
 * with a module, are spelled out here. The contents of the samples are compared by
 * tests/integration/persistence/test_redis_samples.py. */
#include "base/digest.h"
#include "base/memory.h"
#include "lib/unit.h"
#include "persist/dump.h"
#include "types/hash.h"

#include <stdio.h>

#define FAR_MS INT64_C(4102444800000)
#define FAR    "\x00\xd8\xc3\x2c\xbb\x03\x00\x00" /* the time FAR_MS as 8 little-endian bytes */
#define END    "\xff\0\0\0\0\0\0\0\0"
#define KEY    "\x01k"
/* The RDB module id of a JSON value (type ReJSON-RL), with the encoding version that Redis 8.8
 * writes. */
#define JSON  "\x81\x45\xe2\x52\x38\xdf\x91\x2c\x04"
#define ITEMS "\x01\x05\x02\x06\x03....\x04.eight..\x05\x03xyz\x00"
#define ID_1  "\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\1"
#define ID_2  "\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\1"
/* The start of a Redis RDB file with an empty stream (type 27). The stream has one consumer group,
 * in which the id 1-1 is pending. The bytes end before the group's consumers. */
#define GROUP                                                                                      \
    "REDIS0014\x1b" KEY "\0\0\0\0\0\0\0\0\0\x01\x01g\0\0\0\x01" ID_1 "\0\0\0\0\0\0\0\0\x01"
#define UNUSED "\x40\x64\x40\x64\0\0\0" /* a stream's idempotency state, with no producers */

static const struct access access_now = { .wall_ms = 1, .ignores_expiry = true };
static struct snapshot_reader_options options;
static struct snapshot_reader *reader;
static struct buffer file;
static size_t memory_before;

static void set_up(void)
{
    memory_before = memory_used();
    options = (struct snapshot_reader_options){ .wall_ms = 1, .keeps_libraries = true };
    reader = NULL;
}

static void forget(void)
{
    snapshot_reader_destroy(reader);
    reader = NULL;
    if (options.keyspace != NULL) keyspace_destroy(options.keyspace);
    options.keyspace = NULL;
}

static void tear_down(void)
{
    forget();
    buffer_fini(&file);
    ck_assert_uint_eq(memory_used(), memory_before);
}

TEST_FIXTURE(set_up, tear_down);

static void start_anew(void)
{
    forget();
    options.keyspace = keyspace_create(
        &(struct keyspace_options){ .database_count = 16, .values = value_rules_preset });
}

static struct bytes sample(const char *name)
{
    char path[512];
    snprintf(path, sizeof(path), "%s/redis/%s", TESTS_DATA, name);
    FILE *stream = fopen(path, "rbe");
    ck_assert_ptr_nonnull(stream);
    buffer_clear(&file);
    file.size = fread(buffer_reserve(&file, 64 * KIB), 1, 64 * KIB, stream);
    fclose(stream);
    return buffer_bytes(&file);
}

static enum err load_in_steps(struct bytes bytes, size_t step)
{
    start_anew();
    reader = snapshot_reader_create(&options);
    for (size_t at = 0, consumed; at < bytes.size; at += step) {
        struct bytes piece = bytes_of(bytes.data + at, MIN(step, bytes.size - at));
        if (snapshot_reader_feed(reader, piece, &consumed)) break;
    }
    return snapshot_reader_end(reader);
}

/* Loads the snapshot twice, whole and byte by byte, and checks the outcome each time. */
static const struct snapshot_result *expect(struct bytes bytes, enum err wanted, const char *reason)
{
    const size_t steps[] = { bytes.size, 1 };
    for (size_t i = 0; i < COUNT_OF(steps); i++) {
        enum err err = load_in_steps(bytes, steps[i]);
        const char *got = snapshot_reader_error(reader)->reason;
        ck_assert_msg(err == wanted && strstr(got, reason) != NULL, "%s: %s, not: %s",
                      err_text(err), got, reason);
    }
    return snapshot_reader_result(reader);
}

static struct entry *find(const char *name)
{
    struct key key = keyspace_key(options.keyspace, 0, bytes_text(name));
    struct entry *entry = keyspace_peek(options.keyspace, &access_now, &key);
    ck_assert_ptr_nonnull(entry);
    return entry;
}

static time_ms field_expiry(const char *field)
{
    struct hash_item item;
    ck_assert(hash_find(entry_value(find("k")), bytes_text(field), HASH_SEES_ALL, &item));
    return item.expiry_ms;
}

static bool wants_no_key(void *context, struct bytes key)
{
    return false;
}

TEST(samples_load_in_any_pieces_and_can_be_stepped_over)
{
    static const struct {
        const char *name;
        uint64_t keys, idempotency_records, released_entries;
    } samples[] = { { "7.4/dump.rdb", 23, 0, 0 },   { "8.0/dump.rdb", 23, 0, 0 },
                    { "8.6/dump.rdb", 24, 3, 0 },   { "8.8/dump.rdb", 24, 3, 3 },
                    { "7.4/cluster.rdb", 3, 0, 0 }, { "8.8/cluster.rdb", 3, 0, 0 } };
    for (size_t i = 0; i < COUNT_OF(samples); i++) {
        options.wants_key = NULL;
        const struct snapshot_result *result = expect(sample(samples[i].name), ERR_NONE, "");
        ck_assert(snapshot_version_is_redis(result->version) && result->has_checksum);
        ck_assert_uint_eq(result->keys_loaded, samples[i].keys);
        ck_assert_uint_eq(result->losses.idempotency_records, samples[i].idempotency_records);
        ck_assert_uint_eq(result->losses.released_entries, samples[i].released_entries);
        options.wants_key = wants_no_key;
        ck_assert(expect(buffer_bytes(&file), ERR_NONE, "")->has_checksum);
    }
}

TEST(damage_is_noticed_also_in_what_is_skipped)
{
    static const char *const names[] = { "8.8/dump.rdb", "8.8/unsupported.rdb" };
    options.skips_unsupported = true;
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        struct bytes bytes = sample(names[i]);
        for (size_t at = 0; at < bytes.size; at++) {
            ck_assert_int_eq(load_in_steps(bytes_of(bytes.data, at), 4096), ERR_TRUNCATED);
            ck_assert(!snapshot_reader_is_refused(reader));
            file.data[at] ^= 1;
            ck_assert_int_ne(load_in_steps(bytes, 4096), ERR_NONE);
            file.data[at] ^= 1;
        }
    }
}

TEST(the_version_decides_what_a_number_means)
{
#define REDIS_22  "\x16" KEY "\x01\x81\0\0\x03\xbb\x2c\xc3\xd8\0\x01x\x01v" END
#define VALKEY_22 "\x16" KEY "\x01\x01x\x01v" FAR END
    options.is_relaxed = true;
    const struct bytes good[] = { BYTES("REDIS0012" REDIS_22), BYTES("REDIS0079" REDIS_22),
                                  BYTES("VALKEY080" VALKEY_22), BYTES("VALKEY082" VALKEY_22) };
    for (size_t i = 0; i < COUNT_OF(good); i++) {
        expect(good[i], ERR_NONE, "");
        ck_assert_int_eq(field_expiry("x"), FAR_MS);
    }
    expect(BYTES("VALKEY081\x17" KEY), ERR_UNSUPPORTED, "path hash");
    static const struct {
        const char *header;
        uint8_t first;
    } unknown[] = { { "REDIS0011", 22 }, { "REDIS0014", 29 }, { "REDIS0015", 33 },
                    { "VALKEY080", 24 }, { "VALKEY081", 24 }, { "VALKEY082", 24 } };
    for (size_t i = 0; i < COUNT_OF(unknown); i++) {
        for (uint8_t type = unknown[i].first; type <= 242; type++) {
            char bytes[10];
            memcpy(bytes, unknown[i].header, 9);
            bytes[9] = (char)type;
            bool is_template = type == 242 && unknown[i].first == 33;
            if ((bytes[0] == 'R' && type == 107) || is_template) /* 107: of Redis Enterprise */
                expect(bytes_of(bytes, sizeof(bytes)), ERR_TRUNCATED, "unexpected end");
            else
                expect(bytes_of(bytes, sizeof(bytes)), ERR_UNSUPPORTED, "is unknown in version");
        }
    }
    options.is_relaxed = false;
    ck_assert_int_eq(expect(BYTES("REDIS0016" END), ERR_UNSUPPORTED, "version 16")->version, 16);
    ck_assert(snapshot_reader_is_refused(reader));
}

TEST(hashes_with_field_expiry_are_checked)
{
#define TRIPLE "\x81x\x02\x01\x01\xf4" FAR "\x09"
    expect(BYTES("REDIS0012\x17" KEY "\x1d\x1d\0\0\0\x06\0" TRIPLE
                 "\x81y\x02\x02\x01\x00\x01\xff" END),
           ERR_NONE, "");
    ck_assert_int_eq(field_expiry("x"), FAR_MS);
    ck_assert_int_eq(field_expiry("y"), HASH_EXPIRY_NONE);
    expect(BYTES("REDIS0012\x18" KEY FAR "\x02\x03\x01x\x01v\x00\x01y\x01v" END), ERR_NONE, "");
    ck_assert_int_eq(field_expiry("x"), FAR_MS + 2);
    ck_assert_int_eq(field_expiry("y"), HASH_EXPIRY_NONE);
    ck_assert_uint_eq(expect(BYTES("REDIS0012\x18" KEY FAR "\0" END), ERR_NONE, "")->keys_loaded,
                      0);

    expect(BYTES("REDIS0012\x18" KEY FAR "\x02\x03\x01x\x01v\x00\x01x\x01v"), ERR_MALFORMED,
           "twice");
    expect(BYTES("REDIS0012\x17" KEY "\x25\x25\0\0\0\x06\0" TRIPLE TRIPLE "\xff"), ERR_MALFORMED,
           "twice");
    expect(BYTES("REDIS0012\x17" KEY "\x0b\x0b\0\0\0\x02\0\x01\x01\x01\x01\xff"), ERR_MALFORMED,
           "invalid listpack");
    expect(BYTES("REDIS0012\x17" KEY "\x0e\x0e\0\0\0\x03\0\x01\x01\x01\x01\x81x\x02\xff"),
           ERR_MALFORMED, "invalid expiry time"); /* the expiry time is a string, not a number */
    expect(BYTES("REDIS0012\x17" KEY "\x0e\x0e\0\0\0\x03\0\x01\x01\x01\x01\xdf\xfe\x02\xff"),
           ERR_MALFORMED, "invalid expiry time"); /* the field's expiry time is negative (-2) */
    expect(BYTES("REDIS0012\x18" KEY "\xfe\xff\xff\xff\xff\xff\xff\xff\x01\x01\x01x\x01v"),
           ERR_MALFORMED, "invalid expiry time");
}

TEST(a_pending_entry_has_one_consumer_or_is_released)
{
#define OWNER "\x01\x01x" FAR FAR "\x01" ID_1
    ck_assert_uint_eq(
        expect(BYTES(GROUP "\0\x01" ID_1 UNUSED END), ERR_NONE, "")->losses.released_entries, 1);
    expect(BYTES(GROUP OWNER "\0" UNUSED END), ERR_NONE, "");
    expect(BYTES(GROUP "\0\0"), ERR_MALFORMED, "without a consumer");
    expect(BYTES(GROUP "\0\x01" ID_2), ERR_MALFORMED, "a released entry");
    expect(BYTES(GROUP "\0\x02" ID_1 ID_1), ERR_MALFORMED, "a released entry");
    expect(BYTES(GROUP OWNER "\x01" ID_1), ERR_MALFORMED, "a released entry");
}

TEST(what_modules_attach_is_counted_and_the_key_keeps_its_expiry)
{
    const struct snapshot_result *result =
        expect(BYTES("REDIS0013\xf7" JSON "\x02\x01" ITEMS "\xfc" FAR "\xf3\x02name" ITEMS "more\0"
                     "\0" KEY "\x01v\0\x01j\x01v\xf7" JSON "\x02\x02\0" END),
               ERR_NONE, "");
    ck_assert_uint_eq(result->losses.module_aux, 2);
    ck_assert_uint_eq(result->losses.key_metadata, 1);
    ck_assert_uint_eq(result->imports.size, 0);
    ck_assert_int_eq(entry_expiry_ms(find("k")), FAR_MS);
    ck_assert_int_eq(entry_expiry_ms(find("j")), EXPIRY_NONE);
}

TEST(unsupported_keys_refuse_the_snapshot_at_its_end_or_are_skipped)
{
#define MIXED                                                                                      \
    "REDIS0014\xfc" FAR "\x07\x02\n\"" JSON ITEMS "\0" KEY                                         \
    "\x01v\x1c\x01x\x01\x01\x09\x05\x03\x01v"                                                      \
    "\x07\x01j" JSON "\0"
    expect(BYTES(MIXED END), ERR_INVALID,
           "Eir does not support the type or module of 3 keys, which 'skip-unsupported-keys yes' "
           "would drop: "
           "2 ReJSON-RL v4 (\"\\n\\\"\", \"j\"), 1 array (\"x\")");
    ck_assert(snapshot_reader_is_refused(reader) && !snapshot_reader_is_complete(reader));
    expect(BYTES(MIXED "\xffnonsense"), ERR_CHECKSUM, "differs");
    ck_assert(!snapshot_reader_is_refused(reader));
    expect(BYTES("REDIS0004\x07" KEY JSON "\0\xff"), ERR_INVALID, "1 ReJSON-RL");

    options.skips_unsupported = true;
    const struct snapshot_result *result = expect(BYTES(MIXED END), ERR_NONE, "");
    ck_assert_uint_eq(result->unsupported.count, 3);
    ck_assert_uint_eq(result->keys_loaded, 1);
    ck_assert_int_eq(entry_expiry_ms(find("k")), EXPIRY_NONE);
    expect(BYTES("REDIS0014\x1c" KEY "\x01\x02"), ERR_MALFORMED, "unknown flag");
    expect(BYTES("REDIS0014\x1c" KEY "\x01\0\0\x04"), ERR_MALFORMED, "unknown kind");
}

TEST(a_summary_always_fits_and_names_the_option)
{
    struct unsupported_keys keys = { 0 };
    char name[1000], type[16], text[SNAPSHOT_REASON_SIZE];
    memset(name, '\x1b', sizeof(name));
    for (unsigned i = 0; i < 400; i++) {
        name[0] = (char)i;
        snprintf(type, sizeof(type), "module-%u", i / 10);
        unsupported_keys_add(&keys, type, bytes_of(name, sizeof(name)));
        unsupported_keys_summarize(&keys, text, sizeof(text));
        ck_assert_ptr_nonnull(strstr(text, "'skip-unsupported-keys yes' would drop: "));
        ck_assert_ptr_null(strchr(text, '\x1b'));
    }
    ck_assert_ptr_nonnull(strstr(text, "of 400 keys"));
    ck_assert_ptr_nonnull(strstr(text, " 10 module-0, 10 module-1, "));
    ck_assert_str_eq(text + strlen(text) - 4, " ...");
    const struct unsupported_type *last = &keys.types[UNSUPPORTED_TYPES_MAX - 1];
    ck_assert_str_eq(last->name, "other");
    ck_assert_uint_eq(last->count, 400 - 10 * (UNSUPPORTED_TYPES_MAX - 1));
}

static enum err restore(struct bytes payload, struct dump_outcome *outcome)
{
    start_anew();
    struct key key = keyspace_key(options.keyspace, 0, BYTES("k"));
    return dump_restore(options.keyspace, &access_now, &key, payload, PUT_PLAIN, outcome);
}

TEST(payloads_follow_the_same_rules)
{
#define FOOTER(version) version "\0\0\0\0\0\0\0\0\0"
    struct dump_outcome outcome;
    ck_assert(!restore(BYTES("\xf3\x01name" ITEMS "\0\x01v" FOOTER("\x0e")), &outcome));
    ck_assert_uint_eq(outcome.losses.key_metadata, 1);
    ck_assert_int_eq(restore(BYTES("\xf3\x01name" ITEMS "\0\x01v" FOOTER("\x50")), &outcome),
                     ERR_MALFORMED);
    ck_assert_int_eq(restore(BYTES("\xf3\x01name" FOOTER("\x0e")), &outcome), ERR_MALFORMED);
    ck_assert(!restore(BYTES("\x18" FAR "\x01\x01\x01x\x01v" FOOTER("\x0c")), &outcome));
    ck_assert_int_eq(restore(BYTES("\x18" FAR "\x01\x01\x01x\x01v" FOOTER("\x51")), &outcome),
                     ERR_MALFORMED);
    ck_assert_int_eq(restore(BYTES("\x07" JSON ITEMS FOOTER("\x0c")), &outcome), ERR_UNSUPPORTED);
    ck_assert_str_eq(outcome.unsupported_type, "ReJSON-RL v4");
    ck_assert_uint_eq(keyspace_count(options.keyspace, 0), 0);

    enum dump_checksum replayed = dump_checksum_rule(false, true);
    ck_assert(!dump_verify(BYTES("\0\x01v" FOOTER("\x0e")), false, replayed));
    ck_assert(dump_verify(BYTES("\0\x01v" FOOTER("\x0e")), true, dump_checksum_rule(false, false)));
    ck_assert(dump_verify(BYTES("\0\x01v" FOOTER("\x50")), true, replayed));
    ck_assert(dump_verify(BYTES("\0\x01v" FOOTER("\x0b")), true, replayed));
    ck_assert(dump_verify(BYTES("\0\x01v\x0e\0\0\0\0\0\0\0\0\x01"), true, replayed));
}

/* ---- hash templates, made by hand ---- */

/* The template 5 with the names "a" and "b", and a listpack of three integers below 128. */
#define TEMPLATE        "\xf2\x05\x02\001a\001b"
#define PACKED(a, b, c) "\x0d\x0d\0\0\0\x03\0" a "\x01" b "\x01" c "\x01\xff"
#define VALUES          PACKED("\x05", "\x01", "\x02")
#define PACKED_NAMES    "\0\x0d\x0d\0\0\0\x02\0\201a\x02\201b\x02\xff"
#define NAMES           "\x01\x02\001a\001b"
#define V15             "REDIS0015"

static void expect_a_and_b(void)
{
    struct hash_item item;
    const struct hash *hash = entry_value(find("k"));
    ck_assert_uint_eq(hash_count(hash), 2);
    ck_assert(hash_find(hash, BYTES("a"), HASH_SEES_ALL, &item));
    ck_assert(bytes_equal(item.value, BYTES("1")));
    ck_assert(hash_find(hash, BYTES("b"), HASH_SEES_ALL, &item));
    ck_assert(bytes_equal(item.value, BYTES("2")));
}

static void add_skipped_size(void *context, const struct snapshot_sighting *sighting)
{
    if (sighting->sight == SNAPSHOT_SEES_RECORD)
        *(uint64_t *)context += sighting->record->skipped_size;
}

TEST(every_form_of_a_template_gives_an_ordinary_hash_and_can_be_stepped_over)
{
    const struct bytes files[] = {
        BYTES(V15 "\xf2\x09\x02\x01z\x01y" TEMPLATE "\x1e" KEY VALUES END),
        BYTES(V15 TEMPLATE "\xf2\0\x01\0\x20" KEY "\x05\xc0\x01\xc0\x02" END),
        BYTES(V15 "\x1d" KEY PACKED_NAMES VALUES END),
        BYTES(V15 "\x1d" KEY NAMES VALUES END),
        BYTES(V15 "\x1f" KEY PACKED_NAMES "\0011\0012" END),
        BYTES(V15 "\x1f" KEY NAMES "\0011\0012" END),
    };
    const struct snapshot_reader_options plain = options;
    for (size_t i = 0; i < COUNT_OF(files); i++) {
        expect(files[i], ERR_NONE, "");
        expect_a_and_b();
        uint64_t size = 0;
        options.wants_key = wants_no_key;
        options.visit = add_skipped_size;
        options.visit_context = &size;
        ck_assert(!load_in_steps(files[i], 1));
        ck_assert_uint_eq(size, 4);
        forget();
        options = plain;
    }
    ck_assert(!restore(BYTES("\x1d" PACKED_NAMES VALUES FOOTER("\x0f")), NULL));
    expect_a_and_b();
    ck_assert(!restore(BYTES("\x1f" NAMES "\0011\0012" FOOTER("\x0f")), NULL));
    expect_a_and_b();
}

TEST(malformed_templates_are_refused)
{
    const struct {
        struct bytes file;
        const char *why;
    } cases[] = {
        { BYTES(V15 "\xf2\x05\0" END), "without field names" },
        { BYTES(V15 "\xf2\x05\x02\001b\001a\x1e" KEY VALUES END), "out of order" },
        { BYTES(V15 "\xf2\x05\x02\002aa\001b\x1e" KEY VALUES END), "out of order" },
        { BYTES(V15 "\xf2\x05\x02\0017\xc0\x07\x1e" KEY VALUES END), "repeated" },
        { BYTES(V15 TEMPLATE TEMPLATE END), "same id" },
        { BYTES(V15 "\x1e" KEY VALUES END), "unknown template" },
        { BYTES(V15 TEMPLATE "\x20" KEY "\x06\0011\0012" END), "unknown template" },
        { BYTES(V15 "\xf2\x05\x01\001a\x1e" KEY VALUES END), "more or fewer values" },
        { BYTES(V15 "\xf2\x05\x03\001a\001b\001c\x1e" KEY VALUES END), "more or fewer values" },
        { BYTES(V15 TEMPLATE "\x1e" KEY PACKED("\x80", "\x01", "\x02") END), "not a number" },
        { BYTES(V15 TEMPLATE "\x1e" KEY "\x07\x07\0\0\0\0\0\xff" END), "empty listpack" },
        { BYTES(V15 TEMPLATE "\x1e" KEY "\x01x" END), "invalid" },
        { BYTES(V15 "\x1d" KEY "\x02" END), "unknown form" },
        { BYTES(V15 "\x1f" KEY "\x01\0" END), "without field names" },
        { BYTES(V15 "\x1f" KEY "\0\x07\x07\0\0\0\0\0\xff" END), "empty listpack" },
        { BYTES(V15 "\x1f" KEY "\0" VALUES END), "out of order" },
        { BYTES(V15 "\x1f" KEY "\x01\x02\001a\001a" END), "repeated" },
        { BYTES(V15 "\x1d" KEY "\x01\x01\001a" VALUES END), "more or fewer values" },
    };
    for (size_t i = 0; i < 2 * COUNT_OF(cases); i++) {
        options.wants_key = i % 2 == 0 ? NULL : wants_no_key;
        expect(cases[i / 2].file, ERR_MALFORMED, cases[i / 2].why);
    }
    const struct bytes payloads[] = {
        BYTES("\x1e" VALUES FOOTER("\x0f")),
        BYTES("\x20\x05\0011\0012" FOOTER("\x0f")),
        BYTES("\x1f" NAMES "\0011" FOOTER("\x0f")),
        BYTES("\x1f\x01\x81\xff\xff\xff\xff\xff\xff\xff\xff\001a" FOOTER("\x0f")),
        BYTES("\x1f" NAMES "\0011\0012" FOOTER("\x0e")),
    };
    for (size_t i = 0; i < COUNT_OF(payloads); i++) {
        ck_assert_int_eq(restore(payloads[i], NULL), ERR_MALFORMED);
        ck_assert_uint_eq(keyspace_count(options.keyspace, 0), 0);
    }
}

/* Returns a snapshot in which so many keys use one name of 16,000 bytes. */
static struct bytes keys_with_a_long_name(int count)
{
    buffer_clear(&file);
    buffer_append(&file, BYTES(V15 "\xf2\x05\x01\x7e\x80"));
    for (int i = 0; i < 16000; i++) buffer_append_byte(&file, 'n');
    for (int i = 0; i < count; i++) buffer_printf(&file, "\x20\x05%05d\x05\x01v", i);
    buffer_append(&file, BYTES(END));
    return buffer_bytes(&file);
}

TEST(templates_cannot_expand_a_small_file_without_bound)
{
    options.wants_key = wants_no_key;
    expect(keys_with_a_long_name(10000), ERR_NONE, "");
    expect(keys_with_a_long_name(20000), ERR_UNSUPPORTED, "would expand");
}

/* ---- snapshots that cannot be parsed ---- */

static struct bytes with_checksum(struct bytes content, struct bytes tail)
{
    buffer_clear(&file);
    buffer_append(&file, content);
    uint64_t crc = crc64(0, content);
    buffer_append(&file, bytes_of(&crc, sizeof(crc)));
    buffer_append(&file, tail);
    return buffer_bytes(&file);
}

static bool is_intact_in_steps(struct bytes bytes, size_t step)
{
    start_anew();
    reader = snapshot_reader_create(&options);
    for (size_t at = 0, consumed; at < bytes.size; at += step)
        (void)!snapshot_reader_feed(reader, bytes_of(bytes.data + at, MIN(step, bytes.size - at)),
                                    &consumed);
    ck_assert(snapshot_reader_end(reader));
    bool is_said = strstr(snapshot_reader_error(reader)->reason, "not damaged") != NULL;
    ck_assert(is_said == snapshot_reader_is_intact(reader));
    return is_said;
}

TEST(a_right_checksum_is_found_wherever_parsing_fails)
{
    const struct bytes contents[] = {
        BYTES("REDIS0017\xff"),
        BYTES(V15 "\x63\xff\xff rest \xff\xff"),
        BYTES(V15 "\xff an early end \xff"),
        /* These strings swallow the end marker and a part of the checksum, all of it, or more. */
        BYTES(V15 "\0" KEY "\x04\xff"),
        BYTES(V15 "\0" KEY "\x09\xff"),
        BYTES(V15 "\0" KEY "\x20\xff"),
    };
    for (size_t i = 0; i < COUNT_OF(contents); i++) {
        for (size_t step = 1; step < 40; step++) {
            ck_assert(is_intact_in_steps(with_checksum(contents[i], BYTES_EMPTY), step));
            file.data[file.size - 1] ^= 1;
            ck_assert(!is_intact_in_steps(buffer_bytes(&file), step));
        }
    }
    ck_assert(is_intact_in_steps(with_checksum(contents[1], BYTES("*1\r\n$4\r\nPING\r\n")), 7));
    ck_assert(!is_intact_in_steps(BYTES(V15 "\x63" END), 7));
    ck_assert(!is_intact_in_steps(BYTES("\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"), 7));
}
