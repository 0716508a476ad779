/* A query across shards, at the node that its client has reached.
 *
 * The node asks one copy of each shard for its part, and merges those. It uses no index of its own,
 * since a replica's may be behind, and a node without slots has none.
 *
 * Keys that move one by one go from the source to the target. So the target is asked for such a
 * slot after the source has answered: a key may then be found twice, but never missed.
 *
 * Scores from each shard's own statistics could not be compared. So a ranked query takes one round
 * more, in which the shards only count.
 *
 * A shard sends most of its rows without content. If some of those are on the page, the query is
 * repeated, and each shard is told at which places it had the page's rows. That round is merged by
 * itself, so its page is exact whatever has changed. */
#include "base/error_text.h"
#include "base/number.h"
#include "index_format/record.h"
#include "node/core/state.h"
#include "node/proxy/gather.h"
#include "node/search/cursors.h"
#include "node/search/query.h"
#include "node/search/upgrade.h"
#include "resp/read.h"

/* Shards disagree while a definition or the end of a migration is on its way to them. The query is
 * then repeated after a pause, for so long. */
#define REPEAT_PAUSE_MS 20
#define REPEAT_MAX_MS   2000
/* Writes move the page, so windows have so many more rows at each end. If that was too few, they
 * get so many times more. */
#define MARGIN_FIRST  2
#define MARGIN_FACTOR 8

/* A replica has this part of a query's time to itself. The rest must suffice for its primary. */
#define REPLICA_TIME_PART 4

struct coordination {
    struct query_style style;
    bool may_omit;
    bool has_many_owners; /* although the index's name has a hash tag */
    bool has_counted;
    struct buffer copies; /* that have been asked; all rounds use them */
    uint64_t query_hash;  /* for paging.c */
    bool has_asked;
    struct buffer statistics; /* the sums of that round */
    struct buffer windows;    /* of struct member_window; empty until a page has lacked content */
    uint64_t margin;          /* of those */
    /* Owned. The first asks the owners of the slots, and each other one a target. */
    struct gather **gathers;
    size_t gather_count;
    struct query_part *parts; /* owned; they borrow from the gathers */
    size_t part_count;
    struct buffer profiles; /* a struct shard_profile for each part, if the query is profiled */
    time_ms repeat_at_ms, repeat_until_ms; /* 0: there was no repeat */
    /* The merge of an aggregation takes slices. Both are owned, and NULL before it begins. */
    struct aggregation *aggregation;
    struct search_definition *definition;
    size_t merged_count; /* of the parts */
};

struct coordination *coordination_create(const struct query_style *style, bool may_omit)
{
    struct coordination *coordination = memory_alloc(sizeof(*coordination));
    *coordination = (struct coordination){ .style = *style, .may_omit = may_omit };
    return coordination;
}

static void forget_parts(struct coordination *coordination)
{
    for (size_t i = 0; i < coordination->gather_count; i++)
        gather_destroy(coordination->gathers[i]);
    coordination->gather_count = coordination->part_count = 0;
}

void coordination_destroy(struct coordination *coordination)
{
    if (coordination == NULL) return;
    forget_parts(coordination);
    aggregation_destroy(coordination->aggregation);
    search_definition_destroy(coordination->definition);
    memory_free(coordination->gathers);
    memory_free(coordination->parts);
    buffer_fini(&coordination->copies);
    buffer_fini(&coordination->profiles);
    buffer_fini(&coordination->statistics);
    buffer_fini(&coordination->windows);
    memory_free(coordination);
}

struct shard_profiles coordination_profiles(const struct coordination *coordination)
{
    if (coordination == NULL) return (struct shard_profiles){ 0 };
    return (struct shard_profiles){ (const void *)coordination->profiles.data,
                                    coordination->profiles.size / sizeof(struct shard_profile) };
}

/* ---- Asking ---- */

