/* Printing and parsing of AOF annotations. A sync line consists of base-64 digits, most significant
 * first:
 *
 *   | #S: | synced | checksum | offset | seconds | position | check | CRLF |
 *      3      7         6         9         6          3         3       2
 *
 * The last two fields validate a line that is found after damage. They are the low bits of the
 * line's own position in the file, and of the CRC-32C of the line up to there. */
#include "persist/aof/annotations.h"

#include "base/crc32c.h"
#include "base/ensure.h"
#include "base/number.h"
#include "persist/entry_commands.h"
#include <stdio.h>

enum field { SYNCED, CHECKSUM, OFFSET, SECONDS, POSITION, CHECK, FIELD_COUNT };
static const unsigned widths[FIELD_COUNT] = { 7, 6, 9, 6, 3, 3 };
static const char digits[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-_";

#define SYNC_PREFIX  BYTES("#S:")
#define CHECKED_SIZE (AOF_SYNC_LINE_SIZE - 3 - 2)
#define THREE_DIGITS 0x3ffffU

void aof_tail_add(struct aof_tail *tail, struct bytes bytes)
{
    tail->size += bytes.size;
    tail->checksum = crc32c(tail->checksum, bytes);
}

struct bytes aof_annotation_sync(char *line, struct aof_tail *tail, int64_t offset, int64_t wall_s)
{
    ensure(tail->synced <= tail->size);
    uint64_t values[FIELD_COUNT] = { [SYNCED] = tail->synced,
                                     [CHECKSUM] = tail->checksum,
                                     [OFFSET] = (uint64_t)offset,
                                     [SECONDS] = (uint64_t)wall_s,
                                     [POSITION] = tail->size };
    size_t size = SYNC_PREFIX.size;
    memcpy(line, SYNC_PREFIX.data, size);
    for (int field = 0; field < FIELD_COUNT; field++) {
        if (field == CHECK) values[CHECK] = crc32c(0, bytes_of(line, CHECKED_SIZE));
        for (unsigned i = widths[field]; i-- > 0;)
            line[size++] = digits[values[field] >> 6 * i & 63];
    }
    line[size++] = '\r';
    line[size++] = '\n';
    ensure(size == AOF_SYNC_LINE_SIZE);
    tail->size += size;
    tail->checksum = 0;
    return bytes_of(line, size);
}

struct bytes aof_annotation_id(char *line, const char *id, int64_t offset, int db)
{
    snprintf(line, AOF_ANNOTATION_MAX, "#ID:%.*s %lld %d\r\n", AOF_ID_SIZE, id, (long long)offset,
             db);
    return bytes_text(line);
}

struct bytes aof_annotation_epoch(char *line, const struct data_epoch *epoch)
{
    char text[DATA_EPOCH_TEXT_MAX];
    snprintf(line, AOF_ANNOTATION_MAX, "#E:%s\r\n", data_epoch_print(epoch, text).data);
    return bytes_text(line);
}

struct bytes aof_annotation_redis(char *line, bool is_of_redis)
{
    snprintf(line, AOF_ANNOTATION_MAX, "#R:%d\r\n", is_of_redis);
    return bytes_text(line);
}

struct bytes aof_annotation_heartbeat(char *line, const char *heartbeat)
{
    ensure(strlen(heartbeat) < AOF_HEARTBEAT_MAX);
    snprintf(line, AOF_ANNOTATION_MAX, "#H:%s\r\n", heartbeat);
    return bytes_text(line);
}

struct bytes aof_annotation_offset(char *line, int64_t offset)
{
    snprintf(line, AOF_ANNOTATION_MAX, "#O:%lld\r\n", (long long)offset);
    return bytes_text(line);
}

struct bytes aof_annotation_write_end(char *line, const struct aof_tail *tail, int64_t offset)
{
    snprintf(line, AOF_ANNOTATION_MAX, "#O:%lld %u\r\n", (long long)offset,
             (unsigned)tail->checksum);
    return bytes_text(line);
}

struct bytes aof_annotation_time(char *line, int64_t wall_s)
{
    snprintf(line, AOF_ANNOTATION_MAX, TIMESTAMP_LINE_FORMAT, (long long)wall_s);
    return bytes_text(line);
}

static int digit_value(char digit)
{
    if (digit >= '0' && digit <= '9') return digit - '0';
    if (digit >= 'A' && digit <= 'Z') return digit - 'A' + 10;
    if (digit >= 'a' && digit <= 'z') return digit - 'a' + 36;
    if (digit == '-') return 62;
    return digit == '_' ? 63 : -1;
}

static bool parse_sync(struct bytes line, uint64_t at, struct aof_annotation *annotation)
{
    if (line.size != AOF_SYNC_LINE_SIZE) return false;
    uint64_t values[FIELD_COUNT] = { 0 };
    const char *next = line.data + SYNC_PREFIX.size;
    for (int field = 0; field < FIELD_COUNT; field++) {
        for (unsigned i = 0; i < widths[field]; i++) {
            int value = digit_value(*next++);
            if (value < 0) return false;
            values[field] = values[field] << 6 | (unsigned)value;
        }
    }
    annotation->synced = values[SYNCED];
    annotation->checksum = (uint32_t)values[CHECKSUM];
    annotation->offset = (int64_t)values[OFFSET];
    annotation->wall_s = (int64_t)values[SECONDS];
    annotation->is_in_place = values[POSITION] == (at & THREE_DIGITS) && annotation->synced <= at;
    return next[0] == '\r' && next[1] == '\n' &&
           values[CHECK] == (crc32c(0, bytes_of(line.data, CHECKED_SIZE)) & THREE_DIGITS);
}

/* Parses a non-negative number of an annotation, such as an offset. It must be below INT64_MAX / 2,
 * so that adding to it later cannot overflow. */
static bool parse_count(struct bytes text, int64_t *count)
{
    return number_parse(bytes_trim(text), count) && *count >= 0 && *count < INT64_MAX / 2;
}

static enum aof_annotation_kind parse_offset(struct bytes text, struct aof_annotation *annotation)
{
    ptrdiff_t space = bytes_index_of(text, ' ');
    if (space < 0)
        return parse_count(text, &annotation->offset) ? AOF_ANNOTATION_OFFSET
                                                      : AOF_ANNOTATION_BROKEN;
    int64_t checksum;
    if (!parse_count(bytes_of(text.data, (size_t)space), &annotation->offset) ||
        !parse_count(bytes_from(text, (size_t)space), &checksum))
        return AOF_ANNOTATION_BROKEN;
    annotation->checksum = (uint32_t)checksum;
    return AOF_ANNOTATION_WRITE_END;
}

static bool parse_id(struct bytes text, struct aof_annotation *annotation)
{
    if (text.size <= AOF_ID_SIZE || text.data[AOF_ID_SIZE] != ' ') return false;
    for (size_t i = 0; i < AOF_ID_SIZE; i++)
        if (digit_value(text.data[i]) < 0) return false;
    memcpy(annotation->id, text.data, AOF_ID_SIZE);
    text = bytes_from(text, AOF_ID_SIZE + 1);
    ptrdiff_t space = bytes_index_of(text, ' ');
    int64_t db;
    if (space < 0 || !parse_count(bytes_of(text.data, (size_t)space), &annotation->offset))
        return false;
    if (!number_parse(bytes_trim(bytes_from(text, (size_t)space)), &db)) return false;
    annotation->db = (int)db;
    return db >= -1 && db <= INT32_MAX;
}

static bool parse_redis(struct bytes line, struct aof_annotation *annotation)
{
    annotation->is_of_redis = bytes_equal(line, BYTES("#R:1\r\n"));
    return annotation->is_of_redis || bytes_equal(line, BYTES("#R:0\r\n"));
}

static bool parse_heartbeat(struct bytes line, struct aof_annotation *annotation)
{
    if (!bytes_starts_with(line, BYTES("#H:"))) return false;
    annotation->heartbeat = bytes_trim(bytes_from(line, 3));
    return annotation->heartbeat.size < AOF_HEARTBEAT_MAX;
}

/* Whether the line is the AOF annotation that starts with "#S:". It is recognized even if that
 * prefix is corrupt. Otherwise it would be skipped as a comment, and the damage would go
 * unnoticed. */
static bool is_sync_line(struct bytes line)
{
    if (bytes_starts_with(line, SYNC_PREFIX)) return true;
    if (line.size != AOF_SYNC_LINE_SIZE || (line.data[1] != 'S' && line.data[2] != ':'))
        return false;
    char repaired[AOF_SYNC_LINE_SIZE];
    memcpy(repaired, line.data, line.size);
    memcpy(repaired, SYNC_PREFIX.data, SYNC_PREFIX.size);
    return parse_sync(bytes_of(repaired, line.size), 0, &(struct aof_annotation){ 0 });
}

struct aof_annotation aof_annotation_parse(struct bytes line, uint64_t at)
{
    struct aof_annotation annotation = { .kind = AOF_ANNOTATION_COMMENT };
    if (is_sync_line(line))
        annotation.kind =
            parse_sync(line, at, &annotation) ? AOF_ANNOTATION_SYNC : AOF_ANNOTATION_BROKEN;
    else if (bytes_starts_with(line, BYTES("#ID:")))
        annotation.kind =
            parse_id(bytes_from(line, 4), &annotation) ? AOF_ANNOTATION_ID : AOF_ANNOTATION_BROKEN;
    else if (bytes_starts_with(line, BYTES("#O:")))
        annotation.kind = parse_offset(bytes_from(line, 3), &annotation);
    else if (bytes_starts_with(line, BYTES("#E:")) &&
             data_epoch_parse(bytes_trim(bytes_from(line, 3)), &annotation.epoch))
        annotation.kind = AOF_ANNOTATION_EPOCH;
    else if (parse_redis(line, &annotation))
        annotation.kind = AOF_ANNOTATION_REDIS;
    else if (parse_heartbeat(line, &annotation))
        annotation.kind = AOF_ANNOTATION_HEARTBEAT;
    else if (bytes_starts_with(line, BYTES("#TS:")) &&
             parse_count(bytes_from(line, 4), &annotation.wall_s))
        annotation.kind = AOF_ANNOTATION_TIME;
    return annotation;
}
