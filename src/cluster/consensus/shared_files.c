/* The notes of members' files, and what most of them agree on.
 *
 *   SHARED_NOTE    | entries: size 1, setting, digest 4, is written 1 |
 *   SHARED_AGREED  | digest 4 | is due 1 |
 */
#include "cluster/consensus/shared_files.h"

#include "base/crc32c.h"

/* The limit on the total size of the members' notes, which hold digests of their configuration
 * files' settings. It keeps the metadata of 16,000 nodes below CONSENSUS_DATA_MAX. */
#define NOTES_BYTES_MAX (6 * MIB)

uint32_t shared_digest(struct bytes value)
{
    return value.size > 0 ? crc32c(0, value) : 0;
}

/* --- notes --- */

void put_note_entry(struct buffer *into, const struct note_entry *entry)
{
    ensure(entry->setting.size <= UINT8_MAX);
    put_number(into, entry->setting.size, 1);
    buffer_append(into, entry->setting);
    put_number(into, entry->digest, 4);
    put_number(into, entry->is_written, 1);
}

/* Reads the next entry of a member's note, which records what its configuration files say of each
 * shared setting. Returns false at the end, or if the bytes are malformed. */
static bool take_entry(struct cursor *cursor, struct note_entry *entry)
{
    if (cursor->left.size == 0) return false;
    size_t size = take_number(cursor, 1);
    const char *setting = take(cursor, size);
    if (setting == NULL) return false;
    entry->setting = bytes_of(setting, size);
    entry->digest = (uint32_t)take_number(cursor, 4);
    entry->is_written = take_bool(cursor);
    return !cursor->failed;
}

static bool find_entry(struct bytes note, struct bytes setting, struct note_entry *entry)
{
    for (struct cursor cursor = { .left = note }; take_entry(&cursor, entry);)
        if (bytes_equal(entry->setting, setting)) return true;
    return false;
}

static struct bytes key_of(const struct metadata_member *member)
{
    return member->name[0] != '\0' ? bytes_text(member->name)
                                   : bytes_of(member->identity.node.hex, NODE_ID_SIZE);
}

static struct bytes note_of(const struct metadata *metadata, const struct metadata_member *member)
{
    const struct shared_item *item =
        shared_items_find(&metadata->shared.items, SHARED_NOTE, key_of(member));
    return item != NULL ? item->value : BYTES("");
}

struct bytes shared_note_of(const struct metadata *metadata, const struct node_id *node)
{
    const struct metadata_member *member = metadata_find_member(metadata, node);
    return member != NULL ? note_of(metadata, member) : BYTES("");
}

static void drop_notes_of_former_members(struct metadata *metadata)
{
    struct shared_items *items = &metadata->shared.items;
    size_t count = 0;
    SHARED_EACH(items, SHARED_NOTE, item) count++;
    if (count <= metadata->member_count) return;
    struct shared_items change = { 0 };
    shared_change_clear(&change, items, SHARED_NOTE);
    for (size_t i = 0; i < metadata->member_count; i++)
        shared_items_delete(&change, SHARED_NOTE, key_of(&metadata->members[i]));
    struct shared_items result = shared_change_apply(&change, items);
    shared_items_fini(&change);
    shared_items_fini(items);
    *items = result;
}

/* --- what most agree on --- */

static void put_agreed(struct shared_items *items, struct bytes setting, uint32_t digest,
                       bool is_due)
{
    struct buffer value = { 0 };
    put_number(&value, digest, 4);
    put_number(&value, is_due, 1);
    shared_items_put(items, SHARED_AGREED, setting, buffer_bytes(&value));
    buffer_fini(&value);
}

bool shared_is_due(const struct shared_item *agreed)
{
    ensure(agreed->kind == SHARED_AGREED);
    return agreed->value.size == 5 && agreed->value.data[4] != 0;
}

uint32_t shared_agreed_digest(const struct shared_item *agreed)
{
    ensure(agreed->kind == SHARED_AGREED);
    return (uint32_t)take_number(&(struct cursor){ .left = agreed->value }, 4);
}

