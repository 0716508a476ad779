/* Scans against a naive model. Several run side by side in tiny slices, and between those, keys are
 * written, deleted and expire, and the index is tidied. Each must give exactly the result of the
 * moment at which it began. */
#include "base/digest.h"
#include "base/memory.h"
#include "search/index/scan.h"
#include "search/moment.h"
#include "types/hash.h"
#include <fnmatch.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define KEYS_MAX   700
#define WORDS_MAX  200
#define SLOTS      4
#define TEXT_COUNT 3
#define SCHEMA                                                                                     \
    "SCHEMA t TEXT u TEXT NOSTEM w TEXT g TAG INDEXMISSING n NUMERIC INDEXMISSING m NUMERIC "      \
    "v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 p GEO"
enum { TAG_FIELD = TEXT_COUNT, N_FIELD, M_FIELD, VECTOR_FIELD, POINT_FIELD };

/* These are followed by numbered ones, which are rare, so that terms come and go. */
static const char *const common_words[] = { "run",    "runs", "running", "runner", "fly",  "flies",
                                            "flying", "red",  "bored",   "the",    "there" };
#define THE        9
#define VOCABULARY 60
/* A word has an English and a German stem. */
static char words[VOCABULARY][24], stems[2][VOCABULARY][24];

struct model_doc {
    bool exists, has_vector, has_point, is_german;
    uint64_t written; /* the count of writes at its last one */
    time_ms expiry_ms;
    uint8_t words[WORDS_MAX], fields[WORDS_MAX], tags[2];
    size_t word_count, tag_count;
    double numbers[2]; /* NaN: none */
    float vector[2];
    struct geo_point point;
};

struct model_row {
    int key;
    double value; /* NaN: none */
    char text[64];
    double distance;
};

struct model_scan {
    struct search_scan *scan;
    struct moment moment;
    struct search_request request;
    struct query_node nodes[400];
    size_t node_count;
    struct search_circle circle;
    struct bytes keys[40];
    const struct query_vector *distances[1];
    float vector[2];
    uint8_t slots[SLOT_COUNT / 8];
    bool has_slots, favors_words;
    uint64_t written;
    struct model_row rows[KEYS_MAX];
    size_t row_count;
};

static struct prng prng;
static struct keyspace *keyspace;
static struct search_definition *definition;
static struct search_index *the_index;
static struct memory_quota quota = { .bytes_max = SIZE_MAX };
static struct old_values old_values;
static struct model_scan scans[3];
static struct search_document document;
static struct model_doc docs[KEYS_MAX];
static char names[KEYS_MAX][16];
static int key_count;
static uint64_t write_count, row_count, rewritten_count;
static time_ms wall_ms;

static int below(int limit)
{
    return (int)prng_below(&prng, (uint64_t)limit);
}

static bool is_stop_word(int word)
{
    return strncmp(words[word], "the", 3) == 0;
}

static int random_word(void)
{
    return below(below(4) == 0 ? VOCABULARY : (int)COUNT_OF(common_words));
}

static void set_up(bool has_language_field)
{
    struct bytes argv[40];
    struct bytes rest =
        bytes_text(has_language_field ? "i LANGUAGE_FIELD other " SCHEMA : "i " SCHEMA);
    size_t argc = 0;
    while (bytes_next_part(&rest, ' ', &argv[argc])) argc++;
    definition = search_definition_create(argv, argc, &(struct search_error){ 0 });
    keyspace = keyspace_create(
        &(struct keyspace_options){ .database_count = 1, .values = value_rules_preset });
    the_index = search_index_create(definition, &(struct hash_key){ { 1, 2 } });
    for (size_t i = 0; i < VOCABULARY; i++) {
        if (i < COUNT_OF(common_words))
            snprintf(words[i], sizeof(words[i]), "%s", common_words[i]);
        else
            snprintf(words[i], sizeof(words[i]), "%s%zu", i % 2 ? "ru" : "longerthan8", i);
        for (size_t is_german = 0; is_german < 2; is_german++) {
            struct search_language *language =
                words_language_for_stems(definition->language, is_german ? "german" : NULL);
            bytes_to_text(words_stem(language, bytes_text(words[i])), stems[is_german][i], 24);
        }
    }
    for (int i = 0; i < KEYS_MAX; i++) snprintf(names[i], sizeof(names[i]), "k%d", i);
    memset(docs, 0, sizeof(docs));
    wall_ms = 1000;
    row_count = rewritten_count = 0;
    old_values_init(&old_values, keyspace, &quota);
}

