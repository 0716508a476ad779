/* A naive model of search: it reads every key at the moment of asking, and tests a query on each.
 * It shares no code with search/, and remembers nothing. */
#ifndef EIR_TESTS_UNIT_NODE_SEARCH_MODEL_H
#define EIR_TESTS_UNIT_NODE_SEARCH_MODEL_H

#include "node/core/state.h"
#include "types/hash.h"
#include "types/json/document.h"
#include <float.h>
#include <stdio.h>
#include <stdlib.h>

/* The keys are a0 to d9, and their numbers are in the order of their names. */
#define KEY_COUNT 40

struct name {
    char text[4];
};

static inline struct name key_name(int key)
{
    return (struct name){ { (char)('a' + key / 10), (char)('0' + key % 10) } };
}

/* Each index has the TAG t and the NUMERIC n. A wide one also has the TEXT w and the VECTOR v, of
 * one element. */
struct model_index {
    const char *name;
    bool is_json;
    const char *prefixes; /* as FT.CREATE takes them, with any FILTER */
    int first_key, end_key;
    const char *filtered_tag; /* FILTER keeps the keys with this one out; NULL: there is none */
};

static const struct model_index model_indexes[] = {
    { "all", false, "", 0, KEY_COUNT },
    { "some", false, "PREFIX 3 a a1 b FILTER \"@t!='xx'\"", 0, 20, "xx" },
    { "json", true, "PREFIX 3 d b c", 10, KEY_COUNT },
};
#define INDEX_COUNT ((int)COUNT_OF(model_indexes))

static const char *const model_tags[] = { "x", "y", "xx" };
static const char *const model_words[] = { "red", "blu", "blk", "grn" };

/* In rising order. Most of them have the same double as a neighbour. */
static const char *const model_integers[] = {
    "-9223372036854775807", "-9223372036854775806", "9007199254740992",     "9007199254740993",
    "1234567890123456781",  "1234567890123456782",  "18446744073709551614", "18446744073709551615",
};
/* In JSON, this is no text. It is no vector in a hash. */
#define MODEL_MISFIT "7"

static_assert(LDBL_MANT_DIG >= 64, "the model keeps integers as long doubles");

/* A field that the key lacks, or whose value does not fit, is empty or NaN. */
struct model_document {
    bool is_indexed;
    char t[32], w[32];
    long double n;
    double v;
    bool t_misfits, n_misfits, w_misfits, v_misfits;
};

/* Copies a field's text, without the quotes or brackets of JSON. Returns its size, or -1. */
static inline int model_field(const struct entry *entry, const char *name, time_ms wall_ms,
                              char text[32])
{
    struct hash_item item;
    struct bytes value;
    struct buffer printed = { 0 };
    if (entry_type(entry) == VALUE_HASH) {
        if (!hash_find(entry_value(entry), bytes_text(name), wall_ms, &item)) return -1;
        value = item.value;
    } else {
        struct json_value root = json_root(entry_value(entry)), member;
        const char quoted[] = { '"', name[0], '"', '\0' };
        if (!json_member(&root, bytes_text(quoted), &member)) return -1;
        json_value_print(&member, &printed);
        value = buffer_bytes(&printed);
        if (value.data[0] == '"' || value.data[0] == '[')
            value = bytes_of(value.data + 1, value.size - 2);
    }
    int size = (int)MIN(value.size, (size_t)31);
    memcpy(text, value.data, (size_t)size);
    text[size] = '\0';
    buffer_fini(&printed);
    return size;
}

