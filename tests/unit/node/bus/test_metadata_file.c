/* Tests the metadata file (nodes.conf.meta): what is on the disk when a save is reported as
 * finished, and what a starting node reads. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/bus/metadata_file.h"

#define NAME "nodes.conf.meta"

static struct memory_disk *disk;
static struct shell shell;
/* For each answered save, the metadata file's content as a power cut at that moment would leave it,
 * or "!" if the save has failed. */
static struct buffer outcomes;
static unsigned warning_count;
static char why[256];

static void count_warnings(void *context, enum log_level level, const char *text)
{
    (void)context;
    warning_count += level == LOG_LEVEL_WARNING && strstr(text, NAME) != NULL;
}

static void set_up(void)
{
    disk = memory_disk_create();
    shell_start(&shell, disk, "cluster-enabled yes\nappendonly no");
    shell_pass(&shell, 10);
    log_set_sink(count_warnings, NULL);
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
    buffer_fini(&outcomes);
}

TEST_FIXTURE(set_up, tear_down);

static void on_saved(struct node *node, bool has_failed)
{
    ck_assert_ptr_eq(node, shell.node);
    struct memory_disk *copy = memory_disk_snapshot(disk);
    struct prng prng;
    prng_init(&prng, 1);
    memory_disk_crash(copy, &prng);
    buffer_append(&outcomes, has_failed ? BYTES("!") : memory_disk_content(copy, NAME));
    memory_disk_destroy(copy);
}

static void save(const char *text)
{
    struct buffer content = { 0 };
    buffer_append_text(&content, text);
    shell.node->effects = &shell.effects; /* let the node emit effects, as it can during a turn */
    metadata_file_save(shell.node, &content, on_saved);
    ck_assert_uint_eq(content.size, 0);
    ck_assert_int_eq(shell.effects.items[0].work->queue, QUEUE_METADATA);
    shell_turn(&shell, NULL);
}

TEST(saves_are_answered_in_order_and_only_when_they_are_durable)
{
    save("a");
    save("b");
    ck_assert_uint_eq(outcomes.size, 0);
    ck_assert(!memory_disk_exists(disk, NAME));
    shell_pass(&shell, 1);
    ck_assert(bytes_equal(buffer_bytes(&outcomes), BYTES("ab")));
}

TEST(failures_keep_the_old_file_and_are_logged_once)
{
    save("a");
    shell_pass(&shell, 1);
    memory_disk_fail_always(disk, MEMORY_DISK_SYNC, ERR_IO);
    save("b");
    save("c");
    shell_pass(&shell, 1);
    ck_assert(bytes_equal(memory_disk_content(disk, NAME), BYTES("a")));
    ck_assert(!memory_disk_exists(disk, NAME ".tmp"));
    ck_assert_uint_eq(warning_count, 1);
    ck_assert(!shell.has_exited);

    memory_disk_fail_always(disk, MEMORY_DISK_SYNC, ERR_NONE);
    save("d");
    shell_pass(&shell, 1);
    ck_assert(bytes_equal(buffer_bytes(&outcomes), BYTES("a!!d")));
}

TEST(a_start_reads_the_file_and_removes_an_interrupted_save)
{
    memory_disk_put(disk, NAME, BYTES("whole"));
    memory_disk_put(disk, NAME ".tmp", BYTES("half"));
    ck_assert_int_eq(metadata_file_read(shell.node, &outcomes, why), ERR_NONE);
    ck_assert(bytes_equal(buffer_bytes(&outcomes), BYTES("whole")));
    ck_assert(!memory_disk_exists(disk, NAME ".tmp"));
}

TEST(a_file_that_cannot_be_read_is_an_error_but_a_missing_one_is_not)
{
    ck_assert_int_eq(metadata_file_read(shell.node, &outcomes, why), ERR_NONE);
    memory_disk_put(disk, NAME, BYTES("whole"));
    memory_disk_fail(disk, MEMORY_DISK_READ, 2, ERR_IO);
    ck_assert_int_eq(metadata_file_read(shell.node, &outcomes, why), ERR_IO);
    ck_assert_uint_eq(outcomes.size, 0);
    ck_assert_ptr_nonnull(strstr(why, NAME));
}
