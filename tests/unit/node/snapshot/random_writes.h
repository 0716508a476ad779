/* Random writes of every kind: all commands that write, and the changes that the keyspace makes by
 * itself. test_iterator.c fails when a command that writes is missing here. */
#ifndef EIR_TESTS_UNIT_ADMIN_RANDOM_WRITES_H
#define EIR_TESTS_UNIT_ADMIN_RANDOM_WRITES_H

#include "base/slabs.h"
#include "commands/commands.h"
#include "keyspace/defrag.h"
#include "keyspace/evict.h"
#include "keyspace/snapshot_iterator.h"
#include "persist/dump.h"
#include "types/bloom_codec.h"
#include "unit/engine/world.h"
#include <stdio.h>

#ifdef __SANITIZE_ADDRESS__
#define USUAL_SEEDS 2 /* the number of random runs: one with cluster slots, and one without */
#else
#define USUAL_SEEDS 6
#endif

#define WRITTEN_DATABASES 3
#define WRITTEN_TAGS      3

/* %s %l %e %z %h %x %p %g %j %b: a key meant for a string, list, set, sorted set, hash, stream,
 * HyperLogLog, places, document, Bloom filter; %k: any of them, %K: one of the same kind again;
 * %n: a small number; %v: a value; %d: a database; %t, %T: a time soon, in seconds and
 * milliseconds; %D: a dump; %L: the payload of a filter of valkey-bloom's kind, of 18 kB. */
