/* Writes and parses the manifest of a backup. The text may come from anywhere: its checksum detects
 * damage, and every value is checked all the same. */
#include "tools/backup/manifest.h"

#include "base/crc32c.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "base/text.h"
#include <inttypes.h>

#define MAGIC          "eir-backup "
#define FORMAT         "1"
#define CHECKSUM_SIZE  16
#define END_LINE_SIZE  (sizeof("end \n") - 1 + CHECKSUM_SIZE)
#define LIBRARIES_SIZE (1 * MIB) /* the limit on all function libraries' names together */

static const char *const kind_names[] = {
    [BACKUP_PART_SNAPSHOT] = "snapshot",
    [BACKUP_PART_NODES] = "nodes",
    [BACKUP_PART_USERS] = "users",
};

void backup_manifest_fini(struct backup_manifest *manifest)
{
    for (size_t i = 0; i < manifest->part_count; i++) memory_free(manifest->parts[i].databases);
    memory_free(manifest->parts);
    buffer_fini(&manifest->node_ids);
    buffer_fini(&manifest->libraries);
    *manifest = (struct backup_manifest){ 0 };
}

/* Makes room for one more element in an array. No capacity is stored: it is always `count` rounded
 * up to a power of two. */
static void *grow(void *array, size_t count, size_t element_size)
{
    if (count & (count - 1)) return array;
    return memory_realloc(array, MAX(2 * count, (size_t)1) * element_size);
}

struct backup_part *backup_manifest_add_part(struct backup_manifest *manifest,
                                             enum backup_part_kind kind)
{
    ensure(manifest->part_count < BACKUP_PARTS_MAX);
    manifest->parts = grow(manifest->parts, manifest->part_count, sizeof(*manifest->parts));
    struct backup_part *part = &manifest->parts[manifest->part_count++];
    *part = (struct backup_part){ .kind = kind };
    return part;
}

bool backup_part_add_database(struct backup_part *part, uint32_t number, uint64_t key_count)
{
    size_t count = part->database_count;
    if (count > 0 && part->databases[count - 1].number >= number) return false;
    part->databases = grow(part->databases, count, sizeof(*part->databases));
    part->databases[part->database_count++] = (struct backup_database){ number, key_count };
    return true;
}

/* Is the text not empty, and made only of letters, digits and `others`? */
static bool is_made_of(struct bytes text, const char *others)
{
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        if ((c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')) continue;
        if (c == '\0' || strchr(others, c) == NULL) return false;
    }
    return text.size > 0;
}

static bool append_library(struct backup_manifest *manifest, struct bytes name)
{
    if (!is_made_of(name, "_") || manifest->libraries.size + name.size >= LIBRARIES_SIZE)
        return false;
    buffer_append(&manifest->libraries, name);
    buffer_append_byte(&manifest->libraries, '\n');
    return true;
}

void backup_claim_slots(const struct slot_bitmap *wanted, struct slot_bitmap *taken,
                        struct slot_bitmap *slots)
{
    for (size_t slot = 0; wanted->count > 0 && slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(wanted, slot) || slot_set_has(taken, slot)) continue;
        slot_set_add(taken, slot);
        slot_set_add(slots, slot);
    }
}

bool backup_manifest_add_library(struct backup_manifest *manifest, struct bytes name)
{
    struct bytes rest = buffer_bytes(&manifest->libraries), listed;
    while (rest.size > 0 && bytes_next_part(&rest, '\n', &listed))
        if (bytes_equal(listed, name)) return true;
    return append_library(manifest, name);
}

/* A backup's files are checked by CRC-32C. CRC-64 would not do: an RDB file ends with its own
 * CRC-64, so the CRC-64 of the whole file is always 0. */
uint64_t backup_checksum(uint64_t checksum, struct bytes bytes)
{
    return crc32c((uint32_t)checksum, bytes);
}

