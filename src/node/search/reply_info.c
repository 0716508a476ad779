/* The reply of FT.INFO.
 *
 * It has all of RediSearch's entries in their order, because some libraries read them by position.
 * An entry that measures something which Eir lacks is 0. What libraries for valkey-search read, and
 * what only Eir has, follows at the end. */
#include "node/search/query.h"

/* A map that is being written, whose size is known at its end. */
struct pairs {
    struct call *call;
    bool is_flat;
    struct output_mark mark;
    size_t count;
    size_t word_count; /* of single words between the pairs, which only a flat array can have */
};

static struct pairs pairs_begin(struct call *call)
{
    return (struct pairs){ call, index_replies_flat(call), resp_begin(call->writer), 0, 0 };
}

static void pairs_end(const struct pairs *pairs)
{
    if (pairs->is_flat)
        resp_end_array(pairs->call->writer, pairs->mark, 2 * pairs->count + pairs->word_count);
    else
        resp_end_map(pairs->call->writer, pairs->mark, pairs->count);
}

/* Writes a name, and returns the call for its value. */
static struct call *put(struct pairs *pairs, const char *name)
{
    pairs->count++;
    reply_simple(pairs->call, name);
    return pairs->call;
}

static void put_count(struct pairs *pairs, const char *name, uint64_t count)
{
    reply_integer(put(pairs, name), (int64_t)count);
}

static void put_megabytes(struct pairs *pairs, const char *name, size_t bytes)
{
    reply_double(put(pairs, name), (double)bytes / MIB);
}

static void put_ratio(struct pairs *pairs, const char *name, uint64_t part, uint64_t whole)
{
    reply_double(put(pairs, name), whole == 0 ? 0 : (double)part / (double)whole);
}

/* Writes a map whose entries, a list that ends with NULL, are all 0. */
static void reply_zeros(struct call *call, const char *const *names, bool are_integers)
{
    struct pairs pairs = pairs_begin(call);
    for (; *names != NULL; names++) {
        if (are_integers)
            put_count(&pairs, *names, 0);
        else
            reply_double(put(&pairs, *names), 0);
    }
    pairs_end(&pairs);
}

/* ---- The definition ---- */

struct flag_name {
    unsigned flag;
    const char *name;
};

/* Returns how many words it has written. The list ends with a flag of 0. */
static size_t reply_flag_words(struct call *call, const struct flag_name *names, unsigned flags)
{
    size_t count = 0;
    for (; names->flag != 0; names++) {
        if (!(flags & names->flag)) continue;
        reply_simple(call, names->name);
        count++;
    }
    return count;
}

static void reply_flags(struct call *call, const struct flag_name *names, unsigned flags)
{
    struct output_mark mark = resp_begin(call->writer);
    resp_end_array(call->writer, mark, reply_flag_words(call, names, flags));
}

static void reply_key_rules(struct call *call, const struct search_definition *definition)
{
    struct pairs pairs = pairs_begin(call);
    reply_simple(put(&pairs, "key_type"), definition->is_json ? "JSON" : "HASH");
    reply_array(put(&pairs, "prefixes"), definition->prefix_count);
    for (size_t i = 0; i < definition->prefix_count; i++)
        reply_bytes(call, definition->prefixes[i]);
    if (definition->filter.text.size > 0)
        reply_bytes(put(&pairs, "filter"), definition->filter.text);
    if (strcmp(definition->words.name, WORDS_DEFAULT_LANGUAGE) != 0)
        reply_simple(put(&pairs, "default_language"), definition->words.name);
    if (definition->language_field.size > 0)
        reply_bytes(put(&pairs, "language_field"), definition->language_field);
    reply_double(put(&pairs, "default_score"), definition->score);
    if (definition->score_field.size > 0)
        reply_bytes(put(&pairs, "score_field"), definition->score_field);
    pairs_end(&pairs);
}

static const char *algorithm_name(const struct vector_options *vector)
{
    return vector->is_hnsw ? "HNSW" : "FLAT";
}

static void put_vector(struct pairs *pairs, const struct vector_options *vector)
{
    reply_simple(put(pairs, "algorithm"), algorithm_name(vector));
    reply_simple(put(pairs, "data_type"), search_vector_type_name(vector->type));
    put_count(pairs, "dim", vector->dimension);
    reply_simple(put(pairs, "distance_metric"), search_vector_metric_name(vector->metric));
    if (!vector->is_hnsw) return;
    put_count(pairs, "M", vector->m);
    put_count(pairs, "ef_construction", vector->ef_construction);
}