static void tear_down(void)
{
    old_values_detach(&old_values);
    old_values_fini(&old_values);
    search_index_destroy(the_index);
    search_definition_destroy(definition);
    keyspace_destroy(keyspace);
    search_document_fini(&document);
}

TEST_FIXTURE(NULL, tear_down);

/* ---- Writes ---- */

static void put_field(struct hash **hash, size_t field, struct bytes value)
{
    hash_put(hash, &value_rules_preset, definition->fields[field].name, value, 0, HASH_EXPIRY_NONE);
}

static void print_tags(const struct model_doc *doc, char text[64])
{
    snprintf(text, 64, "%s%s%s", words[doc->tags[0]], doc->tag_count > 1 ? "," : "",
             doc->tag_count > 1 ? words[doc->tags[1]] : "");
}

static void keep_old_value(int key)
{
    struct key name = keyspace_key(keyspace, 0, bytes_text(names[key]));
    const struct entry *entry =
        keyspace_peek(keyspace, &(struct access){ .ignores_expiry = true }, &name);
    if (entry != NULL && !list_is_empty(&old_values.moments))
        old_values_keep(&old_values, &name, entry);
}

static void end_scan(struct model_scan *scan)
{
    search_scan_destroy(scan->scan);
    scan->scan = NULL;
    if (moment_is_open(&scan->moment)) moment_close(&scan->moment);
}

static void store(int key)
{
    keep_old_value(key);
    struct model_doc *doc = &docs[key];
    struct hash *hash = hash_create();
    hash_put(&hash, &value_rules_preset, BYTES("other"),
             bytes_text(doc->is_german ? "German" : "x"), 0, HASH_EXPIRY_NONE);
    for (size_t field = 0; field < TEXT_COUNT; field++) {
        struct buffer text = { 0 };
        for (size_t i = 0; i < doc->word_count; i++)
            if (doc->fields[i] == field) buffer_printf(&text, "%s ", words[doc->words[i]]);
        if (text.size > 0) put_field(&hash, field, buffer_bytes(&text));
        buffer_fini(&text);
    }
    char text[64];
    print_tags(doc, text);
    if (doc->tag_count > 0) put_field(&hash, TAG_FIELD, bytes_text(text));
    for (size_t i = 0; i < 2; i++) {
        snprintf(text, sizeof(text), "%g", doc->numbers[i]);
        if (!isnan(doc->numbers[i])) put_field(&hash, N_FIELD + i, bytes_text(text));
    }
    snprintf(text, sizeof(text), "%g,%g", doc->point.longitude, doc->point.latitude);
    if (doc->has_point) put_field(&hash, POINT_FIELD, bytes_text(text));
    if (doc->has_vector) put_field(&hash, VECTOR_FIELD, bytes_of(doc->vector, sizeof(doc->vector)));

    struct key name = keyspace_key(keyspace, 0, bytes_text(names[key]));
    const struct entry *entry =
        keyspace_put_value(keyspace, &(struct access){ 0 }, &name, VALUE_HASH, hash,
                           &(struct put){ .expiry_ms = doc->expiry_ms });
    ck_assert(search_document_read(&document, definition, entry, wall_ms,
                                   &(struct search_error){ 0 }) == DOCUMENT_READ);
    search_index_put(the_index, name.bytes, (uint32_t)(key % SLOTS), &document, &(int64_t){ 0 });
    ck_assert(!search_index_is_writing(the_index));
    doc->exists = true;
    doc->written = ++write_count;
}

static double random_number(void)
{
    return below(30) == 0 ? (below(2) ? INFINITY : -INFINITY) : (below(200) - 100) / 4.0;
}

/* Half of the points crowd on both sides of the date line. */
static struct geo_point random_point(void)
{
    if (below(2)) return (struct geo_point){ below(361) - 180, below(171) - 85 };
    return (struct geo_point){ (below(2) ? 1 : -1) * (180 - below(16) / 4.0),
                               70 + below(16) / 4.0 };
}

