/* Tests how proxy-port describes the cluster to its clients, with and without the option
 * proxy-announce. */
#include "lib/c/shell.h"
#include "lib/unit.h"

enum { DIRECT, PROXIED };

#define NAME "$5\r\ncache\r\n"
/* The node id that the proxy shows to clients: the SHA-1 of its announced address, cache:6380. */
#define ID       "e822dcd6f4fd305469f6bc3790909d4cb0b091bf"
#define ID_BULK  "$40\r\n" ID "\r\n"
#define DISABLED "-ERR This instance has cluster support disabled\r\n"

static struct memory_disk *disk;
static struct shell shell;

static void set_up(void)
{
    log_set_level(LOG_LEVEL_NOTHING);
    disk = memory_disk_create();
    shell_start(
        &shell, disk,
        "loglevel nothing\ncluster-enabled yes\nproxy-port 7000\nproxy-announce cache:6380\n"
        "cluster-preferred-endpoint-type unknown-endpoint\navailability-zone north");
    struct endpoint_names names = { .remote_ip = "127.0.0.1", .local_ip = "127.0.0.1" };
    shell.clients[PROXIED] =
        node_accept(shell.node, CONNECTION_PROXIED, &names, shell_clock(&shell));
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

static void expect(int who, const char *request, const char *reply)
{
    ck_assert_str_eq(shell_ask(&shell, who, request), reply);
}

static void expect_part(int who, const char *request, const char *part)
{
    const char *reply = shell_ask(&shell, who, request);
    ck_assert_msg(strstr(reply, part) != NULL, "%s: no '%s' in %s", request, part, reply);
}

#define SLOTS(map)                                                                                 \
    "*1\r\n*3\r\n:0\r\n:16383\r\n*4\r\n" NAME ":6380\r\n" ID_BULK map "$8\r\nhostname\r\n" NAME
#define SHARDS(shard_map, node_map)                                                                \
    "*1\r\n" shard_map "$5\r\nslots\r\n*2\r\n:0\r\n:16383\r\n$5\r\nnodes\r\n*1\r\n" node_map       \
    "$2\r\nid\r\n" ID_BULK "$4\r\nport\r\n:6380\r\n$2\r\nip\r\n" NAME "$8\r\nendpoint\r\n" NAME    \
    "$8\r\nhostname\r\n" NAME "$4\r\nrole\r\n$6\r\nmaster\r\n$18\r\nreplication-offset\r\n:0\r\n"  \
    "$6\r\nhealth\r\n$6\r\nonline\r\n$2\r\nid\r\n" ID_BULK
#define NODES ID " cache:6380@0,cache myself,master - 0 0 1 connected 0-16383\n\r\n"
#define INFO                                                                                       \
    "cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\n"               \
    "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:1\r\ncluster_size:1\r\n" \
    "cluster_current_epoch:1\r\ncluster_my_epoch:1\r\n\r\n"

static const struct {
    const char *request, *in_resp2, *in_resp3;
} replies[] = {
    { "CLUSTER SLOTS\r\n", SLOTS("*2\r\n"), SLOTS("%1\r\n") },
    { "CLUSTER SHARDS\r\n", SHARDS("*6\r\n", "*16\r\n"), SHARDS("%3\r\n", "%8\r\n") },
    { "CLUSTER NODES\r\n", "$100\r\n" NODES, "=104\r\ntxt:" NODES },
    { "CLUSTER INFO\r\n", "$201\r\n" INFO, "=205\r\ntxt:" INFO },
    { "CLUSTER MYID\r\n", ID_BULK, ID_BULK },
};

TEST_LOOP(the_cluster_is_one_primary_in_both_protocols, 0, COUNT_OF(replies))
{
    expect(PROXIED, replies[_i].request, replies[_i].in_resp2);
    expect_part(PROXIED, "HELLO 3\r\n", "mode\r\n$7\r\ncluster\r\n");
    expect(PROXIED, replies[_i].request, replies[_i].in_resp3);
}

TEST_LOOP(the_own_port_shows_the_real_cluster, 0, COUNT_OF(replies))
{
    const char *reply = shell_ask(&shell, DIRECT, replies[_i].request);
    ck_assert(reply[0] != '-');
    ck_assert_ptr_null(strstr(reply, ID));
    ck_assert_ptr_null(strstr(reply, "cluster_state:ok"));
}

TEST_LOOP(without_the_option_there_is_no_cluster, 0, COUNT_OF(replies))
{
    expect_part(PROXIED, "INFO\r\n", "cluster_enabled:1\r\n");
    expect(DIRECT, "CONFIG SET proxy-announce \"\"\r\n", "+OK\r\n");
    expect(PROXIED, replies[_i].request, DISABLED);
    expect_part(PROXIED, "INFO\r\n", "cluster_enabled:0\r\n");
    expect_part(PROXIED, "HELLO 2\r\n", "standalone");
    expect(PROXIED, "MULTI\r\n", "+OK\r\n");
    expect(PROXIED, replies[_i].request, DISABLED);
}

TEST(an_ip_address_has_no_host_name_and_no_brackets)
{
    expect(DIRECT, "CONFIG SET proxy-announce [fd00::1]:1\r\n", "+OK\r\n");
    expect_part(PROXIED, "CLUSTER NODES\r\n", " fd00::1:1@0 myself,master ");
    expect_part(PROXIED, "CLUSTER SLOTS\r\n", "*4\r\n$7\r\nfd00::1\r\n:1\r\n");
    ck_assert_ptr_null(strstr(shell_ask(&shell, PROXIED, "CLUSTER SHARDS\r\n"), "hostname"));
    ck_assert_str_ne(shell_ask(&shell, PROXIED, "CLUSTER MYID\r\n"), ID_BULK);
}

TEST(the_port_takes_what_the_node_takes)
{
    shell.node->config->tls_port = 7001;
    expect_part(PROXIED, "CLUSTER SHARDS\r\n",
                "$4\r\nport\r\n:6380\r\n$8\r\ntls-port\r\n:6380\r\n");
    shell.node->config->port = 0;
    expect_part(PROXIED, "CLUSTER SHARDS\r\n", ID_BULK "$8\r\ntls-port\r\n:6380\r\n$2\r\nip");
    expect(PROXIED, "CLUSTER SLOTS\r\n", SLOTS("*2\r\n"));
}

TEST(other_subcommands_are_refused)
{
    expect_part(PROXIED, "CLUSTER RESET\r\n", "'cluster|reset' is not available on proxy-port");
    expect_part(PROXIED, "CLUSTER LINKS\r\n", "is not available on proxy-port");
    expect_part(PROXIED, "ASKING\r\n", "is not available on proxy-port");
    expect(PROXIED, "CLUSTER KEYSLOT a\r\nREADONLY\r\n", ":15495\r\n+OK\r\n");
}

TEST(the_option_needs_proxy_port)
{
    expect_part(DIRECT, "CONFIG SET proxy-port 0\r\n", "proxy-announce needs proxy-port");
    expect(DIRECT, "CONFIG SET proxy-announce \"\"\r\n", "+OK\r\n");
    shell.node->config->standalone.proxy_port = 0;
    expect_part(DIRECT, "CONFIG SET proxy-announce a:1\r\n", "proxy-announce needs proxy-port");
    ck_assert_uint_eq(shell.node->config->standalone.proxy_announce.port, 0);
}
