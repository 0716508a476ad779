/* The FT commands in another program's stream or AOF.
 *
 * They have succeeded on that program, so none of them fails here. If Eir cannot follow a change,
 * the index goes, since it would answer by a definition that no longer holds. Later commands for
 * that index find none, and do nothing. */
#include "search/foreign.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "base/protobuf.h"
#include "index_format/valkey_schema.h"
#include "search/schema.h"
#include "search/stored.h"

#include <stdlib.h>

enum { ENTRY_CONTENT = 4 };
enum { CONTENT_SCHEMA = 2 };

struct replay {
    struct search_catalog *catalog;
    const struct keyspace *keyspace;
    uint32_t db;
    const struct bytes *argv; /* after the command's name */
    size_t argc;
    struct foreign_loss *loss;
};

/* RediSearch replicates the name as its client has sent it, so it may be an alias. */
static struct catalog_entry *find(const struct replay *replay, size_t at)
{
    return catalog_find(replay->catalog, replay->db, replay->argv[at]);
}

/* The error is already in the loss. */
static bool lose(const struct replay *replay, struct catalog_entry *entry)
{
    buffer_append(&replay->loss->name,
                  entry != NULL ? catalog_definition(entry)->name : replay->argv[0]);
    if (entry != NULL) catalog_drop(replay->catalog, entry);
    return false;
}

static bool apply_record(const struct replay *replay, const struct index_record *record)
{
    if (stored_apply(replay->catalog, replay->keyspace, record, &replay->loss->error)) return true;
    buffer_append(&replay->loss->name, record->argv[0]);
    return false;
}

/* ---- Definitions ---- */

static int compare_fields(const void *first, const void *second)
{
    return bytes_compare(((const struct search_field *)first)->name,
                         ((const struct search_field *)second)->name);
}

/* A draft is a copy with fields of its own, which borrows all else from the definition. */
static struct search_definition draft_of(const struct search_definition *definition)
{
    struct search_definition draft = *definition;
    draft.fields = memory_alloc(draft.field_count * sizeof(*draft.fields));
    memcpy(draft.fields, definition->fields, draft.field_count * sizeof(*draft.fields));
    return draft;
}

static struct search_definition *draft_take(struct search_definition *draft,
                                            struct search_error *error)
{
    struct search_definition words = { 0 };
    schema_write(draft, &words);
    struct search_definition *definition =
        search_definition_create(words.arguments, words.argument_count, error);
    memory_free(words.arguments);
    memory_free(words.texts);
    memory_free(draft->fields);
    return definition;
}

struct search_definition *foreign_for_valkey(const struct search_definition *definition)
{
    struct search_definition draft = draft_of(definition);
    struct search_error error;
    draft.skips_initial_scan = false;
    draft.flags &= INDEX_NOOFFSETS;
    for (size_t i = 0; i < draft.field_count; i++) draft.fields[i].flags &= ~(unsigned)FIELD_UNF;
    return draft_take(&draft, &error);
}

/* Returns the definition as it would come from the same program's snapshot, since the shards of a
 * cluster need equal ones. Frees `given`; NULL stays NULL. */
static struct search_definition *as_in_snapshot(struct search_definition *given, bool is_of_valkey,
                                                struct search_error *error)
{
    if (given == NULL) return NULL;
    struct search_definition draft = draft_of(given);
    for (size_t i = 0; i < draft.field_count; i++) {
        struct search_field *field = &draft.fields[i];
        field->vector.initial_capacity = field->vector.block_size = 0;
        if (!is_of_valkey) continue;
        field->flags &= ~(unsigned)(FIELD_SORTABLE | FIELD_UNF);
        /* valkey-search splits the tags of JSON at commas too. */
        if (field->type == FIELD_TAG && field->separator == 0) field->separator = ',';
    }
    if (is_of_valkey) qsort(draft.fields, draft.field_count, sizeof(*draft.fields), compare_fields);
    struct search_definition *definition = draft_take(&draft, error);
    search_definition_destroy(given);
    return definition;
}

static bool create(const struct replay *replay, bool is_of_valkey)
{
    struct search_error *error = &replay->loss->error;
    struct search_definition *definition = as_in_snapshot(
        search_definition_create(replay->argv, replay->argc, error), is_of_valkey, error);
    if (definition == NULL) return lose(replay, find(replay, 0));
    struct index_record record = { .verb = INDEX_SET, .db = replay->db };
    record.argv = search_definition_arguments(definition, &record.argc);
    bool is_applied = apply_record(replay, &record);
    search_definition_destroy(definition);
    return is_applied;
}