static void write_doc(int key)
{
    struct model_doc *doc = &docs[key];
    int change = doc->exists ? below(5) : 0;
    doc->expiry_ms = below(8) == 0 ? wall_ms - 2 + below(12) : EXPIRY_NONE;
    for (size_t i = 0; change <= 1 && i < 2; i++)
        doc->numbers[i] = below(8) == 0 ? NAN : random_number();
    if (change == 0 || change == 2) {
        /* The occurrences of a long text's one word fill more than a block. */
        bool is_long = below(100) == 0;
        doc->word_count = is_long ? WORDS_MAX : (size_t)below(9);
        for (size_t i = 0, field = 0; i < doc->word_count; i++) {
            if (field + 1 < TEXT_COUNT && below(is_long ? 100 : 4) == 0) field++;
            doc->fields[i] = (uint8_t)field;
            doc->words[i] = (uint8_t)(is_long && below(30) > 0 ? 0 : random_word());
        }
    }
    if (change % 2 == 0) {
        doc->tag_count = (size_t)below(3);
        for (size_t i = 0; i < 2; i++) doc->tags[i] = (uint8_t)random_word();
    }
    if (change <= 1) {
        doc->has_point = below(6) > 0;
        doc->point = random_point();
    }
    if (change == 0) {
        doc->has_vector = below(6) > 0;
        for (size_t i = 0; i < 2; i++) doc->vector[i] = (float)below(8);
    }
    if (below(4) == 0) doc->is_german = below(2);
    store(key);
}

static void forget(int key)
{
    keep_old_value(key);
    struct key name = keyspace_key(keyspace, 0, bytes_text(names[key]));
    keyspace_delete(keyspace, &(struct access){ 0 }, &name);
    docs[key].exists = false;
    docs[key].written = ++write_count;
}

static void delete_doc(int key)
{
    ck_assert(search_index_has(the_index, bytes_text(names[key])) == docs[key].exists);
    ck_assert(search_index_remove(the_index, bytes_text(names[key])) == docs[key].exists);
    forget(key);
}

static void disturb(void)
{
    int choice = below(1000);
    if (choice < 550) {
        write_doc(below(key_count));
    } else if (choice < 650) {
        delete_doc(below(key_count));
    } else if (choice < 652) {
        int slot = below(SLOTS);
        /* As in run.c, the scans begin anew. */
        for (size_t i = 0; i < COUNT_OF(scans); i++) end_scan(&scans[i]);
        search_index_drop_slot(the_index, (uint32_t)slot);
        for (int key = slot; key < key_count; key += SLOTS) forget(key);
    } else if (choice < 670) {
        wall_ms++;
    } else {
        search_index_tidy(the_index, &(int64_t){ 1 + below(below(2) ? 50 : 3000) });
    }
}

/* ---- Random requests ---- */

static struct query_node *random_node(struct model_scan *scan, int depth);

static void add_children(struct model_scan *scan, struct query_node *node, int count, int depth)
{
    for (struct query_node **link = &node->first_child; count-- > 0; link = &(*link)->next) {
        if (node->kind != QUERY_PHRASE) {
            *link = random_node(scan, depth - 1);
            continue;
        }
        *link = &scan->nodes[scan->node_count++];
        **link = (struct query_node){ .kind = QUERY_WORD,
                                      .weight = 1,
                                      .text = bytes_text(words[below(5) == 0 ? THE : below(4)]),
                                      .text_fields = node->text_fields };
    }
}

static void choose_pattern(struct query_node *node)
{
    static const char *const patterns[] = { "r*",   "?u*s",  "*n?n*", "fl??",
                                            "*8*2", "r\\u?", "*",     "???" };
    node->text = bytes_text(patterns[below(COUNT_OF(patterns))]);
}

static void choose_term(struct query_node *node)
{
    int word = random_word();
    node->field = TAG_FIELD;
    node->text = bytes_text(words[word]);
    node->match = below(3) == 0 ? (enum term_match)(1 + below(5)) : MATCH_EXACT;
    node->skips_stop_words = node->kind == QUERY_WORD && node->match != MATCH_EXACT && below(2);
    if (node->match == MATCH_PATTERN) choose_pattern(node);
    if (node->match == MATCH_FUZZY) node->edit_count = (uint8_t)(1 + below(SEARCH_EDITS_MAX));
    if (node->match == MATCH_SUFFIX || node->match == MATCH_INFIX)
        node->text = bytes_from(node->text, (size_t)below((int)node->text.size));
    if (node->match == MATCH_PREFIX || node->match == MATCH_INFIX)
        node->text.size -= (size_t)below((int)node->text.size);
    if (node->kind == QUERY_WORD && below(4) > (node->match == MATCH_EXACT ? 0 : 2))
        node->stem = bytes_text(stems[below(4) == 0][word]);
}

