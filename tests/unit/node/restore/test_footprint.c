/* Tests how a restore decides whether the keys of a backup fit into maxmemory. */
#include "node/restore/footprint.h"

#include "lib/unit.h"

#define LIMIT 6400
#define BASE  400

static const struct {
    struct footprint footprint;
    uint64_t used_bytes;
    enum footprint_eviction eviction;
    bool fits;
} rows[] = {
    /* Restored data may exceed maxmemory by the size of one write. That write may have added many
     * small keys, or the largest key. */
    { { 6100, 0, 10 }, 0, EVICTS_NO_KEY, true },
    { { 6101, 0, 10 }, 0, EVICTS_NO_KEY, false },
    { { 7000, 0, 1000 }, 0, EVICTS_NO_KEY, true },
    { { 7001, 0, 1000 }, 0, EVICTS_NO_KEY, false },
    { { 7600, 0, 7600 }, 0, EVICTS_NO_KEY, true },
    { { 7601, 0, 7601 }, 0, EVICTS_NO_KEY, false },
    /* In the next two rows, maxmemory was lowered below the memory that the node already uses. */
    { { 9000, 0, 10 }, 9400, EVICTS_NO_KEY, true },
    { { 9001, 0, 10 }, 9400, EVICTS_NO_KEY, false },
    { { 90000, 90000, 10 }, 0, EVICTS_NO_KEY, false },
    { { 90000, 83900, 10 }, 0, EVICTS_VOLATILE_KEYS, true },
    { { 90000, 83899, 10 }, 0, EVICTS_VOLATILE_KEYS, false },
    { { 90000, 0, 10 }, 0, EVICTS_ANY_KEY, true },
    /* No policy evicts the keys of noeviction-databases. */
    { { 90000, 0, 10, 6100 }, 0, EVICTS_ANY_KEY, true },
    { { 90000, 0, 10, 6101 }, 0, EVICTS_ANY_KEY, false },
};

TEST_LOOP(what_cannot_be_evicted_must_fit_but_for_the_last_write, 0, COUNT_OF(rows))
{
    struct footprint_room room = { LIMIT, BASE, rows[_i].used_bytes, rows[_i].eviction };
    ck_assert_int_eq(footprint_fits(&rows[_i].footprint, &room), rows[_i].fits);
    room.limit_bytes = 0;
    ck_assert(footprint_fits(&rows[_i].footprint, &room));
}
