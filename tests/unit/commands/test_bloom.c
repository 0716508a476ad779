/* The Bloom filter commands: the forms of valkey-bloom, limits, and what is replicated and
 * replayed. RedisBloom's recorded replies are in tests/integration/commands/test_bloom.py. */
#include "base/error_text.h"
#include "commands/commands.h"
#include "unit/engine/runner.h"

#define SEED       "0123456789abcdef0123456789ABCDEF"
#define WRONG_TYPE "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
#define TOO_LARGE                                                                                  \
    "-ERR operation exceeds bloom object memory limit. See bf.bloom-memory-usage-limit\r\n"
#define NO_MEMORY "-OOM command not allowed when used memory > 'maxmemory'.\r\n"

static struct world *world;

static void set_up(void)
{
    world = world_create();
    commands_register(world->engine);
}

static void tear_down(void)
{
    world_destroy(world);
}

TEST_FIXTURE(set_up, tear_down);

static void configure(enum bloom_kind kind, uint64_t size_max)
{
    struct value_rules rules = *keyspace_value_rules(world->keyspace);
    rules.bloom.kind = kind;
    rules.bloom.size_max = size_max;
    keyspace_set_value_rules(world->keyspace, &rules);
}

#define expect(question, answer) ck_assert_str_eq(world_ask(world, question), answer)

static void expect_sent(const char *question, const char *sent)
{
    engine_propagation_clear(world->engine);
    world_ask(world, question);
    ck_assert_str_eq(world_propagated(world), sent);
}

/* Runs a command as if it came from a primary, and returns whether it succeeded. */
static bool replay(const char *line)
{
    struct request request;
    struct session *primary = world_session_of(world, SESSION_PRIMARY);
    uint64_t errors = engine_counters(world->engine)->error_replies;
    request_init(&request);
    ensure(request_split_line(bytes_text(line), &request));
    engine_begin(world->engine, world->clock);
    engine_execute(world->engine, primary, request.argv, request.argc);
    request_fini(&request);
    return engine_counters(world->engine)->error_replies == errors;
}

TEST(the_forms_of_valkey_bloom_have_its_replies)
{
    static const struct exchange exchanges[] = {
        { "BF.ADD k a", ":1\r\n" },
        { "BF.MADD k a b", "*2\r\n:0\r\n:1\r\n" },
        { "BF.MEXISTS k a c", "*2\r\n:1\r\n:0\r\n" },
        { "TYPE k", "+bloomfltr\r\n" },
        { "BF.INFO k",
          "*16\r\n+Capacity\r\n:100\r\n+Size\r\n:420\r\n+Number of filters\r\n:1\r\n"
          "+Number of items inserted\r\n:2\r\n+Error rate\r\n,0.0025\r\n+Expansion rate\r\n:2\r\n"
          "+Tightening ratio\r\n,0.5\r\n+Max scaled capacity\r\n:26214300\r\n" },
        { "BF.INFO k items", ":2\r\n" },
        { "COPY k copy", ":1\r\n" },
        { "BF.EXISTS copy b", ":1\r\n" },
        { "BF.INSERT empty", "*0\r\n" },
        { "BF.CARD empty", ":0\r\n" },
        { "BF.INSERT last NONSCALING EXPANSION 3", "*0\r\n" },
        { "BF.INFO last EXPANSION", ":3\r\n" },
        { "BF.INSERT full EXPANSION 3 NONSCALING CAPACITY 2 ERROR 0.1 ITEMS a b c d e",
          "*3\r\n:1\r\n:1\r\n-ERR non scaling filter is full\r\n" },
        { "BF.INFO full EXPANSION", "_\r\n" },
        { "BF.INFO full TIGHTENING", "-ERR invalid information value\r\n" },
        { "BF.RESERVE nonscaling 0.9 1000", "+OK\r\n" },
        { "BF.INFO nonscaling ERROR", ",0.225\r\n" },
        { "BF.INFO nonscaling EXPANSION", ":2\r\n" },
        { "BF.INSERT v VALIDATESCALETO 26214300", "*0\r\n" },
        { "SET s v", "+OK\r\n" },
        { "BF.EXISTS s a", WRONG_TYPE },
    };
    configure(BLOOM_VALKEY, 128 * MIB);
    world_ask(world, "HELLO 3");
    CHECK_EXCHANGES(world, exchanges);
}