static inline struct model_document model_read_entry(const struct model_index *index,
                                                     const struct entry *entry, time_ms wall_ms)
{
    struct model_document document = { .n = __builtin_nan(""), .v = __builtin_nan("") };
    if (entry == NULL || entry_type(entry) != (index->is_json ? VALUE_JSON : VALUE_HASH))
        return document;

    char text[32], *end;
    model_field(entry, "t", wall_ms, document.t);
    if (index->filtered_tag != NULL && strcmp(document.t, index->filtered_tag) == 0)
        return document;
    model_field(entry, "w", wall_ms, document.w);
    document.t_misfits = strcmp(document.t, MODEL_MISFIT) == 0;
    document.w_misfits = strcmp(document.w, MODEL_MISFIT) == 0;
    int size = model_field(entry, "v", wall_ms, text);
    document.v_misfits = size >= 0 && (index->is_json ? strchr(text, ',') != NULL : size != 4);
    if (size >= 0 && !document.v_misfits) {
        float element;
        memcpy(&element, text, sizeof(element));
        document.v = index->is_json ? strtod(text, NULL) : element;
    }
    document.is_indexed = true;
    if (model_field(entry, "n", wall_ms, text) >= 0) {
        long double n = strpbrk(text, ".e") != NULL ? strtod(text, &end) : strtold(text, &end);
        document.n_misfits = end == text || *end != '\0';
        if (!document.n_misfits) document.n = n;
    }
    return document;
}

static inline struct model_document model_read(const struct node *node, uint32_t db,
                                               const struct model_index *index, int number)
{
    struct name name = key_name(number);
    struct key key = keyspace_key(node->keyspace, db, bytes_text(name.text));
    time_ms wall_ms = node->clock.wall_ms;
    /* This access deletes nothing, so the model does not do the index's work for it. */
    const struct entry *entry =
        keyspace_peek(node->keyspace, &(struct access){ .wall_ms = wall_ms }, &key);
    bool is_covered = number >= index->first_key && number < index->end_key;
    return model_read_entry(index, is_covered ? entry : NULL, wall_ms);
}

/* ---- Queries ---- */

enum clause_kind {
    CLAUSE_AND,
    CLAUSE_OR,
    CLAUSE_NOT,
    CLAUSE_TAG,
    CLAUSE_LARGE_RANGE,
    CLAUSE_UNEQUAL,
    CLAUSE_RANGE,
    CLAUSE_WORD, /* this and the following need a wide index */
    CLAUSE_PREFIX,
    CLAUSE_PHRASE,
    CLAUSE_NEAR,
    CLAUSE_ALL,
};

/* A tree in an array: the operands of clause i are 2i + 1 and 2i + 2. */
#define CLAUSES_MAX 15
struct model_query {
    struct {
        enum clause_kind kind;
        int a, b;
    } clauses[CLAUSES_MAX];
};

static inline void model_query_draw(struct model_query *query, struct prng *prng, bool is_wide)
{
    for (int i = 0; i < CLAUSES_MAX; i++) {
        bool is_leaf = 2 * i + 2 >= CLAUSES_MAX || prng_chance(prng, 1, 2);
        query->clauses[i].kind = (enum clause_kind)(
            is_leaf ? prng_between(prng, CLAUSE_TAG, is_wide ? CLAUSE_NEAR : CLAUSE_RANGE)
                    : prng_between(prng, CLAUSE_AND, CLAUSE_NOT));
        query->clauses[i].a = (int)prng_below(prng, 4);
        query->clauses[i].b = (int)prng_below(prng, 4);
    }
    if (prng_chance(prng, 1, 6)) query->clauses[0].kind = CLAUSE_ALL;
}

/* The parameter p is the vector (1). */
static inline void model_query_print(const struct model_query *query, int i, struct buffer *into)
{
    int a = query->clauses[i].a, b = query->clauses[i].b;
    enum clause_kind kind = query->clauses[i].kind;
    if (kind <= CLAUSE_NOT) {
        buffer_append_text(into, kind == CLAUSE_NOT ? "(-(" : "((");
        model_query_print(query, 2 * i + 1, into);
        if (kind != CLAUSE_NOT) {
            buffer_append_text(into, kind == CLAUSE_AND ? ") (" : ") | (");
            model_query_print(query, 2 * i + 2, into);
        }
        buffer_append_text(into, "))");
    }
    if (kind == CLAUSE_TAG) buffer_printf(into, "@t:{%s}", model_tags[a % 3]);
    if (kind == CLAUSE_RANGE) buffer_printf(into, "@n:[%d %d]", a, a + 2 * b);
    if (kind == CLAUSE_LARGE_RANGE)
        buffer_printf(into, "@n:[(%s %s]", model_integers[2 * a], model_integers[2 * b + a % 2]);
    if (kind == CLAUSE_UNEQUAL) buffer_printf(into, "@n!=%s", model_integers[2 * a + b % 2]);
    if (kind == CLAUSE_WORD) buffer_printf(into, "@w:%s", model_words[a]);
    if (kind == CLAUSE_PREFIX) buffer_append_text(into, "bl*");
    if (kind == CLAUSE_PHRASE) buffer_printf(into, "\"%s %s\"", model_words[a], model_words[b]);
    if (kind == CLAUSE_NEAR) buffer_printf(into, "@v:[VECTOR_RANGE %d $p]", a);
    if (kind == CLAUSE_ALL) buffer_append_text(into, "*");
}

