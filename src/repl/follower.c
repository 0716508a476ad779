/* One connection that may become a replica's: where it stands, and what it is given. */
#include "base/compress.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "repl/internal.h"

/* Two milliseconds of LZ4. Behind a full sync, hundreds of times as much may wait. */
#define PACKED_A_TURN (1 * MIB)

static const unsigned follower_may_become[] = {
    [FOLLOWER_CLIENT] = 1u << FOLLOWER_WAITING | 1u << FOLLOWER_ONLINE,
    [FOLLOWER_WAITING] = 1u << FOLLOWER_SENDING | 1u << FOLLOWER_LEAVING,
    [FOLLOWER_SENDING] = 1u << FOLLOWER_ONLINE | 1u << FOLLOWER_LEAVING,
    [FOLLOWER_ONLINE] = 1u << FOLLOWER_LEAVING,
    [FOLLOWER_LEAVING] = 0,
};

void follower_move(struct follower *follower, enum follower_state next)
{
    ensure(follower->magic == FOLLOWER_MAGIC);
    ensure(follower_may_become[follower->state] & 1u << next);
    follower->state = next;
}

const char *follower_state_text(enum follower_state state)
{
    static const char *const texts[] = {
        [FOLLOWER_CLIENT] = "client",     [FOLLOWER_WAITING] = "wait_bgsave",
        [FOLLOWER_SENDING] = "send_bulk", [FOLLOWER_ONLINE] = "online",
        [FOLLOWER_LEAVING] = "leaving",
    };
    ensure(state < COUNT_OF(texts));
    return texts[state];
}

struct follower *primary_follower_create(struct primary *primary, uint64_t link,
                                         struct output *output, const char *ip)
{
    ensure(output != NULL);
    struct follower *follower = memory_alloc_zero(sizeof(*follower));
    follower->magic = FOLLOWER_MAGIC;
    follower->link = link;
    follower->output = output;
    list_link_init(&follower->in_followers);
    (void)bytes_to_text(bytes_text(ip), follower->ip, sizeof(follower->ip));
    follower->durable_offset = follower->safe_offset = -1;
    follower->acked_ms = -1;
    follower->soft_since_ms = -1;
    return follower;
}

bool follower_is_replica(const struct follower *follower)
{
    return follower->state != FOLLOWER_CLIENT;
}

static bool is_interleaved(const struct follower *follower)
{
    return follower->state == FOLLOWER_SENDING && follower_is_standby(follower);
}

bool follower_is_fed(const struct follower *follower)
{
    if (follower->state == FOLLOWER_ONLINE) return !follower->is_stream_held;
    return is_interleaved(follower) && !follower->is_rdb_only;
}

bool follower_has_whole_stream(const struct primary *primary, const struct follower *follower)
{
    return follower_is_fed(follower) && follower->catch_up.queue == NULL &&
           follower->cursor.offset == backlog_lineage(primary->backlog)->offset;
}

bool follower_is_older(const struct follower *follower)
{
    ensure(follower->magic == FOLLOWER_MAGIC);
    return follower->version != 0 && !follower_says_eir(follower) && !follower->is_rdb_only;
}

bool follower_is_blocked(const struct primary *primary, const struct follower *follower)
{
    return follower_is_older(follower) && follower->cursor.block != NULL &&
           follower->cursor.offset < backlog_lineage(primary->backlog)->redis_offset;
}

void follower_write(struct follower *follower, struct bytes bytes)
{
    output_append(follower->output, bytes);
    follower->given += bytes.size;
}

void follower_write_shared(struct follower *follower, struct shared *shared, struct bytes bytes)
{
    output_append_shared(follower->output, shared, bytes);
    follower->given += bytes.size;
}

void follower_write_head(struct follower *follower, enum transfer_part kind, uint64_t size)
{
    char head[TRANSFER_HEAD_SIZE];
    if (is_interleaved(follower) && (size > 0 || kind == PART_END))
        follower_write(follower, transfer_print_head(kind, size, head));
}

bool follower_takes_packed(const struct primary *primary, const struct follower *follower)
{
    return primary->options.packs && (follower->capabilities & CAPABILITY_LZ4);
}

static enum err write_packed(struct sink *sink, struct bytes bytes)
{
    struct follower *follower = CONTAINER_OF(sink, struct follower, packed);
    follower_write_head(follower, PART_STREAM, bytes.size);
    follower_write(follower, bytes);
    return ERR_NONE;
}

static struct sink *stream_sink(struct follower *follower)
{
    follower->packed.write = write_packed;
    return follower->packer != NULL ? follower->packer : &follower->packed;
}

void follower_write_uncounted(struct follower *follower, struct bytes bytes)
{
    struct sink *sink = stream_sink(follower);
    enum err err = sink->write(sink, bytes);
    ensure(!err);
}

void follower_begin_packing(struct follower *follower)
{
    ensure(follower->packer == NULL);
    follower->packed.write = write_packed;
    /* Without a packer the stream stays plain, which a replica recognizes by its first bytes. */
    follower->packer = packer_create(PACKED_STREAM, CODEC_LZ4, &follower->packed);
}

bool follower_can_take_more(const struct primary *primary, const struct follower *follower)
{
    if (!follower_is_fed(follower)) return false;
    if (catch_up_holds_stream(primary, follower)) return catch_up_can_drain(primary, follower);
    bool is_paced = follower->packer != NULL || follower->catch_up.may_spill;
    return is_paced && follower->cursor.offset < backlog_lineage(primary->backlog)->offset;
}