TEST(the_forms_of_valkey_bloom_have_its_errors)
{
    static const struct exchange exchanges[] = {
        { "BF.ADD k", "-ERR wrong number of arguments for 'BF.ADD' command\r\n" },
        { "BF.INSERT k ITEMS", "-ERR wrong number of arguments for 'BF.INSERT' command\r\n" },
        { "BF.INSERT k SEED", "-ERR wrong number of arguments for 'BF.INSERT' command\r\n" },
        { "BF.RESERVE k x 1", "-ERR bad error rate\r\n" },
        { "BF.RESERVE k 1 1", "-ERR (0 < error rate range < 1)\r\n" },
        { "BF.RESERVE k 0.1 0", "-ERR (capacity should be larger than 0)\r\n" },
        { "BF.RESERVE k 0.1 -1", "-ERR bad capacity\r\n" },
        { "BF.RESERVE k 0.1 1 EXPANSION 0", "-ERR bad expansion\r\n" },
        { "BF.RESERVE k 0.1 1 WHAT", "-ERROR\r\n" },
        { "BF.RESERVE k 0.1 9223372036854775807",
          "-ERR a Bloom filter of over 4 GiB cannot be stored. Spread the items over several "
          "keys\r\n" },
        { "BF.RESERVE k 0.1 1000000000", TOO_LARGE },
        { "BF.INSERT k TIGHTENING x", "-ERR bad tightening ratio\r\n" },
        { "BF.INSERT k TIGHTENING 1", "-ERR (0 < tightening ratio range < 1)\r\n" },
        { "BF.INSERT k SEED short", "-ERR invalid seed\r\n" },
        { "BF.INSERT k CAP 1", "-ERR unknown argument received\r\n" },
        { "BF.INSERT k NOCREATE", "-ERR not found\r\n" },
        { "BF.INSERT k VALIDATESCALETO 26214301",
          "-ERR provided VALIDATESCALETO causes bloom object to exceed memory limit. See "
          "bf.bloom-memory-usage-limit\r\n" },
        { "BF.INSERT k TIGHTENING 1e-200 VALIDATESCALETO 1000",
          "-ERR provided VALIDATESCALETO causes false positive to degrade to 0\r\n" },
        { "BF.INSERT k NONSCALING VALIDATESCALETO 1",
          "-ERR cannot use NONSCALING and VALIDATESCALETO options together\r\n" },
        { "BF.LOAD k \"\\x01\"", "-ERR bloom object decoding failed\r\n" },
        { "BF.LOAD k \"\\x02\"", "-ERR bloom object decoding failed. Unsupported version\r\n" },
        { "DBSIZE", ":0\r\n" },
        { "BF.INSERT k CAPACITY 2 ERROR 0.1 TIGHTENING 1e-307 ITEMS a b c d e",
          "*3\r\n:1\r\n:1\r\n-ERR false positive degrades to 0 on scale out\r\n" },
        { "BF.LOAD k x", "-BUSYKEY Target key name already exists.\r\n" },
    };
    configure(BLOOM_VALKEY, 128 * MIB);
    CHECK_EXCHANGES(world, exchanges);
}

