/* Fuzzes the inputs of restore and verify other than a backup's manifest and stream: nodes.json,
 * the marks that record a restore's stage, and the scan of a snapshot. The snapshot is fed in
 * pieces, whose size the input's first byte chooses. */
#include "base/ensure.h"
#include "base/restore_mark.h"
#include "tools/backup/nodes_json.h"
#include "tools/backup/survey.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_nodes(struct bytes text)
{
    struct backup_manifest manifest;
    enum err err = nodes_json_parse(text, &manifest);
    ensure((err == ERR_NONE) == (manifest.part_count > 0));
    size_t slot_count = 0;
    for (size_t i = 0; i < manifest.part_count; i++) {
        ensure(strchr(manifest.parts[i].node_id, '/') == NULL);
        slot_count += manifest.parts[i].slots.count;
    }
    ensure(slot_count <= SLOT_COUNT);
    backup_manifest_fini(&manifest);
}

static void read_mark(struct bytes text)
{
    char printed[RESTORE_MARK_TEXT_MAX];
    struct restore_mark mark = restore_mark_parse(text);
    struct restore_mark again = restore_mark_parse(bytes_text(restore_mark_print(&mark, printed)));
    ensure(restore_mark_equal(&mark, &again));
    ensure(mark.stage != RESTORE_NONE || bytes_equal(text, BYTES("none")));
}

static void survey_snapshot(struct bytes bytes, size_t step)
{
    struct backup_manifest manifest = { 0 };
    slot_set_add_range(&backup_manifest_add_part(&manifest, BACKUP_PART_SNAPSHOT)->slots, 0, 9999);
    struct snapshot_survey *survey = survey_create(&manifest, 1900000000000);
    bool is_good = true;
    for (size_t at = 0; is_good && at < bytes.size; at += step)
        is_good = survey_feed(survey, 0, bytes_of(bytes.data + at, MIN(step, bytes.size - at)));
    is_good = is_good && survey_end(survey, 0);
    if (is_good) {
        survey_begin_decoding(survey, 0);
        is_good = survey_feed(survey, 0, bytes) && survey_end(survey, 0);
    }
    ensure(is_good == (survey->why[0] == '\0'));
    ensure(survey->expired_count <= survey->key_count);
    survey_destroy(survey);
    backup_manifest_fini(&manifest);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) return 0;
    struct bytes bytes = bytes_of(data + 1, size - 1);
    read_nodes(bytes);
    read_mark(bytes);
    survey_snapshot(bytes, (size_t)data[0] + 1);
    return 0;
}