static struct query_node *random_node(struct model_scan *scan, int depth)
{
    static const enum query_kind kinds[] = {
        QUERY_ALL,     QUERY_NONE,   QUERY_PHRASE, QUERY_WORD,         QUERY_WORD,     QUERY_TAG,
        QUERY_RANGE,   QUERY_RANGE,  QUERY_RANGE,  QUERY_VECTOR_RANGE, QUERY_WORD,     QUERY_WORD,
        QUERY_MISSING, QUERY_RADIUS, QUERY_AND,    QUERY_AND,          QUERY_AND,      QUERY_AND,
        QUERY_OR,      QUERY_OR,     QUERY_NOT,    QUERY_NOT,          QUERY_OPTIONAL,
    };
    struct query_node *node = &scan->nodes[scan->node_count++];
    bool is_leaf = depth == 0 || scan->node_count > 200 || below(3) == 0;
    *node = (struct query_node){ .kind = kinds[is_leaf ? below(14) : 14 + below(9)], .weight = 1 };
    /* A slop seldom decides unless most operands are words. */
    if (is_leaf && scan->favors_words && below(5) > 0) node->kind = QUERY_WORD;
    node->text_fields.bits[0] = below(2) ? 7 : 1 + (uint64_t)below(7);
    node->proximity.slop = below(2) ? QUERY_ANY_SLOP : (uint32_t)below(3);
    node->proximity.is_in_order = below(3) == 0;
    if (node->kind == QUERY_WORD || node->kind == QUERY_TAG) {
        choose_term(node);
    } else if (node->kind == QUERY_RANGE) {
        node->field = N_FIELD + (uint32_t)below(2);
        node->min.real = below(3) == 0 ? -INFINITY : random_number();
        node->max.real = below(3) == 0 ? node->min.real + below(3)
                         : below(2)    ? INFINITY
                                       : random_number();
    } else if (node->kind == QUERY_VECTOR_RANGE) {
        node->vector = scan->request.knn;
        node->radius = below(40);
    } else if (node->kind == QUERY_MISSING) {
        node->field = TAG_FIELD + (uint32_t)below(2);
    } else if (node->kind == QUERY_RADIUS) {
        node->field = POINT_FIELD;
        node->circle = &scan->circle;
    } else if (node->kind == QUERY_NOT || node->kind == QUERY_OPTIONAL) {
        add_children(scan, node, 1, depth);
    } else if (node->kind != QUERY_ALL && node->kind != QUERY_NONE) {
        add_children(scan, node, 2 + below(below(10) == 0 ? 10 : 2), depth);
    }
    return node;
}

static void choose_request(struct model_scan *scan)
{
    struct search_request *request = &scan->request;
    for (size_t i = 0; i < 2; i++) scan->vector[i] = (float)below(8);
    *request = (struct search_request){
        .has_knn = below(4) == 0,
        .k = (uint64_t)below(30),
        .knn = { VECTOR_FIELD, bytes_of(scan->vector, sizeof(scan->vector)) },
        .offset = below(3) == 0 ? (uint64_t)below(20) : 0,
        .limit = below(5) == 0 ? KEYS_MAX : (uint64_t)below(12),
        .has_keys = below(8) == 0,
        .keys = scan->keys,
        .key_count = (size_t)below(COUNT_OF(scan->keys)),
        .distances = scan->distances,
    };
    scan->node_count = 0;
    scan->favors_words = below(3) == 0;
    search_circle_init(&scan->circle, random_point(), 30 << below(10), BYTES("km"));
    request->query = random_node(scan, below(4));
    for (size_t i = 0; i < request->key_count; i++)
        scan->keys[i] = bytes_text(names[below(key_count)]);
    scan->distances[0] = request->has_knn ? &request->knn : &request->query->vector;
    request->distance_count = request->has_knn || request->query->kind == QUERY_VECTOR_RANGE;
    request->order = (enum search_order)below(2 + (int)request->distance_count);
    if (request->order == ORDER_BY_FIELD) request->order_index = TAG_FIELD + (uint32_t)below(3);
    request->is_descending = request->order != ORDER_BY_KEY && below(2);
    /* Scores assert that their own tree finds each match. With a weight of 0, all of them tie. */
    request->has_scores = below(3) == 0;
    if (request->has_scores && request->order == ORDER_BY_KEY && !request->has_knn &&
        request->query->kind != QUERY_WORD) {
        request->query->weight = 0;
        request->order = ORDER_BY_SCORE;
        request->is_descending = true;
    }
    scan->has_slots = below(6) == 0;
    scan->slots[0] = (uint8_t)below(1 << SLOTS);
}

