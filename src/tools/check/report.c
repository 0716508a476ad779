/* The report on a snapshot. The output matches valkey-check-rdb wherever the meaning is the same,
 * because scripts parse it.
 *
 * There are two additions. An error is followed by our reader's own explanation. And a valid file
 * may hold something that this build refuses to load, which [info] lines at the end report. */
#include "tools/check/report.h"

#include "base/ensure.h"

#include <inttypes.h>
#include <stdio.h>

/* Prints text from the file, escaped so that control characters do not reach the terminal. */
static void print_text(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        unsigned char byte = (unsigned char)text.data[i];
        if (byte < 32 || byte >= 127)
            printf("\\x%02x", byte);
        else
            putchar(byte);
    }
}

static void print_sighting(const struct snapshot_sighting *sighting)
{
    switch (sighting->sight) {
    case SNAPSHOT_SEES_VERSION:
        if (sighting->number > SNAPSHOT_VERSION_OLD && sighting->number != SNAPSHOT_VERSION)
            printf("[offset %" PRIu64 "] %s RDB version %" PRIu64 " detected\n", sighting->offset,
                   sighting->number < SNAPSHOT_VERSION ? "Foreign" : "Future", sighting->number);
        break;
    case SNAPSHOT_SEES_FIELD:
        printf("[offset %" PRIu64 "] AUX FIELD ", sighting->offset);
        print_text(sighting->name);
        printf(" = '");
        print_text(sighting->value);
        printf("'\n");
        break;
    case SNAPSHOT_SEES_DATABASE:
        printf("[offset %" PRIu64 "] Selecting DB ID %" PRIu64 "%s\n", sighting->offset,
               sighting->number, sighting->is_pinned ? " (pinned)" : "");
        break;
    case SNAPSHOT_SEES_MODULE:
        printf("[offset %" PRIu64 "] MODULE AUX for: ", sighting->offset);
        print_text(sighting->name);
        printf("\n");
        break;
    case SNAPSHOT_SEES_INDEX:
    case SNAPSHOT_SEES_LIBRARY:
    case SNAPSHOT_SEES_KEY:
    case SNAPSHOT_SEES_RECORD: break;
    }
}

static void take_record(struct check_report *report, const struct snapshot_record *record)
{
    bool is_expired = record->expiry_ms != EXPIRY_NONE && record->expiry_ms < report->wall_ms;
    if (record->expiry_ms != EXPIRY_NONE) report->expiring++;
    report->whole_keys++;
    if (is_expired) report->expired++;
    if (record->unsupported_type != NULL)
        check_support_add_key(report->support, record->unsupported_type, report->db, record->key);
    /* Leave expired keys out of the search for duplicate keys, because a server drops them when
     * loading. */
    else if (report->duplicates != NULL && !is_expired)
        duplicates_add(report->duplicates, 0, report->db, record->key);
    if (report->stats != NULL) check_stats_record(report->stats, record, is_expired);
}

void check_report_visit(void *context, const struct snapshot_sighting *sighting)
{
    struct check_report *report = context;
    if (!report->is_json) print_sighting(sighting);
    enum snapshot_sight sight = sighting->sight;
    if (sight == SNAPSHOT_SEES_RECORD || sight == SNAPSHOT_SEES_FIELD ||
        sight == SNAPSHOT_SEES_LIBRARY)
        report->valid_size = sighting->offset;
    switch (sighting->sight) {
    case SNAPSHOT_SEES_DATABASE:
        report->db = (uint32_t)sighting->number;
        if (report->stats != NULL) check_stats_select(report->stats, sighting->number);
        break;
    case SNAPSHOT_SEES_LIBRARY: report->libraries++; break;
    case SNAPSHOT_SEES_KEY: report->keys++; break;
    case SNAPSHOT_SEES_RECORD: take_record(report, sighting->record); break;
    case SNAPSHOT_SEES_VERSION:
        report->support->is_of_redis |= snapshot_version_is_redis((int)sighting->number);
        /* Redis is taken to have written the file, until a field names another server. */
        report->support->has_redis_json = true;
        if (sighting->is_relaxed) report->support->later_version = (int)sighting->number;
        break;
    case SNAPSHOT_SEES_FIELD:
        if (bytes_equal(sighting->name, BYTES("valkey-ver")))
            report->support->has_redis_json = false;
        break;
    case SNAPSHOT_SEES_INDEX:
        check_indexes_add_record(&report->support->indexes, sighting->value);
        break;
    case SNAPSHOT_SEES_MODULE: break;
    }
}

/* ---- the verdict ---- */

static const char *const part_names[] = {
    [SNAPSHOT_START] = "start",
    [SNAPSHOT_TYPE] = "read-type",
    [SNAPSHOT_FIELD] = "read-aux",
    [SNAPSHOT_FUNCTIONS] = "read-functions",
    [SNAPSHOT_MODULE] = "read-module-aux",
    [SNAPSHOT_LENGTH] = "read-len",
    [SNAPSHOT_EXPIRY] = "read-expire",
    [SNAPSHOT_KEY] = "read-key",
    [SNAPSHOT_VALUE] = "read-object-value",
    [SNAPSHOT_CHECKSUM] = "check-sum",
};

/* Returns valkey-check-rdb's name for an RDB type. */
static const char *type_name(uint8_t type)
{
    static const char *const names[] = {
        "string",         "list-linked",   "set-hashtable",       "zset-v1",
        "hash-hashtable", "zset-v2",       "module-pre-release",  "module-value",
        "unknown",        "hash-zipmap",   "list-ziplist",        "set-intset",
        "zset-ziplist",   "hash-ziplist",  "quicklist",           "stream",
        "hash-listpack",  "zset-listpack", "quicklist-v2",        "stream-v2",
        "set-listpack",   "stream-v3",     "hash-volatile-items",
    };
    return type < COUNT_OF(names) ? names[type] : "unknown";
}