/* All that is new since the last turn and a share of the old, so that no load outruns it. */
static void hand_out_packed(struct primary *primary, struct follower *follower)
{
    int64_t end = backlog_lineage(primary->backlog)->offset;
    int64_t fresh = end - MIN(end, primary->flushed_offset);
    int64_t until = MIN(end, follower->cursor.offset + fresh + (int64_t)PACKED_A_TURN);
    while (follower->cursor.offset < until) {
        struct bytes bytes = backlog_cursor_read(primary->backlog, &follower->cursor);
        enum err err = follower->packer->write(follower->packer, bytes);
        ensure(!err);
    }
}

/* Only a handshake can tell a replica of a new id. Fed on, it would count the new history's bytes
 * under the old id, which nobody continues. It reconnects at once, and resumes where it is. */
static bool has_outdated_id(const struct primary *primary, const struct follower *follower)
{
    return follower->told_id[0] != '\0' &&
           memcmp(follower->told_id, backlog_lineage(primary->backlog)->id, REPL_ID_SIZE) != 0;
}

void follower_hand_out(struct primary *primary, struct follower *follower,
                       struct repl_effects *effects)
{
    if (has_outdated_id(primary, follower)) {
        repl_emit(effects, EVENT_REPLICA_ID_OUTDATED, .node = event_follower(follower));
        follower_drop(primary, follower, true, effects);
        return;
    }
    ensure(follower_is_fed(follower));
    if (follower_is_blocked(primary, follower)) return; /* the next flush drops it */
    uint64_t before = follower->given;
    if (catch_up_holds_stream(primary, follower)) {
        catch_up_fill(primary, follower);
        catch_up_drain(primary, follower, stream_sink(follower));
    } else if (follower->packer != NULL) {
        hand_out_packed(primary, follower);
    } else {
        int64_t size = backlog_lineage(primary->backlog)->offset - follower->cursor.offset;
        follower_write_head(follower, PART_STREAM, (uint64_t)size);
        follower->given +=
            backlog_cursor_hand_out(primary->backlog, &follower->cursor, follower->output);
    }
    if (follower->given > before) repl_effect_link(effects, REPL_SEND, follower->link);
}

uint64_t follower_pending(const struct primary *primary, const struct follower *follower)
{
    uint64_t pending = follower->output->size + catch_up_pending(follower);
    if (follower->cursor.block != NULL) {
        int64_t offset = backlog_lineage(primary->backlog)->offset;
        ensure(offset >= follower->cursor.offset);
        pending += (uint64_t)(offset - follower->cursor.offset);
    }
    return pending;
}

void follower_stop_job(struct follower *follower, struct repl_effects *effects)
{
    if (follower->job.number == 0) return;
    repl_effect_add(effects, REPL_SNAPSHOT_STOP)->job = follower->job.number;
    follower->job.number = 0;
}

void follower_drop(struct primary *primary, struct follower *follower, bool is_after_send,
                   struct repl_effects *effects)
{
    ensure(list_link_is_in(&follower->in_followers));
    ensure(primary->follower_count > 0);
    follower_move(follower, FOLLOWER_LEAVING);
    follower_stop_job(follower, effects);
    list_remove(&follower->in_followers);
    primary->follower_count--;
    primary->standby_count -= follower_is_standby(follower);
    backlog_cursor_clear(primary->backlog, &follower->cursor);
    catch_up_end(follower);

    struct repl_effect *close = repl_effect_add(effects, REPL_CLOSE);
    close->link = follower->link;
    close->is_after_send = is_after_send;
    repl_effect_add(effects, REPL_CHANGED);
}

void primary_heard(struct primary *primary, struct follower *follower, time_ms now_ms)
{
    ensure(follower->magic == FOLLOWER_MAGIC);
    if (follower->acked_ms >= 0) follower->acked_ms = now_ms;
}

void follower_deny_partial_sync(struct follower *follower, const char *why)
{
    ensure(follower->magic == FOLLOWER_MAGIC);
    follower->no_partial_sync = why;
}

void follower_offer_field_expiry(struct follower *follower, bool is_used)
{
    ensure(follower->magic == FOLLOWER_MAGIC);
    follower->needs_field_expiry = is_used;
}

void follower_set_disputed(struct follower *follower, const struct database_set *disputed)
{
    ensure(follower->magic == FOLLOWER_MAGIC);
    follower->disputed = *disputed;
}

void follower_look(const struct follower *follower, time_ms now_ms, struct follower_view *view)
{
    ensure(follower->magic == FOLLOWER_MAGIC);
    /* Tools that only read, by SYNC or for one snapshot, are no copies. */
    bool is_copy = follower->capabilities & CAPABILITY_PSYNC2 && !follower->is_rdb_only;
    bool is_catching_up = follower->state == FOLLOWER_ONLINE && !follower_is_online(follower);
    *view = (struct follower_view){
        .link = follower->link,
        .state = is_catching_up ? FOLLOWER_SENDING : follower->state,
        .ip = follower->ip,
        .port = follower->port,
        .offset = MAX(follower->acked_offset, 0),
        .is_loading = follower->acked_offset < 0,
        .durable_offset = follower->durable_offset,
        .safe_offset = follower->safe_offset,
        .incarnation = follower->incarnation,
        .is_standby = follower_is_standby(follower),
        .has_aof = follower->has_aof,
        .lag_ms = follower->acked_ms < 0 ? -1 : now_ms - follower->acked_ms,
        .node_id = follower->node_id,
        .may_lack_types = is_copy && !follower_says_eir(follower),
        .release = follower->release,
        .is_eir = follower_says_eir(follower),
        .standalone_databases = follower->standalone_databases,
        .is_slotless = follower->capabilities & CAPABILITY_SLOTLESS,
        .pinned = &follower->pinned,
        .disputed = &follower->disputed,
    };
}
