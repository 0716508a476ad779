/* Tests how the proxy routes each command that a node knows, and how it merges the replies to a
 * request that it has split. */
#include "base/log.h"
#include "engine/internal.h"
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/core/state.h"
#include "node/proxy/merge.h"
#include "node/proxy/split.h"

static struct shell shell;

static void set_up(void)
{
    log_set_level(LOG_LEVEL_NOTHING);
    shell_init(&shell, memory_disk_create(), shell_options(""));
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(shell.disk);
}

TEST_FIXTURE(set_up, tear_down);

static const struct command_entry *entry_of(const char *name)
{
    return command_table_find_full(&shell.node->engine->table, bytes_text(name));
}

static void check_route(const struct command_entry *entry)
{
    struct command_route route = route_decide(entry);
    bool is_refused = route.kind == ROUTE_REFUSED || route.kind == ROUTE_NO_CLUSTER;
    bool is_shared = route.kind >= ROUTE_USERS && route.kind <= ROUTE_OPTIONS;
    bool is_forwarded = route.kind >= ROUTE_KEYS;
    uint32_t flags = entry->flags;
    /* Exempt LOLWUT from the checks of how the proxy routes commands: it is flagged as a read, but
     * reads no data. */
    if (strcmp(entry->name, "lolwut") == 0) return;
    ck_assert_msg(!(flags & (CMD_READ | CMD_WRITE | CMD_RUNS | CMD_BLOCKING)) || is_forwarded ||
                      is_refused || is_shared,
                  "%s would use the data of the node that was reached", entry->name);
    ck_assert_msg(!(flags & CMD_ADMIN) || !is_forwarded || route.kind == ROUTE_MEMBERS,
                  "%s would administer any primary", entry->name);
    ck_assert_msg(route.queued == QUEUED_NOWHERE || !(is_refused || is_shared), "%s is queued",
                  entry->name);
    ck_assert_msg(!route.is_cache || (entry->key_shape != KEYS_ABSENT && !(flags & CMD_RUNS)),
                  "%s cannot be split", entry->name);
    bool runs_here = route.queued == QUEUED_HERE || route.queued == QUEUED_AT_BOTH;
    ck_assert_msg(!runs_here || !(flags & (CMD_READ | CMD_WRITE | CMD_RUNS | CMD_BLOCKING)),
                  "%s would run apart from its transaction", entry->name);
    if (route.key_step == 0 || route.has_count) return;
    int end = entry->key_last + route.has_path;
    ck_assert_msg(entry->key_first == 1 && (end == -1 || end == -route.key_step) &&
                      entry->key_step == route.key_step,
                  "%s has other keys than its route says", entry->name);
}

TEST(every_command_has_a_fitting_route)
{
    const struct command_table *table = &shell.node->engine->table;
    ck_assert_uint_gt(table->count, 200);
    for (uint32_t i = 0; i < table->count; i++) {
        const struct command_entry *entry = table->entries[i];
        check_route(entry);
        for (uint32_t sub = 0; sub < entry->sub_count; sub++) check_route(&entry->subs[sub]);
    }
}

/* If a name in the proxy's table of routes were misspelled, its command would silently get the
 * default route. */
TEST(every_row_names_a_command)
{
    const char *name;
    for (size_t i = 0; (name = route_row_name(i)) != NULL; i++) {
        bool is_of_roles = strncmp(name, "acl|", 4) == 0 && strstr(name, "role") != NULL;
        /* Skip the commands for ACL roles if the server does not have them. */
        if (is_of_roles && entry_of("acl|setrole") == NULL) continue;
        ck_assert_msg(entry_of(name) != NULL, "there is no command %s", name);
    }
}

