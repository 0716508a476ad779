/* Starts the three forwarders that the benchmark compares: Eir's proxy, Eir's relay and twemproxy.
 * All three forward to Eir servers, so that only the forwarding differs. */
#include "tools/benchmark/proxy_servers.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/disk.h"
#include "os/probe.h"
#include "os/process.h"
#include <stdio.h>

#define READY_MS  60000
#define LOOPBACK  "127.0.0.1"
#define WORDS_MAX 400

/* The options of a cluster node. Its timeouts are long or off, so that a node on a busy CPU is not
 * marked as failed. */
#define MEMBER "--cluster-enabled yes --cluster-node-timeout 600000 --cluster-silence-timeout 0 "

static uint16_t free_port(void)
{
    return probe_free_port((uint16_t)clock_entropy());
}

static struct socket_address loopback(uint16_t port)
{
    return (struct socket_address){ .ip = LOOPBACK, .port = port };
}

static struct measured_server *add_server(struct forwarder *forwarder,
                                          const struct comparison *comparison, const char *words)
{
    ensure(forwarder->server_count < COUNT_OF(forwarder->servers));
    struct measured_server *server = &forwarder->servers[forwarder->server_count];
    struct server_setup setup = { .program = comparison->server_path,
                                  .arguments = comparison->options->server_arguments,
                                  .last_arguments = words,
                                  .core = comparison->replica_core };
    if (!measured_server_start(server, &setup)) return NULL;
    forwarder->server_count++;
    return server;
}

/* Starts a cluster member, and sets its cluster-seeds to the address of the first member. */
static bool add_member(struct forwarder *forwarder, const struct comparison *comparison,
                       const char *words)
{
    struct measured_server *server = add_server(forwarder, comparison, words);
    if (server == NULL) return false;
    char seed[32];
    snprintf(seed, sizeof(seed), LOOPBACK ":%u", forwarder->servers[0].address.port);
    struct bytes argv[] = { BYTES("CONFIG"), BYTES("SET"), BYTES("cluster-seeds"),
                            bytes_text(seed) };
    if (benchmark_link_order(&server->link, COUNT_OF(argv), argv)) return true;
    fprintf(stderr, "%s does not take cluster-seeds\n", comparison->server_path);
    return false;
}

/* Whether the reply to a request of two words is no error, and holds `text` if that is set. */
static bool answers(struct socket_address address, const char *command, const char *argument,
                    const char *text)
{
    struct benchmark_link link = { .channel.fd = -1 };
    if (benchmark_link_open(&link, &address, NULL) != ERR_NONE) return false;
    struct resp_value *reply = benchmark_link_ask(&link, command, argument, NULL);
    bool is_good = reply != NULL && reply->type != RESP_ERROR &&
                   (text == NULL || (reply->text.data && strstr(reply->text.data, text)));
    resp_value_destroy(reply);
    benchmark_link_close(&link);
    return is_good;
}

static bool await_reply(struct socket_address address, const char *command, const char *argument,
                        const char *text)
{
    for (time_ms end_ms = clock_now_ms() + READY_MS; clock_now_ms() < end_ms; process_stall(20))
        if (answers(address, command, argument, text)) return true;
    fprintf(stderr, "Port %u is not ready after %d s: see %s %s\n", address.port, READY_MS / 1000,
            command, argument);
    return false;
}

static bool await_members(const struct forwarder *forwarder)
{
    for (size_t i = 0; i < forwarder->server_count; i++) {
        struct socket_address address = forwarder->servers[i].address;
        if (!await_reply(address, "CLUSTER", "INFO", "cluster_state:ok")) return false;
    }
    return true;
}

static bool choose(struct forwarder *forwarder, const struct comparison *comparison, long pid,
                   uint16_t port)
{
    forwarder->pid = pid;
    forwarder->address = loopback(port);
    if (probe_pin_thread(pid, &comparison->server_core, 1) == ERR_NONE)
        return await_reply(forwarder->address, "GET", "key", NULL);
    fprintf(stderr, "Can't run on core %d\n", comparison->server_core);
    return false;
}

bool forwarder_start_proxy(struct forwarder *forwarder, const struct comparison *comparison)
{
    uint16_t port = 0;
    for (size_t i = 0; i <= FORWARDER_SHARDS; i++) {
        if (i == FORWARDER_SHARDS) { /* the proxy node joins after all slots are assigned */
            if (!await_members(forwarder)) return false;
            port = free_port();
        }
        char words[WORDS_MAX];
        snprintf(words, sizeof(words),
                 MEMBER "--cluster-shards %d --cluster-replicas-per-shard 0 --cluster-databases 2 "
                        "--proxy-split-databases " FORWARDER_SPLIT_DB
                        " --cluster-pinned-databases " FORWARDER_PINNED_DB " --proxy-port %u",
                 FORWARDER_SHARDS, port);
        if (!add_member(forwarder, comparison, words)) return false;
    }
    return await_members(forwarder) &&
           choose(forwarder, comparison, forwarder->servers[FORWARDER_SHARDS].pid, port);
}

