/* FT._PART: one shard's answer to a command that reads an index, for the node that coordinates.
 *
 * A shard may hold keys of slots that it has lost, or has not got yet. So a part counts only the
 * documents in the slots for which it was asked, and each slice checks that it still has those. */
#include "base/number.h"
#include "cluster/view.h"
#include "config/config.h"
#include "engine/wait/yield.h"
#include "keyspace/hidden.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "node/proxy/gather.h"
#include "node/search/fetch.h"
#include "node/search/query.h"
#include "search/stored.h"

/* Most rows of a part are not on the merged page. So unless it is told which are, a shard sends
 * only so much content: the first for the first pages, which mostly need no second round then. */
#define EARLY_CONTENT_MAX MIB
#define LATE_CONTENT_MAX  (64 * KIB)
/* With more keys to index, or more vectors to scan than this and a tenth of its graphs, a replica
 * would be slower than a second attempt at its primary. */
#define REPLICA_STALE_MAX    2000
#define REPLICA_UNLINKED_MAX 10000

struct shard_part {
    struct search_run *run;   /* owned */
    struct rows_reply *reply; /* owned; of the run, or NULL */
    struct query_style style;
    struct part_page page;
    struct query_profile profile;
    bool only_counts;        /* the statistics, for PART_STATISTICS */
    bool is_imported;        /* the slots belong to another shard, which moves their keys here */
    bool sends_failure_time; /* Only for 0.6 */
    struct slot_set slots;
    struct slot_set loose_slots; /* of an aggregation: those that move key by key */
};

static void shard_part_destroy(void *state)
{
    struct shard_part *part = state;
    rows_reply_destroy(part->reply);
    search_run_destroy(part->run);
    memory_free(part);
}

static void reply_part(struct call *call, const struct query_part *part)
{
    struct buffer text = { 0 };
    part_write(part, &text);
    reply_bytes(call, buffer_bytes(&text));
    buffer_fini(&text);
}

/* ---- Slots ---- */

/* An import that has just ended is as good as one that goes on: all keys are here then. */
static bool imports_all(const struct call *call, const struct slot_set *slots)
{
    const uint8_t *verdicts = engine_permit(call->engine)->verdicts;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(slots, slot) && verdicts[slot] != SLOT_ARRIVING &&
            verdicts[slot] != SLOT_SERVED)
            return false;
    return true;
}

/* A node may own a slot just before its import has ended. */
static bool hides_any(const struct call *call, const struct slot_set *slots)
{
    const uint8_t *hidden = keyspace_hidden_slots(call->keyspace);
    for (size_t i = 0; hidden != NULL && i < sizeof(slots->bits); i++)
        if (hidden[i] & slots->bits[i]) return true;
    return false;
}

/* False: the call is answered. */
static bool has_slots(struct call *call, const struct shard_part *part)
{
    if (part->is_imported && !imports_all(call, &part->slots)) {
        reply_part(call, &(struct query_part){ .kind = PART_NOT_TARGET });
        return false;
    }
    if (!hides_any(call, &part->slots)) return true;
    gather_send_back(call, "the import of a slot has not ended");
    return false;
}

static void write_moves(const struct call *call, const struct shard_part *part, struct buffer *into)
{
    const uint8_t *verdicts = engine_permit(call->engine)->verdicts, *end = verdicts + SLOT_COUNT;
    for (const uint8_t *at = verdicts;
         (at = memchr(at, SLOT_MIGRATING_AWAY, (size_t)(end - at))) != NULL; at++) {
        unsigned slot = (unsigned)(at - verdicts);
        if (!slot_set_has(&part->slots, slot)) continue;
        struct slot_view view;
        cluster_slot_view(node_of(call)->cluster, slot, &view);
        struct part_move move = { { (uint8_t)slot, (uint8_t)(slot >> 8) }, view.partner };
        buffer_append(into, bytes_of((const char *)&move, sizeof(move)));
    }
}

/* Returns whether there is any. */
static bool find_moving_slots(const struct call *call, const struct shard_part *part,
                              struct slot_set *moving)
{
    struct buffer list = { 0 };
    write_moves(call, part, &list);
    const struct part_move *moves = (const struct part_move *)list.data;
    size_t count = list.size / sizeof(*moves);
    *moving = part->is_imported ? part->slots : (struct slot_set){ 0 };
    for (size_t i = 0; i < count; i++)
        slot_set_add(moving, moves[i].slot[0] + 256u * moves[i].slot[1]);
    buffer_fini(&list);
    return part->is_imported || count > 0;
}

/* A slot that begins to move has rows in the groups already, which its target would count again.
 * False: the call is answered. */
static bool has_same_moves(struct call *call, const struct shard_part *part)
{
    struct slot_set moving;
    if (search_run_aggregation(part->run) == NULL || !find_moving_slots(call, part, &moving) ||
        memcmp(&moving, &part->loose_slots, sizeof(moving)) == 0)
        return true;
    gather_send_back(call, "slots keep beginning to move");
    return false;
}

/* ---- The part ---- */

