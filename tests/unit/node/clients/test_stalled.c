/* Tests client buffers and other memory that does not count toward maxmemory, on a whole node in
 * virtual time. Such memory must not cause evictions or refused writes. When it exceeds its own
 * limit, stalled clients are closed. */
#include "base/buffer.h"
#include "base/ensure.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/sink.h"
#include "lib/c/shell.h"
#include "lib/unit.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ITEM_BYTES 1000
#define LIST_BYTES (1000 * ITEM_BYTES) /* rough size of the LRANGE reply for the test's list */

static struct memory_disk *disk;
static struct shell shell;

/* The thread that frees memory is slow here: it runs only when the test says so. */
static struct node_effect freeing[64];
static size_t freeing_count;

static void free_all(void)
{
    for (size_t i = 0; i < freeing_count; i++) freeing[i].garbage_free(freeing[i].garbage);
    freeing_count = 0;
}

static bool free_later(struct shell *from, struct node_effect *effect)
{
    (void)from;
    if (effect->type != NODE_FREE) return false;
    if (freeing_count == COUNT_OF(freeing)) free_all();
    freeing[freeing_count++] = *effect;
    return true;
}

static void turn(const struct node_input *input)
{
    shell_turn(&shell, input);
    while (shell_step(&shell)) continue;
}

static void wait_ms(time_ms duration_ms)
{
    for (time_ms end_ms = shell.now_ms + duration_ms; shell.now_ms < end_ms;) {
        shell.now_ms += 100;
        turn(NULL);
    }
}

static bool is_there(connection_number client)
{
    return node_output(shell.node, client) != NULL;
}

static void take(connection_number client, size_t count)
{
    node_sent(shell.node, client, MIN(count, node_output(shell.node, client)->size));
}

/* Sends an inline request, and leaves its reply unread. */
static void send_text(connection_number client, struct bytes text)
{
    struct node_input input = { .type = NODE_RECEIVED, .connection = client, .bytes = text };
    turn(&input);
}

static void send(connection_number client, const char *line)
{
    send_text(client, bytes_text(line));
}

/* Sends a command. Returns its reply as a C string, which is valid until the next call. */
static const char *ask(connection_number client, const char *line)
{
    static struct buffer answer;
    send(client, line);
    buffer_clear(&answer);
    output_copy(node_output(shell.node, client), &answer);
    buffer_append_byte(&answer, '\0');
    take(client, SIZE_MAX);
    return answer.data;
}

static long long figure(connection_number client, const char *section, const char *name)
{
    char line[64];
    snprintf(line, sizeof(line), "INFO %s\r\n", section);
    const char *text = ask(client, line);
    snprintf(line, sizeof(line), "\n%s:", name);
    const char *at = strstr(text, line);
    ck_assert_msg(at != NULL, "%s is not in INFO", name);
    return atoll(at + strlen(line));
}

static void start_within(const char *options, size_t memory_total, bool is_contained)
{
    struct node_options node_options =
        shell_options("save \"\"\nbind 127.0.0.1\nprotected-mode no\nrepl-backlog-size 64kb");
    shell_configure(node_options.config, options);
    node_options.seed = 7;
    node_options.memory_total = memory_total;
    node_options.is_contained = is_contained;
    shell_init(&shell, disk, node_options);
    shell.intercept = free_later;
    turn(NULL);
}

static void start(const char *options)
{
    start_within(options, 16 * GIB, false);
}

static void set_up(void)
{
    shell.node = NULL;
    disk = memory_disk_create();
}

static void tear_down(void)
{
    free_all();
    shell_kill(&shell);
    memory_disk_destroy(disk);
    for (int kind = 0; kind < MEMORY_WAIT_COUNT; kind++) ck_assert_uint_eq(memory_waiting(kind), 0);
}

TEST_FIXTURE(set_up, tear_down);

/* Fills the list "l", so that an LRANGE of all its elements returns about LIST_BYTES bytes. */
static void fill_list(connection_number client)
{
    static char item[ITEM_BYTES + 16];
    memset(item, 'x', sizeof(item));
    memcpy(item, "RPUSH l ", 8);
    memcpy(item + sizeof(item) - 3, "\r\n", 3);
    for (int i = 0; i < LIST_BYTES / ITEM_BYTES; i++) ask(client, item);
}

static connection_number hoard(int lists)
{
    connection_number client = shell_connect(&shell);
    for (int i = 0; i < lists; i++) send(client, "LRANGE l 0 -1\r\n");
    return client;
}

