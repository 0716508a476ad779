/* The subcommand verify: checks a backup, and prints what it holds. */
#include "tools/cluster/verify.h"

#include "base/memory.h"
#include "index_format/record.h"
#include "os/clock.h"
#include "tools/cluster/json.h"
#include "tools/cluster/run.h"
#include "tools/common/plural.h"
#include <inttypes.h>

static bool has_all_files(const struct backup_source *source)
{
    if (!source->reader.lacks_extras) return true;
    console_print(source->console, CONSOLE_BAD,
                  "[ERR] The snapshots are intact and can be restored, but another file of the "
                  "backup is missing or has changed.\n");
    return false;
}

bool backup_verify_directory(struct console *console, const char *path, struct key_counts *counts)
{
    struct backup_source source;
    bool is_good = source_open(&source, console, path) && source_read(&source, NULL, NULL) &&
                   has_all_files(&source) && backup_warn_of_gaps(&source);
    if (is_good) {
        *counts = source.survey->counts;
        source.survey->counts = (struct key_counts){ 0 };
    }
    source_fini(&source);
    return is_good;
}

/* Warns of data after the end of a snapshot, such as padding, which a server ignores. Returns false
 * if those data hold keys. */
static bool warn_of_excess(const struct backup_source *source)
{
    bool is_harmless = true;
    for (size_t i = 0; i < source->survey->part_count; i++) {
        const struct part_survey *part = &source->survey->parts[i];
        if (!part->has_excess) continue;
        bool is_aof = part->first_excess == '*' || part->first_excess == '#';
        bool is_snapshot = part->first_excess == 'R' || part->first_excess == 'V';
        console_print(source->console, CONSOLE_WARNING,
                      "*** %s follow the end of the snapshot%s%s. A restore leaves them out.\n",
                      is_aof        ? "The commands of an AOF"
                      : is_snapshot ? "The keys of another RDB file"
                                    : "Other data",
                      part->entry->name[0] != '\0' ? " in " : "", part->entry->name);
        is_harmless &= !is_aof && !is_snapshot;
    }
    return is_harmless;
}

/* Warns and returns false if a snapshot was taken during a restore. */
static bool warn_of_restores(const struct backup_source *source)
{
    for (size_t i = 0; i < source->survey->part_count; i++) {
        const struct part_survey *part = &source->survey->parts[i];
        if (!part->is_of_restore) continue;
        console_print(source->console, CONSOLE_WARNING,
                      "*** %s was taken during a restore, and may have only some of the keys.\n",
                      part->entry->name[0] != '\0' ? part->entry->name : "The snapshot");
        return false;
    }
    return true;
}

bool backup_warn_of_gaps(const struct backup_source *source)
{
    struct console *console = source->console;
    const struct snapshot_survey *survey = source->survey;
    size_t missing = source_missing_slot_count(source);
    /* If all snapshots of a backup are of one moment (a cut), no slot was MIGRATING or IMPORTING
     * then. So keys in slots that a snapshot's node did not own are only copies, for example from
     * an unfinished import, and leaving them out loses nothing. */
    bool loses_strays = survey->stray_count > 0 && !source->manifest->has_cut;
    if (missing > 0)
        console_print(console, CONSOLE_WARNING,
                      "*** The backup lacks %zu slot%s: %s had no reachable owner.\n", missing,
                      plural(missing), plural_choose(missing, "it", "they"));
    if (loses_strays)
        console_print(console, CONSOLE_WARNING,
                      "*** %" PRIu64 " %s in the snapshot of a node that did not own the "
                      "slot, as during a slot move. A restore leaves such keys out.\n",
                      survey->stray_count,
                      plural_choose(survey->stray_count, "key is", "keys are"));
    if (source_is_one_shard(source))
        console_print(console, CONSOLE_WARNING,
                      "*** This file is one shard of a backup. For all, name its directory.\n");
    if (survey->conflict_count > 0)
        console_print(console, CONSOLE_WARNING,
                      "*** The shards had different function libraries of one name. A restore "
                      "loads only the first.\n");
    if (source->reader.may_lack_shards)
        console_print(console, CONSOLE_WARNING,
                      "*** This may be no complete backup: without " BACKUP_MANIFEST_NAME
                      " or " BACKUP_NODES_NAME ", it is unknown whether each shard has a file.\n");
    bool is_complete = missing == 0 && !loses_strays && !source->reader.may_lack_shards;
    is_complete &= warn_of_excess(source);
    return warn_of_restores(source) && is_complete;
}

static bool has_cut(const struct backup_source *source)
{
    return source->manifest->has_cut || source->index == SOURCE_ONE_FILE;
}

