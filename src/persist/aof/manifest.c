/* The AOF manifest: one line `file NAME seq N type b|h|i` per file, quoted like a configuration
 * line. Error messages start with Valkey's wording, which operators search for. */
#include "persist/aof/manifest.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "resp/request.h"
#include <stdio.h>

#define LINE_SIZE_MAX     1024
#define MANIFEST_SIZE_MAX MIB /* an AOF manifest's size limit; enough for twenty thousand files */
#define WRONG_FORMAT      "Invalid AOF manifest file format"

static struct aof_path path_of(const char *directory, const char *prefix, const char *name,
                               const char *suffix)
{
    struct aof_path path;
    snprintf(path.text, sizeof(path.text), "%s/%s%s%s%s", directory, prefix, name,
             suffix[0] ? "." : "", suffix);
    return path;
}

struct aof_path aof_path(const struct aof_location *location, const char *name)
{
    return path_of(location->directory, "", name, "");
}

struct aof_path aof_manifest_path(const struct aof_location *location)
{
    return path_of(location->directory, "", location->stem, "manifest");
}

struct aof_path aof_temporary_path(const struct aof_location *location, const char *suffix)
{
    return path_of(location->directory, "temp-", location->stem, suffix);
}

struct aof_path aof_hidden_path(const struct aof_location *location, const char *suffix)
{
    return path_of(location->directory, ".", location->stem, suffix);
}

/* ---- parts -------------------------------------------------------------------------------- */

void aof_manifest_fini(struct aof_manifest *manifest)
{
    for (size_t i = 0; i < manifest->count; i++) memory_free(manifest->parts[i].name);
    memory_free(manifest->parts);
    *manifest = (struct aof_manifest){ 0 };
}

struct aof_manifest aof_manifest_copy(const struct aof_manifest *manifest)
{
    struct aof_manifest copy = { 0 };
    for (size_t i = 0; i < manifest->count; i++) {
        const struct aof_part *part = &manifest->parts[i];
        aof_manifest_add(&copy, part->name, part->sequence, part->kind);
    }
    copy.base_sequence = manifest->base_sequence;
    copy.increment_sequence = manifest->increment_sequence;
    return copy;
}

static const struct aof_part *last_of(const struct aof_manifest *manifest, enum aof_part_kind kind)
{
    for (size_t i = manifest->count; i-- > 0;)
        if (manifest->parts[i].kind == kind) return &manifest->parts[i];
    return NULL;
}

const struct aof_part *aof_manifest_base(const struct aof_manifest *manifest)
{
    return last_of(manifest, AOF_BASE);
}

const struct aof_part *aof_manifest_last_increment(const struct aof_manifest *manifest)
{
    return last_of(manifest, AOF_INCREMENT);
}

const struct aof_part *aof_manifest_next(const struct aof_manifest *manifest,
                                         const struct aof_part *previous)
{
    if (previous == NULL && aof_manifest_base(manifest) != NULL) return aof_manifest_base(manifest);
    bool is_first = previous == NULL || previous->kind == AOF_BASE;
    for (size_t i = is_first ? 0 : (size_t)(previous - manifest->parts) + 1; i < manifest->count;
         i++)
        if (manifest->parts[i].kind == AOF_INCREMENT) return &manifest->parts[i];
    return NULL;
}

const struct aof_part *aof_manifest_add(struct aof_manifest *manifest, const char *name,
                                        int64_t sequence, enum aof_part_kind kind)
{
    ensure(kind != AOF_BASE || aof_manifest_base(manifest) == NULL);
    ensure(kind != AOF_INCREMENT || sequence > manifest->increment_sequence);
    manifest->parts =
        memory_realloc(manifest->parts, (manifest->count + 1) * sizeof(*manifest->parts));
    struct aof_part *part = &manifest->parts[manifest->count++];
    *part = (struct aof_part){ .name = memory_copy_text(name), .sequence = sequence, .kind = kind };
    if (kind == AOF_BASE) manifest->base_sequence = sequence;
    if (kind == AOF_INCREMENT) manifest->increment_sequence = sequence;
    return part;
}