TEST(a_key_keeps_its_kind_whatever_the_option_says)
{
    expect("BF.RESERVE r 0.25 1", "+OK\r\n");
    configure(BLOOM_VALKEY, MIB);
    expect("BF.RESERVE v 0.5 1", "+OK\r\n");
    expect("BF.MADD r a b", "*2\r\n:1\r\n:1\r\n");
    expect("BF.INFO r ERROR", "$4\r\n0.25\r\n");
    configure(BLOOM_REDIS, MIB);
    expect("BF.MADD v a b", "*2\r\n:1\r\n:1\r\n");
    expect("SCAN 0 TYPE mbbloom--", "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nr\r\n");
    expect("SCAN 0 TYPE bloomfltr", "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nv\r\n");
    ck_assert_ptr_nonnull(strstr(world_ask(world, "BF.SCANDUMP v 0"), error_bloom_has_no_chunks));
    ck_assert_ptr_nonnull(
        strstr(world_ask(world, "BF.LOADCHUNK v 2 x"), error_bloom_has_no_chunks));
}

TEST(a_chunk_must_lie_within_one_sub_filter)
{
    expect("BF.INSERT k CAPACITY 1 ERROR 0.25 ITEMS a b", "*2\r\n:1\r\n:1\r\n");
    expect("BF.LOADCHUNK k 10 xx", "-ERR received bad data\r\n");
    expect("BF.LOADCHUNK k -9223372036854775808 x", "-ERR received bad data\r\n");
    expect("BF.LOADCHUNK k 9223372036854775807 x", "-ERR invalid offset - no link found\r\n");
    expect("BF.SCANDUMP k -1", "*2\r\n:0\r\n$0\r\n\r\n");
    expect("BF.MEXISTS k a b", "*2\r\n:1\r\n:1\r\n");
}

TEST(only_valkey_bloom_publishes_events)
{
    struct session *listener = world_session(world);
    world_ask_as(world, listener, "SUBSCRIBE __keyspace@0__:k");
    engine_notify(world->engine, NOTIFY_KEYSPACE | NOTIFY_GENERIC);
    world_ask(world, "BF.ADD other a");
    world_ask(world, "BF.RESERVE k 0.1 5");
    world_ask(world, "BF.ADD k a");
    ck_assert_str_eq(world_heard(world, listener), "");
    world_ask(world, "FLUSHALL");
    configure(BLOOM_VALKEY, MIB);
    world_ask(world, "BF.ADD k a");
    const char *added = strstr(world_heard(world, listener), "bloom.add");
    ck_assert(added != NULL && strstr(added, "bloom.reserve") != NULL);
    world_ask(world, "BF.ADD k a");
    ck_assert_str_eq(world_heard(world, listener), "");
}

/* ---- Limits ---- */

TEST(an_item_beyond_the_limit_is_refused_and_not_replicated)
{
    configure(BLOOM_REDIS, 200);
    expect("BF.RESERVE large 0.01 100", TOO_LARGE);
    expect("BF.RESERVE k 0.25 1 EXPANSION 100", "+OK\r\n");
    expect_sent("BF.MADD k a b a", "0: BF.MADD k a\n");
    expect("BF.MADD k b a", "*2\r\n" TOO_LARGE ":0\r\n");
    expect("BF.ADD k b", TOO_LARGE);
    ck_assert(replay("BF.ADD k b"));
    expect("BF.EXISTS k b", ":1\r\n");
    expect("DBSIZE", ":1\r\n");
}

TEST(the_error_names_the_lower_of_two_limits)
{
    configure(BLOOM_VALKEY, 0);
    engine_settings(world->engine)->bulk_size_max = MIB;
    ck_assert_ptr_nonnull(
        strstr(world_ask(world, "BF.RESERVE k 0.01 1000000"), error_bloom_beyond_bulk));
}

