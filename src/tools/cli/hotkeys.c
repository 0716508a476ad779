/* --hotkeys: the most accessed keys, according to their LFU counters. */
#include "tools/cli/modes.h"

#include "base/memory.h"
#include "tools/cli/walk.h"
#include "tools/client/format.h"
#include <stdio.h>

struct ranked_key {
    char *name; /* owned; the key's name, which may contain any byte */
    size_t size;
    uint64_t counter;
};

struct hot_key_search {
    struct cli_walk walk;
    struct ranked_key *found; /* owned; the hot keys found so far, the hottest first */
    size_t count;
    size_t capacity; /* how many hot keys are wanted */
    bool is_quiet;
};

static size_t ask_frequency(void *context, size_t index, struct bytes *argv)
{
    const struct hot_key_search *search = context;
    argv[0] = BYTES("OBJECT");
    argv[1] = BYTES("FREQ");
    argv[2] = search->walk.keys->items[index].text;
    return 3;
}

static struct bytes name_of(const struct ranked_key *key)
{
    return bytes_of(key->name, key->size);
}

/* Removes an earlier entry for the key, because SCAN may return a key twice. */
static void remove_key(struct hot_key_search *search, struct bytes name)
{
    size_t at = 0;
    while (at < search->count && !bytes_equal(name_of(&search->found[at]), name)) ++at;
    if (at == search->count) return;
    memory_free(search->found[at].name);
    memmove(search->found + at, search->found + at + 1,
            (--search->count - at) * sizeof(*search->found));
}

static void report_key(const struct hot_key_search *search, const struct ranked_key *key)
{
    struct buffer name = { 0 };
    buffer_append_quoted(&name, name_of(key));
    printf("[%05.2f%%] Hot key '%.*s' found so far with counter %llu\n",
           cli_walk_percent(&search->walk), (int)name.size, name.data,
           (unsigned long long)key->counter);
    fflush(stdout);
    buffer_fini(&name);
}

static bool take_frequency(void *context, size_t index, const struct resp_value *value)
{
    struct hot_key_search *search = context;
    if (value->type == RESP_ERROR) {
        fprintf(stderr, "Error: %s\n", value->text.data);
        return false;
    }
    /* Skip a key that no longer exists, or whose LFU counter is 0. */
    if (value->type != RESP_INTEGER || value->integer <= 0) return true;
    uint64_t counter = (uint64_t)value->integer;
    if (search->count == search->capacity && counter <= search->found[search->count - 1].counter)
        return true;
    struct bytes name = search->walk.keys->items[index].text;
    remove_key(search, name);
    size_t at = search->count;
    while (at > 0 && search->found[at - 1].counter < counter) --at;
    if (search->count == search->capacity)
        memory_free(search->found[search->count - 1].name);
    else
        ++search->count;
    memmove(search->found + at + 1, search->found + at,
            (search->count - 1 - at) * sizeof(*search->found));
    search->found[at] =
        (struct ranked_key){ .name = bytes_copy_text(name), .size = name.size, .counter = counter };
    if (!search->is_quiet) report_key(search, &search->found[at]);
    return true;
}

static void print_summary(const struct hot_key_search *search)
{
    printf("\n-------- Summary --------\n\n");
    if (!search->walk.is_over) printf("[%05.2f%%] ", cli_walk_percent(&search->walk));
    printf("Sampled %llu keys in the keyspace!\n", (unsigned long long)search->walk.seen);
    for (size_t i = 0; i < search->count; ++i) {
        struct buffer name = { 0 };
        buffer_append_quoted(&name, name_of(&search->found[i]));
        printf("hot key found with counter: %llu\tkeyname: %.*s\n",
               (unsigned long long)search->found[i].counter, (int)name.size, name.data);
        buffer_fini(&name);
    }
}

static void print_json(const struct hot_key_search *search)
{
    struct buffer text = { 0 };
    buffer_printf(&text, "{\"complete\":%s,\"keys\":%llu,\"hottest\":[",
                  search->walk.is_over ? "true" : "false", (unsigned long long)search->walk.seen);
    for (size_t i = 0; i < search->count; ++i) {
        buffer_append_text(&text, i > 0 ? ",{\"key\":" : "{\"key\":");
        cli_format_json_text(search->walk.link->options, name_of(&search->found[i]), &text);
        buffer_printf(&text, ",\"counter\":%llu}", (unsigned long long)search->found[i].counter);
    }
    buffer_append_text(&text, "]}\n");
    fwrite(text.data, 1, text.size, stdout);
    buffer_fini(&text);
}

int cli_hotkeys(struct cli_link *link)
{
    struct hot_key_search search = { .capacity = link->options->hotkeys_count,
                                     .is_quiet = cli_options_wants_json(link->options) };
    search.found = memory_alloc_zero(search.capacity * sizeof(*search.found));
    bool is_good = cli_walk_start(&search.walk, link, true);
    if (is_good && !search.is_quiet)
        printf("\n# Scanning the entire keyspace to find hot keys as well as\n"
               "# average sizes per key type.  You can use -i 0.1 to sleep 0.1 sec\n"
               "# per 100 SCAN commands (not usually needed).\n\n");
    fflush(stdout); /* show the output now, because the next request may block */
    while (is_good && cli_walk_next(&search.walk) &&
           cli_walk_ask(&search.walk, ask_frequency, take_frequency, &search)) {}
    /* A key scan that the user has interrupted with Ctrl-C does not count as failed. */
    is_good = is_good && !search.walk.has_failed;
    if (is_good && search.is_quiet)
        print_json(&search);
    else if (is_good)
        print_summary(&search);
    for (size_t i = 0; i < search.count; ++i) memory_free(search.found[i].name);
    memory_free(search.found);
    cli_walk_end(&search.walk);
    return is_good ? 0 : 1;
}