static bool has_windows(const struct call *call)
{
    int64_t flags;
    return number_parse(call_arg(call, 4), &flags) && flags & PART_HAS_WINDOWS &&
           call->argc > PART_ARGUMENTS + 2;
}

static bool read_style(const struct call *call, struct shard_part *part)
{
    struct query_style *style = &part->style;
    int64_t dialect, flags;
    if (!number_parse(call_arg(call, 4), &flags)) return false;
    if (!number_parse(call_arg(call, 2), &dialect) || dialect < 0 || dialect > 4) return false;
    style->default_dialect = (unsigned)dialect;
    style->is_flat = flags & PART_IS_FLAT;
    style->is_profiled = flags & PART_IS_PROFILED;
    style->all_upgraded = flags & PART_ALL_UPGRADED;
    /* Only for 0.6: it sends 2 also if nobody has chosen that. */
    if (!style->all_upgraded && dialect == 2 && node_of(call)->config->search.default_dialect == 0)
        style->default_dialect = 0;
    part->only_counts = flags & PART_MAY_COUNT;
    part->sends_failure_time = flags & PART_TAKES_FAILURE_TIME;
    return number_parse(call_arg(call, 3), &style->timeout_ms) && style->timeout_ms >= 0;
}

/* False: the call is answered. */
static bool read_scope(struct call *call, const struct call *inner,
                       const struct search_definition *definition, struct shard_part *part)
{
    struct bytes scope = call_arg(call, 1);
    part->is_imported = scope.size == sizeof(part->slots);
    int32_t slot = index_owner_slot(call, definition);
    if (part->is_imported) {
        memcpy(&part->slots, scope.data, scope.size);
    } else if (bytes_equal(scope, BYTES(PART_SCOPE_OWNED))) {
        part->slots = *gather_owned_slots(call);
    } else if (!bytes_equal(scope, BYTES(PART_SCOPE_WHOLE))) {
        reply_syntax_error(call);
        return false;
    } else if (slot >= 0 && slot == index_name_slot(call, call_arg(inner, 1))) {
        part->slots = (struct slot_set){ 0 };
        slot_set_add(&part->slots, (unsigned)slot);
    } else {
        reply_part(call, &(struct query_part){ .kind = PART_NOT_OWNER });
        return false;
    }
    return true;
}

/* Under SKIPINITIALSCAN, a copy that has loaded the definition has indexed all keys. */
static bool suits_replica(const struct catalog_entry *entry)
{
    if (entry == NULL || catalog_definition(entry)->skips_initial_scan) return false;
    struct catalog_stats stats;
    catalog_stats_read(entry, &stats);
    const struct graph_totals *graphs = &stats.index.graphs;
    return !stats.is_backfilling && stats.stale_count <= REPLICA_STALE_MAX &&
           graphs->unlinked_count <= MAX(REPLICA_UNLINKED_MAX, graphs->node_count / 10);
}

/* False: the call is answered. */
static bool begin(struct call *call, struct call *inner, struct shard_part *part)
{
    if (query_command_of(inner) == READS_NOTHING || !read_style(call, part)) {
        reply_syntax_error(call);
        return false;
    }
    const struct catalog_entry *found = index_find(inner, call_arg(inner, 1));
    if (gather_is_at_replica(call) && !suits_replica(found)) {
        gather_leave_to_primary(call, found != NULL);
        return false;
    }
    if (found == NULL && indexes_are_awaited(call)) return false;
    struct catalog_entry *entry = query_find_index(inner);
    if (entry == NULL || !read_scope(call, inner, catalog_definition(entry), part)) return false;
    if (TEST_HOOK(node_of(call)->debug->parts_count_all_slots))
        memset(&part->slots, 0xff, sizeof(part->slots));
    if (part->style.is_profiled) part->profile.ticks = node_of(call)->options.ticks;
    profile_begin_slice(&part->profile);
    part->run = query_run_create(inner, entry, &part->style, part->slots.bits, &part->page);
    if (part->run == NULL) return false;
    if (gather_is_at_replica(call)) search_run_fix_clock(part->run, call->wall_ms);
    part->only_counts = part->only_counts && search_run_count_terms(part->run);
    search_run_set_statistics(part->run, call_arg(call, 5));
    if (has_windows(call)) search_run_leave_uncounted(part->run);
    if (search_run_aggregation(part->run) != NULL) {
        bool has_moves = find_moving_slots(call, part, &part->loose_slots);
        aggregation_make_part(search_run_aggregation(part->run),
                              has_moves ? part->loose_slots.bits : NULL);
    }
    search_run_measure(part->run, &part->profile);
    profile_charge(&part->profile, STAGE_PARSING);
    return true;
}

static uint64_t number_of(const uint8_t bytes[4])
{
    return bytes[0] | bytes[1] << 8 | bytes[2] << 16 | (uint64_t)bytes[3] << 24;
}