bool backup_name_is_valid(struct bytes name)
{
    return is_made_of(name, "-_.:%") && name.size < BACKUP_NAME_MAX && name.data[0] != '.' &&
           !bytes_equal(name, BYTES(BACKUP_MANIFEST_NAME));
}

bool backup_name_is_of_shard(const char *name)
{
    /* The file name of a shard's snapshot has "-node-" after "valkey" or "redis". */
    return strstr(name, "-node-") != NULL;
}

bool backup_name_is_date(struct bytes name)
{
    static const char pattern[BACKUP_DATE_SIZE + 1] = "00000000T000000.000Z";
    if (name.size != BACKUP_DATE_SIZE) return false;
    for (size_t i = 0; i < name.size; i++)
        if (pattern[i] == '0' ? name.data[i] < '0' || name.data[i] > '9'
                              : name.data[i] != pattern[i])
            return false;
    return true;
}

uint64_t backup_part_key_count(const struct backup_part *part)
{
    uint64_t count = 0;
    for (size_t i = 0; i < part->database_count; i++) count += part->databases[i].key_count;
    return count;
}

uint64_t backup_manifest_key_count(const struct backup_manifest *manifest)
{
    uint64_t count = 0;
    for (size_t i = 0; i < manifest->part_count; i++)
        count += backup_part_key_count(&manifest->parts[i]);
    return count;
}

/* Two backups count as coming from the same cluster if they share at least two nodes, and these are
 * more than half of the shorter node list and at least half of the longer list. Half is enough
 * because a cluster may have doubled in size. */
static bool share_most_nodes(const struct backup_manifest *a, const struct backup_manifest *b)
{
    size_t shared = 0;
    size_t a_count = a->node_ids.size / MEMBER_ID_SIZE, b_count = b->node_ids.size / MEMBER_ID_SIZE;
    for (size_t i = 0; i < a->node_ids.size; i += MEMBER_ID_SIZE)
        for (size_t j = 0; j < b->node_ids.size; j += MEMBER_ID_SIZE)
            shared += memcmp(a->node_ids.data + i, b->node_ids.data + j, MEMBER_ID_SIZE) == 0;
    return shared >= 2 && 2 * shared > MIN(a_count, b_count) && 2 * shared >= MAX(a_count, b_count);
}

static bool has_kept_a_slot(const struct backup_part *part, const struct backup_manifest *newer)
{
    for (size_t i = 0; i < newer->part_count; i++) {
        if (strcmp(newer->parts[i].node_id, part->node_id) != 0) continue;
        for (size_t j = 0; j < sizeof(part->slots.bits); j++)
            if (part->slots.bits[j] & newer->parts[i].slots.bits[j]) return true;
    }
    return false;
}

/* Whether two backups have mostly the same primaries. A primary counts if it still owns at least
 * one of its old slots in the newer backup. Together, such primaries must have owned over half of
 * the older backup's slots. Added nodes and changes of replicas do not affect this test. */
static bool keeps_most_primaries(const struct backup_manifest *older,
                                 const struct backup_manifest *newer)
{
    size_t kept = 0, all = 0;
    for (size_t i = 0; i < older->part_count; i++) {
        all += older->parts[i].slots.count;
        if (has_kept_a_slot(&older->parts[i], newer)) kept += older->parts[i].slots.count;
    }
    return 2 * kept > all;
}

bool backup_is_of_same_cluster(const struct backup_manifest *older,
                               const struct backup_manifest *newer)
{
    if (older->cluster_id[0] != '\0' && newer->cluster_id[0] != '\0')
        return strcmp(older->cluster_id, newer->cluster_id) == 0;
    bool has_same_nodes = older->node_ids.size > 0 && bytes_equal(buffer_bytes(&older->node_ids),
                                                                  buffer_bytes(&newer->node_ids));
    return has_same_nodes || share_most_nodes(older, newer) || keeps_most_primaries(older, newer);
}

/* ---- writing ---- */