/* ---- The model's answers ---- */

static size_t edit_distance(const char *a, const char *b)
{
    size_t table[24][24], a_size = strlen(a), b_size = strlen(b);
    for (size_t i = 0; i <= a_size; i++) {
        for (size_t j = 0; j <= b_size; j++) {
            size_t best = i + j;
            if (i > 0 && j > 0)
                best = MIN(table[i - 1][j - 1] + (a[i - 1] != b[j - 1]),
                           MIN(table[i - 1][j], table[i][j - 1]) + 1);
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                best = MIN(best, table[i - 2][j - 2] + 1);
            table[i][j] = best;
        }
    }
    return table[a_size][b_size];
}

static bool text_matches(const struct query_node *node, const char *word)
{
    if (node->match == MATCH_PATTERN) return fnmatch(node->text.data, word, 0) == 0;
    if (node->match == MATCH_FUZZY) return edit_distance(node->text.data, word) <= node->edit_count;
    size_t size = strlen(word), sought = node->text.size;
    for (size_t at = 0; at + sought <= size; at++) {
        bool may_begin = at == 0 || node->match == MATCH_SUFFIX || node->match == MATCH_INFIX;
        bool may_end =
            at + sought == size || node->match == MATCH_PREFIX || node->match == MATCH_INFIX;
        if (may_begin && may_end && memcmp(word + at, node->text.data, sought) == 0) return true;
    }
    return false;
}

static bool matches_at(const struct query_node *node, const struct model_doc *doc, size_t at)
{
    if (node->kind == QUERY_PHRASE) {
        size_t first = at;
        for (const struct query_node *word = node->first_child; word; word = word->next, at++)
            if (at == doc->word_count || doc->fields[at] != doc->fields[first] ||
                !(node->text_fields.bits[0] >> doc->fields[at] & 1) ||
                !text_matches(word, words[doc->words[at]]))
                return false;
        return true;
    }
    const char *word = words[doc->words[at]];
    const char *stem = stems[doc->is_german && definition->language_field.size > 0][doc->words[at]];
    if (!(node->text_fields.bits[0] >> doc->fields[at] & 1)) return false;
    if (is_stop_word(doc->words[at]))
        return node->skips_stop_words ? bytes_equal(node->text, bytes_text(word))
                                      : text_matches(node, word);
    if (text_matches(node, word)) return true;
    return doc->fields[at] != 1 &&
           (bytes_equal(node->stem, bytes_text(word)) ||
            (strlen(word) >= WORDS_STEMMED_SIZE_MIN && bytes_equal(node->stem, bytes_text(stem))));
}

/* Whether a word that the clause seeks stands at this position. */
static bool has_word_at(const struct query_node *node, const struct model_doc *doc, size_t at)
{
    if (node->kind == QUERY_WORD) return matches_at(node, doc, at);
    if (node->kind == QUERY_NOT || node->kind == QUERY_OPTIONAL) return false;
    bool has_other_word = false;
    for (const struct query_node *child = node->first_child; child; child = child->next) {
        struct query_node word = *child;
        if (node->kind == QUERY_PHRASE) {
            word.text_fields = node->text_fields;
            bool is_stop = bytes_equal(word.text, BYTES("the"));
            has_other_word |= !is_stop;
            if (is_stop && (has_other_word || child->next != NULL)) continue;
        }
        if (has_word_at(&word, doc, at)) return true;
    }
    return false;
}

/* Returns the first position from `at` on that has a word of the clause, or the count of words. */
static size_t find_word(const struct query_node *node, const struct model_doc *doc, size_t at)
{
    while (at < doc->word_count && !has_word_at(node, doc, at)) at++;
    return at;
}

