/* nodes.json is an array of objects. Of each, "name", "replicate", "slots" and "importing" are
 * read. */
#include "tools/backup/nodes_json.h"

#include "base/number.h"

#define DEPTH_MAX 16

struct node_entry {
    struct bytes id;
    bool is_replica;
    struct slot_set slots, importing;
};

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static void skip_blanks(struct bytes *rest)
{
    while (rest->size > 0 && is_one_of(rest->data[0], " \t\r\n")) *rest = bytes_from(*rest, 1);
}

static bool take_char(struct bytes *rest, char c)
{
    skip_blanks(rest);
    if (rest->size == 0 || rest->data[0] != c) return false;
    *rest = bytes_from(*rest, 1);
    return true;
}

/* Escapes stay as they are: no text that is used has any. */
static bool take_string(struct bytes *rest, struct bytes *text)
{
    if (!take_char(rest, '"')) return false;
    size_t end = 0;
    while (end < rest->size && rest->data[end] != '"') end += rest->data[end] == '\\' ? 2 : 1;
    if (end >= rest->size) return false;
    *text = bytes_of(rest->data, end);
    *rest = bytes_from(*rest, end + 1);
    return true;
}

/* A number, null, true or false. */
static struct bytes take_word(struct bytes *rest)
{
    skip_blanks(rest);
    size_t end = 0;
    while (end < rest->size && !is_one_of(rest->data[end], " \t\r\n,:[]{}\"")) end++;
    struct bytes word = bytes_of(rest->data, end);
    *rest = bytes_from(*rest, end);
    return word;
}

static bool skip_value(struct bytes *rest)
{
    unsigned depth = 0;
    struct bytes text;
    do {
        if (take_char(rest, '[') || take_char(rest, '{')) {
            if (++depth > DEPTH_MAX) return false;
        } else if (depth > 0 && (take_char(rest, ']') || take_char(rest, '}'))) {
            depth--;
        } else if (depth > 0 && (take_char(rest, ',') || take_char(rest, ':'))) {
            continue;
        } else if (take_word(rest).size == 0 && !take_string(rest, &text)) {
            return false;
        }
    } while (depth > 0);
    return true;
}

static bool take_slot(struct bytes *rest, uint64_t *slot)
{
    return number_parse_unsigned(take_word(rest), slot) && *slot < SLOT_COUNT;
}

/* Ranges ascend, which also bounds the work. A single slot may stand alone. */
static bool take_slots(struct bytes *rest, struct slot_set *slots)
{
    if (slots->count > 0 || !take_char(rest, '[')) return false;
    if (take_char(rest, ']')) return true;
    uint64_t next = 0;
    do {
        uint64_t first, last;
        bool is_range = take_char(rest, '[');
        if (!take_slot(rest, &first)) return false;
        last = first;
        if (is_range && take_char(rest, ',') && !take_slot(rest, &last)) return false;
        if ((is_range && !take_char(rest, ']')) || first < next || last < first) return false;
        slot_set_add_range(slots, first, last);
        next = last + 1;
    } while (take_char(rest, ','));
    return take_char(rest, ']');
}

/* An object whose names are slots. */
static bool take_importing(struct bytes *rest, struct slot_set *slots)
{
    if (!take_char(rest, '{')) return false;
    if (take_char(rest, '}')) return true;
    do {
        struct bytes name;
        uint64_t slot;
        if (!take_string(rest, &name) || !take_slot(&name, &slot)) return false;
        if (!take_char(rest, ':') || !skip_value(rest)) return false;
        slot_set_add(slots, slot);
    } while (take_char(rest, ','));
    return take_char(rest, '}');
}

static bool take_field(struct bytes *rest, struct node_entry *entry)
{
    struct bytes name, primary;
    if (!take_string(rest, &name) || !take_char(rest, ':')) return false;
    if (bytes_equal(name, BYTES("name"))) return take_string(rest, &entry->id);
    if (bytes_equal(name, BYTES("slots"))) return take_slots(rest, &entry->slots);
    if (bytes_equal(name, BYTES("importing"))) return take_importing(rest, &entry->importing);
    if (!bytes_equal(name, BYTES("replicate"))) return skip_value(rest);
    entry->is_replica = take_string(rest, &primary);
    return entry->is_replica || bytes_equal(take_word(rest), BYTES("null"));
}

static enum err take_node(struct bytes *rest, struct backup_manifest *manifest,
                          struct slot_set *named, struct slot_set *imported)
{
    struct node_entry entry = { 0 };
    if (!take_char(rest, '{')) return ERR_MALFORMED;
    do {
        if (!take_field(rest, &entry)) return ERR_MALFORMED;
    } while (take_char(rest, ','));
    if (!take_char(rest, '}') || entry.id.size != MEMBER_ID_SIZE || !backup_name_is_valid(entry.id))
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
    struct slot_set named = { 0 }, imported = { 0 };
    *manifest = (struct backup_manifest){ 0 };
    if (text.size > NODES_JSON_SIZE_MAX || !take_char(&text, '[')) return ERR_MALFORMED;
    enum err err = take_node(&text, manifest, &named, &imported);
    while (!err && take_char(&text, ',')) err = take_node(&text, manifest, &named, &imported);
    if (!err && (!take_char(&text, ']') || manifest->part_count == 0)) err = ERR_MALFORMED;
    skip_blanks(&text);
    if (!err && text.size > 0) err = ERR_MALFORMED;
    if (err) backup_manifest_fini(manifest);
    return err;
}