static void write_slots(const char *name, const struct slot_bitmap *slots, struct buffer *into)
{
    buffer_append(into, bytes_text(name));
    struct slot_range range;
    for (size_t from = 0; slot_set_find_range(slots, from, &range); from = range.last + 1)
        buffer_printf(into, " %zu-%zu", range.first, range.last);
    buffer_append_byte(into, '\n');
}

static void write_part(const struct backup_part *part, struct buffer *into)
{
    ensure(backup_name_is_valid(bytes_text(part->name)));
    buffer_printf(into, "part %s %s %" PRIu64 " %016" PRIx64 "\n", kind_names[part->kind],
                  part->name, part->size, part->checksum);
    if (part->kind != BACKUP_PART_SNAPSHOT) return;
    buffer_printf(into, "source %s %s\n", part->node_id, part->server_version);
    write_slots("slots", &part->slots, into);
    if (part->importing.count > 0) write_slots("importing", &part->importing, into);
    for (size_t i = 0; i < part->database_count; i++)
        buffer_printf(into, "database %" PRIu32 " %" PRIu64 "\n", part->databases[i].number,
                      part->databases[i].key_count);
    buffer_printf(into, "memory %" PRIu64 "\n", part->memory_bytes);
}

void backup_manifest_write(const struct backup_manifest *manifest, struct buffer *into)
{
    size_t start = into->size;
    buffer_printf(into, MAGIC FORMAT "\ncreated-ms %" PRId64 "\ntool-version %s\n",
                  (int64_t)manifest->created_ms, manifest->tool_version);
    if (manifest->cluster_id[0] != '\0')
        buffer_printf(into, "cluster-id %s\n", manifest->cluster_id);
    if (manifest->has_cut)
        buffer_append_text(into, "cut yes\n");
    else
        buffer_printf(into, "cut no %s\n", manifest->no_cut_reason);
    for (size_t at = 0; at < manifest->node_ids.size; at += MEMBER_ID_SIZE)
        buffer_printf(into, "node %.*s\n", MEMBER_ID_SIZE, manifest->node_ids.data + at);
    struct bytes rest = buffer_bytes(&manifest->libraries), name;
    while (rest.size > 0 && bytes_next_part(&rest, '\n', &name))
        buffer_printf(into, "library %.*s\n", (int)name.size, name.data);
    for (size_t i = 0; i < manifest->part_count; i++) write_part(&manifest->parts[i], into);
    buffer_printf(into, "end %016" PRIx64 "\n", crc64(0, bytes_from(buffer_bytes(into), start)));
}

/* ---- parsing ---- */

struct manifest_parser {
    struct backup_manifest *manifest;
    struct backup_part *snapshot; /* the snapshot that the next manifest lines describe, or NULL */
    uint64_t key_count; /* the keys counted so far for the snapshot whose lines are being parsed */
    /* The slots that the manifest's snapshots parsed so far own (`named`) and are importing
     * (`imported`). */
    struct slot_bitmap named, imported;
};

static struct bytes take_until(struct bytes *rest, char separator)
{
    ptrdiff_t end = bytes_index_of(*rest, separator);
    struct bytes word = bytes_of(rest->data, end < 0 ? rest->size : (size_t)end);
    *rest = bytes_from(*rest, word.size + (end >= 0));
    return word;
}

static bool read_number(struct bytes word, uint64_t max, uint64_t *value)
{
    return number_parse_unsigned(word, value) && *value <= max;
}

static bool read_checksum(struct bytes word, uint64_t *value)
{
    *value = 0;
    for (size_t i = 0; i < word.size; i++) {
        ptrdiff_t digit = bytes_index_of(BYTES("0123456789abcdef"), word.data[i]);
        if (digit < 0) return false;
        *value = *value << 4 | (uint64_t)digit;
    }
    return word.size == CHECKSUM_SIZE;
}

static bool read_id(struct bytes word, char id[MEMBER_ID_SIZE + 1])
{
    return word.size == MEMBER_ID_SIZE && is_made_of(word, "") &&
           bytes_to_text(word, id, MEMBER_ID_SIZE + 1);
}

