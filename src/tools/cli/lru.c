/* --lru-test: simulates a cache workload with a skewed key distribution, and reports the hit
 * rate. */
#include "tools/cli/modes.h"

#include "base/prng.h"
#include "os/channel.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "resp/reply.h"
#include <stdio.h>

#define BATCH      250 /* the number of SETs, and also of GETs, in one pipeline */
#define VALUE_SIZE 5
#define SECOND     1000000000u

/* A fifth of the keys gets 80% of the requests, a fifth of these 80% of theirs, and so on. */
static uint64_t key_below(struct prng *prng, uint64_t count)
{
    while (count > 1 && prng_chance(prng, 8, 10)) count = (count + 4) / 5;
    return prng_below(prng, count);
}

static void append_requests(struct buffer *requests, struct prng *prng, uint64_t key_count,
                            bool is_set)
{
    for (int i = 0; i < BATCH; ++i) {
        char name[32];
        char value[VALUE_SIZE];
        int size = snprintf(name, sizeof(name), "lru:%llu",
                            (unsigned long long)key_below(prng, key_count));
        prng_hex(prng, value, VALUE_SIZE);
        struct bytes argv[] = { is_set ? BYTES("SET") : BYTES("GET"), bytes_of(name, (size_t)size),
                                bytes_of(value, VALUE_SIZE) };
        resp_write_command(requests, is_set ? 3 : 2, argv);
    }
}

struct cache_use {
    uint64_t hits;
    uint64_t misses;
};

static bool run_batch(struct cli_link *link, struct prng *prng, struct cache_use *use)
{
    struct buffer requests = { 0 };
    append_requests(&requests, prng, link->options->lru_keys, true);
    append_requests(&requests, prng, link->options->lru_keys, false);
    enum err err = channel_send(&link->channel, buffer_bytes(&requests));
    buffer_fini(&requests);
    /* Read even if sending failed: a server often sends an error before it closes the
     * connection. */
    for (int i = 0; i < 2 * BATCH; ++i) {
        struct resp_value *value;
        enum err read_err = cli_link_read_reply(link, &value);
        if (!err) err = read_err;
        if (read_err) break;
        bool is_refused = value->type == RESP_ERROR;
        if (is_refused) fprintf(stderr, "Error: %s\n", value->text.data);
        if (i >= BATCH) ++*(value->type == RESP_NULL ? &use->misses : &use->hits);
        resp_value_destroy(value);
        if (is_refused) return false;
    }
    if (err) fprintf(stderr, "Error: %s\n", cli_link_reason(link, err));
    return !err;
}

int cli_lru_test(struct cli_link *link)
{
    struct prng prng;
    struct cache_use use = { 0 };
    prng_init(&prng, clock_entropy());
    if (cli_link_open(link)) return 1;
    for (uint64_t start = clock_ticks(); run_batch(link, &prng, &use);) {
        uint64_t passed = clock_ticks() - start;
        if (passed < SECOND) continue;
        double gets = (double)(use.hits + use.misses);
        if (cli_options_wants_json(link->options))
            printf("{\"gets_per_second\":%.0f,\"hits\":%llu,\"misses\":%llu}\n",
                   gets * SECOND / (double)passed, (unsigned long long)use.hits,
                   (unsigned long long)use.misses);
        else
            printf("%.0f Gets/sec | Hits: %llu (%.2f%%) | Misses: %llu (%.2f%%)\n",
                   gets * SECOND / (double)passed, (unsigned long long)use.hits,
                   100 * (double)use.hits / gets, (unsigned long long)use.misses,
                   100 * (double)use.misses / gets);
        fflush(stdout);
        use = (struct cache_use){ 0 };
        start = clock_ticks();
    }
    return 1;
}
