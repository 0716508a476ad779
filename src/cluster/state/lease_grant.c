/* The lease grants that the cluster core shares with the responder thread, and that thread's
 * answers to heartbeats.
 *
 * The thread must never grant a lease unnoticed while the core votes for the primary's successor.
 * So the thread stores its grant and then checks that grants are still allowed; the core forbids
 * grants and then reads what was stored. All four accesses are sequentially consistent, so at least
 * one side sees the other's write. */
#include "cluster/state/lease_grant.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <stdatomic.h>

struct lease_grant {
    atomic_uint owners;
    /* The cluster core writes the following fields. */
    _Atomic time_ms promise_ms;
    _Atomic time_ms long_ms;
    _Atomic time_ms due_ms;
    _Atomic uint64_t tenure_token;
    atomic_bool is_revoked;
    /* The responder thread writes `promised_until_ms` and `granted_ms`, which never decrease. */
    _Atomic time_ms promised_until_ms;
    _Atomic time_ms granted_ms;
    /* The thread that answers heartbeats stores a heartbeat's time and offsets first, and only then
     * the lease promise that is based on them. */
    _Atomic time_ms asked_ms; /* when the newest heartbeat was sent, by its sender's clock */
    _Atomic uint64_t successor_offset, present_offset;
};

struct lease_grant *lease_grant_create(void)
{
    return lease_grant_share(memory_alloc_zero(sizeof(struct lease_grant)));
}

struct lease_grant *lease_grant_share(struct lease_grant *grant)
{
    atomic_fetch_add(&grant->owners, 1);
    return grant;
}

void lease_grant_destroy(struct lease_grant *grant)
{
    if (grant != NULL && atomic_fetch_sub(&grant->owners, 1) == 1) memory_free(grant);
}

void lease_grant_instruct(struct lease_grant *grant, time_ms promise_ms, time_ms due_ms)
{
    ensure(promise_ms >= 0 && promise_ms <= UINT32_MAX);
    if (atomic_load(&grant->promise_ms) != promise_ms) atomic_store(&grant->promise_ms, promise_ms);
    if (atomic_load(&grant->due_ms) != due_ms) atomic_store(&grant->due_ms, due_ms);
}

time_ms lease_grant_promised_until_ms(const struct lease_grant *grant)
{
    return atomic_load(&grant->promised_until_ms);
}

void lease_grant_set_tenure(struct lease_grant *grant, uint64_t token)
{
    if (atomic_load(&grant->tenure_token) == token) return;
    atomic_store(&grant->promise_ms, 0);
    atomic_store(&grant->tenure_token, token);
}

void lease_grant_set_long_promise(struct lease_grant *grant, time_ms long_ms)
{
    ensure(long_ms >= 0 && long_ms <= UINT32_MAX);
    if (atomic_load(&grant->long_ms) != long_ms) atomic_store(&grant->long_ms, long_ms);
}

time_ms lease_grant_granted_ms(const struct lease_grant *grant, struct heartbeat_offsets *named)
{
    time_ms granted_ms = atomic_load(&grant->granted_ms);
    named->successor = atomic_load(&grant->successor_offset);
    named->present = atomic_load(&grant->present_offset);
    return granted_ms;
}

time_ms lease_grant_asked_ms(const struct lease_grant *grant)
{
    return atomic_load(&grant->asked_ms);
}

time_ms lease_grant_stop_promising(struct lease_grant *grant)
{
    atomic_store(&grant->promise_ms, 0);
    return lease_grant_promised_until_ms(grant);
}

void lease_grant_revoke(struct lease_grant *grant)
{
    ensure(atomic_load(&grant->promise_ms) == 0);
    atomic_store(&grant->is_revoked, true);
}

bool lease_grant_is_revoked(const struct lease_grant *grant)
{
    return atomic_load(&grant->is_revoked);
}

static time_ms promise(struct lease_grant *grant, time_ms now_ms)
{
    time_ms promise_ms = atomic_load(&grant->promise_ms);
    if (promise_ms == 0) return 0;
    if (now_ms + promise_ms > lease_grant_promised_until_ms(grant))
        atomic_store(&grant->promised_until_ms, now_ms + promise_ms);
    atomic_store(&grant->granted_ms, now_ms);
    time_ms allowed_ms = atomic_load(&grant->promise_ms);
    return MIN(promise_ms, allowed_ms);
}

struct cluster_message *lease_grant_welcome(void)
{
    return message_create_heartbeat((struct heartbeat){ .is_answer = true });
}

struct cluster_message *lease_grant_answer(struct lease_grant *grant,
                                           const struct cluster_message *question, time_ms now_ms)
{
    ensure(question->type == MESSAGE_HEARTBEAT);
    time_ms due_ms = atomic_load(&grant->due_ms);
    if (due_ms == 0 || now_ms - due_ms > BUSY_MAX_MS) return NULL;
    const struct heartbeat *asked = &question->heartbeat;
    struct heartbeat answer = { .is_answer = true,
                                .is_extended = asked->is_extended,
                                .asked_ms = asked->asked_ms,
                                .busy_ms = (uint16_t)MAX(now_ms - due_ms, 0) };
    /* Heartbeats arrive on two links while one replaces the other. An older one must not overwrite
     * a newer one. */
    bool is_newest = asked->asked_ms >= atomic_load(&grant->asked_ms);
    if (is_newest && asked->is_extended) {
        atomic_store(&grant->asked_ms, asked->asked_ms);
        atomic_store(&grant->successor_offset, asked->successor_offset);
        atomic_store(&grant->present_offset, asked->present_offset);
    }
    /* Grant a lease only if the heartbeat names the tenure (period as primary) that this voter
     * expects. The answer names no tenure, so the sender would take any grant as valid for its
     * own. */
    uint64_t token = asked->is_for_tenure ? asked->tenure_token : 0;
    time_ms length_ms = atomic_load(&grant->tenure_token) == token ? promise(grant, now_ms) : 0;
    if (atomic_load(&grant->tenure_token) != token) length_ms = 0;
    answer.is_for_tenure = token != 0;
    *(answer.is_for_tenure ? &answer.tenure_ms : &answer.promise_ms) = (uint32_t)length_ms;
    if (is_newest && asked->is_extended && answer.promise_ms > 0)
        answer.long_ms = (uint32_t)atomic_load(&grant->long_ms);
    return message_create_heartbeat(answer);
}
