/* The text of the heartbeat between two sites, and what it says of a standby's data. */
#include "repl/pair_heartbeat.h"

#include "base/ensure.h"
#include "base/number.h"
#include <inttypes.h>
#include <stdio.h>

#define REQUIRED_FIELDS 6

struct bytes pair_heartbeat_print(const struct pair_heartbeat *heartbeat,
                                  char text[PAIR_HEARTBEAT_TEXT_MAX])
{
    int size = snprintf(text, PAIR_HEARTBEAT_TEXT_MAX,
                        "%" PRIu64 ":%" PRIu64 ":%" PRIu64 ":%" PRId64 ":%" PRIu64 ":%" PRId64
                        ":%" PRIu64 ":%" PRIu64 ":%d",
                        heartbeat->mark, heartbeat->slots, heartbeat->losses, heartbeat->loss_ms,
                        heartbeat->yield, heartbeat->wall_ms, heartbeat->eviction,
                        heartbeat->generation, heartbeat->is_kept);
    ensure(size > 0 && size < PAIR_HEARTBEAT_TEXT_MAX);
    return bytes_of(text, (size_t)size);
}

struct pair_heartbeat pair_heartbeat_parse(struct bytes text)
{
    uint64_t numbers[9] = { 0 };
    for (size_t i = 0; i < COUNT_OF(numbers); i++) {
        if (text.size == 0 && i >= REQUIRED_FIELDS) break;
        struct bytes field;
        if (text.size == 0 || !bytes_next_part(&text, ':', &field) ||
            !number_parse_unsigned(field, &numbers[i]))
            return (struct pair_heartbeat){ 0 };
    }
    return (struct pair_heartbeat){ .mark = numbers[0],
                                    .slots = numbers[1],
                                    .losses = numbers[2],
                                    .loss_ms = (time_ms)MIN(numbers[3], (uint64_t)PAIR_TIME_MAX),
                                    .yield = numbers[4],
                                    .wall_ms = (time_ms)MIN(numbers[5], (uint64_t)PAIR_TIME_MAX),
                                    .eviction = numbers[6],
                                    .generation = numbers[7],
                                    .is_kept = numbers[8] != 0 };
}

bool pair_heartbeat_is_alike(const struct pair_heartbeat *a, const struct pair_heartbeat *b)
{
    return a->mark == b->mark && a->slots == b->slots && a->losses == b->losses &&
           a->loss_ms == b->loss_ms && a->yield == b->yield && a->eviction == b->eviction &&
           a->generation == b->generation && a->is_kept == b->is_kept;
}

struct pair_heartbeat pair_heartbeat_merge(const struct pair_heartbeat *a,
                                           const struct pair_heartbeat *b)
{
    struct pair_heartbeat merged = { .losses = a->losses == b->losses ? a->losses : 0,
                                     .wall_ms = MIN(a->wall_ms, b->wall_ms),
                                     .is_kept = a->is_kept || b->is_kept };
    /* Keys that are kept stay so among any others, until a promotion overrules them. Otherwise
     * keys of two marks get none, and so are saved before they are replaced. */
    if (!merged.is_kept && a->mark != b->mark) return merged;
    bool is_first = a->is_kept != b->is_kept ? a->is_kept : a->generation >= b->generation;
    merged.mark = (is_first ? a : b)->mark;
    merged.generation = (is_first ? a : b)->generation;
    return merged;
}