/* A wrong guess costs only time. */
static bool looks_like_knn(const struct call *call)
{
    if (query_is_info(call)) return false;
    if (query_is_hybrid(call)) return true;
    struct bytes query = call_arg(call, 2);
    return query.size > 0 && memmem(query.data, query.size, "=>", 2) != NULL;
}

static void ask(struct coordination *coordination, struct call *call, struct bytes scope,
                struct gather_request request)
{
    const struct query_style *style = &coordination->style;
    char dialect = (char)('0' + style->default_dialect), timeout[NUMBER_TEXT_MAX];
    bool may_count = request.reach == GATHER_PRIMARIES && !coordination->has_counted;
    bool has_windows = coordination->windows.size > 0 && style->all_upgraded;
    int flags = style->is_flat * PART_IS_FLAT + style->is_profiled * PART_IS_PROFILED +
                may_count * PART_MAY_COUNT + style->all_upgraded * PART_ALL_UPGRADED +
                PART_TAKES_FAILURE_TIME + has_windows * PART_HAS_WINDOWS;
    size_t skip = PART_ARGUMENTS + has_windows;
    char flags_text[NUMBER_TEXT_MAX];
    struct bytes *argv = memory_alloc((skip + call->argc) * sizeof(*argv));
    argv[0] = BYTES("FT._PART");
    argv[1] = scope;
    argv[2] = bytes_of(&dialect, 1);
    argv[3] = bytes_of(timeout, number_print(style->timeout_ms, timeout));
    argv[4] = bytes_of(flags_text, number_print(flags, flags_text));
    argv[5] =
        coordination->statistics.size > 0 ? buffer_bytes(&coordination->statistics) : BYTES_EMPTY;
    if (has_windows) argv[PART_ARGUMENTS] = buffer_bytes(&coordination->windows);
    memcpy(argv + skip, call->argv, call->argc * sizeof(*argv));
    argv[skip] = bytes_text(call->command->name); /* the client's may be renamed */
    request.argv = argv;
    request.argc = (uint32_t)skip + call->argc;
    request.session = call->session;
    request.may_omit = coordination->may_omit;
    if (request.reach != GATHER_MEMBER && !query_is_info(call))
        request.copies = &coordination->copies;
    request.replica_patience_ms =
        (MIN(style->timeout_ms, INT32_MAX) + REPLICA_TIME_PART - 1) / REPLICA_TIME_PART;
    request.is_slow = has_windows || looks_like_knn(call);
    size_t index = coordination->gather_count++;
    coordination->gathers = memory_realloc(coordination->gathers, (index + 1) * sizeof(void *));
    coordination->gathers[index] = gather_create(node_of(call), &request);
    memory_free(argv);
}

/* Only its owner can tell whether an index whose name suggests one owner has just that one. */
static void ask_owners(struct coordination *coordination, struct call *call)
{
    if (!coordination->has_asked)
        coordination->query_hash = paging_recall(call, &coordination->copies);
    coordination->has_asked = true;
    int32_t slot = index_name_slot(call, call_arg(call, 1));
    if (slot >= 0 && !coordination->has_many_owners)
        ask(coordination, call, BYTES(PART_SCOPE_WHOLE),
            (struct gather_request){ .reach = GATHER_SLOT, .slot = (uint16_t)slot });
    else
        ask(coordination, call, BYTES(PART_SCOPE_OWNED),
            (struct gather_request){ .reach = GATHER_PRIMARIES });
}

