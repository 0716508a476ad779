/* Scores against a naive model, which computes each from the words of all documents. The scans run
 * in tiny slices, and between those, keys are written and deleted, and the index is tidied. */
#include "base/digest.h"
#include "base/memory.h"
#include "search/index/term_counts.h"
#include "spoken.h"
#include "types/hash.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define KEYS       40
#define WORDS_MAX  150
#define TEXT_COUNT 3
#define SCHEMA                                                                                     \
    "i SCORE 0.5 SCORE_FIELD rank SCHEMA t TEXT WEIGHT 3.5 u TEXT NOSTEM w TEXT WEIGHT 10 g TAG "  \
    "n NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2"

static const char *const field_names[] = { "t", "u", "w" };
static const int weights[] = { 3, 1, 10 }, stem_weights[] = { 1, 0, 2 };
/* The stem under which each word is also indexed, if it has one. */
static const struct {
    const char *text, *stem;
} words[] = { { "run", "" },  { "runs", "run" },  { "running", "run" }, { "runner", "" },
              { "fly", "" },  { "flies", "fli" }, { "flying", "fli" },  { "red", "" },
              { "rust", "" }, { "apple", "appl" } };
#define VOCABULARY ((int)COUNT_OF(words))

struct model_doc {
    bool exists;
    int words[WORDS_MAX], fields[WORDS_MAX], word_count;
    int tags; /* a bit for each word */
    int number;
    float vector, rank; /* a rank that is negative does not count */
};

static struct prng prng;
static struct keyspace *keyspace;
static struct search_definition *definition;
static struct search_index *the_index;
static struct search_request *request;
static struct search_scan *scan;
static struct search_error error;
static struct buffer text;
static struct model_doc docs[KEYS];
static const float query_vector = 0;

static int below(int limit)
{
    return (int)prng_below(&prng, (uint64_t)limit);
}

static void set_up(void)
{
    prng_init(&prng, 1);
    definition = spoken_define(BYTES(SCHEMA), &error);
    keyspace = keyspace_create(
        &(struct keyspace_options){ .database_count = 1, .values = value_rules_preset });
    the_index = search_index_create(definition, &(struct hash_key){ { 1, 2 } });
    memset(docs, 0, sizeof(docs));
}

static void end_scan(void)
{
    search_scan_destroy(scan);
    search_request_destroy(request);
    scan = NULL;
    request = NULL;
}

static void tear_down(void)
{
    end_scan();
    search_index_destroy(the_index);
    search_definition_destroy(definition);
    keyspace_destroy(keyspace);
    buffer_fini(&text);
}

TEST_FIXTURE(set_up, tear_down);

/* ---- Writes ---- */

static struct bytes key_of(int number)
{
    static char key[16];
    return bytes_of(key, (size_t)snprintf(key, sizeof(key), "k%05d", number));
}

static void put_field(struct hash **hash, const char *name, struct bytes value)
{
    hash_put(hash, &value_rules_preset, bytes_text(name), value, 0, HASH_EXPIRY_NONE);
}

static void put_hash(int key, struct hash *hash)
{
    struct key name = keyspace_key(keyspace, 0, key_of(key));
    const struct entry *entry =
        keyspace_put_value(keyspace, &(struct access){ 0 }, &name, VALUE_HASH, hash,
                           &(struct put){ .expiry_ms = EXPIRY_NONE });
    struct search_document document = { 0 };
    ck_assert(search_document_read(&document, definition, entry, 1000, &error) == DOCUMENT_READ);
    search_index_put(the_index, name.bytes, (uint32_t)key % 2, &document, &(int64_t){ 0 });
    if (search_index_is_writing(the_index))
        search_index_write_on(the_index, &(int64_t){ SEARCH_ANY_WORK });
    search_document_fini(&document);
}

static void put_text(int key, const char *value)
{
    struct hash *hash = hash_create();
    put_field(&hash, "u", bytes_text(value));
    put_hash(key, hash);
}

static bool is_followed_by_stop_word(int at)
{
    return at % 3 == 1;
}