/* Only valkey-search replicates FT.CREATE under that name. */
static bool run_create(const struct replay *replay)
{
    return create(replay, true);
}

static bool run_create_if_new(const struct replay *replay)
{
    return find(replay, 0) != NULL || create(replay, false);
}

/* Eir indexes all keys again after FT.ALTER, as it does after a load, so SKIPINITIALSCAN is passed
 * over. */
static bool run_alter(const struct replay *replay)
{
    struct catalog_entry *entry = find(replay, 0);
    if (entry == NULL) return true;
    const struct search_definition *old = catalog_definition(entry);
    size_t start = bytes_is_word(replay->argv[1], "skipinitialscan") ? 2 : 1;
    const struct bytes *argv = replay->argv + start;
    size_t argc = replay->argc - start;
    /* The words are SCHEMA ADD identifier [AS name] type. If the index has that first field, the
     * command has been applied before. */
    size_t name_at = argc > 4 && bytes_is_word(argv[3], "as") ? 4 : 2;
    if (argc > name_at && search_definition_find_field(old, argv[name_at]) >= 0) return true;

    struct search_error *error = &replay->loss->error;
    struct search_definition *definition =
        as_in_snapshot(search_definition_alter(old, argv, argc, error), false, error);
    if (definition == NULL) return lose(replay, entry);
    catalog_redefine(replay->catalog, entry, definition);
    return true;
}

static bool run_drop(const struct replay *replay)
{
    struct catalog_entry *entry = find(replay, 0);
    if (entry != NULL) catalog_drop(replay->catalog, entry);
    return true;
}

static bool run_add_synonyms(const struct replay *replay)
{
    struct catalog_entry *entry = find(replay, 0);
    if (entry == NULL) return true;
    search_fail(&replay->loss->error, "synonyms are not supported");
    return lose(replay, entry);
}

/* ---- Aliases ---- */

static bool run_delete_alias(const struct replay *replay)
{
    const struct catalog_entry *holder = find(replay, 0);
    if (holder != NULL && !bytes_equal(catalog_definition(holder)->name, replay->argv[0]))
        catalog_set_alias(replay->catalog, replay->db, replay->argv[0], NULL);
    return true;
}

/* The alias leaves its former index even if Eir lacks the one that gets it. */
static bool run_set_alias(const struct replay *replay)
{
    struct bytes alias = replay->argv[0];
    struct catalog_entry *entry = find(replay, 1);
    run_delete_alias(replay);
    if (entry == NULL) return true;
    if (find(replay, 0) != NULL || alias.size == 0 || alias.size > SEARCH_ALIAS_SIZE_MAX ||
        catalog_alias_count(entry) >= SEARCH_ALIASES_MAX) {
        search_fail(&replay->loss->error, "it cannot have the alias `%s`",
                    search_shown(alias).text);
        return lose(replay, entry);
    }
    catalog_set_alias(replay->catalog, replay->db, alias, entry);
    return true;
}

/* ---- valkey-search's coordinator ---- */

/* An index has its name as its id in database 0, and `{2}name` in database 2. */
static struct catalog_entry *find_by_id(const struct search_catalog *catalog, struct bytes id)
{
    struct catalog_entry *entry = catalog_find(catalog, 0, id);
    ptrdiff_t end = bytes_index_of(id, '}');
    uint64_t db;
    if (entry != NULL || end < 0 || id.data[0] != '{') return entry;
    if (!number_parse_unsigned(bytes_of(id.data + 1, (size_t)end - 1), &db) || db > INT32_MAX)
        return NULL;
    return catalog_find(catalog, (uint32_t)db, bytes_from(id, (size_t)end + 1));
}

/* False: the message is malformed. `text` stays as it is if the field is absent. */
static bool find_field(struct bytes rest, uint64_t number, struct bytes *text)
{
    for (struct protobuf_field field; protobuf_next(&rest, &field);)
        if (field.number == number) *text = field.text;
    return rest.size == 0;
}