/* Each target is asked once, for all slots that it imports. False: no slot is moving. */
static bool ask_targets(struct coordination *coordination, struct call *call)
{
    struct buffer list = { 0 };
    for (size_t i = 0; i < coordination->part_count; i++)
        if (coordination->parts[i].moves.size > 0)
            buffer_append(&list, coordination->parts[i].moves);
    struct part_move *moves = (struct part_move *)list.data;
    for (size_t count = list.size / sizeof(*moves); count > 0;) {
        struct gather_request request = { .reach = GATHER_MEMBER, .member = moves[0].target };
        struct slot_set slots = { 0 };
        size_t left = 0;
        for (size_t i = 0; i < count; i++) {
            if (node_id_equal(&moves[i].target, &request.member))
                slot_set_add(&slots, (moves[i].slot[0] + 256u * moves[i].slot[1]) % SLOT_COUNT);
            else
                moves[left++] = moves[i];
        }
        count = left;
        ask(coordination, call, bytes_of((const char *)&slots, sizeof(slots)), request);
    }
    buffer_fini(&list);
    return coordination->gather_count > 1;
}

/* ---- The parts. A function that returns false has replied ---- */

static bool is_answer_to(const struct call *call, enum part_kind kind)
{
    return kind == query_part_kind(call) || kind == PART_NOT_OWNER || kind == PART_NOT_TARGET ||
           kind == PART_STATISTICS;
}

/* A replica that cannot get the part of its own shard, as for a user that it may not vouch for, can
 * still send the client to the primary. */
static bool redirects(struct call *call)
{
    const struct permit *permit = engine_permit(call->engine);
    int32_t slot = index_name_slot(call, BYTES_EMPTY);
    if (slot < 0 && !permit->is_sharded) slot = (int32_t)key_slot(call_arg(call, 1));
    return slot >= 0 && call->session->intercept.origin == ORIGIN_DIRECT &&
           permit->verdicts[slot] == SLOT_SHARD && !call_slot_is_served(call, (unsigned)slot);
}

static bool is_about_trust(struct bytes error)
{
    return bytes_equal(error, bytes_text(error_gather_untrusted)) ||
           bytes_equal(error, bytes_text(error_gather_user));
}

static bool read_part(struct call *call, struct bytes reply, struct query_part *part)
{
    struct resp_head head;
    bool has_head = resp_head_read(reply, &head) == RESP_READY;
    if (has_head && head.type == RESP_ERROR) {
        if (!is_about_trust(head.text) || !redirects(call)) index_reply_error(call, head.text);
        return false;
    }
    if (has_head && head.type == RESP_BULK && head.number >= 0 &&
        (uint64_t)head.number <= reply.size - head.consumed &&
        part_read(bytes_of(reply.data + head.consumed, (size_t)head.number), part) &&
        is_answer_to(call, part->kind) && part->moves.size % sizeof(struct part_move) == 0)
        return true;
    reply_error(call, error_part_unreadable);
    return false;
}

static bool read_parts(struct coordination *coordination, struct call *call)
{
    coordination->part_count = coordination->profiles.size = 0;
    for (size_t i = 0; i < coordination->gather_count; i++) {
        const struct gather *gather = coordination->gathers[i];
        if (gather_state(gather) == GATHER_FAILED) {
            if (i > 0 && coordination->may_omit) continue;
            if (!redirects(call)) reply_error(call, gather_error(gather));
            return false;
        }
        size_t count = gather_part_count(gather);
        coordination->parts = memory_realloc(
            coordination->parts, (coordination->part_count + count) * sizeof(struct query_part));
        for (size_t j = 0; j < count; j++) {
            struct query_part *part = &coordination->parts[coordination->part_count++];
            if (!read_part(call, gather_part_at(gather, j).reply, part)) return false;
            if (!coordination->style.is_profiled) continue;
            struct shard_profile shard = { gather_part_at(gather, j).member, part->profile };
            buffer_append(&coordination->profiles, bytes_of((const char *)&shard, sizeof(shard)));
        }
    }
    return true;
}

