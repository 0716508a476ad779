/* The text of the heartbeat between two sites, and what it says of a standby's data. */
#include "repl/pair_heartbeat.h"

#include "base/ensure.h"
#include "base/number.h"
#include <inttypes.h>
#include <stdio.h>

struct bytes pair_heartbeat_print(const struct pair_heartbeat *heartbeat,
                                  char text[PAIR_HEARTBEAT_TEXT_MAX])
{
    int size = snprintf(text, PAIR_HEARTBEAT_TEXT_MAX,
                        "%" PRIu64 ":%" PRIu64 ":%" PRIu64 ":%d:%" PRIu64 ":%" PRId64 ":%" PRIu64,
                        heartbeat->mark, heartbeat->slots, heartbeat->losses, heartbeat->has_loss,
                        heartbeat->yield, heartbeat->wall_ms, heartbeat->eviction);
    ensure(size > 0 && size < PAIR_HEARTBEAT_TEXT_MAX);
    return bytes_of(text, (size_t)size);
}

struct pair_heartbeat pair_heartbeat_parse(struct bytes text)
{
    uint64_t numbers[7] = { 0 };
    for (size_t i = 0; i < COUNT_OF(numbers); i++) {
        if (text.size == 0 && i == COUNT_OF(numbers) - 1) break;
        struct bytes field;
        if (text.size == 0 || !bytes_next_part(&text, ':', &field) ||
            !number_parse_unsigned(field, &numbers[i]))
            return (struct pair_heartbeat){ 0 };
    }
    return (struct pair_heartbeat){ .mark = numbers[0],
                                    .slots = numbers[1],
                                    .losses = numbers[2],
                                    .has_loss = numbers[3] != 0,
                                    .yield = numbers[4],
                                    .wall_ms = (time_ms)MIN(numbers[5], (uint64_t)PAIR_TIME_MAX),
                                    .eviction = numbers[6] };
}

bool pair_heartbeat_needs_save(const struct pair_heartbeat *present,
                               const struct pair_heartbeat *snapshot)
{
    return present->mark != snapshot->mark ||
           (snapshot->has_loss && present->losses != snapshot->losses);
}

struct pair_heartbeat pair_heartbeat_merge(const struct pair_heartbeat *a,
                                           const struct pair_heartbeat *b)
{
    return (struct pair_heartbeat){ .mark = a->mark == b->mark ? a->mark : 0,
                                    .losses = a->losses == b->losses ? a->losses : 0,
                                    .wall_ms = MIN(a->wall_ms, b->wall_ms) };
}