static void print_json(const struct backup_source *source, bool is_complete)
{
    const struct backup_manifest *manifest = source->manifest;
    const struct snapshot_survey *survey = source->survey;
    struct json *json = &source->console->result;
    json_boolean(json, "complete", is_complete);
    json_boolean(json, "manifest", source->index == SOURCE_MANIFEST);
    json_boolean(json, "cut", has_cut(source));
    if (manifest->created_ms > 0) json_integer(json, "created_ms", manifest->created_ms);
    if (manifest->cluster_id[0] != '\0') json_text(json, "cluster_id", manifest->cluster_id);
    json_integer(json, "keys", (int64_t)survey->key_count);
    json_integer(json, "expired_keys", (int64_t)survey->expired_count);
    json_integer(json, "stray_keys", (int64_t)survey->stray_count);
    json_integer(json, "databases", (int64_t)survey->last_database + 1);
    json_integer(json, "libraries", (int64_t)survey->library_count);
    json_integer(json, "indexes", (int64_t)survey->index_count);
    json_open(json, "parts", '[');
    for (size_t i = 0; i < manifest->part_count; i++) {
        if (manifest->parts[i].kind != BACKUP_PART_SNAPSHOT) continue;
        json_open(json, NULL, '{');
        json_text(json, "name", manifest->parts[i].name);
        json_integer(json, "keys", (int64_t)survey->parts[i].key_count);
        json_slots(json, "slots", &manifest->parts[i].slots);
        json_close(json, '}');
    }
    json_close(json, ']');
}

static void print_text(const struct backup_source *source)
{
    struct console *console = source->console;
    const struct backup_manifest *manifest = source->manifest;
    const struct snapshot_survey *survey = source->survey;
    if (source->index == SOURCE_MANIFEST) {
        char time[64];
        clock_print_iso(manifest->created_ms, time);
        console_print(console, CONSOLE_PLAIN, "Taken at %s%s%s\n", time,
                      manifest->cluster_id[0] != '\0' ? " of cluster " : "", manifest->cluster_id);
    }
    if (!has_cut(source))
        console_print(console, CONSOLE_PLAIN, "The shards are not from one moment: %s\n",
                      source->index == SOURCE_MANIFEST ? manifest->no_cut_reason
                                                       : "the backup has no manifest");
    for (size_t i = 0; i < manifest->part_count; i++) {
        const struct backup_part *part = &manifest->parts[i];
        if (part->kind == BACKUP_PART_USERS)
            console_print(console, CONSOLE_PLAIN, "%s: users, which a restore leaves out\n",
                          part->name);
        if (part->kind == BACKUP_PART_SNAPSHOT && source->index != SOURCE_ONE_FILE)
            console_print(console, CONSOLE_PLAIN, "%s: %" PRIu64 " key%s in %zu slot%s\n",
                          part->name, survey->parts[i].key_count,
                          plural(survey->parts[i].key_count), part->slots.count,
                          plural(part->slots.count));
    }
    for (size_t i = 0; i < survey->library_count; i++) {
        struct bytes name = survey_library_name(buffer_bytes(&survey->libraries[i]));
        console_print(console, CONSOLE_PLAIN, "Function library %.*s\n", (int)name.size, name.data);
    }
    for (struct bytes list = buffer_bytes(&survey->index_names), name;
         index_records_next(&list, &name);)
        console_print(console, CONSOLE_PLAIN, "Search index %.*s\n", (int)name.size, name.data);
    console_print(console, CONSOLE_PLAIN,
                  "Keys: %" PRIu64 ", of which %" PRIu64 " %s expired. Databases: %" PRIu64 "\n",
                  survey->key_count, survey->expired_count,
                  plural_choose(survey->expired_count, "has", "have"), survey->last_database + 1);
}

/* A later RDB version is read as far as Eir knows it. So the option is advised only if it helps. */
static bool read_any_version(struct backup_source *source)
{
    source->survey->is_relaxed = true;
    if (!source_read(source, NULL, NULL)) return false;
    if (source->survey->later_version == 0) return true;
    console_print(source->console, CONSOLE_BAD,
                  "[ERR] RDB version %d is not supported, but Eir knows all types in this backup. "
                  "To restore it, set 'rdb-version-check relaxed' on every primary.\n",
                  source->survey->later_version);
    return false;
}

int subcommand_verify(struct cluster_run *run)
{
    struct console *console = run->view.console;
    struct backup_source source;
    bool is_good =
        source_open_all(&source, console, run->options->words, run->options->word_count) &&
        read_any_version(&source) && has_all_files(&source);
    if (is_good) {
        print_text(&source);
        is_good = backup_warn_of_gaps(&source);
        if (console->is_json) print_json(&source, is_good);
        if (is_good)
            console_print(console, CONSOLE_GOOD, "[OK] The backup is intact.\n");
        else
            console_print(console, CONSOLE_BAD, "[ERR] The backup is intact, but incomplete.\n");
    }
    source_fini(&source);
    return is_good ? 0 : 1;
}