/* Returns the error for parts that cannot be merged, or NULL. */
static const char *why_not_merged(const struct coordination *coordination)
{
    const struct query_part *parts = coordination->parts;
    size_t owner_count = gather_part_count(coordination->gathers[0]);
    for (size_t i = 0; i < coordination->part_count; i++) {
        /* A target that has got the slot may be passing its keys on already. */
        bool has_passed_on = i >= owner_count && parts[i].moves.size > 0;
        if (parts[i].kind == PART_NOT_TARGET || has_passed_on) return error_slot_not_imported;
    }
    if (parts[0].kind == PART_NOT_OWNER) return error_index_differs;
    if (parts[0].kind == PART_STATISTICS && coordination->has_counted) return error_part_unreadable;
    return parts_agree(parts, coordination->part_count) ? NULL : error_index_differs;
}

/* NULL: the part's record is malformed. The caller frees the record either way. */
static struct search_definition *read_definition(const struct query_part *part,
                                                 struct index_record *record)
{
    struct search_error error;
    if (!index_record_parse(part->record, record)) return NULL;
    return search_definition_create(record->argv, record->argc, &error);
}

static void reply_info(const struct coordination *coordination, struct call *call)
{
    struct index_record record = { 0 };
    struct search_definition *definition = read_definition(coordination->parts, &record);
    if (definition != NULL && query_command_of(call) == READS_EXPLANATION) {
        reply_explanation(call, definition, &coordination->style);
    } else if (definition != NULL) {
        struct index_facts facts = { .definition = definition,
                                     .aliases = record.aliases,
                                     .alias_count = record.alias_count };
        parts_merge_stats(coordination->parts, coordination->part_count, &facts.stats);
        reply_index_info(call, &facts);
    } else {
        reply_error(call, error_part_unreadable);
    }
    search_definition_destroy(definition);
    index_record_fini(&record);
}

static void write_number(uint8_t bytes[4], uint64_t number)
{
    for (size_t i = 0; i < 4; i++) bytes[i] = (uint8_t)(number >> 8 * i);
}

static void set_windows(struct coordination *coordination, const struct part_window *windows)
{
    uint64_t margin = MAX(coordination->margin * MARGIN_FACTOR, MARGIN_FIRST);
    coordination->margin = margin;
    buffer_clear(&coordination->windows);
    for (size_t i = 0; i < coordination->gather_count; i++) {
        const struct gather *gather = coordination->gathers[i];
        size_t count = gather_state(gather) == GATHER_DONE ? gather_part_count(gather) : 0;
        for (size_t j = 0; j < count; j++, windows++) {
            struct member_window window = { gather_part_at(gather, j).member, i > 0 };
            write_number(window.from, windows->from - MIN(margin, windows->from));
            write_number(window.to, windows->to + margin);
            buffer_append(&coordination->windows, bytes_of(&window, sizeof(window)));
        }
    }
}

/* False: the call is not answered, and the shards are to be asked again. */
static bool reply_rows(struct coordination *coordination, struct call *call)
{
    struct merged_page page;
    bool has_tags = query_command_of(call) == READS_TAGS, is_flat = coordination->style.is_flat;
    parts_merge_rows(coordination->parts, coordination->part_count,
                     has_tags || coordination->gather_count > 1, &page);
    bool is_whole = true;
    for (size_t i = 0; !has_tags && i < page.count; i++) is_whole &= page.bodies[i].size > 0;
    bool asks_again = !is_whole && coordination->margin < SEARCH_ROWS_MAX;
    if (asks_again)
        set_windows(coordination, page.windows);
    else if (!is_whole)
        reply_error(call, error_part_unreadable);
    else if (has_tags)
        reply_merged_tags(call, &page, is_flat);
    else
        reply_merged_rows(call, &page, coordination->parts[0].page.width, is_flat);
    merged_page_fini(&page);
    return !asks_again;
}

/* ---- Aggregations ---- */

/* The steps name fields, so they are read by the shards' definition. False: the call is answered.
 */
static bool begin_merge(struct coordination *coordination, struct call *call)
{
    struct index_record record = { 0 };
    coordination->definition = read_definition(coordination->parts, &record);
    index_record_fini(&record);
    if (coordination->definition == NULL) {
        reply_error(call, error_part_unreadable);
        return false;
    }
    struct search_request *request;
    coordination->aggregation =
        cursors_create_aggregation(call, coordination->definition, &coordination->style, &request);
    search_request_destroy(request);
    return coordination->aggregation != NULL;
}