/* clang-format off */
static const char *const write_forms[] = {
    "APPEND %s %v", "BITFIELD %s INCRBY u8 %n 3", "BITOP XOR %s %s %s", "DECR %s", "DECRBY %s %n",
    "DELIFEQ %s %n", "GETDEL %s", "GETEX %s PX %n00", "GETSET %s %v", "INCR %s", "INCRBY %s %n",
    "INCRBYFLOAT %s 1", "MSET %s %v %s %n", "MSETEX 1 %s %v PX %n00", "MSETNX %s %v",
    "PSETEX %s %n00 %v", "SET %k %v", "SET %s %n", "SETBIT %s %n 1", "SETEX %s %n %v",
    "SETNX %s %n", "SETRANGE %s %n000 %v", "SETRANGE %s %n %v",
    "SETRANGE %s %n0000 %v", "SETBIT %s %n00000 1", "BITFIELD %s SET i64 %n00001 -%n SET u8 0 %n",
    "DELEX %s IFNE %n", "INCREX %s BYINT %n PX %n00",

    "COPY %k %K REPLACE", "COPY %k %K DB %d", "DEL %k", "EXPIRE %k %n", "EXPIREAT %k %t",
    "MOVE %k %d REPLACE",
    "MOVE %k %d", "PERSIST %k", "PEXPIRE %k %n0", "PEXPIREAT %k %T", "RENAME %k %K",
    "RENAMENX %k %K", "RESTORE %k 0 %D REPLACE", "RESTORE-ASKING %s %n00 %D", "UNLINK %k",
    "SORT %k LIMIT 0 5 ALPHA STORE %l", "SELECT %d",

    "BLMOVE %l %l LEFT RIGHT 0", "BLMPOP 0 1 %l LEFT", "BLPOP %l 0", "BRPOP %l 0",
    "BRPOPLPUSH %l %l 0", "LINSERT %l BEFORE %n %v", "LMOVE %l %l RIGHT LEFT",
    "LMPOP 2 %l %l RIGHT COUNT 2", "LPOP %l", "LPUSH %l %v %n %n %n", "LPUSHX %l %v",
    "LREM %l 0 %n", "LSET %l 1 %v", "LTRIM %l 1 -1", "RPOP %l", "RPOPLPUSH %l %l",
    "RPUSH %l %n %n %n %v", "RPUSHX %l %v",

    "SADD %e %n %n %n", "SADD %e %v %n", "SDIFFSTORE %e %e %e", "SINTERSTORE %e %e %e",
    "SMOVE %e %e %n", "SPOP %e", "SPOP %e %n0", "SREM %e %n", "SUNIONSTORE %e %e %e",

    "BZMPOP 0 1 %z MIN", "BZPOPMAX %z 0", "BZPOPMIN %z 0", "ZADD %z %n %v %n %n %n %n",
    "ZDIFFSTORE %z 2 %z %z", "ZINCRBY %z 2 %n", "ZINTERSTORE %z 2 %z %e", "ZMPOP 1 %z MAX",
    "ZPOPMAX %z", "ZPOPMIN %z", "ZRANGESTORE %z %z 0 %n", "ZREM %z %n",
    "ZREMRANGEBYLEX %z - [%n", "ZREMRANGEBYRANK %z 0 1", "ZREMRANGEBYSCORE %z %n %n",
    "ZUNIONSTORE %z 2 %z %z",

    "HDEL %h %n", "HEXPIRE %h 1 FIELDS 2 %n %n", "HEXPIREAT %h %t FIELDS 1 %n",
    "HGETDEL %h FIELDS 1 %n", "HGETEX %h PX %n FIELDS 1 %n", "HINCRBY %h %n 1",
    "HINCRBYFLOAT %h %n 1.5", "HMSET %h %v %v", "HPERSIST %h FIELDS 3 %n %n %n",
    "HPEXPIRE %h %n0 FIELDS 2 %n %n", "HPEXPIREAT %h %T FIELDS 1 %n", "HSET %h %n %v %n %n",
    "HSETEX %h PX %n00 FIELDS 2 %n %v %n %n", "HSETNX %h %n %v",

    "XACK %x g 1-%n 1-%n 1-0", "XADD %x 1-* f %v", "XADD %x MAXLEN ~ %n0 1-* f %v",
    "XAUTOCLAIM %x g c%n 0 0", "XCLAIM %x g c%n 0 1-%n FORCE", "XDEL %x 1-%n",
    "XGROUP CREATE %x g 0 MKSTREAM", "XGROUP CREATE %x h $", "XGROUP CREATECONSUMER %x g c%n",
    "XGROUP DELCONSUMER %x g c%n", "XGROUP DESTROY %x h", "XGROUP SETID %x g 1-%n",
    "XREADGROUP GROUP g c%n COUNT %n STREAMS %x >", "XREADGROUP GROUP g c%n STREAMS %x 0",
    "XSETID %x 1-%n00", "XTRIM %x MINID 1-%n", "XACKDEL %x g ACKED IDS 3 1-0 1-1 1-%n",
    "XACKDEL %x g DELREF IDS 4 1-0 1-1 1-2 1-%n", "XDELEX %x DELREF IDS 2 1-1 1-%n",

    "PFADD %p %v", "PFCOUNT %p", "PFDEBUG TODENSE %p", "PFDEBUG GETREG %p", "PFMERGE %p %p",
    "GEOADD %g %n %n %v", "GEORADIUS %g 5 5 900 km STORE %g",
    "GEORADIUSBYMEMBER %g %n 900 km STORE %g",
    "GEOSEARCHSTORE %g %g FROMLONLAT 5 5 BYRADIUS 900 km",

    "JSON.SET %j $ '{\"a\":[%n,true,\"%v\",[]],\"o\":{}}' NX", "JSON.SET %j $.o.m%n '\"%v\"'",
    "JSON.MSET %j $ '{\"a\":[1,false,\"\"],\"o\":{}}' %j $ '{\"a\":[%n,true,\"\"],\"o\":{}}'",
    "JSON.MSET %j $.n %n %j $.o.m%n 1", "JSON.MERGE %j $ '{\"o\":{\"m%n\":null,\"n\":%n}}'",
    "JSON.ARRAPPEND %j $.a %n true '\"%v\"'", "JSON.ARRINSERT %j $..a 0 '[%n]'",
    "JSON.ARRPOP %j $.a %n", "JSON.ARRTRIM %j $.a 1 %n00", "JSON.CLEAR %j $.a[0:3]",
    "JSON.DEL %j $.a[?(@>%n)]", "JSON.FORGET %j $.o.*", "JSON.NUMINCRBY %j $..* 1",
    "JSON.NUMMULTBY %j $.a[*] 0.5", "JSON.STRAPPEND %j $.a[0:4] '\"%v\"'", "JSON.TOGGLE %j $..*",

    "BF.RESERVE %b 0.01 %n000", "BF.ADD %b %v", "BF.MADD %b %v %n %v", "BF.LOAD %b %L",
    "BF.INSERT %b CAPACITY %n ITEMS %v %n", "BF.LOADCHUNK %b %n0 %n",

    /* Read commands are mixed in too, to check that they do not move values in memory during a
     * snapshot. */
    "GET %k", "RANDOMKEY", "LINDEX %l %n0", "HGETALL %h", "HLEN %h", "HRANDFIELD %h 3",
    "SRANDMEMBER %e %n", "ZRANK %z %n", "XINFO STREAM %x FULL", "XPENDING %x g", "JSON.GET %j",
};

/* Commands that flush or swap whole databases. They undo what the other random writes have built
 * up, so they are picked less often. */
