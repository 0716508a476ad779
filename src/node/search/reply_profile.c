/* The reply of FT.PROFILE: that of its query, and where the time went.
 *
 * A flat profile is a list of pairs, as in RediSearch 2.10. Libraries read its first four entries
 * by their places, and take any others as they come. GLIDE fails on any value that is no number. */
#include "node/search/query.h"

static void write_name(struct call *call, const char *name, bool is_flat)
{
    if (is_flat) reply_array(call, 2);
    reply_simple(call, name);
}

static void write_ms(struct call *call, uint64_t time_ns)
{
    reply_double(call, (double)time_ns / 1e6);
}

static void write_time(struct call *call, const char *name, uint64_t time_ns, bool is_flat)
{
    write_name(call, name, is_flat);
    write_ms(call, time_ns);
}

static bool takes_only_numbers(const struct call *call)
{
    return call->session->library == LIBRARY_GLIDE;
}

static void write_count(struct call *call, const char *name, uint64_t count, bool is_flat)
{
    write_name(call, name, is_flat);
    reply_integer(call, (int64_t)count);
}

static void write_iterators(struct call *call, const struct query_profile *profile, bool is_flat)
{
    if (takes_only_numbers(call)) {
        write_time(call, "Iterators time", profile->stage_ns[STAGE_MATCHING], is_flat);
        write_count(call, "Iterators counter", profile->match_count, is_flat);
        return;
    }
    write_name(call, "Iterators profile", is_flat);
    (is_flat ? reply_array : reply_map)(call, is_flat ? 4 : 2);
    reply_simple(call, "Time");
    write_ms(call, profile->stage_ns[STAGE_MATCHING]);
    reply_simple(call, "Counter");
    reply_integer(call, (int64_t)profile->match_count);
}

static void write_clauses(struct call *call, const struct query_profile *profile, bool is_flat)
{
    write_name(call, "Slowest clauses", is_flat);
    reply_array(call, profile->clause_count);
    for (size_t i = 0; i < profile->clause_count; i++) {
        const struct clause_time *clause = &profile->clauses[i];
        (is_flat ? reply_array : reply_map)(call, is_flat ? 4 : 2);
        reply_simple(call, "Clause");
        reply_bytes(call, bytes_of(clause->text, clause->size));
        reply_simple(call, "Time");
        write_ms(call, clause->time_ns);
    }
}

/* The caller appends `more_count` entries. */
static void write_profile(struct call *call, const struct query_profile *profile, size_t more_count,
                          bool is_flat)
{
    (is_flat ? reply_array : reply_map)(call, 9 + more_count);
    write_time(call, "Total profile time", profile->elapsed_ns, is_flat);
    write_time(call, "Parsing time", profile->stage_ns[STAGE_PARSING], is_flat);
    write_time(call, "Pipeline creation time", profile->stage_ns[STAGE_PLANNING], is_flat);
    write_iterators(call, profile, is_flat);
    write_time(call, "Sorting time", profile->stage_ns[STAGE_SORTING], is_flat);
    write_time(call, "Reply time", profile->stage_ns[STAGE_REPLYING], is_flat);
    write_time(call, "Indexing time", profile->stage_ns[STAGE_INDEXING], is_flat);
    write_count(call, "Slices", profile->slice_count, is_flat);
    if (!takes_only_numbers(call)) write_clauses(call, profile, is_flat);
}

static void add_profile(struct query_profile *sum, const struct query_profile *part)
{
    for (size_t i = 0; i < STAGE_COUNT; i++) sum->stage_ns[i] += part->stage_ns[i];
    sum->slice_count += part->slice_count;
    sum->match_count += part->match_count;
    for (size_t i = 0; i < part->clause_count; i++) {
        const struct clause_time *clause = &part->clauses[i];
        profile_add_clause(sum, bytes_of(clause->text, clause->size), clause->time_ns);
    }
}

void reply_profile(struct call *call, struct output_mark start, const struct query_profile *own,
                   struct shard_profiles shards, bool is_flat)
{
    /* A script's reply is no RESP, and can take only a bulk string before what it has. */
    if (!is_flat && call->writer->is_taped)
        resp_insert_bulk(call->writer, start, BYTES("Results"));
    else if (!is_flat)
        output_insert(call->writer->output, start, BYTES("+Results\r\n"));
    (is_flat ? resp_end_array : resp_end_map)(call->writer, start, 2);
    if (!is_flat) reply_simple(call, "Profile");
    struct query_profile sum = *own;
    for (size_t i = 0; i < shards.count; i++) add_profile(&sum, &shards.items[i].profile);
    write_profile(call, &sum, shards.count > 0, is_flat);
    if (shards.count == 0) return;
    if (takes_only_numbers(call)) {
        write_count(call, "Shards", shards.count, is_flat);
        return;
    }
    write_name(call, "Shards", is_flat);
    reply_array(call, shards.count);
    for (size_t i = 0; i < shards.count; i++) {
        write_profile(call, &shards.items[i].profile, 1, is_flat);
        write_name(call, "Node", is_flat);
        reply_bytes(call, bytes_of(shards.items[i].member.hex, NODE_ID_SIZE));
    }
}
