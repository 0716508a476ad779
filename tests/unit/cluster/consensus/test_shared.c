/* Tests the shared settings in the metadata of five members: changes, their outcome, and the notes
 * of what each member's configuration files say. After every request the metadata are encoded and
 * read again. */
#include "cluster/consensus/requests.h"
#include "cluster/consensus/shared_files.h"

#include "base/memory.h"
#include "base/prng.h"
#include "lib/unit.h"

#define SETTING "maxmemory"

static struct metadata *metadata;
static struct shared_items change;

static struct node_id id_of(char digit)
{
    struct node_id id;
    memset(id.hex, digit, NODE_ID_SIZE);
    return id;
}

static struct metadata_member *add_member(char digit)
{
    struct metadata_member *member =
        metadata_add_member(metadata, &(struct voter_identity){ id_of(digit), 1 });
    member->is_witness = true;
    return member;
}

static void setup(void)
{
    metadata = metadata_create(&(struct metadata_group){ 1, id_of('1'), GROUP_ON });
    for (const char *digit = "12345"; *digit != '\0'; digit++) add_member(*digit);
}

static void teardown(void)
{
    metadata_destroy(metadata);
    shared_items_fini(&change);
}

TEST_FIXTURE(setup, teardown);

static enum request_verdict apply(struct metadata_request request)
{
    struct buffer wire = { 0 }, before = { 0 }, after = { 0 };
    request.group_number = 1;
    put_request(&wire, &request);
    struct cursor cursor = { .left = buffer_bytes(&wire) };
    take_request(&cursor, &request);
    ck_assert_int_eq(cursor_end(&cursor), ERR_NONE);
    metadata_write(metadata, &before);
    enum request_verdict verdict =
        request_apply(metadata, &request, &(struct request_context){ 9 });
    metadata_write(metadata, &after);
    ck_assert(bytes_equal(buffer_bytes(&before), buffer_bytes(&after)) ==
              (verdict != REQUEST_APPLIED));
    metadata_destroy(metadata);
    ck_assert_int_eq(metadata_read(buffer_bytes(&after), &metadata), ERR_NONE);
    buffer_fini(&wire);
    buffer_fini(&before);
    buffer_fini(&after);
    return verdict;
}

/* Requests the changes of shared settings that are collected in `change`, and empties it. */
static enum request_verdict share(uint64_t revision, uint64_t change_id)
{
    struct buffer bytes = { 0 };
    put_shared_items(&bytes, &change);
    shared_items_fini(&change);
    enum request_verdict verdict =
        apply((struct metadata_request){ .type = REQUEST_SHARE,
                                         .shared_base = revision,
                                         .change_id = change_id,
                                         .change = buffer_bytes(&bytes) });
    buffer_fini(&bytes);
    return verdict;
}

static void commit(void)
{
    ck_assert_int_eq(share(metadata->shared.revision, 1), REQUEST_APPLIED);
}

static void set_option(const char *name, const char *value)
{
    shared_items_put(&change, SHARED_OPTION, bytes_text(name), bytes_text(value));
    commit();
}

static enum request_verdict note_bytes(char digit, struct bytes note)
{
    struct node_id id = id_of(digit);
    return apply(
        (struct metadata_request){ .type = REQUEST_NOTE_FILES,
                                   .node = id,
                                   .shared_base = shared_digest(shared_note_of(metadata, &id)),
                                   .change = note });
}

static void note_entry(const char *digits, const char *setting, const char *value, bool is_written)
{
    struct buffer bytes = { 0 };
    put_note_entry(&bytes, &(struct note_entry){ bytes_text(setting),
                                                 shared_digest(bytes_text(value)), is_written });
    for (; *digits != '\0'; digits++)
        ck_assert_int_eq(note_bytes(*digits, buffer_bytes(&bytes)), REQUEST_APPLIED);
    buffer_fini(&bytes);
}

static void note(const char *digits, const char *value)
{
    note_entry(digits, SETTING, value, false);
}

/* Checks that the metadata have a pending change of the shared setting to `value`, or none if
 * `value` is NULL. Then commits that the change has been dealt with, as a member would. */
static void expect_due(const char *setting, const char *value)
{
    const struct shared_item *agreed =
        shared_items_find(&metadata->shared.items, SHARED_AGREED, bytes_text(setting));
    ck_assert((agreed != NULL && shared_is_due(agreed)) == (value != NULL));
    if (value == NULL) return;
    ck_assert_uint_eq(shared_agreed_digest(agreed), shared_digest(bytes_text(value)));
    shared_change_settle(&change, bytes_text(setting), shared_agreed_digest(agreed));
    commit();
}