/* Tries each position as the first, and takes the earliest word of each operand after it. */
static bool is_near(const struct query_node *node, const struct model_doc *doc)
{
    if (!query_has_proximity(node) || doc->word_count == 0) return true;
    for (size_t start = 0; start < doc->word_count; start++) {
        size_t count = 0, word_count = 0, end = start;
        for (const struct query_node *child = node->first_child; child; child = child->next) {
            if (find_word(child, doc, 0) == doc->word_count) continue;
            size_t at = find_word(child, doc, node->proximity.is_in_order ? end : start);
            if (at == doc->word_count) return false;
            end = MAX(end, at + 1);
            count += !is_stop_word(doc->words[at]);
        }
        for (size_t at = start; at < end; at++) word_count += !is_stop_word(doc->words[at]);
        if (word_count <= count + node->proximity.slop) return true;
    }
    return false;
}

static bool is_within(const struct search_circle *circle, struct geo_point point)
{
    point = geo_point_of(search_point_number(point));
    return geo_distance(circle->shape.center, point) <= circle->shape.radius_m;
}

static double distance_of(const struct model_scan *scan, const struct model_doc *doc)
{
    double x = doc->vector[0] - scan->vector[0], y = doc->vector[1] - scan->vector[1];
    return doc->has_vector ? x * x + y * y : NAN;
}

static bool node_matches(const struct model_scan *scan, const struct query_node *node,
                         const struct model_doc *doc)
{
    size_t count = 0, true_count = 0;
    switch (node->kind) {
    case QUERY_ALL:
    case QUERY_OPTIONAL: return true;
    case QUERY_MISSING:
        return node->field == TAG_FIELD ? doc->tag_count == 0 : isnan(doc->numbers[0]);
    case QUERY_RADIUS: return doc->has_point && is_within(node->circle, doc->point);
    case QUERY_NONE: return false;
    case QUERY_VECTOR_RANGE: return distance_of(scan, doc) <= node->radius;
    case QUERY_RANGE:
        return doc->numbers[node->field - N_FIELD] >= node->min.real &&
               doc->numbers[node->field - N_FIELD] <= node->max.real;
    case QUERY_TAG:
        for (size_t i = 0; i < doc->tag_count; i++)
            true_count += text_matches(node, words[doc->tags[i]]);
        return true_count > 0;
    case QUERY_WORD:
    case QUERY_PHRASE:
        for (size_t i = 0; i < doc->word_count; i++) true_count += matches_at(node, doc, i);
        return true_count > 0;
    default:
        for (const struct query_node *child = node->first_child; child; child = child->next) {
            count++;
            true_count += node_matches(scan, child, doc);
        }
        if (node->kind == QUERY_AND) return true_count == count && is_near(node, doc);
        return (true_count > 0) == (node->kind == QUERY_OR);
    }
}

static bool key_matches(const struct model_scan *scan, int key)
{
    const struct model_doc *doc = &docs[key];
    bool is_listed = !scan->request.has_keys;
    for (size_t i = 0; !is_listed && i < scan->request.key_count; i++)
        is_listed = scan->keys[i].data == names[key];
    return doc->exists && is_listed && (doc->expiry_ms < 0 || doc->expiry_ms >= wall_ms) &&
           (!scan->has_slots || scan->slots[0] >> key % SLOTS & 1) &&
           (doc->has_vector || !scan->request.has_knn) &&
           node_matches(scan, scan->request.query, doc);
}

static bool sorts_by_text(const struct search_request *request)
{
    return request->order == ORDER_BY_FIELD && request->order_index == TAG_FIELD;
}

static struct model_row row_of(const struct model_scan *scan, int key)
{
    const struct search_request *request = &scan->request;
    struct model_row row = { .key = key, .distance = distance_of(scan, &docs[key]) };
    if (sorts_by_text(request) && docs[key].tag_count == 0)
        row.value = NAN;
    else if (sorts_by_text(request))
        print_tags(&docs[key], row.text);
    else if (request->order == ORDER_BY_FIELD)
        row.value = docs[key].numbers[request->order_index - N_FIELD];
    else if (request->order == ORDER_BY_DISTANCE || request->has_knn)
        row.value = distance_of(scan, &docs[key]);
    return row;
}

static bool is_descending;

static int compare_rows(const void *left, const void *right)
{
    const struct model_row *a = left, *b = right;
    if (!isnan(a->value) != !isnan(b->value)) return isnan(a->value) ? 1 : -1;
    int order = a->value < b->value ? -1 : a->value > b->value ? 1 : strcmp(a->text, b->text);
    if (order == 0) return strcmp(names[a->key], names[b->key]);
    return is_descending ? -order : order;
}

