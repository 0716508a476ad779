/* --bigkeys and --memkeys: the biggest key of each type, and totals per type. --bigkeys counts
 * elements; --memkeys measures memory. */
#include "tools/cli/modes.h"

#include "base/memory.h"
#include "base/number.h"
#include "tools/cli/walk.h"
#include "tools/client/format.h"
#include <stdio.h>

/* A value type and its statistics. */
struct key_type {
    char *name;      /* owned; the type's name, as TYPE returns it */
    const char *ask; /* the command that counts elements; NULL for an unknown type */
    const char *unit;
    uint64_t count;
    uint64_t size;
    uint64_t biggest_size;
    struct buffer biggest_key;
    bool has_biggest;
};

static const struct {
    const char *name;
    const char *ask;
    const char *unit;
} known_kinds[] = {
    { "list", "LLEN", "items" },     { "hash", "HLEN", "fields" },  { "stream", "XLEN", "entries" },
    { "string", "STRLEN", "bytes" }, { "set", "SCARD", "members" }, { "zset", "ZCARD", "members" },
};

/* The most data types that get their own statistics. Module types are added as the scan finds them;
 * any beyond this limit are counted together in the last entry. */
#define KINDS_MAX 64

struct key_survey {
    struct cli_walk walk;
    struct key_type kinds[KINDS_MAX];
    size_t kind_count;
    /* Owned; the type of each key in the current SCAN reply. An entry is NULL if its key was
     * deleted. */
    struct key_type **of_page;
    size_t page_capacity;
    uint64_t key_count;
    uint64_t key_bytes;
    bool wants_memory;
    bool is_quiet; /* JSON output: print no progress lines */
    char samples[NUMBER_TEXT_MAX];
    size_t samples_size;
};

static struct key_type *kind_add(struct key_survey *survey, struct bytes name, const char *ask,
                                 const char *unit)
{
    struct key_type *kind = &survey->kinds[survey->kind_count++];
    *kind = (struct key_type){ .name = bytes_copy_text(name), .ask = ask, .unit = unit };
    return kind;
}

static struct key_type *kind_of(struct key_survey *survey, struct bytes name)
{
    for (size_t i = 0; i < survey->kind_count; ++i)
        if (bytes_equal(bytes_text(survey->kinds[i].name), name)) return &survey->kinds[i];
    if (survey->kind_count == KINDS_MAX) return &survey->kinds[KINDS_MAX - 1];
    return kind_add(survey, name, NULL, "elements");
}

/* --- Stage one: the type --- */

static size_t ask_type(void *context, size_t index, struct bytes *argv)
{
    const struct key_survey *survey = context;
    argv[0] = BYTES("TYPE");
    argv[1] = survey->walk.keys->items[index].text;
    return 2;
}

static bool take_type(void *context, size_t index, const struct resp_value *value)
{
    struct key_survey *survey = context;
    if (value->type == RESP_ERROR) {
        fprintf(stderr, "TYPE returned an error: %s\n", value->text.data);
        return false;
    }
    bool is_gone = value->text.data == NULL || bytes_equal(value->text, BYTES("none"));
    survey->of_page[index] = is_gone ? NULL : kind_of(survey, value->text);
    return true;
}

/* --- Stage two: the size --- */

static size_t ask_size(void *context, size_t index, struct bytes *argv)
{
    const struct key_survey *survey = context;
    const struct key_type *kind = survey->of_page[index];
    struct bytes key = survey->walk.keys->items[index].text;
    if (kind == NULL || (!survey->wants_memory && kind->ask == NULL)) return 0;
    if (!survey->wants_memory) {
        argv[0] = bytes_text(kind->ask);
        argv[1] = key;
        return 2;
    }
    argv[0] = BYTES("MEMORY");
    argv[1] = BYTES("USAGE");
    argv[2] = key;
    if (survey->samples_size == 0) return 3;
    argv[3] = BYTES("SAMPLES");
    argv[4] = bytes_of(survey->samples, survey->samples_size);
    return 5;
}

