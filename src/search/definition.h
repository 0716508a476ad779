/* The definition of an index: what FT.CREATE and FT.ALTER have said. It is all that is saved and
 * replicated of an index, and never changes once it is made. */
#ifndef EIR_SEARCH_DEFINITION_H
#define EIR_SEARCH_DEFINITION_H

#include "base/buffer.h"
#include "search/limits.h"
#include "search/vector/distance.h"
#include "search/words.h"

struct expression;
struct json_path;

enum search_field_type { FIELD_TEXT, FIELD_TAG, FIELD_NUMERIC, FIELD_VECTOR, FIELD_GEO };

/* Whether the index keeps the values of such a field as numbers. */
static inline bool search_type_has_numbers(enum search_field_type type)
{
    return type == FIELD_NUMERIC || type == FIELD_GEO;
}

enum search_field_flag {
    FIELD_SORTABLE = 1 << 0,
    FIELD_UNF = 1 << 1, /* sorted as it is, and not in lower case */
    FIELD_NOINDEX = 1 << 2,
    FIELD_NOSTEM = 1 << 3,
    FIELD_CASESENSITIVE = 1 << 4,
    FIELD_SUFFIXTRIE = 1 << 5, /* only shown: suffixes are found without it */
    FIELD_INDEXEMPTY = 1 << 6,
    FIELD_INDEXMISSING = 1 << 7,
};

/* RediSearch's default, which libraries and its files write as if the user had chosen it. Stored
 * definitions have never told it from no EF_RUNTIME, so it stands for Eir's default. */
#define VECTOR_USUAL_EF_RUNTIME 10

struct vector_options {
    enum vector_type type;
    enum vector_metric metric;
    uint32_t dimension;
    bool is_hnsw;
    uint32_t m, ef_construction;           /* of HNSW */
    uint32_t ef_runtime;                   /* 0: the width depends on the query and the graph */
    uint32_t initial_capacity, block_size; /* 0: not given */
    double epsilon;
};

struct search_field {
    struct bytes name;       /* as queries say it */
    struct bytes identifier; /* the hash's field, or the text of the JSON path */
    struct json_path *path;  /* owned; NULL in an index on hashes */
    enum search_field_type type;
    unsigned flags;     /* enum search_field_flag */
    uint8_t text_index; /* of a TEXT field: its place among those */
    char separator;     /* of a TAG field; 0: a value is one tag */
    double weight;      /* of a TEXT field */
    struct vector_options vector;
};

/* Options with which other servers save memory. FT.INFO shows them, and they have no effect. */
enum search_index_flag {
    INDEX_NOOFFSETS = 1 << 0,
    INDEX_NOHL = 1 << 1, /* also set by NOOFFSETS */
    INDEX_NOFIELDS = 1 << 2,
    INDEX_NOFREQS = 1 << 3,
    INDEX_MAXTEXTFIELDS = 1 << 4,
};

/* What one `@name` of FILTER reads: the key's name, a field of the schema, or any other. */
struct filter_operand {
    const struct search_field *field; /* NULL for the key's name */
    struct search_field *own_field; /* owned; `field` if the schema lacks it, and otherwise NULL */
};

/* FILTER: only the keys for which an expression is true are documents. */
struct search_filter {
    struct bytes text;               /* empty: there is none */
    struct expression *expression;   /* owned */
    struct filter_operand *operands; /* owned; by their slots */
    uint32_t operand_count;
};

/* All texts and arrays are owned. */
struct search_definition {
    struct bytes name;
    bool is_json;
    bool skips_initial_scan;
    struct bytes *prefixes; /* at least one; an empty one stands for all keys */
    size_t prefix_count;
    struct search_filter filter;
    struct search_field *fields;
    size_t field_count;
    struct search_language *language; /* the stemmer and the stop words (words.h) */
    struct language_options words;    /* what `language` was made of */
    unsigned flags;                   /* enum search_index_flag */
    double score;                     /* of a document that has none of its own */
    struct bytes score_field;         /* empty: none */
    struct json_path *score_path;     /* owned; NULL unless that is a path, in an index on JSON */
    struct bytes language_field;      /* these two are like those of the score */
    struct json_path *language_path;
    uint64_t digest; /* of its arguments; shards compare it with each query */

    /* These are private. */
    uint16_t *by_name; /* the indexes of the fields, in the order of their names */
    struct bytes *arguments;
    size_t argument_count;
    char *texts; /* all texts above lie here */
};

/* Reads the arguments of FT.CREATE, from the name on. NULL: `error` says why. */
struct search_definition *search_definition_create(const struct bytes *argv, size_t argc,
                                                   struct search_error *error);
/* Returns a new definition with the fields of FT.ALTER appended; `argv` begins after the name. */
struct search_definition *search_definition_alter(const struct search_definition *definition,
                                                  const struct bytes *argv, size_t argc,
                                                  struct search_error *error);
/* The arguments of the first begin with those of the second. Returns whether an index of the second
 * has the right documents for the first, and the right values in its own fields. */
bool search_definition_extends(const struct search_definition *longer,
                               const struct search_definition *shorter);
void search_definition_destroy(struct search_definition *definition); /* NULL is allowed */

/* The arguments of an FT.CREATE, from the name on, that gives an equal definition. They are in the
 * form that valkey-search takes too, where there is one. The definition owns them. */
const struct bytes *search_definition_arguments(const struct search_definition *definition,
                                                size_t *count);

/* The keywords of FT.CREATE, in upper case. */
const char *search_field_type_name(enum search_field_type type);
const char *search_vector_type_name(enum vector_type type);
const char *search_vector_metric_name(enum vector_metric metric);

bool search_definition_covers(const struct search_definition *definition, struct bytes key);
/* These return the slot of a whole hash tag in the text, or in all prefixes; -1 if there is none.
 */
int32_t search_slot_of_tag(struct bytes text);
int32_t search_definition_slot(const struct search_definition *definition);
/* Returns the index of the field with this name, or -1. */
ptrdiff_t search_definition_find_field(const struct search_definition *definition,
                                       struct bytes name);

#endif