/* The owners' parts come first, so a key that has moved counts as its source has found it. */
static enum coordination_state merge_aggregation(struct coordination *coordination,
                                                 struct call *call)
{
    if (coordination->aggregation == NULL && !begin_merge(coordination, call))
        return COORDINATION_ANSWERED;
    struct aggregation *aggregation = coordination->aggregation;
    struct search_error error;
    int64_t work = command_slice_work(call);
    enum scan_state state = SCAN_DONE;
    while (state == SCAN_DONE && coordination->merged_count < coordination->part_count) {
        struct query_part *part = &coordination->parts[coordination->merged_count];
        state = aggregation_merge(aggregation, &part->bodies, &work, &error);
        coordination->merged_count += state == SCAN_DONE;
    }
    if (state == SCAN_DONE) {
        forget_parts(coordination);
        state = aggregation_finish(aggregation, &work, &error);
    }
    if (state == SCAN_MORE) return COORDINATION_WORKS;
    if (state == SCAN_FAILED) {
        reply_error(call, error.text);
    } else {
        coordination->aggregation = NULL;
        cursors_reply(call, aggregation, coordination->definition, coordination->style.is_flat);
    }
    return COORDINATION_ANSWERED;
}

/* ---- Steps ---- */

static enum coordination_state repeat_or_fail(struct coordination *coordination, struct call *call,
                                              const char *error)
{
    if (coordination->repeat_until_ms == 0)
        coordination->repeat_until_ms = call->now_ms + REPEAT_MAX_MS;
    if (call->now_ms >= coordination->repeat_until_ms) {
        reply_error(call, error);
        return COORDINATION_ANSWERED;
    }
    forget_parts(coordination);
    coordination->style.all_upgraded &= members_are_upgraded(node_of(call));
    coordination->repeat_at_ms = call->now_ms + REPEAT_PAUSE_MS;
    return COORDINATION_PAUSES;
}

static bool waits(const struct coordination *coordination)
{
    for (size_t i = 0; i < coordination->gather_count; i++)
        if (gather_state(coordination->gathers[i]) == GATHER_WAITS) return true;
    return false;
}

enum coordination_state coordination_step(struct coordination *coordination, struct call *call)
{
    if (coordination->aggregation != NULL) return merge_aggregation(coordination, call);
    if (call->now_ms < coordination->repeat_at_ms) return COORDINATION_PAUSES;
    while (!waits(coordination)) {
        if (coordination->gather_count == 0) {
            ask_owners(coordination, call);
            continue;
        }
        if (!read_parts(coordination, call)) return COORDINATION_ANSWERED;
        if (coordination->parts[0].kind == PART_NOT_OWNER && !coordination->has_many_owners) {
            coordination->has_many_owners = true;
            forget_parts(coordination);
            continue;
        }
        const char *error = why_not_merged(coordination);
        if (error != NULL) return repeat_or_fail(coordination, call, error);
        if (coordination->parts[0].kind == PART_STATISTICS) {
            parts_merge_statistics(coordination->parts, coordination->part_count,
                                   &coordination->statistics);
            coordination->has_counted = true;
            forget_parts(coordination);
            continue;
        }
        if (coordination->gather_count == 1 && ask_targets(coordination, call)) continue;
        paging_remember(call, coordination->query_hash, buffer_bytes(&coordination->copies));
        if (query_part_kind(call) == PART_AGGREGATION) return merge_aggregation(coordination, call);
        if (query_is_info(call)) reply_info(coordination, call);
        if (query_is_info(call) || reply_rows(coordination, call)) return COORDINATION_ANSWERED;
        forget_parts(coordination);
    }
    return COORDINATION_SLEEPS;
}