/* --- changes --- */

TEST(of_two_changes_from_one_revision_one_applies_once_and_both_learn_their_outcome)
{
    ck_assert_int_eq(shared_outcome(&metadata->shared, 0, 11), SHARED_OPEN);
    shared_items_put(&change, SHARED_OPTION, BYTES(SHARED_ACCEPT_LOSS), BYTES("yes"));
    ck_assert_int_eq(share(0, 11), REQUEST_APPLIED);
    shared_items_put(&change, SHARED_OPTION, BYTES(SHARED_ACCEPT_LOSS), BYTES("no"));
    ck_assert_int_eq(share(0, 22), REQUEST_OUTDATED);
    ck_assert_int_eq(share(0, 11), REQUEST_OUTDATED);
    ck_assert(metadata_accepts_loss(metadata));
    for (unsigned later = 0; later < SHARED_HISTORY; later++) {
        ck_assert_int_eq(shared_outcome(&metadata->shared, 0, 11), SHARED_APPLIED);
        ck_assert_int_eq(shared_outcome(&metadata->shared, 0, 22), SHARED_OVERTAKEN);
        commit();
    }
    ck_assert_int_eq(shared_outcome(&metadata->shared, 0, 11), SHARED_UNKNOWN);
    ck_assert_int_eq(shared_outcome(&metadata->shared, 1000, 11), SHARED_UNKNOWN);
}

TEST_LOOP(random_changes_give_what_a_table_gives, 0, 3)
{
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    char table[3][8] = { { 0 } }; /* the expected shared settings, by kind and name; 0: not set */
    for (int round = 0; round < 100; round++) {
        for (uint64_t left = prng_below(&prng, 6); left > 0; left--) {
            enum shared_kind kind = (enum shared_kind)prng_below(&prng, 3);
            struct bytes name = bytes_of("aaaaaaa", prng_below(&prng, 8));
            char value = table[kind][name.size] = (char)prng_below(&prng, 3);
            if (value == 0)
                shared_change_remove(&change, kind, name);
            else
                shared_items_put(&change, kind, name, bytes_of(&value, 1));
        }
        if (prng_chance(&prng, 1, 2)) shared_change_reduce(&change, &metadata->shared.items);
        commit();
        size_t count = 0;
        for (unsigned at = 0; at < 3 * 8; at++) {
            const char *value = &table[at / 8][at % 8];
            count += *value != 0;
            ck_assert(shared_items_have(&metadata->shared.items, (enum shared_kind)(at / 8),
                                        bytes_of("aaaaaaa", at % 8),
                                        bytes_of(value, 1)) == (*value != 0));
        }
        ck_assert_uint_eq(metadata->shared.items.count, count);
    }
}

TEST(a_change_beyond_the_limit_is_impossible_unless_it_makes_room)
{
    char *code = memory_alloc_zero(SHARED_BYTES_MAX);
    struct bytes half = bytes_of(code, SHARED_BYTES_MAX / 2);
    shared_items_put(&change, SHARED_LIBRARY, BYTES("a"), half);
    commit();
    shared_items_put(&change, SHARED_USER, BYTES("b"), half);
    ck_assert_int_eq(share(1, 1), REQUEST_IMPOSSIBLE);
    shared_change_clear(&change, &metadata->shared.items, SHARED_LIBRARY);
    shared_items_put(&change, SHARED_USER, BYTES("b"), half);
    commit();
    memory_free(code);
}

#define ITEM(kind, removed, name) kind removed "\0\0\0\1" name "\0\0\0\1v"