static void print_cause(const struct snapshot_reader *reader, const struct snapshot_place *place,
                        enum err err)
{
    if (err == ERR_TRUNCATED)
        printf("Unexpected EOF reading RDB file\n");
    else if (err == ERR_CHECKSUM)
        printf("RDB CRC error\n");
    else if (place->part == SNAPSHOT_START && err == ERR_MALFORMED)
        printf("Wrong signature trying to load DB from file\n");
    else if (place->part == SNAPSHOT_TYPE && err == ERR_UNSUPPORTED)
        printf("Invalid object type: %d\n", place->type);
    else
        printf("%s\n", err_text(err));
    printf("[additional info] Found: ");
    print_text(bytes_text(snapshot_reader_error(reader)->reason));
    printf("\n");
}

static void print_error(const struct snapshot_reader *reader, enum err err)
{
    struct snapshot_place place = snapshot_reader_place(reader);
    printf("--- RDB ERROR DETECTED ---\n[offset %" PRIu64 "] ", place.offset);
    print_cause(reader, &place, err);
    printf("[additional info] While doing: %s\n", part_names[place.part]);
    if (place.part == SNAPSHOT_VALUE) {
        printf("[additional info] Reading key '");
        print_text(place.key);
        printf("'\n");
    }
    if (place.part == SNAPSHOT_VALUE || place.part == SNAPSHOT_KEY)
        printf("[additional info] Reading type %d (%s)\n", place.type,
               place.redis_type != NULL ? place.redis_type : type_name(place.type));
}

static void print_counts(const struct check_report *report)
{
    printf("[info] %" PRIu64 " keys read\n"
           "[info] %" PRIu64 " expires\n"
           "[info] %" PRIu64 " already expired\n"
           "[info] %" PRIu64 " functions\n",
           report->keys, report->expiring, report->expired, report->libraries);
    /* If the snapshot is part of an AOF, the data that Eir does not support are reported later,
     * after the AOF's commands. */
    if (!report->support->is_aof) check_support_print(report->support);
}

static void print_json(const struct check_report *report, const char *name,
                       const struct snapshot_reader *reader, enum err err)
{
    const struct snapshot_result *result = snapshot_reader_result(reader);
    struct json json = { 0 };
    json_open(&json, NULL, '{');
    json_text(&json, "file", name);
    bool is_broken = (err || report->duplicate_count > 0) && !report->support->is_unreadable;
    bool is_refused = check_support_is_refused(report->support);
    json_text(&json, "verdict", is_broken ? "broken" : is_refused ? "refused" : "good");
    if (err) {
        struct snapshot_place place = snapshot_reader_place(reader);
        json_text(&json, "error", snapshot_reader_error(reader)->reason);
        json_integer(&json, "error_offset", (int64_t)place.offset);
        json_text(&json, "error_part", part_names[place.part]);
    }
    if (report->duplicate_count > 0) json_text(&json, "error", "a key appears twice");
    check_support_json(report->support, &json);
    json_integer(&json, "version", result->version);
    json_text(&json, "written_by", result->server_version);
    json_integer(&json, "created", result->created_s);
    json_integer(&json, "bytes", (int64_t)result->bytes);
    json_integer(&json, "keys", (int64_t)report->keys);
    json_integer(&json, "expiring", (int64_t)report->expiring);
    json_integer(&json, "expired", (int64_t)report->expired);
    json_integer(&json, "functions", (int64_t)report->libraries);
    if (report->stats != NULL) check_stats_json(report->stats, &json);
    json_close(&json, '}');
    json_print(&json);
    json_fini(&json);
}

static void print_valid(const struct check_report *report, uint64_t offset)
{
    if (report->duplicate_count > 0) {
        printf("--- RDB ERROR DETECTED ---\n"
               "[offset %" PRIu64 "] A key appears twice. Duplicate keys: %" PRIu64 "\n"
               "[additional info] eir-cli --cluster verify names one\n"
               "[offset %" PRIu64 "] Check RDB returned error code 1 (0 means success)\n",
               offset, report->duplicate_count, offset);
        return;
    }
    if (check_support_fails(report->support)) {
        printf("[offset %" PRIu64 "] The RDB file is valid, but eir-server refuses it\n", offset);
        return;
    }
    printf("[offset %" PRIu64 "] Check RDB returned error code 0 (0 means success)\n"
           "[offset %" PRIu64 "] \\o/ RDB looks OK%s\n",
           offset, offset,
           report->support->later_version != 0
               ? ", but loading requires config 'rdb-version-check relaxed'"
               : "! \\o/");
}

void check_report_end(const struct check_report *report, const char *name,
                      const struct snapshot_reader *reader, enum err err)
{
    if (report->is_json) {
        print_json(report, name, reader, err);
        return;
    }
    uint64_t offset = snapshot_reader_place(reader).offset;
    if (err) {
        print_error(reader, err);
        print_counts(report);
        printf("[offset %" PRIu64 "] Check RDB returned error code 1 (0 means success)\n", offset);
        return;
    }
    offset = snapshot_reader_result(reader)->bytes;
    if (snapshot_reader_result(reader)->has_checksum)
        printf("[offset %" PRIu64 "] Checksum OK\n", offset);
    else if (snapshot_reader_result(reader)->version >= SNAPSHOT_VERSION_CHECKSUM)
        printf("[offset %" PRIu64
               "] RDB file was saved with checksum disabled: no check performed.\n",
               offset);
    print_valid(report, offset);
    print_counts(report);
}
