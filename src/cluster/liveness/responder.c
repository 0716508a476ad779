/* Answers to heartbeats, and the promises in them.
 *
 * A promise and a vote must never cross. The thread writes its promise down and then looks whether
 * it is still allowed; the core forbids promises and then looks what was written down. All four
 * accesses are sequentially consistent, so at least one of the two sees the other. */
#include "cluster/liveness/responder.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <stdatomic.h>

struct seat {
    atomic_uint owners;
    /* Written by the core. */
    _Atomic time_ms promise_ms;
    _Atomic time_ms long_ms;
    _Atomic time_ms due_ms;
    atomic_bool is_revoked;
    /* Written by who answers; it never falls. */
    _Atomic time_ms promised_until_ms;
    _Atomic time_ms granted_ms;
    /* The same writer. Both are stored before the promise that rests on them. */
    _Atomic time_ms asked_ms; /* by the asker's clock */
    _Atomic uint64_t successor_offset;
};

struct seat *seat_create(void)
{
    return seat_share(memory_alloc_zero(sizeof(struct seat)));
}

struct seat *seat_share(struct seat *seat)
{
    atomic_fetch_add(&seat->owners, 1);
    return seat;
}

void seat_destroy(struct seat *seat)
{
    if (seat != NULL && atomic_fetch_sub(&seat->owners, 1) == 1) memory_free(seat);
}

void seat_instruct(struct seat *seat, time_ms promise_ms, time_ms due_ms)
{
    ensure(promise_ms >= 0 && promise_ms <= UINT32_MAX);
    if (atomic_load(&seat->promise_ms) != promise_ms) atomic_store(&seat->promise_ms, promise_ms);
    if (atomic_load(&seat->due_ms) != due_ms) atomic_store(&seat->due_ms, due_ms);
}

time_ms seat_promised_until_ms(const struct seat *seat)
{
    return atomic_load(&seat->promised_until_ms);
}

void seat_set_long_promise(struct seat *seat, time_ms long_ms)
{
    ensure(long_ms >= 0 && long_ms <= UINT32_MAX);
    if (atomic_load(&seat->long_ms) != long_ms) atomic_store(&seat->long_ms, long_ms);
}

time_ms seat_granted_ms(const struct seat *seat, uint64_t *successor_offset)
{
    time_ms granted_ms = atomic_load(&seat->granted_ms);
    *successor_offset = atomic_load(&seat->successor_offset);
    return granted_ms;
}

time_ms seat_stop_promising(struct seat *seat)
{
    atomic_store(&seat->promise_ms, 0);
    return seat_promised_until_ms(seat);
}

void seat_revoke(struct seat *seat)
{
    ensure(atomic_load(&seat->promise_ms) == 0);
    atomic_store(&seat->is_revoked, true);
}

bool seat_is_revoked(const struct seat *seat)
{
    return atomic_load(&seat->is_revoked);
}

static time_ms promise(struct seat *seat, time_ms now_ms)
{
    time_ms promise_ms = atomic_load(&seat->promise_ms);
    if (promise_ms == 0) return 0;
    if (now_ms + promise_ms > seat_promised_until_ms(seat))
        atomic_store(&seat->promised_until_ms, now_ms + promise_ms);
    atomic_store(&seat->granted_ms, now_ms);
    time_ms allowed_ms = atomic_load(&seat->promise_ms);
    return MIN(promise_ms, allowed_ms);
}

struct cluster_message *seat_welcome(void)
{
    return message_create_beat((struct beat){ .is_answer = true });
}

struct cluster_message *seat_answer(struct seat *seat, const struct cluster_message *question,
                                    time_ms now_ms)
{
    ensure(question->type == MESSAGE_BEAT);
    time_ms due_ms = atomic_load(&seat->due_ms);
    if (due_ms == 0 || now_ms - due_ms > BUSY_MAX_MS) return NULL;
    const struct beat *asked = &question->beat;
    struct beat answer = { .is_answer = true,
                           .is_extended = asked->is_extended,
                           .asked_ms = asked->asked_ms,
                           .busy_ms = (uint16_t)MAX(now_ms - due_ms, 0) };
    /* Questions come over two links while one replaces the other. An older one must not undo what a
     * newer one said. */
    bool is_newest = asked->asked_ms >= atomic_load(&seat->asked_ms);
    if (is_newest && asked->is_extended) {
        atomic_store(&seat->asked_ms, asked->asked_ms);
        atomic_store(&seat->successor_offset, asked->successor_offset);
    }
    answer.promise_ms = (uint32_t)promise(seat, now_ms);
    if (is_newest && asked->is_extended && answer.promise_ms > 0)
        answer.long_ms = (uint32_t)atomic_load(&seat->long_ms);
    return message_create_beat(answer);
}