static bool read_printable(struct bytes text, char *into, size_t capacity)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] < ' ' || text.data[i] > '~') return false;
    return bytes_to_text(text, into, capacity);
}

static bool read_created(struct manifest_parser *parser, struct bytes rest)
{
    uint64_t value;
    if (!read_number(rest, BACKUP_PART_SIZE_MAX, &value)) return false;
    parser->manifest->created_ms = (time_ms)value;
    return true;
}

static bool read_tool_version(struct manifest_parser *parser, struct bytes rest)
{
    return read_printable(rest, parser->manifest->tool_version, BACKUP_WORD_MAX);
}

static bool read_cluster_id(struct manifest_parser *parser, struct bytes rest)
{
    return is_made_of(rest, "") &&
           bytes_to_text(rest, parser->manifest->cluster_id, sizeof(parser->manifest->cluster_id));
}

static bool read_cut(struct manifest_parser *parser, struct bytes rest)
{
    parser->manifest->has_cut = bytes_equal(rest, BYTES("yes"));
    if (parser->manifest->has_cut) return true;
    return bytes_equal(take_until(&rest, ' '), BYTES("no")) &&
           read_printable(rest, parser->manifest->no_cut_reason, BACKUP_REASON_MAX);
}

static bool read_node(struct manifest_parser *parser, struct bytes rest)
{
    char id[MEMBER_ID_SIZE + 1];
    struct buffer *ids = &parser->manifest->node_ids;
    if (ids->size / MEMBER_ID_SIZE == MEMBERS_MAX || !read_id(rest, id)) return false;
    buffer_append(ids, rest);
    return true;
}

static bool read_library(struct manifest_parser *parser, struct bytes rest)
{
    return append_library(parser->manifest, rest);
}

static bool read_part(struct manifest_parser *parser, struct bytes rest)
{
    struct backup_manifest *manifest = parser->manifest;
    struct bytes kind_name = take_until(&rest, ' ');
    struct bytes name = take_until(&rest, ' ');
    size_t kind = 0;
    while (kind < COUNT_OF(kind_names) && !bytes_equal(kind_name, bytes_text(kind_names[kind])))
        kind++;
    if (kind == COUNT_OF(kind_names) || !backup_name_is_valid(name)) return false;
    if (manifest->part_count == BACKUP_PARTS_MAX) return false;
    for (size_t i = 0; i < manifest->part_count; i++)
        if (bytes_equal(name, bytes_text(manifest->parts[i].name))) return false;

    struct backup_part *part = backup_manifest_add_part(manifest, (enum backup_part_kind)kind);
    parser->snapshot = kind == BACKUP_PART_SNAPSHOT ? part : NULL;
    parser->key_count = 0;
    return bytes_to_text(name, part->name, sizeof(part->name)) &&
           read_number(take_until(&rest, ' '), BACKUP_PART_SIZE_MAX, &part->size) &&
           read_checksum(rest, &part->checksum);
}

static bool read_source(struct manifest_parser *parser, struct bytes rest)
{
    return read_id(take_until(&rest, ' '), parser->snapshot->node_id) &&
           read_printable(rest, parser->snapshot->server_version, BACKUP_WORD_MAX);
}

static bool read_ranges(struct bytes rest, struct slot_bitmap *all, struct slot_bitmap *slots)
{
    while (rest.size > 0) {
        struct bytes range = take_until(&rest, ' ');
        uint64_t first, last;
        if (!read_number(take_until(&range, '-'), SLOT_COUNT - 1, &first)) return false;
        if (!read_number(range, SLOT_COUNT - 1, &last) || last < first) return false;
        for (size_t slot = first; slot <= last; slot++) {
            if (slot_set_has(all, slot)) return false;
            slot_set_add(all, slot);
            slot_set_add(slots, slot);
        }
    }
    return true;
}

static bool read_slots(struct manifest_parser *parser, struct bytes rest)
{
    return read_ranges(rest, &parser->named, &parser->snapshot->slots);
}