static const char *const sweeping_forms[] = {
    "FLUSHALL", "FLUSHDB ASYNC", "FLUSHDB SYNC", "SWAPDB %d %d", "SWAPDB %d %d", "SWAPDB 0 1",
};
/* clang-format on */

struct writes {
    struct world *world;
    struct prng prng;
    struct defrag_walk defrag;
    unsigned tag; /* the hash tag of the current command's keys */
    char kind;
    bool has_changed[COUNT_OF(write_forms)];
};

static inline void writes_begin(struct writes *writes, uint64_t seed)
{
    writes->world = world_create_with(seed % 2 == 0);
    writes->defrag = (struct defrag_walk){ 0 };
    /* Turn off the cluster's checks, so that commands may use keys in any slot. */
    engine_permit(writes->world->engine)->is_cluster = false;
    commands_register(writes->world->engine);
    prng_init(&writes->prng, seed);
    struct value_rules rules = value_rules_preset;
    rules.list_compress_depth = seed % 3 == 0;
    keyspace_set_value_rules(writes->world->keyspace, &rules);
}

static inline unsigned writes_draw(struct writes *writes, size_t limit)
{
    return (unsigned)prng_below(&writes->prng, limit);
}

static inline void writes_append_filter(struct buffer *line)
{
    struct bloom_shape shape = {
        .kind = BLOOM_VALKEY, .expansion = 30, .rate = 0.00001, .ratio = 0.5
    };
    struct buffer payload = { 0 };
    struct bloom *bloom;
    ensure(bloom_create(&shape, 6000, &BLOOM_LIMITS_WIDEST, &bloom) == BLOOM_OK);
    bloom_payload_write(bloom, NULL, &payload);
    buffer_append_quoted(line, buffer_bytes(&payload));
    buffer_fini(&payload);
    bloom_destroy(bloom);
}

static inline void writes_fill_in(struct writes *writes, char letter, struct buffer *line)
{
    time_ms soon_ms = writes->world->clock.wall_ms + writes_draw(writes, 3000);
    unsigned number = 1 + writes_draw(writes, 20);
    static const int widths[] = { 0, 0, 0, 8, 30, 70, 300 };
    if (letter == 'k') writes->kind = "slezhxpgjb"[writes_draw(writes, 10)];
    if (letter == 'k' || letter == 'K') letter = writes->kind;
    switch (letter) {
    case 'n': buffer_append_int(line, number); break;
    case 'd': buffer_append_int(line, number % WRITTEN_DATABASES); break;
    case 't': buffer_append_int(line, soon_ms / 1000); break;
    case 'T': buffer_append_int(line, soon_ms); break;
    case 'v':
        buffer_printf(line, "%0*u", widths[writes_draw(writes, COUNT_OF(widths))], number);
        break;
    case 'D': {
        uint8_t dump[13] = { 0, 1, 'v', 11, 0 };
        uint64_t crc = crc64(0, bytes_of(dump, 5));
        memcpy(dump + 5, &crc, sizeof(crc));
        buffer_append_quoted(line, bytes_of(dump, sizeof(dump)));
        break;
    }
    case 'L': writes_append_filter(line); break;
    default: buffer_printf(line, "{%u}%c%u", writes->tag, letter, number % 2);
    }
}

static inline void writes_expand(struct writes *writes, const char *form, struct buffer *line)
{
    for (; *form != '\0'; form++) {
        if (*form == '%')
            writes_fill_in(writes, *++form, line);
        else
            buffer_append_byte(line, *form);
    }
    buffer_append_byte(line, '\0');
}

/* Runs a command made from `form`, and returns whether it changed any data. A blocking command runs
 * in a transaction, so that it does not block. */
static inline bool writes_run(struct writes *writes, const char *form)
{
    struct world *world = writes->world;
    struct buffer line = { 0 };
    uint64_t dirty = keyspace_dirty(world->keyspace);
    writes_expand(writes, form, &line);
    if (*form == 'B') world_ask(world, "MULTI");
    const char *answer = world_ask(world, line.data);
    if (*form == 'B') answer = world_ask(world, "EXEC");
    ensure(*answer != '\0'); /* no command waits for a snapshot */
    engine_propagation_clear(world->engine);
    buffer_fini(&line);
    return keyspace_dirty(world->keyspace) != dirty;
}

