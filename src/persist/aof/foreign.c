/* Which commands write to keys of types that Eir lacks. */
#include "persist/aof/foreign.h"

#include "persist/entry_commands.h"
#include "types/set.h"

#define NAME_SIZE_MAX 64

/* The commands that write data types which Eir lacks. A name that ends with a dot stands for all
 * commands of that module. The first matching row is used. */
static const struct {
    const char *name;
    const char *type;
    uint32_t key_step; /* the distance between key arguments; 0: the command has one key */
} writers[] = {
    /* clang-format off */
    { "vadd", "vectorset", 0 },
    { "vrem", "vectorset", 0 },
    { "vsetattr", "vectorset", 0 },
    { "arset", "array", 0 },
    { "armset", "array", 0 },
    { "arinsert", "array", 0 },
    { "arring", "array", 0 },
    { "arseek", "array", 0 },
    { "ardel", "array", 0 },
    { "ardelrange", "array", 0 },
    { "json.mset", "RedisJSON", 3 },
    { "json.", "RedisJSON", 0 },
    { "ts.madd", "timeseries", 3 },
    { "ts.", "timeseries", 0 },
    { "cf.", "cuckoo", 0 },
    { "cms.", "cms", 0 },
    { "topk.", "topk", 0 },
    { "tdigest.", "tdigest", 0 },
    { "ft.sugadd", "search", 0 },
    { "graph.", "graph", 0 },
    { "ft.sugdel", "search", 0 },
    /* clang-format on */
};

static bool begins_with(struct bytes name, const char *word)
{
    size_t size = strlen(word);
    return name.size >= size && bytes_is_word(bytes_of(name.data, size), word);
}

/* The size of "module" in "module.command"; 0 if the name has another form. */
static size_t module_size(struct bytes name)
{
    ptrdiff_t dot = name.size <= NAME_SIZE_MAX ? bytes_index_of(name, '.') : -1;
    if (dot <= 0 || (size_t)dot + 1 == name.size) return 0;
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!is_letter && !(c >= '0' && c <= '9') && c != '_' && c != '-' && c != '.') return 0;
    }
    return (size_t)dot;
}

/* Some commands of the search module add or delete the indexed hashes, which Eir does hold. They
 * cannot be skipped, so they remain unknown commands. */
static bool may_write_hashes(struct bytes verb, const struct bytes *argv, uint32_t argc)
{
    static const char *const verbs[] = { "add", "safeadd", "del", "drop", "_dropifx" };
    for (size_t i = 0; i < COUNT_OF(verbs); i++)
        if (bytes_is_word(verb, verbs[i])) return true;
    bool drops = begins_with(verb, "dropindex") || begins_with(verb, "_dropindex");
    return drops && argc > 2 && bytes_is_word(argv[2], "dd");
}

bool aof_is_json_write(struct bytes name)
{
    return begins_with(name, "json.");
}

bool aof_json_write_is_ours(struct bytes name)
{
    return bytes_starts_with(name, BYTES(JSON_OWN_SPELLING "."));
}

bool aof_index_write_is_ours(struct bytes name)
{
    return bytes_starts_with(name, BYTES(SEARCH_OWN_SPELLING));
}

bool aof_foreign_write(const struct bytes *argv, uint32_t argc, struct foreign_write *write)
{
    struct bytes name = argv[0];
    struct bytes module = bytes_of(name.data, module_size(name));
    for (size_t i = 0; i < COUNT_OF(writers) && argc > 1; i++) {
        const char *word = writers[i].name;
        bool is_module = word[strlen(word) - 1] == '.';
        if (is_module ? module.size == 0 || !begins_with(name, word) : !bytes_is_word(name, word))
            continue;
        uint32_t step = writers[i].key_step > 0 ? writers[i].key_step : argc;
        *write = (struct foreign_write){ FOREIGN_KEYS, writers[i].type, step };
        return true;
    }
    if (module.size == 0 || bytes_is_word(module, "bf")) return false;
    if (bytes_is_word(module, "ft") || bytes_is_word(module, "_ft")) {
        *write = (struct foreign_write){ FOREIGN_INDEX, "search", 0 };
        return !may_write_hashes(bytes_from(name, module.size + 1), argv, argc);
    }
    *write = (struct foreign_write){ FOREIGN_MODULE, "module", argc };
    return argc > 1;
}

void aof_foreign_keys_add(struct aof_foreign_keys *keys, const char *type, uint32_t db,
                          struct bytes key)
{
    struct buffer name = { 0 };
    buffer_printf(&name, "%u:", db);
    buffer_append(&name, key);
    if (keys->seen == NULL) keys->seen = set_create_empty();
    if (set_add(&keys->seen, &value_rules_preset, buffer_bytes(&name)))
        unsupported_keys_add(&keys->tally, type, key);
    buffer_fini(&name);
}

void aof_foreign_keys_fini(struct aof_foreign_keys *keys)
{
    if (keys->seen != NULL) set_destroy(keys->seen);
    *keys = (struct aof_foreign_keys){ 0 };
}