static void store(int key)
{
    const struct model_doc *doc = &docs[key];
    struct hash *hash = hash_create();
    struct buffer value = { 0 };
    for (int field = 0; field < TEXT_COUNT; field++, buffer_clear(&value)) {
        for (int i = 0; i < doc->word_count; i++)
            if (doc->fields[i] == field)
                buffer_printf(&value, "%s %s", words[doc->words[i]].text,
                              is_followed_by_stop_word(i) ? "the " : "");
        if (value.size > 0) put_field(&hash, field_names[field], buffer_bytes(&value));
    }
    for (int i = 0; i < VOCABULARY; i++)
        if (doc->tags >> i & 1) buffer_printf(&value, "%s,", words[i].text);
    if (value.size > 0) put_field(&hash, "g", buffer_bytes(&value));
    buffer_fini(&value);
    char number[32];
    snprintf(number, sizeof(number), "%d", doc->number);
    put_field(&hash, "n", bytes_text(number));
    snprintf(number, sizeof(number), "%g", (double)doc->rank);
    put_field(&hash, "rank", bytes_text(number));
    put_field(&hash, "v", bytes_of(&doc->vector, sizeof(doc->vector)));
    put_hash(key, hash);
}

/* Some writes change only the rank, and some copy a document, so that scores tie. */
static void write_doc(int key)
{
    struct model_doc *doc = &docs[key];
    int other = below(KEYS), choice = below(6);
    if (choice == 0 && docs[other].exists && docs[other].word_count < WORDS_MAX) {
        *doc = docs[other];
    } else if (choice == 1 && doc->exists) {
        doc->rank = (float)(below(8) - 2) / 4;
    } else {
        /* The occurrences of a long text's one word fill more than a block. */
        bool is_long = key == 0 && below(2);
        *doc = (struct model_doc){ .exists = true,
                                   .word_count = is_long ? WORDS_MAX : below(9),
                                   .tags = below(1 << VOCABULARY) & below(1 << 30),
                                   .number = below(10),
                                   .vector = (float)below(20),
                                   .rank = (float)(below(8) - 2) / 4 };
        for (int i = 0, field = 0; i < doc->word_count; i++) {
            if (field + 1 < TEXT_COUNT && below(is_long ? 100 : 4) == 0) field++;
            doc->fields[i] = field;
            doc->words[i] = is_long && below(30) > 0 ? 1 : below(VOCABULARY);
        }
    }
    store(key);
}

/* ---- The model ---- */

struct model_share {
    bool matches;
    double value;
    int operand_count;
    bool positions[WORDS_MAX];
};

static struct {
    double doc_count, mean_length;
} statistics;

static bool is_text(struct bytes a, const char *b)
{
    return bytes_equal(a, bytes_text(b));
}

/* The frequency of a word, or with -1 of the stem, in these fields. */
static int frequency_of(const struct model_doc *doc, int word, struct bytes stem, uint64_t fields)
{
    int sum = 0;
    for (int i = 0; doc->exists && i < doc->word_count; i++) {
        if (!(fields >> doc->fields[i] & 1)) continue;
        if (doc->words[i] == word) sum += weights[doc->fields[i]];
        if (word < 0 && is_text(stem, words[doc->words[i]].stem))
            sum += stem_weights[doc->fields[i]];
    }
    return sum;
}

static double length_of(const struct model_doc *doc)
{
    double sum = 0;
    for (int word = 0; word < VOCABULARY; word++) sum += frequency_of(doc, word, BYTES_EMPTY, 7);
    return sum;
}

/* Without documents that have it, the term is the star. */
static double term_share(const struct model_doc *doc, double f, double n)
{
    double all = statistics.doc_count, mean = statistics.mean_length;
    double idf = n == 0 ? 1 : floor(log2(1 + (all + 1) / n));
    if (request->scorer == SCORER_DISMAX) return f;
    if (request->scorer == SCORER_BM25) return idf * f / (f + 0.6 + 0.6 * mean);
    if (request->scorer != SCORER_BM25STD) return idf * f;
    idf = n == 0 ? 1 : log((all + 1) / (n + 0.5));
    return idf * 2.2 * f / (f + 0.3 + 0.9 * length_of(doc) / mean);
}