/* A new read fails this test until somebody has decided whether all copies reply alike. */
TEST(these_reads_may_run_on_a_replica)
{
    static const char expected[] =
        "get mget strlen getrange substr getbit bitcount bitpos bitfield_ro lcs xlen xrange "
        "xrevrange bf.card bf.exists bf.mexists json.arrindex json.arrlen json.get json.mget "
        "json.objkeys json.objlen json.resp json.type json.strlen exists type ttl pttl "
        "expiretime pexpiretime sismember smismember scard smembers srandmember sinter "
        "sintercard sunion sdiff hget hmget hgetall hlen hstrlen hexists hexpiretime "
        "hpexpiretime hpttl httl hrandfield lindex llen lpos lrange geopos geohash geodist "
        "geosearch georadius_ro georadiusbymember_ro zcard zscore zmscore zrank zrevrank "
        "zrandmember zunion zinter zdiff zintercard zrange zrevrange zrangebyscore "
        "zrevrangebyscore zrangebylex zrevrangebylex zcount zlexcount ";
    const struct command_table *table = &shell.node->engine->table;
    struct buffer names = { 0 };
    for (uint32_t i = 0; i < table->count; i++) {
        const struct command_entry *entry = table->entries[i];
        if (route_decide(entry).takes_any_copy) buffer_printf(&names, "%s ", entry->name);
        for (uint32_t sub = 0; sub < entry->sub_count; sub++)
            ck_assert(!route_decide(&entry->subs[sub]).takes_any_copy);
    }
    ck_assert_msg(bytes_equal(buffer_bytes(&names), bytes_text(expected)), "%.*s", (int)names.size,
                  names.data);
    buffer_fini(&names);
}

/* ---- splitting and merging ---- */

static struct proxy_request *split(const char *const *lines, size_t count)
{
    struct bytes words[4][8];
    struct command_route routes[4];
    struct split_command commands[4];
    for (size_t i = 0; i < count; i++) {
        struct bytes rest = bytes_text(lines[i]);
        uint32_t argc = 0;
        while (bytes_next_part(&rest, ' ', &words[i][argc])) argc++;
        routes[i] = route_decide(command_table_find(&shell.node->engine->table, words[i][0]));
        commands[i] = (struct split_command){ &routes[i], words[i], argc, key_slot(words[i][1]) };
    }
    struct request_draft draft = { 0 };
    split_commands(&draft, commands, count, BYTES_EMPTY, BYTES_EMPTY);
    struct proxy_request *request = proxy_request_create(&draft);
    request->merge = count == 1 ? MERGE_PLAN : MERGE_TRANSACTION;
    request->flags = FORWARD_WRITES;
    draft_fini(&draft);
    return request;
}

/* Checks that the replies `first` and `second` merge into `expected`, and destroys the request. */
static void expect_merged(struct proxy_request *request, const char *first, const char *second,
                          const char *expected)
{
    struct output output;
    struct buffer merged = { 0 };
    output_init(&output);
    ck_assert_uint_eq(request->part_count, 2);
    buffer_append_text(&request->parts[0].reply, first);
    buffer_append_text(&request->parts[1].reply, second);
    merge_replies(request, &(struct resp_writer){ .output = &output, .protocol = 2 }, 0);
    output_copy(&output, &merged);
    buffer_append_byte(&merged, 0);
    ck_assert_str_eq(merged.data, expected);
    buffer_fini(&merged);
    output_fini(&output);
    proxy_request_destroy(request);
}

/* The proxy splits the MGET by slot, and key b comes first because its slot is lower. The merged
 * reply must still follow the order of the keys in the request. */
TEST(values_come_back_in_the_order_of_their_keys)
{
    struct proxy_request *request = split((const char *[]){ "mget a b {a}2 a" }, 1);
    ck_assert(bytes_equal(request->parts[0].text, BYTES("*2\r\n$4\r\nmget\r\n$1\r\nb\r\n")));
    expect_merged(request, "*1\r\n+B\r\n", "*3\r\n+A\r\n$-1\r\n+A\r\n",
                  "*4\r\n+A\r\n+B\r\n$-1\r\n+A\r\n");
}