void shared_change_settle(struct shared_items *change, struct bytes setting, uint32_t digest)
{
    put_agreed(change, setting, digest, false);
}

static bool do_most_say(const struct metadata *metadata, const struct note_entry *entry)
{
    size_t count = 0;
    for (size_t i = 0; i < metadata->member_count; i++) {
        struct note_entry its;
        count += find_entry(note_of(metadata, &metadata->members[i]), entry->setting, &its) &&
                 its.digest == entry->digest;
    }
    return count > metadata->member_count / 2;
}

/* A few options are always shared, even if cluster-share does not list them, and configuration
 * files can change them. For such an option, finds the digest of its default value. Returns false
 * for all other settings. */
static bool find_preset(struct bytes setting, uint32_t *digest)
{
    const struct shared_guarantee *guarantee = shared_guarantee_find(setting);
    *digest = shared_digest(bytes_text(guarantee != NULL ? guarantee->preset : ""));
    return guarantee != NULL || bytes_equal(setting, BYTES(SHARED_LIST));
}

/* Each member records digests of its configuration files' settings in the metadata, as a note.
 * Returns whether a setting differs from the member's previous note. A cluster that has never
 * shared a setting writes no notes, so without a note the setting is compared with its default. */
static bool has_changed(const struct shared_items *items, struct bytes before,
                        const struct note_entry *entry)
{
    struct note_entry old;
    if (find_entry(before, entry->setting, &old)) return old.digest != entry->digest;
    uint32_t preset;
    return find_preset(entry->setting, &preset) && entry->digest != preset &&
           shared_items_find(items, SHARED_OPTION, entry->setting) == NULL;
}

/* A setting that the cluster shares is updated when the configuration files of most members agree
 * on a new value. This function checks one setting for that. Returns true if an update has become
 * due, or if the value of a pending update has changed. */
static bool review_setting(struct metadata *metadata, struct bytes before,
                           const struct note_entry *entry)
{
    struct shared_items *items = &metadata->shared.items;
    uint32_t preset;
    bool is_shared =
        find_preset(entry->setting, &preset) || shared_list_has(shared_list(items), entry->setting);
    bool is_changed = has_changed(items, before, entry);
    const struct shared_item *agreed = shared_items_find(items, SHARED_AGREED, entry->setting);
    if (!is_shared) return false;
    if (agreed != NULL && (!is_changed || shared_agreed_digest(agreed) == entry->digest))
        return false;
    bool was_due = agreed != NULL && shared_is_due(agreed);
    if (!do_most_say(metadata, entry)) return false;
    bool is_due = is_changed && !entry->is_written;
    put_agreed(items, entry->setting, entry->digest, is_due);
    return is_due || was_due;
}

bool shared_apply_note(struct metadata *metadata, const struct node_id *node, struct bytes note)
{
    struct metadata_shared *shared = &metadata->shared;
    const struct metadata_member *member = metadata_find_member(metadata, node);
    struct cursor cursor = { .left = note };
    struct note_entry entry;
    while (take_entry(&cursor, &entry)) continue;
    if (member == NULL || cursor_end(&cursor) || note.size == 0 || note.size > NOTE_BYTES_MAX)
        return false;
    if (shared_items_size(&shared->items, SHARED_NOTE) + note.size > NOTES_BYTES_MAX) return false;
    if (shared->revision + 1 >= STAMP_NUMBER_MAX) return false;

    struct buffer before = { 0 };
    buffer_append(&before, note_of(metadata, member));
    shared_items_put(&shared->items, SHARED_NOTE, key_of(member), note);
    drop_notes_of_former_members(metadata);
    bool is_news = false;
    for (cursor.left = note; take_entry(&cursor, &entry);)
        is_news |= review_setting(metadata, buffer_bytes(&before), &entry);
    buffer_fini(&before);
    /* The members' configuration files now agree on a new value of a shared setting. Advance the
     * revision of the shared settings, so that pending changes that were computed from the old
     * value are rejected. */
    if (is_news) shared_advance(shared, 0);
    return true;
}