static struct rows_part choose_content(const struct call *call, const struct shard_part *part)
{
    struct rows_part content = { .window.to = UINT64_MAX, .size_max = SIZE_MAX };
    /* Only for 0.6: it asks once, and needs the content of all rows. */
    if (!part->style.all_upgraded || !search_run_request(part->run)->has_content) return content;
    struct bytes list = has_windows(call) ? call_arg(call, PART_ARGUMENTS) : BYTES_EMPTY;
    const struct member_window *windows = (const void *)list.data;
    for (size_t i = 0; i < list.size / sizeof(*windows); i++) {
        if (windows[i].is_imported != part->is_imported ||
            !node_id_equal(&windows[i].member, cluster_peer_id(node_of(call)->cluster, 0)))
            continue;
        content.window =
            (struct part_window){ number_of(windows[i].from), number_of(windows[i].to) };
        return content;
    }
    const struct part_page *page = &part->page;
    bool is_alone = !part->is_imported && (!engine_permit(call->engine)->is_sharded ||
                                           bytes_equal(call_arg(call, 1), BYTES(PART_SCOPE_WHOLE)));
    if (is_alone)
        content.window = (struct part_window){ page->offset, page->offset + page->limit };
    else
        content.size_max = page->offset <= page->limit ? EARLY_CONTENT_MAX : LATE_CONTENT_MAX;
    return content;
}

/* False: the reply needs another slice. */
static bool reply_result(const struct call *call, struct call *inner, struct shard_part *part)
{
    bool is_answered = true;
    const struct catalog_entry *entry = search_run_entry(part->run);
    struct buffer moves = { 0 }, record = { 0 };
    write_moves(inner, part, &moves);
    struct query_part head = { .kind = part->only_counts ? PART_STATISTICS : query_part_kind(inner),
                               .digest = catalog_definition(entry)->digest,
                               .moves = buffer_bytes(&moves),
                               .profile = part->profile,
                               .page = part->page };
    /* Only for 0.6: the coordinator may not have heard of such a shard yet. Its part then differs
     * from this one, and the query is repeated. */
    if (part->style.all_upgraded) head.digest = ~head.digest;
    if (!part->style.all_upgraded) head.profile.clause_count = 0; /* Only for 0.6 */
    if (head.kind == PART_AGGREGATION || head.kind == PART_INFO)
        stored_write(entry, INDEX_LOAD, &record);
    head.record = buffer_bytes(&record);
    if (head.kind == PART_STATISTICS) {
        head.statistics = search_run_statistics(part->run);
        reply_part(inner, &head);
    } else if (head.kind == PART_AGGREGATION) {
        reply_aggregated_part(inner, search_run_aggregation(part->run), &head);
    } else if (head.kind == PART_INFO) {
        catalog_stats_read(entry, &head.stats);
        if (!part->sends_failure_time) head.stats.last_failure_us = 0;
        /* The target's other figures are in the part for its own slots. */
        if (part->is_imported)
            head.stats = (struct catalog_stats){ .is_backfilling = head.stats.is_backfilling,
                                                 .backfill_share = head.stats.backfill_share };
        head.stats.index.document_count = catalog_count_in_slots(entry, part->slots.bits);
        reply_part(inner, &head);
    } else if (query_command_of(inner) == READS_TAGS) {
        reply_tags(inner, part->run, part->style.is_flat, &head);
    } else {
        struct rows_part rows = choose_content(call, part);
        rows.head = &head;
        is_answered = reply_search_rows(inner, part->run, &part->style, &rows, &part->reply);
        profile_charge(&part->profile, STAGE_REPLYING);
    }
    buffer_fini(&moves);
    buffer_fini(&record);
    return is_answered;
}

/* Runs one slice. RUN_DONE and RUN_FAILED: the call is answered. */
static enum run_state step(struct call *call, struct call *inner, struct shard_part *part)
{
    profile_begin_slice(&part->profile);
    if (part->run == NULL && !begin(call, inner, part)) return RUN_FAILED;
    if (!has_slots(call, part) || !has_same_moves(call, part)) return RUN_FAILED;
    enum run_state state = query_advance(inner, part->run, part->style.timeout_ms);
    if (state == RUN_WAITS && gather_is_at_replica(call)) {
        gather_leave_to_primary(call, true);
        return RUN_FAILED;
    }
    if (state != RUN_DONE) return state;
    if (!reply_result(call, inner, part)) return RUN_MORE;
    node_of(call)->traffic.replica_reads.queries_served += gather_is_at_replica(call);
    return RUN_DONE;
}

void ft_part(struct call *call)
{
    struct call inner;
    if (!gather_admit(call) || !index_inner_call(call, PART_ARGUMENTS + has_windows(call), &inner))
        return;
    struct shard_part *part = call_yielded_state(call);
    if (part == NULL) part = memory_alloc_zero(sizeof(*part));
    enum run_state state = step(call, &inner, part);
    call->is_failed |= inner.is_failed;
    if (state == RUN_MORE || state == RUN_WAITS)
        call_yield(call,
                   &(struct yield){ .state = part,
                                    .destroy = shard_part_destroy,
                                    .deadline_ms = query_deadline_ms(call, part->style.timeout_ms),
                                    .is_idle = query_is_idle(call, state) });
    else if (call_yielded_state(call) == NULL)
        shard_part_destroy(part);
}