static bool read_importing(struct manifest_parser *parser, struct bytes rest)
{
    return read_ranges(rest, &parser->imported, &parser->snapshot->importing);
}

static bool read_database(struct manifest_parser *parser, struct bytes rest)
{
    uint64_t number, key_count;
    if (!read_number(take_until(&rest, ' '), INT32_MAX, &number)) return false;
    if (!read_number(rest, BACKUP_PART_SIZE_MAX - parser->key_count, &key_count)) return false;
    parser->key_count += key_count;
    return backup_part_add_database(parser->snapshot, (uint32_t)number, key_count);
}

static bool read_memory(struct manifest_parser *parser, struct bytes rest)
{
    return read_number(rest, BACKUP_PART_SIZE_MAX, &parser->snapshot->memory_bytes);
}

static const struct {
    const char *name;
    bool (*read)(struct manifest_parser *parser, struct bytes rest);
    bool is_of_snapshot;
} line_kinds[] = {
    { "created-ms", read_created, false },
    { "tool-version", read_tool_version, false },
    { "cluster-id", read_cluster_id, false },
    { "cut", read_cut, false },
    { "node", read_node, false },
    { "library", read_library, false },
    { "part", read_part, false },
    { "source", read_source, true },
    { "slots", read_slots, true },
    { "importing", read_importing, true },
    { "database", read_database, true },
    { "memory", read_memory, true },
};

static bool read_line(struct manifest_parser *parser, struct bytes line)
{
    struct bytes name = take_until(&line, ' ');
    for (size_t i = 0; i < COUNT_OF(line_kinds); i++) {
        if (!bytes_equal(name, bytes_text(line_kinds[i].name))) continue;
        if (line_kinds[i].is_of_snapshot && parser->snapshot == NULL) return false;
        return line_kinds[i].read(parser, line);
    }
    return true;
}

static bool read_lines(struct bytes lines, struct backup_manifest *manifest)
{
    struct manifest_parser parser = { .manifest = manifest };
    while (lines.size > 0)
        if (!read_line(&parser, take_until(&lines, '\n'))) return false;
    size_t snapshot_count = 0;
    for (size_t i = 0; i < manifest->part_count; i++) {
        if (manifest->parts[i].kind != BACKUP_PART_SNAPSHOT) continue;
        if (manifest->parts[i].node_id[0] == '\0') return false;
        snapshot_count++;
    }
    return snapshot_count > 0;
}

enum err backup_manifest_parse(struct bytes text, struct backup_manifest *manifest)
{
    *manifest = (struct backup_manifest){ 0 };
    if (text.size > BACKUP_MANIFEST_SIZE_MAX) return ERR_TOO_LARGE;
    if (text.size < sizeof(MAGIC FORMAT) + END_LINE_SIZE) return ERR_TRUNCATED;
    if (!bytes_starts_with(text, BYTES(MAGIC))) return ERR_MALFORMED;
    if (!bytes_starts_with(text, BYTES(MAGIC FORMAT "\n"))) return ERR_UNSUPPORTED;

    struct bytes lines = bytes_of(text.data, text.size - END_LINE_SIZE);
    struct bytes end = bytes_from(text, lines.size);
    uint64_t checksum;
    if (!bytes_equal(take_until(&end, ' '), BYTES("end"))) return ERR_TRUNCATED;
    if (!read_checksum(take_until(&end, '\n'), &checksum)) return ERR_MALFORMED;
    if (checksum != crc64(0, lines)) return ERR_CHECKSUM;
    if (read_lines(lines, manifest)) return ERR_NONE;
    backup_manifest_fini(manifest);
    return ERR_MALFORMED;
}

void backup_text_clean(struct bytes text, struct buffer *into)
{
    struct bytes rest = bytes_trim(text_skip_bom(text)), line;
    while (text_next_line(&rest, &line)) {
        if (line.size == 0) continue;
        buffer_append(into, line);
        buffer_append_byte(into, '\n');
    }
}