static void add_value(struct model_share *share, double value, bool takes_best)
{
    share->value = takes_best ? fmax(share->value, value) : share->value + value;
    share->matches = true;
}

static int count_docs(int word, struct bytes stem)
{
    int n = 0;
    for (int key = 0; key < KEYS; key++) n += frequency_of(&docs[key], word, stem, 7) > 0;
    return n;
}

static int find_whole_word(const struct query_node *node)
{
    int whole = 0;
    while (whole < VOCABULARY && !is_text(node->text, words[whole].text)) whole++;
    return whole;
}

/* Another form never counts as rarer than the word that is sought. */
static double word_share(const struct query_node *node, const struct model_doc *doc, int word,
                         struct bytes stem)
{
    int n = count_docs(word, stem), whole = find_whole_word(node);
    if (request->scorer == SCORER_BM25STD && node->match == MATCH_EXACT && word != whole)
        n = MIN(MAX(n, count_docs(whole, BYTES_EMPTY) + 1), (int)statistics.doc_count);
    return term_share(doc, frequency_of(doc, word, stem, 7), n);
}

/* A prefix that is a word itself gives its idf to all its words, and ranks that one first. */
static double own_share(const struct query_node *node, const struct model_doc *doc, int word)
{
    int whole = find_whole_word(node), n = count_docs(whole, BYTES_EMPTY);
    if (node->match == MATCH_EXACT || request->scorer != SCORER_BM25STD || n == 0)
        return word_share(node, doc, word, BYTES_EMPTY);
    double share = term_share(doc, frequency_of(doc, word, BYTES_EMPTY, 7), n);
    return word == whole ? share + log((statistics.doc_count + 1) / (n + 0.5)) / 2 : share / 4.4;
}

static bool is_sought(const struct query_node *node, int word)
{
    return node->match == MATCH_PREFIX ? bytes_starts_with(bytes_text(words[word].text), node->text)
                                       : is_text(node->text, words[word].text);
}

static struct model_share share_of_word(const struct query_node *node, const struct model_doc *doc)
{
    struct model_share share = { 0 };
    uint64_t fields = node->text_fields.bits[0];
    bool takes_best = node->match != MATCH_EXACT || request->scorer == SCORER_DISMAX;
    for (int word = 0; word < VOCABULARY; word++) {
        bool is_own = is_sought(node, word) || is_text(node->stem, words[word].text);
        bool is_in_stem = node->stem.size > 0 && is_text(node->stem, words[word].stem);
        if (!is_own && !is_in_stem) continue;
        if (frequency_of(doc, word, BYTES_EMPTY, is_sought(node, word) ? fields : fields & 5) == 0)
            continue;
        double weight = is_sought(node, word) ? node->weight : 1;
        if (is_own) add_value(&share, weight * own_share(node, doc, word), takes_best);
        for (int i = 0; i < doc->word_count; i++) share.positions[i] |= doc->words[i] == word;
    }
    if (node->stem.size > 0 && frequency_of(doc, -1, node->stem, fields) > 0)
        add_value(&share, word_share(node, doc, -1, node->stem), takes_best);
    return share;
}

static struct model_share share_of_tag(const struct query_node *node, const struct model_doc *doc)
{
    struct model_share share = { 0 };
    for (int word = 0; word < VOCABULARY; word++) {
        if (!(doc->tags >> word & 1) || !is_sought(node, word)) continue;
        int n = 0;
        for (int key = 0; key < KEYS; key++) n += docs[key].exists && docs[key].tags >> word & 1;
        add_value(&share, node->weight * term_share(doc, 1, n), true);
    }
    return share;
}

static bool has_phrase(const struct query_node *node, const struct model_doc *doc)
{
    for (int start = 0; start < doc->word_count; start++) {
        const struct query_node *word = node->first_child;
        for (int at = start; word != NULL && at < doc->word_count; at++, word = word->next)
            if (!is_sought(word, doc->words[at]) || doc->fields[at] != doc->fields[start] ||
                (word->next != NULL && is_followed_by_stop_word(at)) ||
                !(node->text_fields.bits[0] >> doc->fields[at] & 1))
                break;
        if (word == NULL) return true;
    }
    return false;
}