/* The same in valkey-search's form. */
static void reply_vector_index(struct call *call, const struct vector_options *vector)
{
    struct pairs pairs = pairs_begin(call);
    put_count(&pairs, "dimensions", vector->dimension);
    reply_simple(put(&pairs, "distance_metric"), search_vector_metric_name(vector->metric));
    reply_simple(put(&pairs, "data_type"), search_vector_type_name(vector->type));
    struct pairs algorithm = pairs_begin(put(&pairs, "algorithm"));
    reply_simple(put(&algorithm, "name"), algorithm_name(vector));
    if (vector->is_hnsw) {
        put_count(&algorithm, "m", vector->m);
        put_count(&algorithm, "ef_construction", vector->ef_construction);
        put_count(&algorithm, "ef_runtime",
                  vector->ef_runtime != 0 ? vector->ef_runtime : VECTOR_USUAL_EF_RUNTIME);
    }
    pairs_end(&algorithm);
    pairs_end(&pairs);
}

static void reply_field(struct call *call, const struct search_field *field)
{
    static const struct flag_name flags[] = {
        { FIELD_CASESENSITIVE, "CASESENSITIVE" },
        { FIELD_SORTABLE, "SORTABLE" },
        { FIELD_UNF, "UNF" },
        { FIELD_NOSTEM, "NOSTEM" },
        { FIELD_NOINDEX, "NOINDEX" },
        { FIELD_SUFFIXTRIE, "WITHSUFFIXTRIE" },
        { FIELD_INDEXEMPTY, "INDEXEMPTY" },
        { FIELD_INDEXMISSING, "INDEXMISSING" },
        { 0, NULL },
    };
    struct pairs pairs = pairs_begin(call);
    reply_bytes(put(&pairs, "identifier"), field->identifier);
    reply_bytes(put(&pairs, "attribute"), field->name);
    reply_simple(put(&pairs, "type"), search_field_type_name(field->type));
    if (field->type == FIELD_TEXT) reply_double(put(&pairs, "WEIGHT"), field->weight);
    if (field->type == FIELD_TAG)
        reply_bytes(put(&pairs, "SEPARATOR"), bytes_of(&field->separator, field->separator != 0));
    if (field->type == FIELD_VECTOR) put_vector(&pairs, &field->vector);
    if (pairs.is_flat)
        pairs.word_count = reply_flag_words(call, flags, field->flags);
    else
        reply_flags(put(&pairs, "flags"), flags, field->flags);
    if (field->type == FIELD_VECTOR) reply_vector_index(put(&pairs, "index"), &field->vector);
    pairs_end(&pairs);
}

static void put_definition(struct pairs *pairs, const struct search_definition *definition)
{
    static const struct flag_name options[] = {
        { INDEX_NOFREQS, "NOFREQS" },
        { INDEX_NOFIELDS, "NOFIELDS" },
        { INDEX_NOOFFSETS, "NOOFFSETS" },
        { INDEX_NOHL, "NOHL" },
        { INDEX_MAXTEXTFIELDS, "MAXTEXTFIELDS" },
        { 0, NULL },
    };
    reply_bytes(put(pairs, "index_name"), definition->name);
    struct call *call = put(pairs, "index_options");
    struct output_mark mark = resp_begin(call->writer);
    size_t count = reply_flag_words(call, options, definition->flags);
    if (definition->words.keeps_accents) reply_simple(call, "KEEPACCENTS");
    resp_end_array(call->writer, mark, count + definition->words.keeps_accents);
    reply_key_rules(put(pairs, "index_definition"), definition);
    reply_array(put(pairs, "attributes"), definition->field_count);
    for (size_t i = 0; i < definition->field_count; i++)
        reply_field(pairs->call, &definition->fields[i]);
}

static void reply_stop_words(struct call *call, const struct language_options *words)
{
    struct buffer lower = { 0 };
    reply_array(call, words->stop_word_count);
    for (size_t i = 0; i < words->stop_word_count; i++) {
        buffer_clear(&lower);
        characters_append_lower(words->stop_words[i], &lower);
        reply_bytes(call, buffer_bytes(&lower));
    }
    buffer_fini(&lower);
}

/* ---- The state ---- */