/* The arguments are an id and an Entry. An Entry without content drops the index. */
static bool run_update(const struct replay *replay)
{
    struct catalog_entry *old = find_by_id(replay->catalog, replay->argv[0]);
    struct bytes content = BYTES_EMPTY, schema = BYTES_EMPTY;
    if (!find_field(replay->argv[1], ENTRY_CONTENT, &content) ||
        !find_field(content, CONTENT_SCHEMA, &schema)) {
        search_fail(&replay->loss->error, "its definition is damaged");
        return lose(replay, old);
    }
    if (content.size == 0) {
        if (old != NULL) catalog_drop(replay->catalog, old);
        return true;
    }
    struct buffer text = { 0 };
    struct index_record record;
    valkey_schema_translate(schema, INDEX_SET, &text);
    bool is_parsed = index_record_parse(buffer_bytes(&text), &record);
    ensure(is_parsed);
    bool is_applied = apply_record(replay, &record);
    index_record_fini(&record);
    buffer_fini(&text);
    return is_applied;
}

/* ---- The commands ---- */

/* Redis's RERANK tunes only a graph that it keeps on disk, so an index is the same without it. This
 * takes it out of each `VECTOR HNSW count name value ...` in the words, and returns how many are
 * left. `counts` has room for the text of a number in the place of each word. */
static size_t remove_rerank(struct bytes *argv, size_t argc, char (*counts)[NUMBER_TEXT_MAX])
{
    size_t kept = 0;
    for (size_t at = 0; at < argc;) {
        uint64_t count;
        argv[kept++] = argv[at++];
        if (kept < 3 || !bytes_is_word(argv[kept - 3], "vector") ||
            !bytes_is_word(argv[kept - 2], "hnsw") ||
            !number_parse_unsigned(argv[kept - 1], &count) || count % 2 != 0 || count > argc - at)
            continue;
        size_t first = kept;
        for (size_t end = at + count; at < end; at += 2) {
            if (bytes_is_word(argv[at], "rerank")) continue;
            argv[kept++] = argv[at];
            argv[kept++] = argv[at + 1];
        }
        if (kept - first < count)
            argv[first - 1] =
                bytes_of(counts[first], number_print((int64_t)(kept - first), counts[first]));
    }
    return kept;
}

static bool run_without_rerank(bool (*run)(const struct replay *replay), struct replay replay)
{
    struct bytes *argv = memory_alloc(replay.argc * sizeof(*argv));
    char (*counts)[NUMBER_TEXT_MAX] = memory_alloc(replay.argc * sizeof(*counts));
    memcpy(argv, replay.argv, replay.argc * sizeof(*argv));
    replay.argc = remove_rerank(argv, replay.argc, counts);
    replay.argv = argv;
    bool is_applied = run(&replay);
    memory_free(counts);
    memory_free(argv);
    return is_applied;
}

static const struct {
    const char *verb; /* what follows `FT.`, or Redis 8's `_FT.` */
    size_t argc_min;
    bool (*run)(const struct replay *replay); /* false: an index is lost */
} commands[] = {
    { "create", 1, run_create },
    { "_createifnx", 1, run_create_if_new },
    { "alter", 2, run_alter },
    { "_alterifnx", 2, run_alter },
    { "dropindex", 1, run_drop },
    { "_dropindexifx", 1, run_drop },
    { "synupdate", 1, run_add_synonyms },
    { "aliasadd", 2, run_set_alias },
    { "_aliasaddifnx", 2, run_set_alias },
    { "aliasupdate", 2, run_set_alias },
    { "aliasdel", 1, run_delete_alias },
    { "_aliasdelifx", 1, run_delete_alias },
    { "internal_update", 2, run_update },
};

enum foreign_outcome foreign_apply(struct search_catalog *catalog, const struct keyspace *keyspace,
                                   uint32_t db, const struct bytes *argv, size_t argc,
                                   struct foreign_loss *loss)
{
    struct bytes verb = bytes_from(argv[0], (size_t)(bytes_index_of(argv[0], '.') + 1));
    struct replay replay = { catalog, keyspace, db, argv + 1, argc - 1, loss };
    for (size_t i = 0; i < COUNT_OF(commands); i++) {
        if (bytes_is_word(verb, commands[i].verb) && replay.argc >= commands[i].argc_min)
            return run_without_rerank(commands[i].run, replay) ? FOREIGN_APPLIED : FOREIGN_DROPPED;
    }
    return FOREIGN_UNKNOWN;
}