static struct model_share share_of(const struct query_node *node, const struct model_doc *doc)
{
    if (node->kind == QUERY_WORD) return share_of_word(node, doc);
    if (node->kind == QUERY_TAG) return share_of_tag(node, doc);
    struct model_share share = { 0 };
    int count = 0;
    for (const struct query_node *child = node->first_child; child; child = child->next, count++) {
        struct model_share its = share_of(child, doc);
        if (!its.matches) continue;
        share.operand_count++;
        add_value(&share, its.value, node->kind == QUERY_OR && request->scorer == SCORER_DISMAX);
        for (int i = 0; i < doc->word_count; i++) share.positions[i] |= its.positions[i];
    }
    switch (node->kind) {
    case QUERY_AND: share.matches = share.operand_count == count; break;
    case QUERY_PHRASE: share.matches = has_phrase(node, doc); break;
    case QUERY_OPTIONAL: share.matches = true; break;
    case QUERY_NOT: return (struct model_share){ .matches = !share.matches };
    case QUERY_VECTOR_RANGE: share.matches = doc->vector * doc->vector <= node->radius; break;
    case QUERY_ALL: add_value(&share, request->has_knn ? 0 : term_share(doc, 1, 0), false); break;
    case QUERY_RANGE:
        share.matches = doc->number >= node->min.real && doc->number <= node->max.real;
        share.value = request->scorer != SCORER_BM25STD;
        break;
    default: break;
    }
    share.value *= node->weight;
    return share;
}

/* Returns -1 if either has no positions. */
static int least_distance(const struct model_share *a, const struct model_share *b, int size)
{
    int least = -1;
    for (int i = 0; i < size; i++)
        for (int j = 0; a->positions[i] && j < size; j++)
            if (b->positions[j] && (least < 0 || abs(i - j) < least)) least = abs(i - j);
    return least;
}

static double distance_of(const struct model_doc *doc, int operand_count)
{
    if (operand_count < 2) return 1;
    struct model_share before = { 0 };
    double sum = 0;
    for (const struct query_node *node = request->query->first_child; node; node = node->next) {
        struct model_share share = share_of(node, doc);
        if (!share.matches || least_distance(&share, &share, doc->word_count) < 0) continue;
        sum += pow(fmax(least_distance(&before, &share, doc->word_count), 0), 2);
        before = share;
    }
    return sum > 0 ? floor(sqrt(sum)) : operand_count - 1;
}

/* NaN: the document does not match. */
static double score_of(const struct model_doc *doc)
{
    struct model_share share = share_of(request->query, doc);
    if (!doc->exists || !share.matches) return NAN;
    double own = doc->rank < 0 ? 0.5 : doc->rank, divisor = 1;
    if (request->scorer == SCORER_DOCSCORE) return own;
    if (request->scorer == SCORER_DISMAX) return share.value;
    if (request->scorer == SCORER_BM25STD) return share.value * own;
    for (int word = 0; request->scorer == SCORER_TFIDF && word < VOCABULARY; word++)
        divisor = fmax(divisor, frequency_of(doc, word, BYTES_EMPTY, 7));
    if (request->scorer == SCORER_TFIDF_DOCNORM) divisor = fmax(1, length_of(doc));
    return share.value * own / divisor / distance_of(doc, share.operand_count);
}

static void gather_statistics(void)
{
    double count = 0, length = 0;
    for (int key = 0; key < KEYS; key++) {
        count += docs[key].exists;
        length += length_of(&docs[key]);
    }
    statistics.doc_count = count;
    statistics.mean_length = length / count;
}

/* ---- Queries ---- */