static inline double model_distance(const struct model_document *document)
{
    return (document->v - 1) * (document->v - 1);
}

/* In this order AND is the minimum, and OR the maximum. */
enum truth { TRUTH_FALSE = -1, TRUTH_UNKNOWN, TRUTH_TRUE };

static inline enum truth truth_of(bool misfits, bool holds)
{
    return misfits ? TRUTH_UNKNOWN : holds ? TRUTH_TRUE : TRUTH_FALSE;
}

static inline long double model_integer(int index)
{
    return strtold(model_integers[index], NULL);
}

static inline enum truth model_truth(const struct model_query *query, int i,
                                     const struct model_document *document)
{
    int a = query->clauses[i].a, b = query->clauses[i].b;
    enum clause_kind kind = query->clauses[i].kind;
    enum truth left = kind <= CLAUSE_NOT ? model_truth(query, 2 * i + 1, document) : TRUTH_UNKNOWN;
    enum truth right = kind < CLAUSE_NOT ? model_truth(query, 2 * i + 2, document) : TRUTH_UNKNOWN;
    long double n = document->n;
    char phrase[16];
    (void)snprintf(phrase, sizeof(phrase), "%s %s", model_words[a], model_words[b]);
    switch (kind) {
    case CLAUSE_AND: return MIN(left, right);
    case CLAUSE_OR: return MAX(left, right);
    case CLAUSE_NOT: return (enum truth)(-left);
    case CLAUSE_TAG:
        return truth_of(document->t_misfits, strcmp(document->t, model_tags[a % 3]) == 0);
    case CLAUSE_LARGE_RANGE:
        return truth_of(document->n_misfits,
                        n > model_integer(2 * a) && n <= model_integer(2 * b + a % 2));
    case CLAUSE_UNEQUAL: return truth_of(document->n_misfits, n != model_integer(2 * a + b % 2));
    case CLAUSE_RANGE: return truth_of(document->n_misfits, n >= a && n <= a + 2 * b);
    case CLAUSE_WORD:
        return truth_of(document->w_misfits, strstr(document->w, model_words[a]) != NULL);
    case CLAUSE_PREFIX: return truth_of(document->w_misfits, strstr(document->w, "bl") != NULL);
    case CLAUSE_PHRASE: return truth_of(document->w_misfits, strstr(document->w, phrase) != NULL);
    case CLAUSE_NEAR: return truth_of(document->v_misfits, model_distance(document) <= a);
    case CLAUSE_ALL: return TRUTH_TRUE;
    }
    ensure_unreachable();
}

static inline bool model_matches(const struct model_query *query, int i,
                                 const struct model_document *document)
{
    return document->is_indexed && model_truth(query, i, document) == TRUTH_TRUE;
}

/* Returns a bit for each key that matches now. */
static inline uint64_t model_filter(const struct node *node, uint32_t db,
                                    const struct model_index *index,
                                    const struct model_query *query)
{
    uint64_t keys = 0;
    for (int key = 0; key < KEY_COUNT; key++) {
        struct model_document document = model_read(node, db, index, key);
        keys |= (uint64_t)model_matches(query, 0, &document) << key;
    }
    return keys;
}

#endif
