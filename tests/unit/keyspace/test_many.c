/* Tests the indexes of databases and of watchers, with many of each. */
#include "base/memory.h"
#include "keyspace/inline.h"
#include "keyspace/keyspace.h"
#include "lib/unit.h"
#include <stdio.h>
#include <stdlib.h>

#define DATABASES 5000
#define NAMES     30

static struct keyspace *keyspace;
static struct access access;
static struct prng prng;
static size_t memory_before;

static void set_up(void)
{
    memory_before = memory_used();
    keyspace = keyspace_create(&(struct keyspace_options){
        .database_count = DATABASES, .hash_key = { { 3, 4 } }, .seed = 5 });
    access = (struct access){ .wall_ms = 1000000, .may_expire = true };
    prng_init(&prng, 11);
}

static void tear_down(void)
{
    keyspace_destroy(keyspace);
    ck_assert_uint_eq(memory_used(), memory_before);
}

TEST_FIXTURE(set_up, tear_down);

static struct key key_of(uint32_t db, uint64_t number)
{
    static char name[24]; /* static, because the returned key points into it */
    snprintf(name, sizeof(name), "%llu", (unsigned long long)number);
    return keyspace_key(keyspace, db, bytes_text(name));
}

/* --- databases --------------------------------------------------------------------------- */

/* Returns the earliest expiry time of all keys, found by looking at each key. */
static time_ms earliest_end(void)
{
    struct access peek = { .ignores_expiry = true };
    time_ms least_ms = TIME_NEVER;
    for (uint32_t db = 0; db < DATABASES; db++)
        for (uint64_t i = 0; i < NAMES && keyspace_count(keyspace, db) > 0; i++) {
            struct key key = key_of(db, i);
            const struct entry *entry = keyspace_peek(keyspace, &peek, &key);
            if (entry != NULL && entry_expiry_inline(entry) != EXPIRY_NONE)
                least_ms = MIN(least_ms, entry_expiry_inline(entry));
        }
    return least_ms;
}

static void change_something(void)
{
    uint32_t db = (uint32_t)prng_below(&prng, 8) * (DATABASES / 8);
    uint32_t other = (uint32_t)prng_below(&prng, DATABASES);
    struct key key = key_of(db, prng_below(&prng, NAMES));
    struct put put = { .expiry_ms = access.wall_ms + 1 + (time_ms)prng_below(&prng, 1000) };
    switch (prng_below(&prng, 12)) {
    case 0: keyspace_swap(keyspace, &access, db, other); break;
    case 1: keyspace_flush(keyspace, &access, db); break;
    case 2: keyspace_set_expiry(keyspace, &access, &key, EXPIRY_NONE); break;
    case 3: keyspace_set_expiry(keyspace, &access, &key, put.expiry_ms); break;
    case 4: keyspace_delete(keyspace, &access, &key); break;
    default: keyspace_put_string(keyspace, &access, &key, BYTES("v"), &put); break;
    }
}

TEST(what_ends_is_found_in_any_of_many_databases)
{
    for (int round = 0; round < 200; round++) {
        for (int i = 0; i < 10; i++) change_something();
        ck_assert_int_le(keyspace_next_expiry_ms(keyspace) - 1, earliest_end());
        access.wall_ms += (time_ms)prng_below(&prng, 100);
        while (keyspace_next_expiry_ms(keyspace) <= access.wall_ms)
            keyspace_expire_due(keyspace, &access, 3);
        ck_assert_int_ge(earliest_end(), access.wall_ms);
    }
    keyspace_flush_all(keyspace, &access);
    ck_assert_int_eq(keyspace_next_expiry_ms(keyspace), TIME_NEVER);
}

/* --- watchers ---------------------------------------------------------------------------- */

TEST(each_of_many_watchers_hears_of_its_own_keys)
{
    enum { WATCHERS = 100 };
    static struct watcher watchers[WATCHERS];
    for (int i = 0; i < WATCHERS; i++) watcher_init(&watchers[i]);
    for (int round = 0; round < 50; round++) {
        bool watches[WATCHERS][NAMES] = { 0 };
        bool is_dirty[WATCHERS] = { 0 };
        for (int step = 0; step < 3000; step++) {
            size_t who = prng_below(&prng, WATCHERS);
            uint64_t name = prng_below(&prng, NAMES);
            struct key key = key_of(0, name);
            if (prng_below(&prng, 300) == 0) {
                keyspace_put_string(keyspace, &access, &key, BYTES("v"), PUT_PLAIN);
                for (int i = 0; i < WATCHERS; i++) is_dirty[i] |= watches[i][name];
            } else if (prng_below(&prng, 10) == 0) {
                watcher_clear(&watchers[who]);
                memset(watches[who], 0, sizeof(watches[who]));
                is_dirty[who] = false;
            } else {
                bool is_new = keyspace_watch(keyspace, &access, &watchers[who], &key);
                ck_assert_int_eq(is_new, !watches[who][name]);
                watches[who][name] = true;
            }
            ck_assert_int_eq(watchers[who].is_dirty, is_dirty[who]);
        }
        for (int i = 0; i < WATCHERS; i++) {
            ck_assert_int_eq(watchers[i].is_dirty, is_dirty[i]);
            if (round % 2 == 0) watcher_clear(&watchers[i]);
        }
        if (round % 2 == 0) ck_assert_uint_eq(keyspace_watched_count(keyspace), 0);
        for (int i = 0; i < WATCHERS; i++) watcher_clear(&watchers[i]);
    }
}