static void print_clause(int depth)
{
    static const char *const scopes[] = { "", "", "", "@t:", "@u:", "@u|w:" };
    const char *scope = scopes[below(COUNT_OF(scopes))];
    const char *word = words[below(VOCABULARY)].text, *other = words[below(VOCABULARY)].text;
    int choice = depth == 0 ? below(9) : 6 + below(11);
    buffer_append_text(&text, "(");
    if (choice == 0) buffer_printf(&text, "@n:[%d 9]", below(10));
    if (choice == 1) buffer_printf(&text, "@v:[VECTOR_RANGE %d $v]", below(300));
    if (choice == 2) buffer_printf(&text, "@g:{%s | %.2s*}", word, other);
    if (choice == 3) buffer_printf(&text, "%s\"%s %s\"", scope, word, other);
    if (choice == 4) buffer_printf(&text, "%s%.*s*", scope, 2 + below(2), word);
    if (choice >= 5 && choice <= 8) buffer_printf(&text, "%s%s", scope, word);
    if (choice == 9 || choice == 10) {
        buffer_append_text(&text, choice == 9 ? "-" : "~");
        print_clause(depth - 1);
    }
    for (int i = choice > 10 ? 2 + below(3) : 0; i > 0; i--) {
        print_clause(below(depth));
        if (i > 1) buffer_append_text(&text, choice > 12 ? "|" : below(2) ? " " : " ~");
    }
    buffer_append_text(&text, ")");
    if (below(5) == 0) buffer_printf(&text, "=>{$weight:%g}", below(7) / 2.0);
}

/* As the only shard of a cluster would. */
static void count_terms(void)
{
    struct term_counts *counts = term_counts_create(the_index, request);
    while (!term_counts_step(counts, &(int64_t){ 1 + below(20) })) {}
    search_request_set_statistics(request, term_counts_result(counts));
    ck_assert(request->statistics != NULL);
    term_counts_destroy(counts);
}

static void begin_scan(struct bytes query, const char *options)
{
    end_scan();
    struct spoken spoken = { .argv[0] = query, .argc = 1 };
    spoken_add(&spoken, BYTES("DIALECT 2 PARAMS 2 v"));
    spoken.argv[spoken.argc++] = bytes_of(&query_vector, sizeof(query_vector));
    spoken_add(&spoken, bytes_text(options));
    request = search_request_create(definition, spoken.argv, spoken.argc, false, &error);
    ck_assert_msg(request != NULL, "%s", error.text);
    if (below(2) == 0) count_terms();
    scan = search_scan_create(the_index, request, &(struct search_scope){ keyspace, 0, 1000 });
}

static void begin_random_scan(void)
{
    static const char *const scorers[] = { "TFIDF", "TFIDF",         "BM25STD", "BM25STD",
                                           "BM25",  "TFIDF.DOCNORM", "DISMAX",  "DOCSCORE" };
    buffer_clear(&text);
    if (below(20) == 0)
        buffer_append_text(&text, "*");
    else
        print_clause(below(4));
    if (below(6) == 0) buffer_append_text(&text, "=>[KNN 7 @v $v]");
    char options[100];
    snprintf(options, sizeof(options), "WITHSCORES SCORER %s LIMIT 0 %d%s%s",
             scorers[below(COUNT_OF(scorers))], 1 + below(below(2) ? 5 : KEYS),
             below(6) == 0 ? " SORTBY n" : "", below(4) == 0 ? " VERBATIM" : "");
    begin_scan(buffer_bytes(&text), options);
}

static bool is_close(double a, double b)
{
    return fabs(a - b) <= 1e-6 * fabs(b);
}

/* Returns how many rows tie with the one before them. */
static unsigned check_page(const double scores[KEYS])
{
    size_t count = search_scan_row_count(scan);
    bool goes_by_score = request->order == ORDER_BY_SCORE;
    struct search_row before = { .score = INFINITY };
    unsigned tie_count = 0;
    uint64_t on_page = 0;
    for (size_t i = 0; i < count; i++) {
        struct search_row row = search_scan_row_at(scan, i);
        int key = 10 * (row.key.data[4] - '0') + row.key.data[5] - '0';
        if (!is_close(row.score, scores[key]))
            ck_abort_msg("%.*s: %d has %g, not %g", (int)text.size, text.data, key, row.score,
                         scores[key]);
        bool ties = row.score == before.score && bytes_compare(before.key, row.key) < 0;
        if (goes_by_score && row.score >= before.score && !ties) ck_abort_msg("out of order");
        tie_count += ties;
        on_page |= (uint64_t)1 << key;
        before = row;
    }
    for (int key = 0; goes_by_score && key < KEYS; key++) {
        if (isnan(scores[key]) || on_page >> key & 1) continue;
        if (count < request->limit || scores[key] > before.score * (1 + 1e-6))
            ck_abort_msg("%.*s: %d is missing", (int)text.size, text.data, key);
    }
    return tie_count;
}