const struct aof_part *aof_manifest_add_increment(struct aof_manifest *manifest, const char *stem)
{
    char name[LINE_SIZE_MAX];
    int64_t sequence = manifest->increment_sequence + 1;
    snprintf(name, sizeof(name), "%s.%lld.incr.aof", stem, (long long)sequence);
    return aof_manifest_add(manifest, name, sequence, AOF_INCREMENT);
}

const struct aof_part *aof_manifest_add_base(struct aof_manifest *manifest, const char *stem,
                                             bool is_snapshot, int64_t first_kept)
{
    for (size_t i = 0; i < manifest->count; i++) {
        struct aof_part *part = &manifest->parts[i];
        if (part->kind == AOF_BASE || part->sequence < first_kept) part->kind = AOF_HISTORY;
    }
    char name[LINE_SIZE_MAX];
    int64_t sequence = manifest->base_sequence + 1;
    snprintf(name, sizeof(name), "%s.%lld.base.%s", stem, (long long)sequence,
             is_snapshot ? "rdb" : "aof");
    return aof_manifest_add(manifest, name, sequence, AOF_BASE);
}

/* A manually edited manifest may list one file both as history and as data. */
static bool holds_data(const struct aof_manifest *manifest, const char *name)
{
    for (const struct aof_part *part = NULL; (part = aof_manifest_next(manifest, part)) != NULL;)
        if (strcmp(part->name, name) == 0) return true;
    return false;
}

void aof_manifest_remove_history(struct aof_manifest *manifest, const struct aof_location *location)
{
    for (size_t i = manifest->count; i-- > 0;) {
        struct aof_part *part = &manifest->parts[i];
        if (part->kind != AOF_HISTORY) continue;
        if (!holds_data(manifest, part->name)) {
            enum err err = disk_remove(location->disk, aof_path(location, part->name).text);
            if (err && err != ERR_NOT_FOUND) continue;
        }
        memory_free(part->name);
        manifest->count--;
        memmove(part, part + 1, (manifest->count - i) * sizeof(*part));
    }
}

/* ---- text --------------------------------------------------------------------------------- */

static bool needs_quotes(const char *name)
{
    for (const unsigned char *at = (const unsigned char *)name; *at != 0; at++)
        if (*at <= ' ' || *at > '~' || strchr("\"'\\", *at) != NULL) return true;
    return false;
}

void aof_manifest_print(const struct aof_manifest *manifest, struct buffer *text)
{
    static const enum aof_part_kind order[] = { AOF_BASE, AOF_HISTORY, AOF_INCREMENT };
    for (size_t k = 0; k < COUNT_OF(order); k++) {
        for (size_t i = 0; i < manifest->count; i++) {
            const struct aof_part *part = &manifest->parts[i];
            if (part->kind != order[k]) continue;
            buffer_append_text(text, "file ");
            if (needs_quotes(part->name))
                buffer_append_quoted(text, bytes_text(part->name));
            else
                buffer_append_text(text, part->name);
            buffer_printf(text, " seq %lld type %c\n", (long long)part->sequence, (char)part->kind);
        }
    }
}

/* Adds the file of one manifest line, and returns NULL or an error message. Unknown pairs of name
 * and value are ignored, because later versions may add some. */
