/* --hotkeys: the keys that are used most, by the counters of the LFU policies. */
#include "tools/cli/modes.h"

#include "base/memory.h"
#include "tools/cli/walk.h"
#include "tools/client/format.h"
#include <stdio.h>

struct hot_key {
    char *name; /* owned; may hold any byte */
    size_t size;
    uint64_t counter;
};

struct hunt {
    struct cli_walk walk;
    struct hot_key *found; /* owned; the hottest first */
    size_t count;
    size_t capacity; /* how many are wanted */
    bool is_quiet;
};

static size_t ask_frequency(void *context, size_t index, struct bytes *argv)
{
    const struct hunt *hunt = context;
    argv[0] = BYTES("OBJECT");
    argv[1] = BYTES("FREQ");
    argv[2] = hunt->walk.keys->items[index].text;
    return 3;
}

static struct bytes name_of(const struct hot_key *key)
{
    return bytes_of(key->name, key->size);
}

/* SCAN may show a key twice. */
static void forget(struct hunt *hunt, struct bytes name)
{
    size_t at = 0;
    while (at < hunt->count && !bytes_equal(name_of(&hunt->found[at]), name)) ++at;
    if (at == hunt->count) return;
    memory_free(hunt->found[at].name);
    memmove(hunt->found + at, hunt->found + at + 1, (--hunt->count - at) * sizeof(*hunt->found));
}

static void report_key(const struct hunt *hunt, const struct hot_key *key)
{
    struct buffer name = { 0 };
    buffer_append_quoted(&name, name_of(key));
    printf("[%05.2f%%] Hot key '%.*s' found so far with counter %llu\n",
           cli_walk_percent(&hunt->walk), (int)name.size, name.data,
           (unsigned long long)key->counter);
    fflush(stdout);
    buffer_fini(&name);
}

static bool take_frequency(void *context, size_t index, const struct resp_value *value)
{
    struct hunt *hunt = context;
    if (value->type == RESP_ERROR) {
        fprintf(stderr, "Error: %s\n", value->text.data);
        return false;
    }
    if (value->type != RESP_INTEGER || value->integer <= 0) return true; /* gone, or never used */
    uint64_t counter = (uint64_t)value->integer;
    if (hunt->count == hunt->capacity && counter <= hunt->found[hunt->count - 1].counter)
        return true;
    struct bytes name = hunt->walk.keys->items[index].text;
    forget(hunt, name);
    size_t at = hunt->count;
    while (at > 0 && hunt->found[at - 1].counter < counter) --at;
    if (hunt->count == hunt->capacity)
        memory_free(hunt->found[hunt->count - 1].name);
    else
        ++hunt->count;
    memmove(hunt->found + at + 1, hunt->found + at, (hunt->count - 1 - at) * sizeof(*hunt->found));
    hunt->found[at] =
        (struct hot_key){ .name = bytes_copy_text(name), .size = name.size, .counter = counter };
    if (!hunt->is_quiet) report_key(hunt, &hunt->found[at]);
    return true;
}

static void print_summary(const struct hunt *hunt)
{
    printf("\n-------- Summary --------\n\n");
    if (!hunt->walk.is_over) printf("[%05.2f%%] ", cli_walk_percent(&hunt->walk));
    printf("Sampled %llu keys in the keyspace!\n", (unsigned long long)hunt->walk.seen);
    for (size_t i = 0; i < hunt->count; ++i) {
        struct buffer name = { 0 };
        buffer_append_quoted(&name, name_of(&hunt->found[i]));
        printf("hot key found with counter: %llu\tkeyname: %.*s\n",
               (unsigned long long)hunt->found[i].counter, (int)name.size, name.data);
        buffer_fini(&name);
    }
}

static void print_json(const struct hunt *hunt)
{
    struct buffer text = { 0 };
    buffer_printf(&text, "{\"complete\":%s,\"keys\":%llu,\"hottest\":[",
                  hunt->walk.is_over ? "true" : "false", (unsigned long long)hunt->walk.seen);
    for (size_t i = 0; i < hunt->count; ++i) {
        buffer_append_text(&text, i > 0 ? ",{\"key\":" : "{\"key\":");
        cli_format_json_text(hunt->walk.link->options, name_of(&hunt->found[i]), &text);
        buffer_printf(&text, ",\"counter\":%llu}", (unsigned long long)hunt->found[i].counter);
    }
    buffer_append_text(&text, "]}\n");
    fwrite(text.data, 1, text.size, stdout);
    buffer_fini(&text);
}

int cli_hotkeys(struct cli_link *link)
{
    struct hunt hunt = { .capacity = link->options->hotkeys_count,
                         .is_quiet = cli_options_wants_json(link->options) };
    hunt.found = memory_alloc_zero(hunt.capacity * sizeof(*hunt.found));
    bool is_good = cli_walk_start(&hunt.walk, link, true);
    if (is_good && !hunt.is_quiet)
        printf("\n# Scanning the entire keyspace to find hot keys as well as\n"
               "# average sizes per key type.  You can use -i 0.1 to sleep 0.1 sec\n"
               "# per 100 SCAN commands (not usually needed).\n\n");
    fflush(stdout); /* a silent server may be next */
    while (is_good && cli_walk_next(&hunt.walk) &&
           cli_walk_ask(&hunt.walk, ask_frequency, take_frequency, &hunt)) {}
    is_good = is_good && !hunt.walk.has_failed; /* Ctrl-C is no failure */
    if (is_good && hunt.is_quiet)
        print_json(&hunt);
    else if (is_good)
        print_summary(&hunt);
    for (size_t i = 0; i < hunt.count; ++i) memory_free(hunt.found[i].name);
    memory_free(hunt.found);
    cli_walk_end(&hunt.walk);
    return is_good ? 0 : 1;
}