bool forwarder_start_relay(struct forwarder *forwarder, const struct comparison *comparison)
{
    uint16_t ports[2];
    for (size_t i = 0; i < COUNT_OF(ports); i++) {
        char words[WORDS_MAX];
        ports[i] = free_port();
        snprintf(words, sizeof(words),
                 MEMBER "--cluster-client-mode standalone --cluster-replicas-per-shard 1 "
                        "--cluster-shards 1 --repl-diskless-sync-delay 0 --primary-port %u",
                 ports[i]);
        if (!add_member(forwarder, comparison, words)) return false;
    }
    for (time_ms end_ms = clock_now_ms() + READY_MS; clock_now_ms() < end_ms; process_stall(20))
        /* Poll INFO on both nodes to find the replica, because either may get that role. */
        for (size_t i = 0; i < COUNT_OF(ports); i++) {
            const struct measured_server *server = &forwarder->servers[i];
            if (answers(server->address, "INFO", "replication", "master_link_status:up"))
                return choose(forwarder, comparison, server->pid, ports[i]);
        }
    fprintf(stderr, "The shard of the relay has no replica after %d s\n", READY_MS / 1000);
    return false;
}

static bool write_pool(const struct forwarder *forwarder, const char *path, uint16_t port)
{
    struct buffer text = { 0 };
    buffer_append(&text, BYTES("pool:\n  redis: true\n  listen: " LOOPBACK ":"));
    buffer_append_int(&text, port);
    buffer_append(&text, BYTES("\n  servers:\n"));
    for (size_t i = 0; i < forwarder->server_count; i++) {
        buffer_append(&text, BYTES("    - " LOOPBACK ":"));
        buffer_append_int(&text, forwarder->servers[i].address.port);
        buffer_append(&text, BYTES(":1\n"));
    }
    /* twemproxy hashes as a cluster does, so that the keys of a pipeline are spread alike. */
    buffer_append(&text, BYTES("  hash: crc16\n  distribution: modula\n"));
    struct disk *disk = os_disk_create();
    enum err err = disk_write_synced(disk, path, buffer_bytes(&text));
    if (err) fprintf(stderr, "Can't write %s\n", path);
    os_disk_destroy(disk);
    buffer_fini(&text);
    return !err;
}

bool forwarder_start_twemproxy(struct forwarder *forwarder, const struct comparison *comparison)
{
    const char *name = comparison->options->others.paths[0];
    char program[512], pool[300], stats_port[8];
    if (!probe_find_program(name, program, sizeof(program))) {
        fprintf(stderr, "Program not found: %s\n", name);
        return false;
    }
    for (size_t i = 0; i < FORWARDER_SHARDS; i++)
        if (add_server(forwarder, comparison, "") == NULL) return false;
    uint16_t port = free_port();
    /* twemproxy needs a second port, for statistics. Use its client port plus 10,000, which
     * free_port has also found to be free. */
    snprintf(stats_port, sizeof(stats_port), "%u", port + 10000);
    snprintf(pool, sizeof(pool), "%s/pool.yml", forwarder->servers[0].directory);
    if (!write_pool(forwarder, pool, port)) return false;

    /* Keep twemproxy's files in the benchmark's directory, and its statistics port on loopback. By
     * default it writes under /var and /run, and listens on all interfaces. */
    const char *words[] = { program,    "-c", "pool.yml", "-o", "pool.log", "-p",
                            "pool.pid", "-a", LOOPBACK,   "-s", stats_port };
    char *argv[COUNT_OF(words) + 1] = { 0 };
    for (size_t i = 0; i < COUNT_OF(words); i++) argv[i] = memory_copy_text(words[i]);
    long pid = probe_start(&(struct probe_program){
        .argv = argv, .directory = forwarder->servers[0].directory, .core = -1 });
    for (size_t i = 0; i < COUNT_OF(words); i++) memory_free(argv[i]);
    if (pid <= 0) {
        fprintf(stderr, "Can't start %s\n", name);
        return false;
    }
    forwarder->is_foreign = true;
    return choose(forwarder, comparison, pid, port);
}

void forwarder_stop(struct forwarder *forwarder)
{
    int code;
    if (forwarder->is_foreign) {
        process_kill(forwarder->pid);
        while (!process_reap(forwarder->pid, &code)) process_stall(1);
    }
    for (size_t i = 0; i < forwarder->server_count; i++)
        measured_server_stop(&forwarder->servers[i]);
}
