/* Tests the optimizations of snapshot writing and reading: skipped compression and prefetching. A
 * round trip would pass even if they stopped working. */
#include "base/prng.h"
#include "lib/unit.h"
#include "persist/internal.h"

#define TEXT_SIZE 60

static enum err discard(struct sink *sink, struct bytes bytes)
{
    return ERR_NONE;
}

static bool gets_shorter(struct rdb_writer *writer, struct bytes text)
{
    uint64_t before = writer->bytes;
    rdb_put_string(writer, text);
    rdb_flush(writer);
    return writer->bytes - before < text.size;
}

static void put_noise(struct rdb_writer *writer, struct prng *prng, unsigned count)
{
    char text[TEXT_SIZE];
    while (count-- > 0) {
        for (size_t i = 0; i < sizeof(text); i++) text[i] = (char)prng_next(prng);
        ck_assert(!gets_shorter(writer, bytes_of(text, sizeof(text))));
    }
}

TEST(compressing_pauses_behind_much_noise_and_comes_back_when_it_pays)
{
    static const char zeros[1000];
    struct bytes plain = bytes_of(zeros, TEXT_SIZE);
    struct sink sink = { .write = discard };
    struct rdb_writer writer;
    struct prng prng;
    prng_init(&prng, 1);
    rdb_writer_init(&writer, &sink, true, false);
    put_noise(&writer, &prng, 1001);
    /* After much incompressible data the RDB writer pauses compression, but it must still compress
     * a long string. */
    ck_assert(gets_shorter(&writer, bytes_of(zeros, sizeof(zeros))));
    unsigned missed = 0;
    for (; missed < 100 && !gets_shorter(&writer, plain); missed++)
        put_noise(&writer, &prng, 1); /* imitates the key name between two values of a snapshot */
    ck_assert(missed > 0 && missed < 13);
    for (int i = 0; i < 20; i++) {
        put_noise(&writer, &prng, 200);
        ck_assert(gets_shorter(&writer, plain));
    }
    rdb_writer_fini(&writer);
}

/* Keys in RDB format whose values are stored as one string each. The escapes are octal, because a
 * hex escape has no length limit and would swallow the characters after it. */
#define ONE_STRING_EACH                                                                            \
    "\0\1a\2hi"                  /* a string */                                                    \
    "\37412345678\0\1b\301\1\1"  /* with an expiry, as an integer */                               \
    "\370\5\0\300\7\303\3\50???" /* with an idle time; compressed, and never unpacked */           \
    "\371\5\20\1c\3???"          /* a small hash with an LFU counter */
#define A_LARGE_SET "\2\1d"

TEST_LOOP(prefetching_steps_over_single_strings_and_stays_within_its_input, 0, 2)
{
    struct keyspace *keyspace =
        keyspace_create(&(struct keyspace_options){ .database_count = 1, .is_clustered = _i });
    struct bytes input = BYTES(ONE_STRING_EACH A_LARGE_SET "\2\1x\1y");
    ck_assert_uint_eq(snapshot_prefetch(keyspace, 0, input),
                      sizeof(ONE_STRING_EACH A_LARGE_SET) - 1);
    for (size_t size = 0; size < input.size; size++)
        ck_assert_uint_le(snapshot_prefetch(keyspace, 0, bytes_of(input.data, size)), size);
    ck_assert_uint_eq(keyspace_count(keyspace, 0), 0);
    keyspace_destroy(keyspace);
}
