/* The inside of an index, for the files that write, tidy and read it. */
#ifndef EIR_SEARCH_INDEX_INDEX_INSIDE_H
#define EIR_SEARCH_INDEX_INDEX_INSIDE_H

#include "search/index/counted_terms.h"
#include "search/index/dictionary.h"
#include "search/index/doc_table.h"
#include "search/index/index.h"
#include "search/query/request.h"
#include "search/vector/vectors.h"

/* What finds documents by one field. The TEXT fields share one dictionary instead. */
struct field_index {
    struct search_dictionary tags;
    uint64_t changed_at;          /* `last_snapshot` when a value has last changed in place */
    bool has_misfits;             /* any document has ever had a value here that does not fit */
    struct pair_tree numbers;     /* of index_number_pair */
    struct vector_store *vectors; /* owned; NULL for another type */
};

/* A sweep removes the records of freed documents: those of each field, and then the words'. */
struct index_sweep {
    bool is_running;
    size_t field; /* the count of fields stands for the words */
    struct search_term *term;
    struct posting from;
    struct tree_pair last_number;
};

struct search_index {
    const struct search_definition *definition; /* borrowed */
    const struct index_loops *loops;
    struct doc_table docs;

    struct search_dictionary words;
    /* Pairs of a stem's hash and a word with that stem. A stem has no postings of its own: a query
     * reads those of its words, in the fields that are stemmed. */
    struct pair_tree stems;
    struct counted_terms counted_terms; /* scans write its items */
    struct text_fields text_fields, stemmed_fields;
    uint32_t text_weights[SEARCH_TEXT_FIELDS_MAX];
    struct field_index *fields; /* owned */
    size_t field_count;
    bool has_vectors, has_missing_terms, has_misfits;
    size_t graph_field; /* whose graph has had the last turn */

    /* A record is an occurrence of a word, a tag or a number. */
    uint64_t record_count, term_count;
    size_t record_bytes;   /* of those, with their terms and trees */
    uint64_t version;      /* rises whenever postings may move */
    struct buffer scratch; /* for one word or tag */
    /* These three are of the document whose records are being written. */
    struct doc_size next_size;
    uint64_t next_record_count;
    struct buffer next_numbers;
    struct doc_writer *writer; /* owned; NULL unless that takes more than one step */

    struct index_sweep sweep;
    uint64_t next_dropped_id; /* of the walk that kills the documents of dropped slots, or 0 */
    /* Terms that have left their dictionary, by their deaths. Open scans may point at them. */
    struct pair_tree retired_terms;
};

static_assert(SEARCH_TEXT_FIELDS_MAX <= 1 << PLACE_FIELD_BITS, "a place has a text_index");

static inline bool text_fields_have(const struct text_fields *fields, unsigned field)
{
    return fields->bits[field / 64] >> field % 64 & 1;
}

#define INDEX_ID_MAX (((uint64_t)1 << DOC_ID_BITS) - 1)
static_assert(DOC_ID_BITS + NUMERIC_REMAINDER_BITS <= 64, "a remainder and an id share a word");

/* These pairs are in the order of the numbers, and then of the ids. */
static inline struct tree_pair index_number_pair(struct numeric number, uint64_t id)
{
    uint64_t remainder = numeric_key_of_remainder(number.remainder);
    return (struct tree_pair){ .key = numeric_key_of_real(number.real),
                               .number = remainder << DOC_ID_BITS | id };
}

static inline uint64_t index_id_of_pair(struct tree_pair pair)
{
    return pair.number & INDEX_ID_MAX;
}

/* The dictionary of words also has terms that are no words. Each begins with one of these control
 * characters, which no word has. */
enum term_mark {
    MARK_MISSING = 1, /* the number of a field follows, which its documents lack */
    MARK_STEM,        /* a stem follows */
    MARK_STOP,        /* nothing follows: it has the places of all stop words, for slops */
};

#define STOP_WORDS_TERM bytes_of((const char[]){ MARK_STOP }, 1)

static inline bool index_is_marked(struct bytes term)
{
    return term.size > 0 && term.data[0] >= MARK_MISSING && term.data[0] <= MARK_STOP;
}

#define MISSING_TERM_SIZE 3
static inline struct bytes index_missing_term(size_t field, char room[MISSING_TERM_SIZE])
{
    room[0] = MARK_MISSING;
    room[1] = (char)(field >> 8);
    room[2] = (char)field;
    return bytes_of(room, MISSING_TERM_SIZE);
}

/* The documents of this term lack the field too, but because its value does not fit. */
static inline struct bytes index_misfit_term(size_t field, char room[MISSING_TERM_SIZE])
{
    return index_missing_term(SEARCH_FIELDS_MAX + field, room);
}

/* With LANGUAGE_FIELD, a word's stem depends on its document. So `stems` stays empty, and each stem
 * is a marked term with postings of its own. */
static inline bool index_marks_stems(const struct search_index *index)
{
    return index->definition->language_field.size > 0;
}

static inline bool index_takes_tag(const struct search_field *field, struct bytes tag)
{
    return tag.size > 0 || (field->flags & FIELD_INDEXEMPTY);
}

/* Whether the field's postings or numbers may have ids for values that some snapshot must not see.
 * Those of all versions of a document are there. */
static inline bool index_has_versions(const struct search_index *index, uint32_t field)
{
    return index->fields[field].changed_at >= doc_table_first_version_death(&index->docs);
}

/* Gives up the document that is being written. Its records are dead. */
void index_cancel_writing(struct search_index *index);
uint32_t index_writing_slot(const struct search_index *index);
/* Kills a document that is no tombstone, with its vectors. `hash` is that of its key. */
void index_kill(struct search_index *index, uint64_t hash, struct search_doc *doc);

#endif