TEST(a_malformed_change_or_note_is_impossible)
{
    const struct bytes changes[] = {
        BYTES(""),
        BYTES("\0\0\0\0x"),
        BYTES("\0\0\0\2" ITEM("\0", "\0", "a")),
        BYTES("\0\0\0\2" ITEM("\0", "\0", "b") ITEM("\0", "\0", "a")),
        BYTES("\0\0\0\2" ITEM("\0", "\0", "a") ITEM("\0", "\0", "a")),
        BYTES("\0\0\0\1" ITEM("\0", "\1", "a")), /* malformed: marked as removed, but has a value */
        /* Malformed: a change of shared settings may not contain an item of type SHARED_NOTE
         * (digests of a member's configuration files). */
        BYTES("\0\0\0\1" ITEM("\4", "\0", "a")),
        BYTES("\0\0\0\1" ITEM("\5", "\0", "a")),
    };
    struct metadata_request request = { .type = REQUEST_SHARE, .change_id = 1 };
    for (size_t i = 0; i < COUNT_OF(changes); i++) {
        request.change = changes[i];
        ck_assert_int_eq(apply(request), REQUEST_IMPOSSIBLE);
    }
    request.change = BYTES("\0\0\0\1" ITEM("\0", "\0", "a"));
    ck_assert_int_eq(apply(request), REQUEST_APPLIED);
    ck_assert_int_eq(note_bytes('1', BYTES("\1a\0\0\0\0")), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(note_bytes('1', BYTES("\1a\0\0\0\0\2")), REQUEST_IMPOSSIBLE);
    ck_assert_int_eq(note_bytes('9', BYTES("\1a\0\0\0\0\0")), REQUEST_OUTDATED);
    ck_assert_int_eq(note_bytes('1', BYTES("\1a\0\0\0\0\0")), REQUEST_APPLIED);
}

/* --- files --- */

static void begin_with_equal_files(void)
{
    set_option(SHARED_LIST, SETTING);
    note("12345", "old");
    expect_due(SETTING, NULL);
}

TEST(a_rolling_restart_makes_a_setting_due_once_when_most_files_agree)
{
    begin_with_equal_files();
    note("12", "new");
    note("3", "other");
    expect_due(SETTING, NULL);
    uint64_t revision = metadata->shared.revision;
    note("4", "new");
    ck_assert_int_eq(shared_outcome(&metadata->shared, revision, 1), SHARED_OVERTAKEN);
    expect_due(SETTING, "new");
    note("35", "new");
    expect_due(SETTING, NULL);
    note("123", "old");
    expect_due(SETTING, "old");
}

TEST(a_stale_file_and_its_repair_change_nothing)
{
    begin_with_equal_files();
    note("1", "stale");
    note("1", "old");
    expect_due(SETTING, NULL);
}

TEST(new_members_count_only_when_an_old_one_changes_too)
{
    begin_with_equal_files();
    for (const char *digit = "6789ab"; *digit != '\0'; digit++) add_member(*digit);
    note("6789ab", "new");
    expect_due(SETTING, NULL);
    note("1", "new");
    expect_due(SETTING, "new");
}

TEST(files_that_the_nodes_have_rewritten_undo_no_later_command)
{
    begin_with_equal_files();
    note_entry("12345", SETTING, "by command", true);
    expect_due(SETTING, NULL);
    note("12345", "by command"); /* after a restart, members report their files' settings again */
    expect_due(SETTING, NULL);
}

/* A node that has lost its disk cannot tell whether its configuration file has changed. So it
 * inherits the metadata's record of that file from the former member with the same name. */
TEST(a_successor_inherits_the_note_by_its_name)
{
    for (size_t i = 0; i < 5; i++) metadata->members[i].name[0] = (char)('a' + i);
    begin_with_equal_files();
    for (int i = 0; i < 3; i++) {
        expect_due(SETTING, NULL);
        metadata_remove_member(metadata, &metadata->members[0]);
        add_member((char)('6' + i))->name[0] = (char)('a' + i);
        note((char[]){ (char)('6' + i), '\0' }, "new");
    }
    expect_due(SETTING, "new");
}

TEST(the_notes_of_former_members_neither_count_nor_stay)
{
    begin_with_equal_files();
    note("12", "new");
    metadata_remove_member(metadata, &metadata->members[0]);
    metadata_remove_member(metadata, &metadata->members[0]);
    note("3", "new");
    expect_due(SETTING, NULL);
    size_t count = 0;
    SHARED_EACH(&metadata->shared.items, SHARED_NOTE, item) count++;
    ck_assert_uint_eq(count, 3);
}

TEST(files_begin_the_sharing_and_change_accept_loss)
{
    note_entry("12", SHARED_LIST, SETTING, false);
    expect_due(SHARED_LIST, NULL);
    note_entry("3", SHARED_LIST, SETTING, false);
    expect_due(SHARED_LIST, SETTING);
    note_entry("12345", SHARED_ACCEPT_LOSS, "auto", false);
    note_entry("12", SHARED_ACCEPT_LOSS, "yes", false);
    expect_due(SHARED_ACCEPT_LOSS, NULL);
    note_entry("3", SHARED_ACCEPT_LOSS, "yes", false);
    expect_due(SHARED_ACCEPT_LOSS, "yes");
}
