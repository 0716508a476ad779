/* Random queries against a naive model, on a primary and its replica, after everything that can
 * change keys. The arguments are a number of seeds and the first one; EIR_TRACE shows the requests.
 *
 * Indexing gets so little work that stale keys and backfills outlast many writes. Besides the
 * queries of clients there is one on each node that advances by a few units between the writes. Its
 * total, its rows and their content must be exactly those of the moment at which it began. */
#include "fuzz/two_nodes.h"
#include "keyspace/defrag.h"
#include "model.h"
#include "node/search/search.h"
#include "repl/backlog.h"
#include "resp/read.h"
#include "search/catalog_internal.h"
#include "search/run.h"
#include <math.h>
#include <stdarg.h>

#define STEPS     1500
#define DATABASES 2
#define PRIMARY   0
#define REPLICA   1
#define VECTOR_1  "\x00\x00\x80\x3f"

enum index_state { INDEX_ABSENT, INDEX_NARROW, INDEX_WIDE };

/* A query that runs in tiny slices, and what the model has found at its moment. */
struct slow_query {
    struct search_run *run;
    struct model_query query;
    const struct model_index *index;
    uint32_t db;
    uint64_t attempt, matches;
    struct model_document documents[KEY_COUNT];
};

static struct trial {
    uint64_t seed;
    int step;
    struct prng prng;
    uint32_t db;                                     /* of the next write */
    enum index_state states[DATABASES][INDEX_COUNT]; /* on the primary */
    struct end hearers[2];                           /* the clients' ends of their connections */
    struct resp_value *reply;
    struct slow_query slow[2];
} trial;

/* How often the checks have had something to find, over all seeds. */
static struct {
    uint64_t rows[2], slow_rows, slow_changes, old_values, backfills, evicted, full_syncs;
} seen;