static void put_sizes(struct pairs *pairs, const struct search_index_stats *index)
{
    size_t inverted_bytes = index->bytes - index->vector_bytes;
    put_count(pairs, "num_docs", index->document_count);
    put_count(pairs, "max_doc_id", index->max_id);
    put_count(pairs, "num_terms", index->term_count);
    put_count(pairs, "num_records", index->record_count);
    put_megabytes(pairs, "inverted_sz_mb", inverted_bytes);
    put_megabytes(pairs, "vector_index_sz_mb", index->vector_bytes);
    put_count(pairs, "total_inverted_index_blocks", 0);
    put_megabytes(pairs, "offset_vectors_sz_mb", 0);
    put_megabytes(pairs, "doc_table_size_mb", 0);
    put_megabytes(pairs, "sortable_values_size_mb", 0);
    put_megabytes(pairs, "key_table_size_mb", 0);
    put_megabytes(pairs, "tag_overhead_sz_mb", 0);
    put_megabytes(pairs, "text_overhead_sz_mb", 0);
    put_megabytes(pairs, "total_index_memory_sz_mb", index->bytes);
    put_megabytes(pairs, "geoshapes_sz_mb", 0);
    put_ratio(pairs, "records_per_doc_avg", index->record_count, index->document_count);
    put_ratio(pairs, "bytes_per_record_avg", inverted_bytes, index->record_count);
    reply_double(put(pairs, "offsets_per_term_avg"), 0);
    reply_double(put(pairs, "offset_bits_per_record_avg"), 0);
}

static void put_work(struct pairs *pairs, const struct catalog_stats *stats)
{
    static const char *const gc[] = { "bytes_collected",  "total_ms_run",
                                      "total_cycles",     "average_cycle_time_ms",
                                      "last_run_time_ms", "gc_numeric_trees_missed",
                                      "gc_blocks_denied", NULL };
    static const char *const cursors[] = { "global_idle", "global_total", "index_capacity",
                                           "index_total", NULL };
    put_count(pairs, "hash_indexing_failures", stats->failure_count);
    reply_double(put(pairs, "total_indexing_time"), 0);
    put_count(pairs, "indexing", stats->is_backfilling);
    reply_double(put(pairs, "percent_indexed"), stats->is_backfilling ? stats->backfill_share : 1);
    put_count(pairs, "number_of_uses", stats->query_count);
    put_count(pairs, "cleaning", 0);
    reply_zeros(put(pairs, "gc_stats"), gc, false);
    reply_zeros(put(pairs, "cursor_stats"), cursors, true);
}

static void reply_failures(struct call *call, const struct catalog_stats *stats)
{
    bool has_failed = stats->last_failure.size > 0;
    struct pairs pairs = pairs_begin(call);
    put_count(&pairs, "indexing failures", stats->failure_count);
    reply_bytes(put(&pairs, "last indexing error"),
                has_failed ? stats->last_failure : BYTES("N/A"));
    reply_bytes(put(&pairs, "last indexing error key"),
                has_failed ? stats->last_failed_key : BYTES("N/A"));
    reply_simple(put(&pairs, "background indexing status"),
                 stats->is_paused ? "paused: out of memory" : "OK");
    pairs_end(&pairs);
}

static void put_additions(struct pairs *pairs, const struct index_facts *facts)
{
    const struct catalog_stats *stats = &facts->stats;
    bool is_filling = stats->is_backfilling;
    reply_text(put(pairs, "backfill_in_progress"), is_filling ? "1" : "0");
    resp_bulk_format(put(pairs, "backfill_complete_percent")->writer, "%f",
                     is_filling ? stats->backfill_share : 1);
    reply_simple(put(pairs, "state"), is_filling ? "backfill_in_progress" : "ready");
    put_count(pairs, "stale_keys", stats->stale_count);
    put_count(pairs, "vectors_unlinked", stats->index.graphs.unlinked_count);
    reply_array(put(pairs, "aliases"), facts->alias_count);
    for (size_t i = 0; i < facts->alias_count; i++) reply_bytes(pairs->call, facts->aliases[i]);
}

void reply_index_info(struct call *call, const struct index_facts *facts)
{
    static const char *const dialects[] = { "dialect_1", "dialect_2", "dialect_3", "dialect_4",
                                            NULL };
    const struct search_definition *definition = facts->definition;
    struct pairs pairs = pairs_begin(call);
    put_definition(&pairs, definition);
    put_sizes(&pairs, &facts->stats.index);
    put_work(&pairs, &facts->stats);
    if (definition->words.has_stop_words)
        reply_stop_words(put(&pairs, "stopwords_list"), &definition->words);
    reply_zeros(put(&pairs, "dialect_stats"), dialects, true);
    reply_failures(put(&pairs, "Index Errors"), &facts->stats);
    /* Failures are counted for the whole index, and go-redis panics on a field without its own. */
    reply_array(put(&pairs, "field statistics"), 0);
    put_additions(&pairs, facts);
    pairs_end(&pairs);
}