/* Makes a random collection so large that a snapshot encodes it in several pieces. */
static inline void writes_enlarge(struct writes *writes)
{
    static const char *const heads[] = { "RPUSH", "SADD", "ZADD", "HSET", "XADD", "JSON.MERGE" };
    unsigned kind = writes_draw(writes, COUNT_OF(heads)), number = writes_draw(writes, 2);
    unsigned count = 20 + writes_draw(writes, 60);
    int width = writes_draw(writes, 8) == 0 ? 5000 : 900;
    struct buffer form = { 0 };
    for (unsigned i = 0; i < count; i++) {
        int size = i == 30 ? 20000 : width;
        buffer_printf(&form, "%s {%u}%c%u ", heads[kind], writes->tag, "lezhxj"[kind], number);
        if (kind == 5)
            buffer_printf(&form, "$ '{\"m%u\":{\"a\":[\"%0*u\",1]}}'", i, size, i);
        else
            buffer_printf(&form, "%s%u %0*u", kind == 4 ? "1-* " : "", i, size, i);
        buffer_append_byte(&form, '\0');
        writes_run(writes, form.data);
        buffer_clear(&form);
    }
    buffer_fini(&form);
}

/* Adds or deletes many keys, so that a hash table doubles or halves its size several times. */
static inline void writes_tide(struct writes *writes, const struct access *access, bool rises)
{
    struct keyspace *keyspace = writes->world->keyspace;
    uint32_t db = writes_draw(writes, WRITTEN_DATABASES);
    unsigned count = writes_draw(writes, rises ? 400 : 800), spared = writes_draw(writes, 64);
    for (unsigned i = 0; i < count; i++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "{%u}many%u", writes->tag, i);
        struct key key = keyspace_key(keyspace, db, bytes_text(name));
        if (rises) keyspace_put_integer(keyspace, access, &key, count);
        /* Choose the keys to keep by their hash, so that whole buckets remain for a snapshot to
         * read while the hash table shrinks. */
        else if (key.hash % 32 != spared)
            keyspace_delete(keyspace, access, &key);
    }
}

static inline uint32_t writes_slot_of_tag(unsigned tag)
{
    char digit = (char)('0' + tag);
    return key_slot(bytes_of(&digit, 1));
}

static inline void writes_defragment(struct writes *writes)
{
    struct defrag_counts counts = { 0 };
    slabs_vacate_begin();
    while (slabs_vacate_plan() == SLABS_PLANNING) {}
    if (!keyspace_defrag_step(writes->world->keyspace, &writes->defrag, 300, &counts))
        writes->defrag = (struct defrag_walk){ 0 };
    while (!slabs_vacate_end()) {}
}

static inline void writes_sweep(struct writes *writes, const struct access *access)
{
    struct keyspace *keyspace = writes->world->keyspace;
    bool is_clustered = keyspace_is_clustered(keyspace);
    unsigned lot = writes_draw(writes, 12);
    if (lot == 0) { /* replace all data, as a full sync does */
        struct keyspace_options options = { .database_count = keyspace_database_count(keyspace),
                                            .is_clustered = is_clustered,
                                            .hash_key = keyspace_value_rules(keyspace)->hash_key };
        struct keyspace *other = keyspace_create(&options);
        struct key key = keyspace_key(other, 0, BYTES("{0}s0"));
        keyspace_put_integer(other, access, &key, 1);
        keyspace_adopt(keyspace, access, other);
    } else if (is_clustered && lot < 7) {
        keyspace_drop_slot(keyspace, access, lot % WRITTEN_DATABASES,
                           writes_slot_of_tag(writes->tag));
    } else {
        writes_run(writes, sweeping_forms[writes_draw(writes, COUNT_OF(sweeping_forms))]);
    }
}

static inline void writes_step(struct writes *writes)
{
    struct world *world = writes->world;
    struct access access = { .wall_ms = ++world->clock.wall_ms, .may_expire = true };
    writes->tag = keyspace_is_clustered(world->keyspace) ? writes_draw(writes, WRITTEN_TAGS) : 0;
    unsigned lot = writes_draw(writes, 1000);
    if (lot < 3) {
        writes_sweep(writes, &access);
    } else if (lot < 18) {
        writes_tide(writes, &access, lot < 11);
    } else if (lot < 26) {
        writes_enlarge(writes);
    } else if (lot < 30) {
        writes_defragment(writes);
    } else if (lot < 40) {
        keyspace_evict(world->keyspace, &access, &(struct evict_policy){ .samples = 3 });
    } else if (lot < 70) {
        keyspace_expire_due(world->keyspace, &access, 5);
    } else {
        unsigned form = writes_draw(writes, COUNT_OF(write_forms));
        writes->has_changed[form] |= writes_run(writes, write_forms[form]);
    }
    garbage_destroy(keyspace_garbage_take(world->keyspace));
}

#endif