TEST_LOOP(unread_replies_evict_no_key_and_refuse_no_write, 0, 2)
{
    start(_i == 0 ? "maxmemory 20mb\nmaxmemory-policy allkeys-lru\n" : "maxmemory 20mb\n");
    connection_number client = shell_connect(&shell);
    fill_list(client);
    for (int i = 0; i < 5; i++) hoard(8);
    ck_assert_str_eq(ask(client, "SET k v\r\n"), "+OK\r\n");
    ck_assert_str_eq(ask(client, "DBSIZE\r\n"), ":2\r\n");
    ck_assert_int_gt(figure(client, "memory", "used_memory"), 40 * LIST_BYTES);
    ck_assert_int_gt(figure(client, "memory", "mem_not_counted_for_evict"), 40 * LIST_BYTES);
    ck_assert_int_gt(figure(client, "memory", "used_memory_overhead"), 40 * LIST_BYTES);
    ck_assert_int_lt(figure(client, "memory", "used_memory_dataset"), 3 * LIST_BYTES);
    wait_ms(1500); /* wait, because a client's memory use is measured only once a second */
    ck_assert_int_gt(figure(client, "memory", "mem_clients_normal"), 40 * LIST_BYTES);
    ck_assert_ptr_nonnull(strstr(ask(client, "MEMORY DOCTOR\r\n"), "Large client buffers"));
}

TEST(half_a_request_and_a_transaction_evict_nothing_either)
{
    start("maxmemory 20mb\nmaxmemory-policy allkeys-lru\n");
    connection_number client = shell_connect(&shell);
    connection_number sender = shell_connect(&shell);
    ask(client, "SET k v\r\n");
    static char part[1 * MIB];
    memset(part, 'x', sizeof(part));
    send(sender, "*3\r\n$3\r\nSET\r\n$1\r\nx\r\n$50000000\r\n");
    for (int i = 0; i < 30; i++) send_text(sender, bytes_of(part, sizeof(part)));
    ck_assert_str_eq(ask(client, "SET k v\r\n"), "+OK\r\n");
    ck_assert_int_gt(figure(client, "memory", "mem_not_counted_for_evict"), 30 * MIB);

    connection_number queuer = shell_connect(&shell);
    ask(queuer, "MULTI\r\n");
    for (int i = 0; i < 20; i++) {
        send(queuer, "*3\r\n$3\r\nSET\r\n$1\r\ny\r\n$1048576\r\n");
        send_text(queuer, bytes_of(part, sizeof(part)));
        ck_assert_str_eq(ask(queuer, "\r\n"), "+QUEUED\r\n");
    }
    ck_assert_str_eq(ask(client, "DBSIZE\r\n"), ":1\r\n");
    ck_assert_int_gt(figure(client, "memory", "mem_not_counted_for_evict"), 50 * MIB);
    ck_assert_str_eq(ask(queuer, "DISCARD\r\n"), "+OK\r\n");
    ck_assert_int_lt(figure(client, "memory", "mem_not_counted_for_evict"), 35 * MIB);
}

TEST(over_the_bound_stalled_clients_are_closed_largest_first)
{
    /* Client buffers may take 64 MiB in total, as under any small maxmemory. */
    start("maxmemory 20mb\n");
    connection_number client = shell_connect(&shell);
    fill_list(client);
    connection_number large = hoard(30);
    connection_number small = hoard(10);
    connection_number reader = hoard(20);
    connection_number protected = shell_connect(&shell);
    ask(protected, "CLIENT NO-EVICT ON\r\n");
    for (int i = 0; i < 20; i++) send(protected, "LRANGE l 0 -1\r\n");
    for (int i = 0; i < 9; i++) {
        wait_ms(1000);
        take(reader, 1);
    }
    ck_assert(is_there(large)); /* no client has been stalled long enough to be closed */
    for (int i = 0; i < 4; i++) {
        wait_ms(1000);
        take(reader, 1);
        send(large, "PING\r\n"); /* this client sends, but reads nothing */
    }
    ck_assert(!is_there(large));
    /* The smaller client stays connected: closing the largest has brought the memory of all client
     * buffers below the limit. */
    ck_assert(is_there(small));
    ck_assert(is_there(reader));
    ck_assert(is_there(protected));
    ck_assert_int_eq(figure(client, "stats", "eir_stalled_clients_closed"), 1);
    ck_assert(memory_waiting(MEMORY_REPLIES) < 64 * MIB);
}

TEST(without_maxmemory_no_client_is_closed)
{
    start("");
    fill_list(shell_connect(&shell));
    connection_number large = hoard(80);
    wait_ms(20000);
    ck_assert(is_there(large));
}

/* A replica that asked for a full sync and got it; from then on it hangs. */
static connection_number follow(void)
{
    connection_number replica = shell_connect(&shell);
    ask(replica, "REPLCONF capa eof capa psync2\r\n");
    send(replica, "PSYNC ? -1\r\n");
    for (int i = 0; i < 100; i++) {
        wait_ms(100);
        take(replica, SIZE_MAX);
    }
    send(replica, "REPLCONF ACK 0\r\n");
    return replica;
}