static const char *take_words(struct aof_manifest *manifest, const struct request *words)
{
    struct bytes name = BYTES_EMPTY;
    struct bytes type = BYTES_EMPTY;
    int64_t sequence = 0;
    if (words->argc % 2 != 0) return WRONG_FORMAT;
    for (uint32_t i = 0; i < words->argc; i += 2) {
        struct bytes value = words->argv[i + 1];
        if (bytes_is_word(words->argv[i], "file")) name = value;
        if (bytes_is_word(words->argv[i], "type")) type = value;
        if (bytes_is_word(words->argv[i], "seq") && !number_parse(value, &sequence))
            return WRONG_FORMAT;
    }
    if (name.size == 0 || type.size == 0 || sequence <= 0 || sequence > INT64_MAX / 2)
        return WRONG_FORMAT;
    char text[LINE_SIZE_MAX];
    if (bytes_index_of(name, 0) >= 0 || !bytes_to_text(name, text, sizeof(text)))
        return WRONG_FORMAT;
    if (strpbrk(text, "/\\") != NULL) return "File can't be a path, just a filename";

    char kind = type.data[0];
    if (kind != AOF_BASE && kind != AOF_HISTORY && kind != AOF_INCREMENT)
        return "Unknown AOF file type";
    if (kind == AOF_BASE && aof_manifest_base(manifest) != NULL)
        return "Found duplicate base file information";
    if (kind == AOF_INCREMENT && sequence <= manifest->increment_sequence)
        return "Found a non-monotonic sequence number";
    aof_manifest_add(manifest, text, sequence, (enum aof_part_kind)kind);
    return NULL;
}

static const char *take_line(struct aof_manifest *manifest, struct bytes line)
{
    if (line.size > LINE_SIZE_MAX || line.data[line.size - 1] != '\n')
        return "The AOF manifest file contains too long line";
    struct request words;
    request_init(&words);
    const char *fault =
        request_split_line(bytes_trim(line), &words) ? take_words(manifest, &words) : WRONG_FORMAT;
    request_fini(&words);
    return fault;
}

enum err aof_manifest_parse(struct bytes text, struct aof_manifest *manifest, char *why)
{
    *manifest = (struct aof_manifest){ 0 };
    if (text.size == 0) {
        snprintf(why, AOF_REASON_SIZE, "Found an empty AOF manifest");
        return ERR_MALFORMED;
    }
    for (size_t number = 1; text.size > 0; number++) {
        ptrdiff_t end = bytes_index_of(text, '\n');
        struct bytes line = bytes_of(text.data, end < 0 ? text.size : (size_t)end + 1);
        text = bytes_from(text, line.size);
        const char *fault = line.data[0] == '#' ? NULL : take_line(manifest, line);
        if (fault == NULL) continue;

        struct buffer quoted = { 0 };
        buffer_append_quoted(&quoted, bytes_trim(bytes_of(line.data, MIN(line.size, 100))));
        snprintf(why, AOF_REASON_SIZE, "%s, at line %zu: %.*s", fault, number, (int)quoted.size,
                 quoted.data);
        buffer_fini(&quoted);
        aof_manifest_fini(manifest);
        return ERR_MALFORMED;
    }
    return ERR_NONE;
}

/* ---- on the disk -------------------------------------------------------------------------- */

enum err aof_manifest_read(struct disk *disk, const char *path, struct aof_manifest *manifest,
                           char *why)
{
    struct buffer text = { 0 };
    *manifest = (struct aof_manifest){ 0 };
    enum err err = disk_read_whole(disk, path, MANIFEST_SIZE_MAX, &text);
    if (err)
        snprintf(why, AOF_REASON_SIZE, "Can't read the AOF manifest: %s", err_text(err));
    else
        err = aof_manifest_parse(buffer_bytes(&text), manifest, why);
    buffer_fini(&text);
    return err;
}

enum err aof_manifest_save(const struct aof_manifest *manifest, const struct aof_location *location)
{
    ensure(manifest->count > 0);
    struct buffer text = { 0 };
    aof_manifest_print(manifest, &text);
    struct aof_path temporary = aof_temporary_path(location, "manifest");
    enum err err = disk_write_synced(location->disk, temporary.text, buffer_bytes(&text));
    buffer_fini(&text);
    if (!err) err = disk_rename(location->disk, temporary.text, aof_manifest_path(location).text);
    if (err) {
        enum err ignored = disk_remove(location->disk, temporary.text);
        (void)ignored;
    }
    return err;
}