#define EXPECT(condition)                                                                          \
    do {                                                                                           \
        if (!(condition))                                                                          \
            ck_abort_msg("seed %llu, step %d: %s", (unsigned long long)trial.seed, trial.step,     \
                         #condition);                                                              \
    } while (0)

static int draw(int count)
{
    return (int)prng_below(&trial.prng, (uint64_t)count);
}

static struct node *node_at(int side)
{
    return world.shells[side].node;
}

static void check_node(const struct node *node)
{
    (void)node;
}

/* Called when any query of that node begins. */
static bool note_moment(void *context, time_ms wall_ms)
{
    struct slow_query *slow = context;
    if (slow->run == NULL || search_run_attempt(slow->run) == slow->attempt) return true;
    const struct node *node = node_at(slow == &trial.slow[REPLICA]);
    EXPECT(wall_ms == node->clock.wall_ms);
    slow->attempt = search_run_attempt(slow->run);
    slow->matches = model_filter(node, slow->db, slow->index, &slow->query);
    for (int key = 0; key < KEY_COUNT; key++)
        slow->documents[key] = model_read(node, slow->db, slow->index, key);
    return true;
}

/* ---- The nodes and their clients ---- */

static const struct resp_value *await_reply(int side)
{
    struct buffer *heard = &trial.hearers[side].inbox;
    size_t size;
    for (int i = 0; turn(side), resp_skip(buffer_bytes(heard), &size) != RESP_READY; i++) {
        EXPECT(i < 100000);
        /* A query must not see the time pass, but DEBUG RELOAD may have to. */
        if (i > 1000) pass(1, 1);
    }
    struct resp_reader *reader = resp_reader_create(&RESP_LIMITS_DEFAULT);
    resp_reader_feed(reader, buffer_bytes(heard));
    resp_value_destroy(trial.reply);
    EXPECT(resp_reader_next(reader, &trial.reply) == RESP_READY);
    resp_reader_destroy(reader);
    if (getenv("EIR_TRACE") != NULL) printf("    %.*s\n", (int)MIN(size, 400), heard->data);
    EXPECT(size == heard->size);
    buffer_clear(heard);
    return trial.reply;
}

static __attribute__((format(printf, 2, 3))) const struct resp_value *ask(int side,
                                                                          const char *format, ...)
{
    char line[2048];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    if (getenv("EIR_TRACE") != NULL)
        printf("%d at %lld on %d: %s\n", trial.step, (long long)world.shells[side].now_ms, side,
               line);
    buffer_printf(&world.clients[side]->inbox, "%s\r\n", line);
    return await_reply(side);
}

#define ORDER(side, ...) EXPECT(ask(side, __VA_ARGS__)->type != RESP_ERROR)

static void draw_work(int side)
{
    static const int64_t amounts[] = { 1, 1, 30, 300, 5000 };
    search_fix_work(node_at(side), amounts[draw(COUNT_OF(amounts))]);
}

static void boot(int side, struct memory_disk *disk)
{
    static const char *const storage[] = { "appendonly no", "appendonly yes",
                                           "appendonly yes\naof-use-rdb-preamble no" };
    char lines[512];
    (void)snprintf(lines, sizeof(lines),
                   "port %d\nsave \"\"\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n"
                   "maxmemory-policy allkeys-random\naof-inline-writes no\n%s\n"
                   "protected-mode no\nrepl-diskless-load %s\nhash-max-listpack-entries %d\n%s",
                   FIRST_PORT + side, storage[trial.seed % 3],
                   trial.seed & 1 ? "swapdb" : "disabled", trial.seed & 2 ? 2 : 128,
                   side == REPLICA ? "replicaof 127.0.0.1 7000" : "");
    struct node_options options = shell_options(lines);
    options.seed = prng_next(&trial.prng);
    struct shell *shell = &world.shells[side];
    time_ms now_ms = shell->now_ms;
    shell_init(shell, disk, options);
    shell->now_ms = MAX(now_ms, shell->now_ms);
    shell->intercept = intercept;
    draw_work(side);
    for (int i = 0; !shell->node->has_begun; i++) {
        EXPECT(i < 10000);
        turn(side);
    }
    open_client(side, side, CONNECTION_CLIENT);
    world.clients[side]->peer = &trial.hearers[side];
}

static void halt(int side)
{
    search_run_destroy(trial.slow[side].run);
    trial.slow[side].run = NULL;
    for (struct end *end = world.ends; end < world.ends + ENDS_MAX; end++)
        if (end->number != 0 && end->side == side) end_destroy(end);
    shell_kill(&world.shells[side]);
}

static enum index_state state_on(int side, uint32_t db, int index)
{
    const struct catalog_entry *entry =
        catalog_find(search_catalog_of(node_at(side)), db, bytes_text(model_indexes[index].name));
    if (entry == NULL) return INDEX_ABSENT;
    return catalog_definition(entry)->field_count == 2 ? INDEX_NARROW : INDEX_WIDE;
}

static void check_definitions(int side)
{
    for (uint32_t db = 0; db < DATABASES; db++)
        for (int index = 0; index < INDEX_COUNT; index++)
            EXPECT(state_on(side, db, index) == trial.states[db][index]);
}

static bool is_replica_in_step(void)
{
    return strstr(ask(REPLICA, "INFO replication")->text.data, "link_status:up") != NULL &&
           backlog_lineage(node_at(REPLICA)->backlog)->offset ==
               backlog_lineage(node_at(PRIMARY)->backlog)->offset;
}

static void await_replica(void)
{
    pass(2, 0);
    for (int i = 0; !is_replica_in_step(); i++) {
        EXPECT(i < 2000);
        pass(3, 10);
    }
    check_definitions(REPLICA);
}

/* ---- Writes ---- */

static void append_value(char field, bool is_json, struct buffer *into)
{
    if (field != 'n' && (is_json || field == 'v') && draw(10) == 0) {
        buffer_append_text(into, is_json && field == 'v' ? "[1,2]" : MODEL_MISFIT);
        return;
    }
    const char *quote = is_json ? "\"" : "'";
    if (field == 't') buffer_printf(into, "%s%s%s", quote, model_tags[draw(3)], quote);
    if (field == 'w')
        buffer_printf(into, "%s%s %s %s%s", quote, model_words[draw(4)], model_words[draw(4)],
                      model_words[draw(4)], quote);
    if (field == 'n' && draw(8) == 0)
        buffer_append_text(into, draw(2) == 0 ? "\"bad\"" : "\"\"");
    else if (field == 'n' && draw(3) == 0)
        buffer_append_text(into, model_integers[draw(COUNT_OF(model_integers))]);
    else if (field == 'n')
        buffer_printf(into, "%d", draw(8));
    static const char *const elements[] = { "\\x00\\x00", "\\x80\\x3f", "\\x00\\x40",
                                            "\\x40\\x40" };
    if (field == 'v' && is_json) buffer_printf(into, "[%d]", draw(4));
    if (field == 'v' && !is_json) buffer_printf(into, "\"\\x00\\x00%s\"", elements[draw(4)]);
}

/* In a template, K and L are keys, F is a field, N a digit, T a time to live, and O the other
 * database. Before a field, = stands for a value of it in a hash, and ~ for one in JSON. */
static void expand(const char *template, struct buffer *into)
{
    /* Odd keys are mostly JSON and even ones hashes, or else most edits would fail. */
    int key = draw(KEY_COUNT);
    bool is_typed = strstr(template, "json") != NULL || template[0] == 'h';
    if (is_typed && draw(8) != 0) key = key / 2 * 2 + (template[0] != 'h');
    char field = "tnwv"[draw(4)];
    for (const char *at = template; *at != '\0'; at++) {
        if (*at == 'K' || *at == 'L') {
            buffer_append_text(into, key_name(*at == 'K' ? key : draw(KEY_COUNT)).text);
        } else if (*at == '=' || *at == '~') {
            bool is_json = *at++ == '~';
            append_value(*at == 'F' ? field : *at, is_json, into);
        } else if (*at == 'N' || *at == 'T' || *at == 'O') {
            buffer_printf(into, "%d",
                          *at == 'N'   ? draw(4)
                          : *at == 'T' ? 1 + draw(300)
                                       : !trial.db);
        } else {
            buffer_append_byte(into, *at == 'F' ? field : *at);
        }
    }
    buffer_append_byte(into, '\0');
}

#define WHOLE_HASH "hset K t =t n =n w =w v =v"
#define WHOLE_JSON "json.set K $ '{\"t\":~t,\"n\":~n,\"w\":~w,\"v\":~v}'"

/* Several commands, separated by semicolons, are one transaction. */
static const char *const templates[] = {
    WHOLE_HASH,
    WHOLE_HASH,
    WHOLE_HASH,
    WHOLE_HASH,
    WHOLE_JSON,
    WHOLE_JSON,
    WHOLE_JSON,
    WHOLE_JSON,
    "del K;" WHOLE_HASH,
    "del K;" WHOLE_JSON,
    "hset K F =F",
    "hset K other N",
    "hsetnx K F =F",
    "hdel K F",
    "hdel K t n w v other",
    "hincrby K n N",
    "hincrbyfloat K n 0.5",
    "hgetdel K fields 1 F",
    "hpexpire K T fields 1 F",
    "hpexpire K T fields 2 n t",
    "hpexpire K T fields 5 t n w v other",
    "hpexpire K 0 fields 1 F",
    "hpersist K fields 2 F n",
    "hsetex K px T fields 1 F =F",
    "hsetex K px T fields 1 n bad",
    "hgetex K px T fields 1 F",
    "hgetex K persist fields 2 F t",
    "hgetall K",
    "json.set K $.F '~F'",
    "json.del K $.F",
    "json.del K",
    "json.numincrby K $.n N",
    "json.nummultby K $.n 2",
    "json.clear K $.n",
    "json.clear K",
    "json.strappend K $.t '\"x\"'",
    "json.merge K $ '{\"F\":~F}'",
    "json.mset K $.t '~t' L $.n '~n'",
    "json.arrpop K $.v;json.arrappend K $.v N",
    "del K",
    "unlink K L",
    "set K text",
    "sadd K member",
    "sunionstore K L",
    "sort L store K",
    "pexpire K T",
    "pexpire K T",
    "pexpire K T",
    "pexpire K -1",
    "persist K",
    "persist K",
    "rename K L",
    "renamenx K L",
    "copy K L",
    "copy K L replace",
    "copy K L db O replace",
    "move K O",
    "rename K spare;rename spare K",
    "hincrby K n N;hincrby L n -N",
    "eval 'redis.call(\"restore\", \"L\", N * T, redis.call(\"dump\", \"K\"), \"replace\")' 0",
};

static void write_keys(void)
{
    struct buffer text = { 0 };
    expand(templates[draw(COUNT_OF(templates))], &text);
    char *second = strchr(text.data, ';');
    if (second == NULL) {
        ask(PRIMARY, "%s", text.data);
    } else {
        ORDER(PRIMARY, "MULTI");
        ORDER(PRIMARY, "%.*s", (int)(second - text.data), text.data);
        ORDER(PRIMARY, "%s", second + 1);
        ORDER(PRIMARY, "EXEC");
    }
    const struct resp_value *reply = trial.reply;
    EXPECT(reply->type != RESP_ERROR || (strstr(reply->text.data, "unknown command") == NULL &&
                                         strstr(reply->text.data, "ERR syntax") == NULL &&
                                         strstr(reply->text.data, "wrong number") == NULL));
    buffer_fini(&text);
}

static void pass_time(void)
{
    pass(1, 1 + draw(60));
}

static void switch_database(void)
{
    trial.db = (uint32_t)(draw(4) == 0);
    ORDER(PRIMARY, "SELECT %u", trial.db);
}

static void change_habits(void)
{
    draw_work(draw(2));
    ORDER(PRIMARY, "DEBUG SET-ACTIVE-EXPIRE %d", draw(2));
}

/* More keys than the catalog would make stale at once, so that backfills take many turns. */
static void add_filler(void)
{
    ORDER(PRIMARY, "EVAL 'for i = 1, 300 do redis.call(\"set\", \"z\" .. i, i) end' 0");
}

static void evict(void)
{
    struct keyspace_stats before, after;
    keyspace_stats_read(node_at(PRIMARY)->keyspace, &before);
    ORDER(PRIMARY, "CONFIG SET maxmemory %zu", memory_lasting() - (size_t)draw(3000));
    ask(PRIMARY, "SET z0 0");
    ORDER(PRIMARY, "CONFIG SET maxmemory 0");
    keyspace_stats_read(node_at(PRIMARY)->keyspace, &after);
    seen.evicted += after.evicted - before.evicted;
}

static void defragment(void)
{
    struct defrag_walk walk = { 0 };
    struct defrag_counts counts = { 0 };
    struct keyspace *keyspace = node_at(draw(2))->keyspace;
    while (keyspace_defrag_step(keyspace, &walk, 100, &counts)) {}
}

static void flush(void)
{
    bool is_all = draw(3) == 0;
    ORDER(PRIMARY, is_all ? "FLUSHALL" : "FLUSHDB");
    for (uint32_t db = 0; db < DATABASES; db++)
        if (is_all || db == trial.db) memset(trial.states[db], 0, sizeof(trial.states[db]));
}

static void swap(void)
{
    ORDER(PRIMARY, "SWAPDB 0 1");
    for (int index = 0; index < INDEX_COUNT; index++) {
        enum index_state state = trial.states[0][index];
        trial.states[0][index] = trial.states[1][index];
        trial.states[1][index] = state;
    }
}

static void reload(void)
{
    ask(PRIMARY, "DEBUG RELOAD");
}

static void rewrite_aof(void)
{
    ask(draw(2), "BGREWRITEAOF");
}

static void restart(void)
{
    int side = draw(2);
    while (!node_at(side)->config->appendonly && ask(side, "SAVE")->type == RESP_ERROR) pass(3, 10);
    pass(20, 1); /* the AOF is written meanwhile */
    halt(side);
    boot(side, world.shells[side].disk);
    ORDER(PRIMARY, "SELECT %u", trial.db);
}

static void force_full_sync(void)
{
    /* The primary remembers one former id. */
    for (int i = 0; i < 2; i++) ORDER(PRIMARY, "DEBUG CHANGE-REPL-ID");
    for (int i = draw(3); i > 0; i--) write_keys();
    if (draw(2) == 0) return;
    uint64_t generation = backlog_generation(node_at(REPLICA)->backlog);
    await_replica();
    seen.full_syncs += backlog_generation(node_at(REPLICA)->backlog) != generation;
}

/* ---- Definitions ---- */

static void define(void)
{
    int number = draw(INDEX_COUNT);
    const struct model_index *index = &model_indexes[number];
    enum index_state *state = &trial.states[trial.db][number];
    const char *path = index->is_json ? "$." : "";
    if (*state == INDEX_WIDE) return;
    if (*state == INDEX_ABSENT)
        ORDER(PRIMARY, "FT.CREATE %s ON %s %s SCHEMA %st AS t TAG %sn AS n NUMERIC", index->name,
              index->is_json ? "JSON" : "HASH", index->prefixes, path, path);
    else
        ORDER(PRIMARY,
              "FT.ALTER %s SCHEMA ADD %sw AS w TEXT %sv AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 "
              "DISTANCE_METRIC L2",
              index->name, path, path);
    (*state)++;
}

/* Returns a bit for each key that exists. */
static uint64_t existing_keys(void)
{
    const struct node *node = node_at(PRIMARY);
    uint64_t keys = 0;
    for (int i = 0; i < KEY_COUNT; i++) {
        struct name name = key_name(i);
        struct key key = keyspace_key(node->keyspace, trial.db, bytes_text(name.text));
        struct access access = { .wall_ms = node->clock.wall_ms };
        keys |= (uint64_t)(keyspace_peek(node->keyspace, &access, &key) != NULL) << i;
    }
    return keys;
}

static void drop(void)
{
    int number = draw(INDEX_COUNT);
    if (trial.states[trial.db][number] == INDEX_ABSENT) return;
    const struct model_index *index = &model_indexes[number];
    /* The cycle must not remove a hash meanwhile whose last field has expired. */
    ORDER(PRIMARY, "DEBUG SET-ACTIVE-EXPIRE 0");
    bool deletes = draw(2) == 0;
    struct model_query all = { .clauses[0].kind = CLAUSE_ALL };
    uint64_t left = existing_keys();
    if (deletes) left &= ~model_filter(node_at(PRIMARY), trial.db, index, &all);
    ORDER(PRIMARY, "FT.DROPINDEX %s %s", index->name, deletes ? "DD" : "");
    trial.states[trial.db][number] = INDEX_ABSENT;
    EXPECT(existing_keys() == left);
}

/* ---- Queries ---- */

enum row_order { BY_KEY, BY_NUMBER, BY_DISTANCE };

struct ranked {
    long double rank;
    int key;
};

static int compare_ranked(const void *first, const void *second)
{
    const struct ranked *a = first, *b = second;
    return a->rank != b->rank ? (a->rank > b->rank) - (a->rank < b->rank) : a->key - b->key;
}

static size_t rank_keys(int side, uint32_t db, const struct model_index *index,
                        const struct model_query *query, enum row_order order, struct ranked *rows)
{
    size_t count = 0;
    for (int key = 0; key < KEY_COUNT; key++) {
        struct model_document document = model_read(node_at(side), db, index, key);
        if (!model_matches(query, 0, &document)) continue;
        long double rank = order == BY_KEY      ? 0
                           : order == BY_NUMBER ? document.n
                                                : model_distance(&document);
        if (order == BY_DISTANCE && rank != rank) continue;
        rows[count++] = (struct ranked){ rank != rank ? 1e300 : rank, key };
    }
    qsort(rows, count, sizeof(*rows), compare_ranked);
    return count;
}

/* Chooses an index that this node has; false if it has found none. */
static bool draw_index(int side, uint32_t *db, int *number)
{
    *db = draw(4) == 0 ? !trial.db : trial.db;
    *number = draw(INDEX_COUNT);
    return state_on(side, *db, *number) != INDEX_ABSENT && !node_is_loading(node_at(side));
}

/* A client's query would wait for a backfill, and time would pass. Slow queries cover that. */
static bool is_backfilling(int side, uint32_t db, int number)
{
    struct bytes name = bytes_text(model_indexes[number].name);
    struct catalog_stats stats;
    catalog_stats_read(catalog_find(search_catalog_of(node_at(side)), db, name), &stats);
    return stats.is_backfilling;
}

/* Neither a write nor time passes during this query, so its reply must be exactly the model's. */
static void ask_query(void)
{
    int side = draw(2), number;
    uint32_t db;
    for (int i = 0; i < 3; i++) turn(side); /* takes in what has arrived, and runs the cycle */
    if (!draw_index(side, &db, &number) || is_backfilling(side, db, number)) return;
    const struct model_index *index = &model_indexes[number];
    bool is_wide = state_on(side, db, number) == INDEX_WIDE;
    struct model_query query;
    model_query_draw(&query, &trial.prng, is_wide);
    enum row_order order = (enum row_order)draw(is_wide ? 3 : 2);
    size_t k = 1 + (size_t)draw(8), offset = (size_t)draw(2), limit = draw(2) ? 3 : KEY_COUNT;
    struct buffer text = { 0 };
    model_query_print(&query, 0, &text);
    if (order == BY_DISTANCE) buffer_printf(&text, "=>[KNN %zu @v $p]", k);

    /* Words would go by score. This scorer gives all documents the same, and ties go by key. */
    const char *sort = order == BY_NUMBER ? "SORTBY n" : is_wide ? "SCORER DOCSCORE" : "";
    ORDER(side, "SELECT %u", db);
    const struct resp_value *reply =
        ask(side,
            "FT.SEARCH %s '%.*s' NOCONTENT %s LIMIT %zu %zu PARAMS 2 p \"\\x00\\x00\\x80\\x3f\" "
            "DIALECT 2",
            index->name, (int)text.size, text.data, sort, offset, limit);
    buffer_fini(&text);
    if (reply->type == RESP_ERROR) {
        EXPECT(side == REPLICA && !is_replica_in_step()); /* a full sync has come in between */
        return;
    }
    struct ranked rows[KEY_COUNT];
    size_t total = rank_keys(side, db, index, &query, order, rows);
    if (order == BY_DISTANCE) total = MIN(total, k);
    EXPECT(reply->items[0].integer == (int64_t)total);
    EXPECT(reply->count - 1 == MIN(total - MIN(offset, total), limit));
    for (size_t i = 1; i < reply->count; i++)
        EXPECT(strcmp(reply->items[i].text.data, key_name(rows[offset + i - 1].key).text) == 0);
    seen.rows[side] += reply->count - 1;
    ORDER(side, "SELECT %u", trial.db);
}

static void begin_slow_query(int side)
{
    struct slow_query *slow = &trial.slow[side];
    int number;
    if (!draw_index(side, &slow->db, &number)) return;
    slow->index = &model_indexes[number];
    model_query_draw(&slow->query, &trial.prng, state_on(side, slow->db, number) == INDEX_WIDE);
    struct buffer text = { 0 };
    model_query_print(&slow->query, 0, &text);
    if (getenv("EIR_TRACE") != NULL)
        printf("slow on %d: %s %.*s\n", side, slow->index->name, (int)text.size, text.data);
    struct bytes argv[] = { buffer_bytes(&text), BYTES("LIMIT"), BYTES("0"), BYTES("100"),
                            BYTES("PARAMS"),     BYTES("2"),     BYTES("p"), BYTES(VECTOR_1),
                            BYTES("DIALECT"),    BYTES("2") };
    struct search_catalog *catalog = search_catalog_of(node_at(side));
    struct catalog_entry *entry = catalog_find(catalog, slow->db, bytes_text(slow->index->name));
    struct search_error error;
    struct search_request *request =
        search_request_create(catalog_definition(entry), argv, COUNT_OF(argv), false, &error);
    EXPECT(request != NULL);
    buffer_fini(&text);
    slow->run = search_run_create(catalog, entry, request, NULL);
    slow->attempt = 0;
    catalog->on_moment = note_moment;
    catalog->moment_context = slow;
}

static bool are_equal(const struct model_document *a, const struct model_document *b)
{
    return strcmp(a->t, b->t) == 0 && strcmp(a->w, b->w) == 0 &&
           (a->n == b->n || (isnan(a->n) && isnan(b->n))) &&
           (a->v == b->v || (isnan(a->v) && isnan(b->v)));
}

static void check_content(int side, struct bytes name, int key)
{
    struct slow_query *slow = &trial.slow[side];
    const struct search_scope *scope = search_run_scope(slow->run);
    const struct entry *entry = search_scope_find(scope, name, NULL);
    EXPECT(entry != NULL);
    struct model_document shown = model_read_entry(slow->index, entry, scope->wall_ms);
    EXPECT(are_equal(&shown, &slow->documents[key]));
    struct model_document now = model_read(node_at(side), slow->db, slow->index, key);
    seen.old_values += !are_equal(&shown, &now);
}

static void check_slow_query(int side)
{
    struct slow_query *slow = &trial.slow[side];
    const struct search_scan *scan = search_run_scan(slow->run);
    uint64_t rows = 0, bit_before = 0;
    double score_before = 0;
    EXPECT(slow->attempt == search_run_attempt(slow->run));
    for (size_t i = 0; i < search_scan_row_count(scan); i++) {
        struct bytes name = search_scan_row_at(scan, i).key;
        double score = search_scan_row_at(scan, i).score;
        int key = 10 * (name.data[0] - 'a') + name.data[1] - '0';
        uint64_t bit = UINT64_C(1) << key;
        EXPECT(i == 0 || score < score_before || (score == score_before && bit > bit_before));
        EXPECT(!(rows & bit));
        check_content(side, name, key);
        score_before = score;
        bit_before = bit;
        rows |= bit;
    }
    if (getenv("EIR_TRACE") != NULL)
        printf("slow on %d in database %u: rows %llx, matches %llx\n", side, slow->db,
               (long long)rows, (long long)slow->matches);
    EXPECT(rows == slow->matches);
    EXPECT(search_scan_total(scan) == search_scan_row_count(scan));
    seen.slow_rows += search_scan_row_count(scan);
    seen.slow_changes += rows != model_filter(node_at(side), slow->db, slow->index, &slow->query);
}

static void step_slow_query(int side)
{
    struct slow_query *slow = &trial.slow[side];
    if (slow->run == NULL) begin_slow_query(side);
    if (slow->run == NULL) return;
    int64_t work = draw(4) == 0 ? 200 : draw(2) == 0 ? 1 : 1 + draw(20);
    struct search_error error;
    enum run_state state = search_run_step(slow->run, node_at(side)->clock.wall_ms, &work, &error);
    seen.backfills += state == RUN_WAITS;
    if (state == RUN_DONE) check_slow_query(side);
    if (state == RUN_FAILED) EXPECT(search_run_entry(slow->run) == NULL);
    if (state != RUN_DONE && state != RUN_FAILED) return;
    search_run_destroy(slow->run);
    slow->run = NULL;
}

/* ---- Histories ---- */

static const struct {
    int weight;
    void (*run)(void);
} actions[] = {
    { 1100, write_keys },  { 500, ask_query }, { 120, pass_time }, { 30, switch_database },
    { 30, change_habits }, { 60, define },     { 5, drop },        { 6, add_filler },
    { 4, evict },          { 3, defragment },  { 2, flush },       { 4, swap },
    { 3, reload },         { 2, rewrite_aof }, { 4, restart },     { 3, force_full_sync },
    { 8, await_replica },
};

static void take_step(void)
{
    int sum = 0;
    for (size_t i = 0; i < COUNT_OF(actions); i++) sum += actions[i].weight;
    size_t chosen = 0;
    for (int rank = draw(sum); rank >= actions[chosen].weight; chosen++)
        rank -= actions[chosen].weight;
    actions[chosen].run();
    check_definitions(PRIMARY);
    if (draw(3) == 0) turn(REPLICA);
    step_slow_query(PRIMARY);
    step_slow_query(REPLICA);
}

static void run_history(uint64_t seed)
{
    trial = (struct trial){ .seed = seed };
    memset(&world, 0, sizeof(world));
    prng_init(&trial.prng, seed);
    for (int side = 0; side < 2; side++) boot(side, memory_disk_create());
    await_replica();
    for (; trial.step < STEPS; trial.step++) take_step();
    await_replica();
    for (int side = 0; side < 2; side++) {
        halt(side);
        memory_disk_destroy(world.shells[side].disk);
        buffer_fini(&trial.hearers[side].inbox);
    }
    resp_value_destroy(trial.reply);
    EXPECT(memory_waiting(MEMORY_INDEXES) == 0);
}

TEST(queries_agree_with_a_filter_over_all_keys)
{
    if (getenv("EIR_TRACE") == NULL) log_set_level(LOG_LEVEL_NOTHING);
    uint64_t count = unit_argument(0) == NULL ? 12 : strtoull(unit_argument(0), NULL, 10);
    uint64_t first = unit_argument(1) == NULL ? 1 : strtoull(unit_argument(1), NULL, 10);
    for (uint64_t seed = first; seed < first + count; seed++) run_history(seed);
    if (count < 6) return;
    ck_assert_uint_gt(seen.rows[PRIMARY], 100 * count);
    ck_assert_uint_gt(seen.rows[REPLICA], 100 * count);
    ck_assert_uint_gt(seen.slow_rows, 100 * count);
    ck_assert_uint_gt(seen.slow_changes, count);
    ck_assert_uint_gt(seen.old_values, count);
    ck_assert_uint_gt(seen.backfills, 0);
    ck_assert_uint_gt(seen.evicted, 0);
    ck_assert_uint_gt(seen.full_syncs, 0);
}