static void disturb(void)
{
    int key = below(KEYS), choice = below(10);
    if (choice < 4) {
        search_index_tidy(the_index, &(int64_t){ 1 + below(1000) });
    } else if (choice == 4) {
        search_index_remove(the_index, key_of(key));
        docs[key].exists = false;
    } else {
        write_doc(key);
    }
}

/* The first argument multiplies the length of a run. */
TEST_LOOP(scores_are_those_of_a_naive_model_when_the_scan_began, 0, 3)
{
    prng_init(&prng, (uint64_t)_i);
    int work_max = (int[]){ 2, 40, 1000 }[_i];
    unsigned row_count = 0, tie_count = 0;
    for (int key = 0; key < KEYS; key++) write_doc(key);
    for (int i = 400 * (unit_argument(0) ? atoi(unit_argument(0)) : 1); i > 0; i--) {
        begin_random_scan();
        gather_statistics();
        double scores[KEYS];
        for (int key = 0; key < KEYS; key++) scores[key] = score_of(&docs[key]);
        for (int left = below(10);;) {
            enum scan_state state =
                search_scan_step(scan, &(int64_t){ 1 + below(work_max) }, &error);
            if (state == SCAN_FAILED) ck_abort_msg("%s", error.text);
            if (below(1 + 200 / work_max) == 0 && left-- > 0) disturb();
            if (state == SCAN_DONE) break;
        }
        tie_count += check_page(scores);
        row_count += (unsigned)search_scan_row_count(scan);
    }
    ck_assert_uint_gt(row_count, 1000);
    ck_assert_uint_gt(tie_count, 100);
}

/* ---- What the model does not reach ---- */

/* Returns the score of the first row. No step may take much more than it is given. */
static double best_score(const char *query, const char *options)
{
    begin_scan(bytes_text(query), options);
    for (enum scan_state state = SCAN_MORE; state != SCAN_DONE;) {
        int64_t work = 100;
        state = search_scan_step(scan, &work, &error);
        if (state == SCAN_FAILED) return NAN;
        if (work < -2000) ck_abort_msg("a step took %d", (int)(100 - work));
    }
    ck_assert_uint_gt(search_scan_row_count(scan), 0);
    double score = search_scan_row_at(scan, 0).score;
    end_scan();
    return score;
}

/* The best document is the one word alone, so that the rest of BM25STD is known. */
static void check_common_word(double all, double some, double mean_length, double tolerance)
{
    double wanted = 0.5 * log((all + 1) / (some + 0.5)) * 2.2 / (1.3 + 0.9 / mean_length);
    double found = best_score("common", "WITHSCORES SCORER BM25STD INKEYS 1 k00001");
    ck_assert_double_eq_tol(found / wanted, 1, tolerance);
}

TEST(a_common_word_counts_only_its_live_documents)
{
    spoken_repeat(&text, "common ", 500);
    buffer_append_byte(&text, '\0');
    for (int key = 0; key < 6000; key++) put_text(key, key % 3 == 1 ? "common" : "other");
    check_common_word(6000, 2000, 1, 1e-6);
    for (int key = 5400; key < 6000; key++) search_index_remove(the_index, key_of(key));
    check_common_word(5400, 1800, 1, 1e-6);
    /* The dead need not be spread evenly. */
    for (int key = 4; key < 900; key += 3) search_index_remove(the_index, key_of(key));
    check_common_word(5101, 1501, 1, 1e-6);
    for (int key = 4; key < 900; key += 3) put_text(key, "common");

    /* Each of these has its occurrences in several blocks, and must leave the count once. */
    for (int key = 6000; key < 6010; key++) put_text(key, text.data);
    for (int key = 6001; key < 6010; key++) search_index_remove(the_index, key_of(key));
    search_index_tidy(the_index, &(int64_t){ SEARCH_ANY_WORK });
    check_common_word(5401, 1801, 5900.0 / 5401, 1e-6);
}

