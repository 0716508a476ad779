/* nodes.json is an array of objects. Of each, "name", "replicate", "slots" and "importing" are
 * read. */
#include "tools/backup/nodes_json.h"

#include "base/number.h"
#include "tools/common/json_read.h"

struct node_entry {
    struct bytes id;
    bool is_replica;
    struct slot_bitmap slots, importing;
};

static bool take_slot(struct bytes *rest, uint64_t *slot)
{
    return number_parse_unsigned(json_take_word(rest), slot) && *slot < SLOT_COUNT;
}

/* Parses a JSON array whose items are slot numbers or [first, last] ranges. The items must ascend,
 * which also limits how many there can be. */
static bool take_slots(struct bytes *rest, struct slot_bitmap *slots)
{
    if (slots->count > 0 || !json_take_char(rest, '[')) return false;
    if (json_take_char(rest, ']')) return true;
    uint64_t next = 0;
    do {
        uint64_t first, last;
        bool is_range = json_take_char(rest, '[');
        if (!take_slot(rest, &first)) return false;
        last = first;
        if (is_range && json_take_char(rest, ',') && !take_slot(rest, &last)) return false;
        if ((is_range && !json_take_char(rest, ']')) || first < next || last < first) return false;
        slot_set_add_range(slots, first, last);
        next = last + 1;
    } while (json_take_char(rest, ','));
    return json_take_char(rest, ']');
}

/* Reads the importing slots, which are the names in a JSON object. */
static bool take_importing(struct bytes *rest, struct slot_bitmap *slots)
{
    if (!json_take_char(rest, '{')) return false;
    if (json_take_char(rest, '}')) return true;
    do {
        struct bytes name;
        uint64_t slot;
        if (!json_take_string(rest, &name) || !take_slot(&name, &slot)) return false;
        if (!json_take_char(rest, ':') || !json_skip_value(rest)) return false;
        slot_set_add(slots, slot);
    } while (json_take_char(rest, ','));
    return json_take_char(rest, '}');
}

static bool take_field(struct bytes *rest, struct node_entry *entry)
{
    struct bytes name, primary;
    if (!json_take_string(rest, &name) || !json_take_char(rest, ':')) return false;
    if (bytes_equal(name, BYTES("name"))) return json_take_string(rest, &entry->id);
    if (bytes_equal(name, BYTES("slots"))) return take_slots(rest, &entry->slots);
    if (bytes_equal(name, BYTES("importing"))) return take_importing(rest, &entry->importing);
    if (!bytes_equal(name, BYTES("replicate"))) return json_skip_value(rest);
    entry->is_replica = json_take_string(rest, &primary);
    return entry->is_replica || bytes_equal(json_take_word(rest), BYTES("null"));
}

static enum err take_node(struct bytes *rest, struct backup_manifest *manifest,
                          struct slot_bitmap *named, struct slot_bitmap *imported)
{
    struct node_entry entry = { 0 };
    if (!json_take_char(rest, '{')) return ERR_MALFORMED;
    do {
        if (!take_field(rest, &entry)) return ERR_MALFORMED;
    } while (json_take_char(rest, ','));
    if (!json_take_char(rest, '}') || entry.id.size != MEMBER_ID_SIZE ||
        !backup_name_is_valid(entry.id))
        return ERR_MALFORMED;
    if (entry.is_replica || entry.slots.count + entry.importing.count == 0) return ERR_NONE;
    if (manifest->part_count == BACKUP_PARTS_MAX) return ERR_MALFORMED;
    for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&entry.slots, slot)) continue;
        if (slot_set_has(named, slot)) return ERR_EXISTS;
        slot_set_add(named, slot);
    }
    struct backup_part *part = backup_manifest_add_part(manifest, BACKUP_PART_SNAPSHOT);
    memcpy(part->node_id, entry.id.data, MEMBER_ID_SIZE);
    part->slots = entry.slots;
    backup_claim_slots(&entry.importing, imported, &part->importing);
    return ERR_NONE;
}

enum err nodes_json_parse(struct bytes text, struct backup_manifest *manifest)
{
    struct slot_bitmap named = { 0 }, imported = { 0 };
    *manifest = (struct backup_manifest){ 0 };
    if (text.size > NODES_JSON_SIZE_MAX || !json_take_char(&text, '[')) return ERR_MALFORMED;
    enum err err = take_node(&text, manifest, &named, &imported);
    while (!err && json_take_char(&text, ',')) err = take_node(&text, manifest, &named, &imported);
    if (!err && (!json_take_char(&text, ']') || manifest->part_count == 0)) err = ERR_MALFORMED;
    json_skip_blanks(&text);
    if (!err && text.size > 0) err = ERR_MALFORMED;
    if (err) backup_manifest_fini(manifest);
    return err;
}