static const char *unit_of(const struct key_survey *survey, const struct key_type *kind)
{
    return survey->wants_memory ? "bytes" : kind->unit;
}

static void report_biggest(const struct key_survey *survey, const struct key_type *kind)
{
    struct buffer key = { 0 };
    buffer_append_quoted(&key, buffer_bytes(&kind->biggest_key));
    printf("[%05.2f%%] Biggest %-6s found so far '%.*s' with %llu %s\n",
           cli_walk_percent(&survey->walk), kind->name, (int)key.size, key.data,
           (unsigned long long)kind->biggest_size, unit_of(survey, kind));
    fflush(stdout);
    buffer_fini(&key);
}

static bool take_size(void *context, size_t index, const struct resp_value *value)
{
    struct key_survey *survey = context;
    struct key_type *kind = survey->of_page[index];
    if (value->type != RESP_INTEGER) {
        /* The key was deleted, expired or changed its type meanwhile, and counts as empty. */
        if (value->type != RESP_ERROR) return true;
        if (resp_value_is_error(value, "WRONGTYPE")) return true;
        fprintf(stderr, "Error: %s\n", value->text.data);
        return false;
    }
    uint64_t size = (uint64_t)MAX(value->integer, 0);
    kind->size += size;
    if (size <= kind->biggest_size) return true;
    kind->biggest_size = size;
    kind->has_biggest = true;
    buffer_clear(&kind->biggest_key);
    buffer_append(&kind->biggest_key, survey->walk.keys->items[index].text);
    if (!survey->is_quiet) report_biggest(survey, kind);
    return true;
}

/* --- The walk --- */

#define KEYS_BETWEEN_LINES 1000000

static void count_keys(struct key_survey *survey)
{
    const struct resp_value *keys = survey->walk.keys;
    for (size_t i = 0; i < keys->count; ++i) {
        if (survey->of_page[i] == NULL) continue;
        ++survey->of_page[i]->count;
        ++survey->key_count;
        survey->key_bytes += keys->items[i].text.size;
        if (survey->key_count % KEYS_BETWEEN_LINES != 0 || survey->is_quiet) continue;
        printf("[%05.2f%%] Sampled %llu keys so far\n", cli_walk_percent(&survey->walk),
               (unsigned long long)survey->key_count);
        fflush(stdout);
    }
}

static bool survey_page(struct key_survey *survey)
{
    size_t count = survey->walk.keys->count;
    if (count > survey->page_capacity) {
        survey->of_page = memory_realloc(survey->of_page, count * sizeof(*survey->of_page));
        survey->page_capacity = count;
    }
    if (!cli_walk_ask(&survey->walk, ask_type, take_type, survey)) return false;
    if (!cli_walk_ask(&survey->walk, ask_size, take_size, survey)) return false;
    count_keys(survey);
    return true;
}

/* --- The report --- */

static double share(uint64_t part, uint64_t whole)
{
    return whole == 0 ? 0 : (double)part / (double)whole;
}

static void print_summary(const struct key_survey *survey)
{
    printf("\n-------- Summary --------\n\n");
    if (!survey->walk.is_over) printf("[%05.2f%%] ", cli_walk_percent(&survey->walk));
    printf("Sampled %llu keys in the keyspace!\n", (unsigned long long)survey->key_count);
    printf("Total key length in bytes is %llu (avg len %.2f)\n\n",
           (unsigned long long)survey->key_bytes, share(survey->key_bytes, survey->key_count));
    for (size_t i = 0; i < survey->kind_count; ++i) {
        const struct key_type *kind = &survey->kinds[i];
        if (!kind->has_biggest) continue;
        struct buffer key = { 0 };
        buffer_append_quoted(&key, buffer_bytes(&kind->biggest_key));
        printf("Biggest %6s found '%.*s' has %llu %s\n", kind->name, (int)key.size, key.data,
               (unsigned long long)kind->biggest_size, unit_of(survey, kind));
        buffer_fini(&key);
    }
    printf("\n");
    for (size_t i = 0; i < survey->kind_count; ++i) {
        const struct key_type *kind = &survey->kinds[i];
        printf("%llu %ss with %llu %s (%05.2f%% of keys, avg size %.2f)\n",
               (unsigned long long)kind->count, kind->name, (unsigned long long)kind->size,
               unit_of(survey, kind), 100 * share(kind->count, survey->key_count),
               share(kind->size, kind->count));
    }
}