TEST(the_best_ten_of_many_matches_take_little_memory)
{
    for (int key = 0; key < 20000; key++)
        put_text(key, key == 12345 ? "red apple" : "red big apple");
    int64_t before = memory_used_by_thread(), most = 0;
    begin_scan(BYTES("red apple"), "WITHSCORES");
    while (search_scan_step(scan, &(int64_t){ 1000 }, &error) == SCAN_MORE)
        most = MAX(most, memory_used_by_thread() - before);
    ck_assert_uint_eq(search_scan_total(scan), 20000);
    ck_assert(bytes_equal(search_scan_row_at(scan, 0).key, key_of(12345)));
    ck_assert_int_lt(most, 20000);
}

TEST(the_documents_of_a_dropped_slot_do_not_count)
{
    for (int key = 0; key < 12; key++) put_text(key, key < 4 ? "common" : "other");
    search_index_drop_slot(the_index, 0);
    check_common_word(6, 2, 1, 1e-6);
}

TEST(a_clause_counts_only_where_its_slop_holds)
{
    put_text(0, "red one two apple pie");
    const char *options = "WITHSCORES SCORER DISMAX";
    ck_assert_double_eq(best_score("pie | (red apple)=>{$slop:2}", options), 2);
    ck_assert_double_eq(best_score("pie | (red apple)=>{$slop:1}", options), 1);
    ck_assert_double_eq(best_score("pie ~(apple red)=>{$inorder:true}", options), 1);
    ck_assert_double_eq(best_score("%rod% w'a*e' *ie", options), 3);
}

TEST(huge_weights_give_a_finite_score)
{
    put_text(0, "red apple");
    const char *query = "((red=>{$weight:1e308} apple)=>{$weight:1e308} | pie)=>{$weight:1e308}";
    ck_assert(isfinite(best_score(query, "WITHSCORES")));
    ck_assert_double_eq(best_score("(red=>{$weight:1e308} apple)=>{$weight:0}", "WITHSCORES"), 0);
}

TEST(long_texts_and_wide_clauses_are_scored_in_short_steps)
{
    for (int i = 0; i < SEARCH_EXPANSIONS_MAX / 2 + 1; i++) buffer_printf(&text, "la xy%d ", i);
    buffer_append_byte(&text, '\0');
    put_text(0, text.data);
    ck_assert_double_eq(best_score("la ~xy*", "WITHSCORES SCORER DISMAX"), 50002);
    ck_assert_double_eq(best_score("la xy7", "WITHSCORES SCORER TFIDF"), 0.5 * 50002 / 50001);

    ck_assert(isnan(best_score("la ~xy* ~*xy*", "WITHSCORES")));
    ck_assert_ptr_nonnull(strstr(error.text, "more than 100000"));
}

TEST(only_a_query_that_says_what_is_better_goes_by_score)
{
    static const struct {
        const char *query, *options;
        enum search_order order;
    } rows[] = {
        { "red", "", ORDER_BY_SCORE },
        { "@n:[1 2] | \"red apple\"", "", ORDER_BY_SCORE },
        { "~@g:{x}", "", ORDER_BY_SCORE },
        { "@g:{x}=>{$weight:2} | @g:{y}", "", ORDER_BY_SCORE },
        { "*", "WITHSCORES", ORDER_BY_SCORE },
        { "*", "SCORER TFIDF", ORDER_BY_SCORE },
        { "*", "", ORDER_BY_KEY },
        { "@g:{x | y} -red @n:[1 2]", "", ORDER_BY_KEY },
        { "red", "SORTBY n WITHSCORES", ORDER_BY_FIELD },
        { "red=>[KNN 1 @v $v]", "WITHSCORES", ORDER_BY_KEY },
    };
    begin_scan(BYTES("*"), "");
    ck_assert_int_eq(request->order, ORDER_BY_SCORE); /* by its SCORE_FIELD */
    definition->score_field = BYTES_EMPTY;
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        begin_scan(bytes_text(rows[i].query), rows[i].options);
        ck_assert_msg(request->order == rows[i].order, "%s", rows[i].query);
    }
}