TEST_LOOP(every_way_to_create_a_key_keeps_the_rate_or_is_refused, 0, BLOOM_KIND_COUNT)
{
    static const char *const requests[] = { "BF.RESERVE k 1e-12 100", "BF.ADD k a", "BF.MADD k a",
                                            "BF.INSERT k ITEMS a" };
    struct value_rules rules = *keyspace_value_rules(world->keyspace);
    rules.bloom.kind = _i;
    rules.bloom.defaults[_i].rate = 1e-12;
    keyspace_set_value_rules(world->keyspace, &rules);
    for (size_t i = 0; i < COUNT_OF(requests); i++)
        ck_assert_ptr_nonnull(strstr(world_ask(world, requests[i]), error_bloom_rate_not_kept));
    expect("DBSIZE", ":0\r\n");
    expect("BF.RESERVE k 1e-6 100", "+OK\r\n");
    ck_assert_ptr_null(strstr(world_ask(world, "BF.INFO k CAPACITY"), ":100\r\n"));
}

TEST(a_filter_must_fit_maxmemory)
{
    struct engine_settings *settings = engine_settings(world->engine);
    settings->memory_max = memory_lasting() + 8 * MIB;
    expect("BF.RESERVE a 0.01 4000000", "+OK\r\n");
    expect("BF.RESERVE b 0.01 4000000", NO_MEMORY);
    settings->may_evict = true;
    expect("BF.RESERVE b 0.01 40000000", NO_MEMORY);
    ck_assert(replay("BF.RESERVE b 0.01 40000000"));
}

/* ---- Replication ---- */

TEST(a_creation_is_replicated_with_all_parameters_and_then_only_the_added_items)
{
    configure(BLOOM_VALKEY, MIB);
    expect_sent("BF.INSERT v SEED " SEED " NONSCALING",
                "0: BF.INSERT v CAPACITY 100 ERROR 0.005 TIGHTENING 0.5 SEED " SEED
                " NONSCALING\n");
    expect_sent("BF.INSERT w SEED " SEED " ERROR 1e-3 ITEMS a a",
                "-1: MULTI\n0: BF.INSERT w CAPACITY 100 ERROR 0.00025 TIGHTENING 0.5 SEED " SEED
                " EXPANSION 2\n0: BF.MADD w a\n-1: EXEC\n");
    expect_sent("BF.INSERT w VALIDATESCALETO 5 ITEMS a b", "0: BF.MADD w b\n");
    expect_sent("BF.ADD w c", "0: BF.ADD w c\n");
    expect_sent("BF.ADD w c", "");
    configure(BLOOM_REDIS, MIB);
    expect_sent("BF.ADD w c", "");
    expect_sent("BF.MADD w a b", "");
    world_ask(world, "BF.RESERVE r 0.01 5");
    ck_assert_ptr_nonnull(strstr(world_propagated(world), "0: BF.LOADCHUNK r 1 "));
}

TEST_LOOP(a_replayed_write_has_the_kind_of_the_module_that_sent_it, 0, BLOOM_KIND_COUNT)
{
    configure(_i, 1);
    ck_assert(replay("BF.ADD added a"));
    ck_assert(replay("BF.RESERVE reserved 0.3 1 NONSCALING"));
    ck_assert(replay("BF.INSERT inserted CAP 9 I seed"));
    ck_assert(replay("BF.INSERT v CAPACITY 1 ERROR 1e-9 TIGHTENING 0.5 SEED " SEED " EXPANSION 2"));
    ck_assert(replay("BF.INSERT v TIGHTENING 0.1 VALIDATESCALETO 9999999999 ITEMS a b"));
    expect("TYPE added", "+MBbloom--\r\n");
    expect("TYPE reserved", "+MBbloom--\r\n");
    expect("TYPE inserted", "+MBbloom--\r\n");
    expect("TYPE v", "+bloomfltr\r\n");
    expect("BF.CARD v", ":2\r\n");
    /* RedisBloom sends the writes that have met a full filter too. */
    ck_assert(replay("BF.MADD reserved a b c d"));
    ck_assert(replay("BF.ADD reserved e"));
    expect("BF.CARD reserved", ":1\r\n");
}
