/* The section Search of INFO, and the metrics of each index.
 *
 * A client chooses an index's name, so INFO shows only sums. FT.INFO has the rest.
 *
 * A scraper that may not learn an index's name still gets its series, so that alerts work without a
 * login. An empty name and a number that this process has given the index then tell them apart. */
#include "admin/info.h"

#include "admin/visitor.h"
#include "index_format/share.h"
#include "node/bus/analyzers.h"
#include "node/search/cursors.h"
#include "node/search/graph_cache_file.h"
#include "node/search/search.h"
#include "search/catalog.h"
#include <stdio.h>

/* A label repeats in every sample, so a long name is shortened. Its value ends at a zero byte, so
 * that one is escaped here. The page escapes the others. */
static void spell_name(struct bytes name, struct buffer *into)
{
    struct buffer shortened = { 0 };
    index_name_shorten(name, &shortened);
    for (size_t i = 0; i < shortened.size; i++) {
        if (shortened.data[i] == '\0')
            buffer_append_text(into, "\\x00");
        else
            buffer_append_byte(into, shortened.data[i]);
    }
    buffer_append_byte(into, '\0');
    buffer_fini(&shortened);
}

static void measure_index(const struct catalog_entry *entry, struct info_sink *sink)
{
    struct catalog_stats stats;
    catalog_stats_read(entry, &stats);
    const struct info_row rows[] = {
        { NULL, INT(stats.index.document_count),
          GAUGE("eir_search_index_documents", "Documents in the index") },
        { NULL, INT(stats.index.bytes),
          GAUGE("eir_search_index_memory_bytes", "Memory of the index") },
        { NULL, INT(stats.stale_count),
          GAUGE("eir_search_index_stale_keys", "Changed keys that the index has yet to read") },
        { NULL, REAL(stats.backfill_share, 2),
          GAUGE("eir_search_index_backfill_ratio", "Progress of the backfill; 1 when complete") },
        { NULL, INT(stats.is_paused),
          GAUGE("eir_search_index_paused", "1 while the backfill has paused for want of memory") },
        { NULL, INT(stats.query_count),
          COUNTER("eir_search_index_queries_total", "Queries of the index") },
        { NULL, INT(stats.failure_count),
          COUNTER("eir_search_index_failures_total",
                  "Times that a key could not be indexed in full") },
    };
    char db[16], number[24];
    (void)snprintf(db, sizeof(db), "db%u", catalog_db(entry));
    (void)snprintf(number, sizeof(number), "%llu", (unsigned long long)catalog_id(entry));
    struct buffer name = { 0 };
    bool is_named = visitor_may_name(sink->visitor, entry);
    spell_name(is_named ? catalog_definition(entry)->name : BYTES(""), &name);
    const struct metric_label labels[] = { { "db", db },
                                           { "index", name.data },
                                           { "number", number } };
    info_label(sink, labels, COUNT_OF(labels) - is_named);
    info_add(sink, rows, COUNT_OF(rows));
    info_label(sink, NULL, 0);
    buffer_fini(&name);
}

static void add_versions(const struct node *node, struct info_sink *sink)
{
    struct words_versions versions = analyzers_own_versions(node);
    char stemmer[9];
    (void)snprintf(stemmer, sizeof(stemmer), "%08x", (unsigned)versions.stemmer);
    const struct info_row rows[] = {
        { "eir_search_analyzer_version", INT(versions.rules),
          ABOUT("The version of the rules by which texts are cut into words") },
        { "eir_search_utf8proc_version", TEXT(versions.utf8proc),
          ABOUT("The version of the library utf8proc") },
        { "eir_search_unicode_version", TEXT(versions.unicode),
          ABOUT("The version of Unicode that utf8proc knows") },
        { "eir_search_stemmer_digest", TEXT(stemmer),
          ABOUT("A digest of the languages and some stems of libstemmer, which tells no version") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

void info_search(struct node *node, struct info_sink *sink)
{
    const struct search_catalog *catalog = search_catalog_of(node);
    struct catalog_stats stats;
    catalog_totals_read(catalog, &stats);
    const struct info_row rows[] = {
        { "search_number_of_indexes", INT(catalog_count(catalog)),
          GAUGE("search_number_of_indexes", "Search indexes") },
        { "search_total_indexed_documents", INT(stats.index.document_count),
          GAUGE("search_total_indexed_documents", "Documents in all indexes") },
        { "search_used_memory_bytes", INT(stats.index.bytes),
          GAUGE("search_used_memory_bytes", "Memory of all indexes") },
        { "eir_search_dead_bytes", INT(stats.index.dead_bytes),
          GAUGE("eir_search_dead_bytes",
                "Memory of indexes that is about to be freed, and does not count for maxmemory") },
        { "eir_search_stale_keys", INT(stats.stale_count),
          GAUGE("eir_search_stale_keys", "Changed keys that indexes have yet to read") },
        { "eir_search_backfills", INT(catalog_lag(catalog)->backfill_count),
          GAUGE("eir_search_backfills", "Indexes that are still reading the existing keys") },
        { "eir_search_backfill_ratio", REAL(stats.backfill_share, 2),
          GAUGE("eir_search_backfill_ratio",
                "Progress of the least advanced backfill; 1 if there is none") },
        { "eir_search_queries", INT(stats.query_count),
          COUNTER("eir_search_queries_total", "Queries of all indexes") },
        { "eir_search_failures", INT(stats.failure_count),
          COUNTER("eir_search_failures_total",
                  "Times that any index could not take all of a key") },
        { "eir_search_cursors", INT(cursors_stats(node).count),
          GAUGE("eir_search_cursors", "Open cursors of FT.AGGREGATE") },
        { "eir_search_aggregation_bytes", INT(cursors_stats(node).bytes),
          GAUGE("eir_search_aggregation_bytes", "Memory of running aggregations and of cursors") },
        { "eir_search_vectors_unlinked", INT(stats.index.graphs.unlinked_count),
          GAUGE("eir_search_vectors_unlinked",
                "Vectors of HNSW fields that are not in a graph, and that queries scan") },
        { "eir_search_graph_nodes", INT(stats.index.graphs.node_count),
          GAUGE("eir_search_graph_nodes", "Nodes of all graphs, with those of deleted vectors") },
        { "eir_search_graph_work_pending", INT(graph_cache_file_has_work(node)),
          GAUGE("eir_search_graph_work_pending",
                "1 until all graphs are built and repaired, and their cache file is written") },
        { "eir_search_graph_searches", INT(stats.index.graphs.search_count),
          COUNTER("eir_search_graph_searches_total", "Times that a query has searched a graph") },
        { "eir_search_graph_cached_vectors", INT(stats.index.graphs.cached_count),
          COUNTER("eir_search_graph_cached_vectors_total",
                  "Vectors that were found in the cache file, and not linked again") },
    };
    info_add(sink, rows, COUNT_OF(rows));
    add_versions(node, sink);
    for (size_t i = 0; sink->page != NULL && i < catalog_count(catalog); i++)
        measure_index(catalog_at(catalog, i), sink);
}
