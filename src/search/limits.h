/* The limits of definitions and queries. Each lies above what real libraries send, and is checked
 * before memory is taken. docs/reference/search.md lists them. */
#ifndef EIR_SEARCH_LIMITS_H
#define EIR_SEARCH_LIMITS_H

#include "base/units.h"

#define SEARCH_INDEXES_MAX     20000
#define SEARCH_FIELDS_MAX      1024
#define SEARCH_TEXT_FIELDS_MAX 128
#define SEARCH_DIMENSION_MAX   32768
#define SEARCH_PREFIXES_MAX    1024
#define SEARCH_STOP_WORDS_MAX  10000
/* The aliases of one index, and the bytes of one alias. */
#define SEARCH_ALIASES_MAX    1000
#define SEARCH_ALIAS_SIZE_MAX KIB
/* The bytes of all arguments of a definition. */
#define SEARCH_DEFINITION_SIZE_MAX MIB

/* The values that the paths of an index may find in one JSON document. Their bytes are limited to
 * the base plus a multiple of the document's size. */
#define SEARCH_VALUES_MAX         1000000
#define SEARCH_VALUES_SIZE_BASE   (16 * MIB)
#define SEARCH_VALUES_SIZE_FACTOR 8

#define SEARCH_QUERY_SIZE_MAX MIB
#define SEARCH_DEPTH_MAX      250
/* All arguments of one FT.SEARCH, with its parameters and keys. */
#define SEARCH_ARGUMENTS_MAX 250000
/* The words, tags, ranges and operators of one query. */
#define SEARCH_NODES_MAX      65536
#define SEARCH_PARAMETERS_MAX 65536
/* The bytes that a query's parameters stand for. A parameter counts each time that it is named. */
#define SEARCH_PARAMETER_BYTES_MAX (4 * MIB)
/* The vectors of one query: that of KNN, and those of VECTOR_RANGE. */
#define SEARCH_QUERY_VECTORS_MAX      256
#define SEARCH_DISTANCE_NAME_SIZE_MAX 1024
/* The keys of INKEYS, and the fields of RETURN. Each list also has a limit on its bytes. */
#define SEARCH_KEYS_MAX       100000
#define SEARCH_RETURNED_MAX   4096
#define SEARCH_LIST_BYTES_MAX (16 * MIB)
/* The words or tags that all affixes, patterns, fuzzy terms and stems of one query may stand for.
 * A word counts once more for each slop or order that applies to it. */
#define SEARCH_EXPANSIONS_MAX 100000
/* The edits of a fuzzy term, and the bytes of a pattern. Both multiply the cost of each word. */
#define SEARCH_EDITS_MAX        3
#define SEARCH_PATTERN_SIZE_MAX 256
/* The bytes of HIGHLIGHT's tags and of SUMMARIZE's separator, which a reply repeats. */
#define SEARCH_MARK_SIZE_MAX 1024
/* LIMIT's offset plus its count, KNN's k, and the tags of FT.TAGVALS. */
#define SEARCH_ROWS_MAX 1000000
/* The bytes of one reply with rows, and the values that it looks for. */
#define SEARCH_REPLY_SIZE_MAX   (256 * MIB)
#define SEARCH_REPLY_VALUES_MAX 2000000
/* The text of FT.EXPLAIN, in which each word may repeat the names of many fields. */
#define SEARCH_EXPLANATION_SIZE_MAX (4 * MIB)
/* The work of HIGHLIGHT and SUMMARIZE for one reply. It suffices for half a million words. */
#define SEARCH_HIGHLIGHT_WORK_MAX 25000000

/* The steps of one FT.AGGREGATE; the values that they load and compute; and their operands,
 * operators and sort keys. */
#define SEARCH_STEPS_MAX      256
#define SEARCH_COLUMNS_MAX    2048
#define SEARCH_OPERATIONS_MAX 16384
/* The work of one row, which is done in one step: about a fifth of a second. */
#define SEARCH_ROW_WORK_MAX 20000000
/* The bytes of all aggregations and cursors of a node. */
#define SEARCH_AGGREGATIONS_SIZE_MAX (256 * MIB)
#define SEARCH_CURSORS_MAX           4000
#define SEARCH_USER_CURSORS_MAX      1000
#define SEARCH_CURSOR_IDLE_MS_MAX    300000

/* A field has a graph from so many vectors on. Fewer are scanned about as fast. */
#define SEARCH_GRAPH_VECTORS_MIN 1024
/* M and EF_CONSTRUCTION count as the nearest value within these bounds. A query that needs a wider
 * search scans instead, and so do all queries for the vectors beyond the last node. */
#define SEARCH_GRAPH_M_MIN     2u
#define SEARCH_GRAPH_M_MAX     128u
#define SEARCH_GRAPH_WIDTH_MAX 8192u
#define SEARCH_GRAPH_NODES_MAX 0x7fffffffu

/* Requests and scans up to the first size are never held back. Beyond their limit, larger requests
 * are refused. Larger scans form two queues, which the second size divides. While those of one
 * queue have more than their limit together, they run one after the other. */
#define SEARCH_SMALL_SIZE_MAX    (64 * KIB)
#define SEARCH_MEDIUM_SIZE_MAX   MIB
#define SEARCH_SCANS_SIZE_MAX    (32 * MIB)
#define SEARCH_REQUESTS_SIZE_MAX (128 * MIB)

/* The old values that are kept for all running queries (moment.h). */
#define SEARCH_OLD_VALUES_SIZE_MAX (256 * MIB)
/* Writers of an index wait while its stale keys have more bytes. A query may have to read them all
 * first, which takes a few milliseconds. */
#define SEARCH_BACKLOG_SIZE_MAX (256 * KIB)

/* What several users of memory have taken together. */
struct memory_quota {
    size_t bytes, bytes_max;
};

/* Long work is done in slices. A function takes `int64_t *work`, subtracts what it has spent, and
 * returns soon after that has fallen to zero. A unit is about 10 ns. */
#define SEARCH_ANY_WORK INT64_MAX

/* The text of an error reply, with its code if it has one. Parts that a client has chosen are cut
 * short, and have no control characters. */
struct search_error {
    char text[256];
};

#endif