TEST(a_transaction_is_merged_command_by_command)
{
    const char *lines[] = { "mset a 1 b 2", "expire a 9", "del b a", "mget a b" };
    expect_merged(split(lines, 4), "*3\r\n+OK\r\n:1\r\n-ERR b\r\n",
                  "*4\r\n+OK\r\n:7\r\n:1\r\n*1\r\n+A\r\n", "*4\r\n+OK\r\n:7\r\n:2\r\n-ERR b\r\n");
}

#define PARTIAL                                                                                    \
    "-PARTIAL The request was split, and may have run for some of its keys. Others got: "
#define DOUBT "-UNCONFIRMED lost\r\n"

static const struct {
    const char *refusal, *partial;
} refusals[] = {
    { "-OOM command not allowed\r\n", PARTIAL "oom command not allowed\r\n" },
    { "-EXECABORT Transaction discarded because of: READONLY You can't\r\n",
      PARTIAL "readonly You can't\r\n" },
    { "-NOPERM No permissions for 'KEY'\r\n", PARTIAL "noperm No permissions for 'KEY'\r\n" },
    { "-NOREPLICAS Too few\r\n", PARTIAL "noreplicas Too few\r\n" },
    { "-WRONGTYPE Operation\r\n", PARTIAL "wrongtype Operation\r\n" },
    { "-LOADING MASTERDOWN No primary: CLUSTERDOWN\r\n",
      PARTIAL "loading masterdown No primary: clusterdown\r\n" },
};

TEST_LOOP(a_write_gets_a_refusal_only_if_no_part_has_run, 0, COUNT_OF(refusals))
{
    const char *refusal = refusals[_i].refusal, *partial = refusals[_i].partial;
    const char *del[] = { "del a b" }, *sets[] = { "set a 1", "set b 1" };
    expect_merged(split(del, 1), refusal, ":1\r\n", partial);
    expect_merged(split(del, 1), ":1\r\n", refusal, partial);
    expect_merged(split(sets, 2), "*1\r\n+OK\r\n", refusal, partial);
    expect_merged(split(del, 1), refusal, DOUBT, partial);
    expect_merged(split(del, 1), "-IOERR not on disk\r\n", refusal, partial);
    expect_merged(split(del, 1), refusal, refusal, refusal);

    struct proxy_request *request = split(del, 1);
    request->flags |= FORWARD_RAN_BEFORE;
    expect_merged(request, refusal, refusal, partial);
    request = split((const char *[]){ "exists a b" }, 1);
    request->flags = 0;
    expect_merged(request, ":1\r\n", refusal, refusal);
}

TEST(a_write_in_doubt_stays_in_doubt)
{
    expect_merged(split((const char *[]){ "del a b" }, 1), ":1\r\n", DOUBT, DOUBT);
}

TEST(a_command_of_a_transaction_says_that_it_has_partly_run)
{
    const char *lines[] = { "mset a 1 b 2", "del a b" };
    expect_merged(split(lines, 2), "*2\r\n-NOPERM b\r\n-NOPERM b\r\n", "*2\r\n+OK\r\n-NOPERM a\r\n",
                  "*2\r\n" PARTIAL "noperm b\r\n-NOPERM b\r\n");
}

TEST(every_part_gets_the_arguments_that_are_no_keys)
{
    static const char *const cases[][2] = {
        { "json.mget a b $", "*3\r\n$9\r\njson.mget\r\n$1\r\nb\r\n$1\r\n$\r\n" },
        { "msetex 2 a 1 b 2 ex 9",
          "*6\r\n$6\r\nmsetex\r\n$1\r\n1\r\n$1\r\nb\r\n$1\r\n2\r\n$2\r\nex\r\n$1\r\n9\r\n" },
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct proxy_request *request = split(cases[i], 1);
        ck_assert_uint_eq(request->part_count, 2);
        ck_assert(bytes_equal(request->parts[0].text, bytes_text(cases[i][1])));
        proxy_request_destroy(request);
    }
}
