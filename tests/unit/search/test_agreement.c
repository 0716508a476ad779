/* Which definitions a new primary takes from those of all shards. */
#include "lib/unit.h"
#include "search/agreement.h"

#define SHARD_COUNT 4

/* Each shard is a version of the index as a letter, or '-' if it has none. Upper case and '_' mean
 * that the shard is settled. The first shard is this node. */
static const struct {
    const char *shards;
    size_t owner;
    char expected;
    int64_t times[SHARD_COUNT];
} cases[] = {
    { "-ABB", 1, 'a' }, /* the settled owner is right, whatever the others have */
    { "b_BB", 1, '-' }, /* also about a drop that they have missed */
    { "-BBB", 0, 'b' }, /* an owner that has started empty */
    { "aBBB", 0, 'b' }, /* an owner that has lost a change */
    { "a___", 0, '-' }, /* or a drop */
    { "-a_B", 1, 'b' }, /* an owner that is new itself counts less than a settled shard */
    { "aa_a", 1, '-' },
    { "abcc", 1, 'b' }, /* all have restarted */
    { "b-aa", 1, 'b' },
    { "---c", 1, 'c' },                 /* only one of them had files */
    { "aabc", 1, 'b', { 1, 1, 2, 0 } }, /* the latest files win, also over the owner's */
    { "aa-a", 1, '-', { 1, 1, 2, 1 } }, /* also about a drop */
    { "a-bc", 3, 'c', { 1, 2, 2, 2 } }, /* among equals the owner counts most */
    { "aaBc", 1, 'b', { 1, 3, 2, 3 } }, /* no time counts against a settled shard */
};

struct seen {
    size_t owner;
    char versions[4];
    size_t count;
};

static bool is_owner(void *context, size_t shard, struct bytes name)
{
    return shard != 0 && shard == ((struct seen *)context)->owner;
}

static void take(void *context, const struct index_record *record)
{
    struct seen *seen = context;
    ck_assert(seen->count < sizeof(seen->versions) - 1);
    seen->versions[seen->count++] = record->verb == INDEX_DROP ? '-' : record->argv[1].data[0];
}

static void add(struct buffer *list, uint32_t db, const char *name, char version)
{
    struct bytes argv[] = { bytes_text(name), bytes_of(&version, 1) };
    struct buffer text = { 0 };
    index_record_write(
        &(struct index_record){ .verb = INDEX_LOAD, .db = db, .argv = argv, .argc = 2 }, &text);
    index_records_add(list, buffer_bytes(&text));
    buffer_fini(&text);
}

TEST(the_first_rule_that_applies_decides)
{
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct buffer lists[SHARD_COUNT] = { 0 };
        struct shard_indexes shards[SHARD_COUNT];
        for (size_t at = 0; at < SHARD_COUNT; at++) {
            char letter = cases[i].shards[at];
            if (letter != '-' && letter != '_') add(&lists[at], 0, "index", letter | 0x20);
            shards[at] = (struct shard_indexes){ .list = buffer_bytes(&lists[at]),
                                                 .time = cases[i].times[at],
                                                 .is_settled = letter >= 'A' && letter <= '_',
                                                 .is_myself = at == 0 };
        }
        struct seen seen = { .owner = cases[i].owner };
        index_agreement_find(shards, SHARD_COUNT,
                             &(struct agreement_calls){ &seen, is_owner, take });
        ck_assert_msg(seen.count == 1 && seen.versions[0] == cases[i].expected, "%s gives %s",
                      cases[i].shards, seen.versions);
        for (size_t at = 0; at < SHARD_COUNT; at++) buffer_fini(&lists[at]);
    }
}

TEST(each_database_has_its_own_names_and_a_damaged_record_is_passed_over)
{
    struct buffer list = { 0 };
    add(&list, 1, "index", 'c');
    index_records_add(&list, BYTES("4:load,1:0,"));
    add(&list, 0, "other", 'b');
    add(&list, 0, "index", 'a');
    struct shard_indexes shards[] = { { .is_myself = true }, { .list = buffer_bytes(&list) } };
    struct seen seen = { 0 };
    index_agreement_find(shards, 2, &(struct agreement_calls){ &seen, is_owner, take });
    ck_assert_str_eq(seen.versions, "abc");
    buffer_fini(&list);
}