static void sort_rows(struct model_scan *scan, bool descends)
{
    is_descending = descends;
    qsort(scan->rows, scan->row_count, sizeof(*scan->rows), compare_rows);
}

static void begin(struct model_scan *scan)
{
    const struct search_request *request = &scan->request;
    choose_request(scan);
    scan->row_count = 0;
    for (int key = 0; key < key_count; key++)
        if (key_matches(scan, key))
            scan->rows[scan->row_count++] =
                (struct model_row){ key, distance_of(scan, &docs[key]) };
    bool is_nearest_first = request->order != ORDER_BY_FIELD && !request->is_descending;
    if (request->has_knn && !is_nearest_first) {
        sort_rows(scan, false);
        scan->row_count = MIN(scan->row_count, request->k);
    }
    for (size_t i = 0; i < scan->row_count; i++) scan->rows[i] = row_of(scan, scan->rows[i].key);
    sort_rows(scan, request->is_descending);
    scan->written = write_count;
    moment_open(&scan->moment, &old_values);
    struct search_scope scope = { keyspace, 0, wall_ms, scan->has_slots ? scan->slots : NULL,
                                  &scan->moment };
    scan->scan = search_scan_create(the_index, request, &scope);
}

static void check(const struct model_scan *scan)
{
    const struct search_request *request = &scan->request;
    uint64_t total = MIN(scan->row_count, request->has_knn ? request->k : UINT64_MAX);
    ck_assert_uint_eq(search_scan_total(scan->scan), total);
    size_t count = MIN(total - MIN(request->offset, total), request->limit);
    ck_assert_uint_eq(search_scan_row_count(scan->scan), count);
    for (size_t i = 0; i < count; i++) {
        struct search_row row = search_scan_row_at(scan->scan, i);
        const struct model_row *wanted = &scan->rows[request->offset + i];
        if (!bytes_equal(row.key, bytes_text(names[wanted->key])))
            ck_abort_msg("row %zu is not %s", i, names[wanted->key]);
        if (request->distance_count > 0 && row.distances[0] != wanted->distance)
            ck_abort_msg("%s has a wrong distance", names[wanted->key]);
        rewritten_count += docs[wanted->key].written > scan->written;
    }
    row_count += count;
}

static void step(struct model_scan *scan, int work_max)
{
    if (scan->scan == NULL) begin(scan);
    struct search_error error;
    enum scan_state state = search_scan_step(scan->scan, &(int64_t){ 1 + below(work_max) }, &error);
    if (state == SCAN_FAILED) ck_abort_msg("%s", error.text);
    if (state == SCAN_MORE && below(3000) > 0) return;
    if (state == SCAN_DONE) {
        for (int i = below(2) ? 0 : below(8); i > 0; i--) disturb();
        if (scan->scan != NULL) check(scan);
    }
    end_scan(scan);
}

/* The first argument multiplies the length of a run. */
TEST_LOOP(scans_agree_with_a_naive_model_whatever_happens_between_their_steps, 0, 12)
{
    set_up(_i % 3 == 0);
    prng_init(&prng, (uint64_t)_i);
    key_count = (int[]){ 12, 60, 200, KEYS_MAX }[_i % 4];
    int work_max = (int[]){ 3, 40, 1000 }[_i / 4] * (1 + key_count / 100);
    int step_count = (_i < 8 ? 60000 : 4000) * (unit_argument(0) ? atoi(unit_argument(0)) : 1);
    for (int key = 0; key < key_count; key++) write_doc(key);
    for (int i = 0; i < step_count; i++) {
        step(&scans[below(i / 1000 % 2 ? 3 : 1)], work_max);
        if (below(_i < 8 ? 10 : 1) == 0) disturb();
    }
    for (size_t i = 0; i < COUNT_OF(scans); i++) end_scan(&scans[i]);
    ck_assert(row_count > 100 && rewritten_count > 0);
    old_values_tidy(&old_values, &(int64_t){ SEARCH_ANY_WORK });
    ck_assert_uint_eq(old_values.bytes, 0);

    for (int key = 0; key < key_count; key++) delete_doc(key);
    search_index_tidy(the_index, &(int64_t){ SEARCH_ANY_WORK });
    struct search_index_stats stats;
    search_index_stats_read(the_index, &stats);
    ck_assert_uint_eq(stats.document_count + stats.term_count + stats.record_count, 0);
    ck_assert_uint_eq(stats.dead_bytes, 0);
}