TEST(a_hanging_replica_evicts_nothing_and_is_cut_at_its_limit_at_once)
{
    start("maxmemory 20mb\nmaxmemory-policy allkeys-lru\nrepl-diskless-sync-delay 0\n"
          "client-output-buffer-limit replica 50mb 0 0\n");
    connection_number client = shell_connect(&shell);
    connection_number replicas[] = { follow(), follow() };
    static char part[1 * MIB];
    memset(part, 'x', sizeof(part));
    for (int i = 0; i < 45; i++) {
        send(client, "*3\r\n$3\r\nSET\r\n$1\r\ny\r\n$1048576\r\n");
        send_text(client, bytes_of(part, sizeof(part)));
        ck_assert_str_eq(ask(client, "\r\n"), "+OK\r\n");
    }
    ck_assert_int_eq(figure(client, "stats", "evicted_keys"), 0);
    ck_assert_int_eq(figure(client, "replication", "connected_slaves"), 2);
    long long uncounted = figure(client, "memory", "mem_not_counted_for_evict");
    ck_assert_int_gt(uncounted, 44 * MIB);
    ck_assert_int_lt(uncounted, 50 * MIB); /* both replicas share one buffer */
    wait_ms(1000);
    ck_assert_int_ge(figure(client, "memory", "mem_clients_slaves"), 44 * MIB);
    ck_assert_int_lt(figure(client, "memory", "mem_clients_slaves"), 50 * MIB);
    ck_assert_ptr_nonnull(strstr(ask(client, "MEMORY DOCTOR\r\n"), "Large replica buffers"));

    for (int i = 0; i < 6; i++) { /* send these writes without advancing the clock */
        send(client, "*3\r\n$3\r\nSET\r\n$1\r\ny\r\n$1048576\r\n");
        send_text(client, bytes_of(part, sizeof(part)));
        ask(client, "\r\n");
    }
    ck_assert(!is_there(replicas[0]));
    ck_assert(!is_there(replicas[1]));
    ck_assert_int_lt(figure(client, "memory", "mem_not_counted_for_evict"), 3 * MIB);
}

/* Creates `count` lists of about a megabyte each. */
static void fill_lists(connection_number client, int count)
{
    for (int i = 0; i < count; i++) {
        char line[32];
        fill_list(client);
        snprintf(line, sizeof(line), "RENAME l l%d\r\n", i);
        ask(client, line);
    }
}

TEST(what_is_being_freed_evicts_nothing_and_refuses_no_write)
{
    start("maxmemory 100mb\nmaxmemory-policy allkeys-random\n");
    connection_number client = shell_connect(&shell);
    fill_lists(client, 30);
    char line[64];
    snprintf(line, sizeof(line), "CONFIG SET maxmemory %zu\r\n",
             memory_used() - 5 * LIST_BYTES / 2);
    ask(client, line);
    wait_ms(1000);
    long long evicted = figure(client, "stats", "evicted_keys");
    ck_assert_int_ge(evicted, 2);
    ck_assert_int_le(evicted, 4);

    ask(client, "CONFIG SET maxmemory-policy noeviction\r\n");
    ask(client, "FLUSHALL ASYNC\r\n");
    snprintf(line, sizeof(line), "CONFIG SET maxmemory %d\r\n", 10 * LIST_BYTES);
    ask(client, line);
    ck_assert_str_eq(ask(client, "SET k v\r\n"), "+OK\r\n");
    ck_assert_int_lt(figure(client, "memory", "used_memory_dataset"), 3 * LIST_BYTES);
    ck_assert_int_ge(figure(client, "memory", "lazyfree_pending_objects"), 30 - evicted);
    free_all();
    ck_assert_int_eq(figure(client, "memory", "lazyfree_pending_objects"), 0);
    ck_assert_uint_eq(memory_waiting(MEMORY_GARBAGE), 0);
}

static char warning[1024];

static void keep_warning(void *context, enum log_level level, const char *message)
{
    (void)context;
    if (level == LOG_LEVEL_WARNING) snprintf(warning, sizeof(warning), "%s", message);
}

/* Starts a node on a machine with `memory_total` bytes of memory. Returns the last warning that it
 * logs, or "". */
static const char *warned(const char *options, size_t memory_total, bool is_contained)
{
    if (shell.node != NULL) shell_kill(&shell);
    warning[0] = '\0';
    log_set_sink(keep_warning, NULL);
    start_within(options, memory_total, is_contained);
    log_set_sink(NULL, NULL);
    return warning;
}

TEST(the_start_warns_when_maxmemory_does_not_fit)
{
    ck_assert_str_eq(warned("", 4 * GIB, false), "");
    ck_assert_str_eq(warned("", 4 * GIB, true), "");
    const char *cache = "maxmemory-policy allkeys-lru\n";
    ck_assert_ptr_nonnull(strstr(warned(cache, 4 * GIB, true), "maxmemory is not set"));
    ck_assert_ptr_nonnull(strstr(warning, "'maxmemory 3150mb'"));
    ck_assert_str_eq(warned("maxmemory 3150mb\n", 4 * GIB, true), "");
    ck_assert_ptr_nonnull(strstr(warned("maxmemory 3151mb\n", 4 * GIB, true), "would fit"));
    ck_assert_ptr_nonnull(strstr(warned("maxmemory 4gb\n", 4 * GIB, false), "would fit"));
    /* The maxmemory that the warning suggests allows 64 MiB for client buffers, however little
     * memory there is. */
    ck_assert_ptr_nonnull(strstr(warned(cache, 256 * MIB, true), "'maxmemory 160mb'"));
    ck_assert_ptr_nonnull(strstr(warned(cache, 64 * MIB, true), "'maxmemory 32mb'"));
}
