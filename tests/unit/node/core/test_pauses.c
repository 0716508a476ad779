/* Tests the timeouts with which a node waits for each kind of peer. A pause of the node itself must
 * not make a peer time out. A silent peer must time out, whether the node is idle or runs one slow
 * command after another. Add each new timeout of this kind to the table `waits`. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/aof/aof.h"
#include "repl/primary.h"
#include "repl/replica.h"

#define TIMEOUT_MS 10000 /* the length of every timeout that the table `waits` tests */
#define LATE_MS    2500  /* how late a timeout may fire; some are checked only once a second */
#define HOUR_MS    3600000
#define SLOW_MS    1000

enum { PEER, OPERATOR };

static struct memory_disk *disk;
static struct shell shell;

static void start(const char *lines)
{
    log_set_level(LOG_LEVEL_NOTHING);
    disk = memory_disk_create();
    shell_start(&shell, disk, lines);
    shell_pass(&shell, 2000);
}

static void stop(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

static bool has_heard(int who, const char *text)
{
    const struct buffer *heard = &shell.heard[who];
    return heard->size > 0 && memmem(heard->data, heard->size, text, strlen(text)) != NULL;
}

static void pause_for(time_ms duration_ms)
{
    shell.now_ms += duration_ms;
    shell_turn(&shell, NULL);
}

/* ---- the waits ----------------------------------------------------------------------------- */

static void await_append(void)
{
    memory_disk_set_stalled(disk, true);
    shell_say(&shell, PEER, "SET key value\r\n");
}

static void await_sync(void)
{
    shell.are_syncs_stalled = true;
    ck_assert_str_eq(shell_ask(&shell, PEER, "SET key value\r\n"), "+OK\r\n");
    ck_assert(shell.node->aof->is_syncing);
}

static void await_reload(void)
{
    await_append();
    shell_say(&shell, OPERATOR, "DEBUG LOADAOF\r\n");
}

static void await_request(void)
{
    ck_assert_str_eq(shell_ask(&shell, PEER, "PING\r\n"), "+PONG\r\n");
}

/* Requests a large reply and drops the effect that would send it, so that the node waits for the
 * client to read. */
static void await_reading(void)
{
    (void)shell_ask(&shell, PEER, "SETRANGE key 1000000 x\r\n");
    connection_number peer = shell.clients[PEER];
    struct node_input input = { .type = NODE_RECEIVED, .connection = peer };
    input.bytes = BYTES("GET key\r\n");
    shell_decide(&shell, &input, 1);
    node_effects_clear(&shell.effects);
}

static void await_ack(void)
{
    (void)shell_ask(&shell, PEER, "REPLCONF capa eof\r\n");
    shell_say(&shell, PEER, "PSYNC ? -1\r\n");
    shell_pass(&shell, 100);
    shell_say(&shell, PEER, "REPLCONF ACK 0\r\n");
    ck_assert_uint_eq(primary_count_online(shell.node->primary), 1);
}

static connection_number dialed;

static connection_number find_dialed(void)
{
    for (uint32_t place = 0; place < shell.node->links.count; place++) {
        const struct link *link = shell.node->links.items[place];
        if (link->number != 0 && link->kind != CONNECTION_CLIENT) return link->number;
    }
    return 0;
}

static void await_primary(void)
{
    (void)shell_ask(&shell, OPERATOR, "REPLICAOF 127.0.0.1 7001\r\n");
    dialed = find_dialed();
    ck_assert_uint_ne(dialed, 0);
}

static void await_target(void)
{
    (void)shell_ask(&shell, PEER, "SET key value\r\n");
    ck_assert_str_eq(shell_ask(&shell, PEER, "MIGRATE 127.0.0.1 7001 key 0 10000\r\n"), "");
}

static bool is_disk_blamed(void)
{
    return shell.node->aof->failure != NULL;
}

static bool has_disk_alarm(void)
{
    return aof_alarms(shell.node) > 0;
}

static bool has_io_error(void)
{
    return has_heard(PEER, "IOERR");
}

static bool has_reload_failed(void)
{
    return has_heard(OPERATOR, "-ERR");
}

static bool is_peer_closed(void)
{
    const struct link *link = node_link_find(shell.node, shell.clients[PEER]);
    return link == NULL || link->is_closing;
}

static bool is_dialed_closed(void)
{
    return node_link_find(shell.node, dialed) == NULL;
}

static const struct wait {
    const char *name, *options;
    void (*begin)(void);
    bool (*has_timed_out)(void);
} waits[] = {
    { "an append", "", await_append, is_disk_blamed },
    { "a sync", "", await_sync, has_disk_alarm },
    { "a reply under everysec", "", await_append, has_io_error },
    { "a reply under always", "appendfsync always", await_append, has_io_error },
    { "DEBUG LOADAOF", "enable-debug-command yes", await_reload, has_reload_failed },
    { "an idle client", "timeout 10", await_request, is_peer_closed },
    { "a soft limit", "client-output-buffer-limit normal 0 100kb 10", await_reading,
      is_peer_closed },
    { "a replica", "repl-timeout 10\nrepl-diskless-sync-delay 0", await_ack, is_peer_closed },
    { "a primary", "repl-timeout 10", await_primary, is_dialed_closed },
    { "the target of MIGRATE", "", await_target, has_io_error },
};

#define WAIT_COUNT ((int)COUNT_OF(waits))

/* ---- the rule ------------------------------------------------------------------------------ */

TEST_LOOP(a_timeout_counts_the_time_before_and_after_a_pause_but_not_the_pause, 0, WAIT_COUNT)
{
    const struct wait *wait = &waits[_i];
    start(wait->options);
    wait->begin();
    shell_pass(&shell, TIMEOUT_MS / 2);
    pause_for(HOUR_MS);
    shell_pass(&shell, TIMEOUT_MS / 2 - 500);
    ck_assert_msg(!wait->has_timed_out(), "%s is blamed for the pause", wait->name);
    ck_assert_msg(node_deadline(shell.node) >= shell.now_ms, "%s keeps the loop busy", wait->name);
    shell_pass(&shell, 500 + LATE_MS);
    ck_assert_msg(wait->has_timed_out(), "%s does not time out", wait->name);
    stop();
}

TEST_LOOP(a_timeout_expires_although_every_turn_is_slow, 0, WAIT_COUNT)
{
    const struct wait *wait = &waits[_i];
    start(wait->options);
    wait->begin();
    for (int turn = 0; turn < PAUSES_KEPT + (TIMEOUT_MS + LATE_MS) / SLOW_MS; turn++)
        pause_for(SLOW_MS);
    ck_assert_msg(wait->has_timed_out(), "%s does not time out", wait->name);
    stop();
}

TEST(writes_around_a_long_command_succeed)
{
    start("enable-debug-command yes");
    shell_say(&shell, PEER, "SET a 1\r\nDEBUG SLEEP 11\r\nSET b 1\r\n");
    pause_for(11000);
    ck_assert_str_eq(shell_ask(&shell, PEER, "SET c 1\r\n"), "+OK\r\n+OK\r\n+OK\r\n+OK\r\n");
    stop();
}

TEST(a_pause_does_not_hasten_the_failover_from_a_failing_disk)
{
    start("");
    memory_disk_fail_always(disk, MEMORY_DISK_APPEND, ERR_IO);
    (void)shell_ask(&shell, PEER, "SET key value\r\n");
    ck_assert(is_disk_blamed());
    pause_for(HOUR_MS);
    ck_assert_uint_eq(aof_alarms(shell.node), 0);
    shell_pass(&shell, TIMEOUT_MS + LATE_MS);
    ck_assert_uint_eq(aof_alarms(shell.node), 1);
    stop();
}

/* ---- real time ----------------------------------------------------------------------------- */

TEST(expiry_and_the_timeouts_of_commands_count_a_pause)
{
    start("");
    (void)shell_ask(&shell, OPERATOR, "SET key value EX 60\r\n");
    shell_say(&shell, PEER, "BLPOP list 60\r\n");
    shell_say(&shell, OPERATOR, "WAIT 1 60000\r\nEXISTS key\r\n");
    pause_for(HOUR_MS);
    shell_pass(&shell, 5);
    ck_assert_str_eq(shell_heard(&shell, PEER), "*-1\r\n");
    ck_assert_str_eq(shell_heard(&shell, OPERATOR), ":0\r\n:0\r\n");
    stop();
}

static void hear_primary(const char *text)
{
    struct node_input input = { .type = NODE_RECEIVED, .connection = dialed };
    input.bytes = bytes_text(text);
    shell_turn(&shell, &input);
    shell_pass(&shell, 5);
}

static enum replica_state replica_state(void)
{
    struct replica_view view;
    replica_look(shell.node->replica, &view);
    return view.state;
}

TEST(a_replica_keeps_its_link_over_a_pause_but_knows_that_its_data_are_stale)
{
    start("replica-serve-stale-data no");
    (void)shell_ask(&shell, OPERATOR, "SET key 1\r\n");
    await_primary();
    struct endpoint_names names = { .remote_ip = "127.0.0.1", .local_ip = "127.0.0.1" };
    shell_turn(&shell, &(struct node_input){
                           .type = NODE_CONNECTED, .connection = dialed, .names = &names });
    hear_primary("+PONG\r\n");
    for (int i = 0; i < 20 && replica_state() == REPLICA_HANDSHAKE; i++) hear_primary("+OK\r\n");
    hear_primary("+CONTINUE\r\n");
    ck_assert_str_eq(shell_ask(&shell, PEER, "GET key\r\n"), "$1\r\n1\r\n");
    pause_for(HOUR_MS);
    ck_assert_int_eq(replica_state(), REPLICA_CONNECTED);
    ck_assert_ptr_nonnull(strstr(shell_ask(&shell, PEER, "GET key\r\n"), "MASTERDOWN"));
    hear_primary("*1\r\n$4\r\nPING\r\n");
    ck_assert_str_eq(shell_ask(&shell, PEER, "GET key\r\n"), "$1\r\n1\r\n");
    stop();
}

TEST(the_lag_of_a_replica_counts_a_pause)
{
    start("min-replicas-to-write 1\nrepl-diskless-sync-delay 0");
    await_ack();
    ck_assert_str_eq(shell_ask(&shell, OPERATOR, "SET key value\r\n"), "+OK\r\n");
    pause_for(HOUR_MS);
    (void)shell_ask(&shell, OPERATOR, "SET key value\r\n");
    ck_assert(!primary_may_write(shell.node->primary, shell.now_ms));
    ck_assert(!is_peer_closed());
    stop();
}