static void append_kind(const struct key_survey *survey, const struct key_type *kind,
                        struct buffer *into)
{
    const struct cli_options *options = survey->walk.link->options;
    cli_format_json_text(options, bytes_text(kind->name), into);
    buffer_printf(into, ":{\"keys\":%llu,\"size\":%llu,\"unit\":\"%s\",\"biggest\":",
                  (unsigned long long)kind->count, (unsigned long long)kind->size,
                  unit_of(survey, kind));
    if (kind->has_biggest) {
        buffer_append_text(into, "{\"key\":");
        cli_format_json_text(options, buffer_bytes(&kind->biggest_key), into);
        buffer_printf(into, ",\"size\":%llu}", (unsigned long long)kind->biggest_size);
    } else {
        buffer_append_text(into, "null");
    }
    buffer_append_byte(into, '}');
}

static void print_json(const struct key_survey *survey)
{
    struct buffer text = { 0 };
    buffer_printf(&text, "{\"complete\":%s,\"keys\":%llu,\"key_bytes\":%llu,\"types\":{",
                  survey->walk.is_over ? "true" : "false", (unsigned long long)survey->key_count,
                  (unsigned long long)survey->key_bytes);
    for (size_t i = 0; i < survey->kind_count; ++i) {
        if (i > 0) buffer_append_byte(&text, ',');
        append_kind(survey, &survey->kinds[i], &text);
    }
    buffer_append_text(&text, "}}\n");
    fwrite(text.data, 1, text.size, stdout);
    buffer_fini(&text);
}

static void survey_init(struct key_survey *survey, const struct cli_options *options)
{
    *survey = (struct key_survey){ .wants_memory = options->mode == CLI_MODE_MEMKEYS,
                                   .is_quiet = cli_options_wants_json(options) };
    if (options->samples >= 0)
        survey->samples_size = number_print(options->samples, survey->samples);
    for (size_t i = 0; i < COUNT_OF(known_kinds); ++i)
        kind_add(survey, bytes_text(known_kinds[i].name), known_kinds[i].ask, known_kinds[i].unit);
}

static void survey_fini(struct key_survey *survey)
{
    for (size_t i = 0; i < survey->kind_count; ++i) {
        memory_free(survey->kinds[i].name);
        buffer_fini(&survey->kinds[i].biggest_key);
    }
    memory_free(survey->of_page);
    cli_walk_end(&survey->walk);
}

int cli_bigkeys(struct cli_link *link)
{
    struct key_survey survey;
    survey_init(&survey, link->options);
    bool is_good = cli_walk_start(&survey.walk, link, true);
    if (is_good && !survey.is_quiet)
        printf("\n# Scanning the entire keyspace to find biggest keys as well as\n"
               "# average sizes per key type.  You can use -i 0.1 to sleep 0.1 sec\n"
               "# per 100 SCAN commands (not usually needed).\n\n");
    fflush(stdout); /* show the output now, because the next request may block */
    while (is_good && cli_walk_next(&survey.walk) && survey_page(&survey)) {}
    /* A key scan that the user has interrupted with Ctrl-C does not count as failed. */
    is_good = is_good && !survey.walk.has_failed;
    if (is_good && survey.is_quiet)
        print_json(&survey);
    else if (is_good)
        print_summary(&survey);
    survey_fini(&survey);
    return is_good ? 0 : 1;
}
