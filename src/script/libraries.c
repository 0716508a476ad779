/* Sets of function libraries: their indexes and memory. This file runs no Lua code. */
#include "script/libraries.h"

#include "base/memory.h"

static struct bytes library_key(const void *entry)
{
    return ((const struct library *)entry)->name;
}

static struct bytes function_key(const void *entry)
{
    return ((const struct function *)entry)->key;
}

void libraries_init(struct libraries *set, struct interpreter *interpreter, struct hash_key key)
{
    *set = (struct libraries){ .interpreter = interpreter,
                               .library_rules = { library_key, key },
                               .function_rules = { function_key, key } };
    list_init(&set->all);
}

/* --- the two indexes ----------------------------------------------------------------------- */

static void *index_find(const struct table *table, const struct table_rules *rules,
                        struct bytes key)
{
    struct table_cell *cell = table_find(table, rules, hash_bytes(&rules->hash_key, key), key);
    return cell == NULL ? NULL : table_cell_entry(cell);
}

static void index_add(struct table **table, const struct table_rules *rules, void *entry)
{
    table_insert(table, rules, hash_bytes(&rules->hash_key, rules->key_of(entry)), entry);
}

static void index_remove(struct table **table, const struct table_rules *rules, struct bytes key)
{
    uint64_t hash = hash_bytes(&rules->hash_key, key);
    table_remove(table, rules, hash, table_find(*table, rules, hash, key));
}

static struct bytes lower_into(char *place, struct bytes name)
{
    for (size_t i = 0; i < name.size; i++) {
        char byte = name.data[i];
        place[i] = (char)(byte >= 'A' && byte <= 'Z' ? byte + 32 : byte);
    }
    return bytes_of(place, name.size);
}

struct library *libraries_find(const struct libraries *set, struct bytes name)
{
    return index_find(set->by_name, &set->library_rules, name);
}

struct function *libraries_find_function(const struct libraries *set, struct bytes name)
{
    char small[128];
    char *place = name.size <= sizeof(small) ? small : memory_alloc(name.size);
    struct function *function =
        index_find(set->functions, &set->function_rules, lower_into(place, name));
    if (place != small) memory_free(place);
    return function;
}

const struct bytes *libraries_codes(struct libraries *set)
{
    if (set->codes != NULL || table_count(set->by_name) == 0) return set->codes;
    struct bytes *code = set->codes = memory_alloc(table_count(set->by_name) * sizeof(*code));
    LIST_EACH(&set->all, struct library, library, link)
    {
        *code++ = library->code;
    }
    return set->codes;
}

/* --- changes ------------------------------------------------------------------------------- */

static void forget_codes(struct libraries *set)
{
    memory_free(set->codes);
    set->codes = NULL;
}

static void attach(struct libraries *set, struct library *library)
{
    list_append(&set->all, &library->link);
    index_add(&set->by_name, &set->library_rules, library);
    LIST_EACH(&library->functions, struct function, function, link)
    {
        index_add(&set->functions, &set->function_rules, function);
    }
    set->memory += library->memory;
    forget_codes(set);
}

static void detach(struct libraries *set, struct library *library)
{
    list_remove(&library->link);
    index_remove(&set->by_name, &set->library_rules, library->name);
    LIST_EACH(&library->functions, struct function, function, link)
    {
        index_remove(&set->functions, &set->function_rules, function->key);
    }
    set->memory -= library->memory;
    forget_codes(set);
}

/* Copies a string, zero-terminated, into the space that follows its struct in the same block. */
static struct bytes place_text(char **place, struct bytes text)
{
    char *copy = *place;
    if (text.size > 0) memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    *place += text.size + 1;
    return bytes_of(copy, text.size);
}

struct library *libraries_add(struct libraries *set, struct bytes name, struct bytes code)
{
    size_t size = sizeof(struct library) + name.size + 1 + code.size + 1;
    struct library *library = memory_alloc(size);
    char *place = (char *)(library + 1);
    *library = (struct library){ .memory = size };
    library->name = place_text(&place, name);
    library->code = place_text(&place, code);
    list_init(&library->functions);
    list_link_init(&library->link);
    attach(set, library);
    return library;
}

void libraries_add_function(struct libraries *set, const struct function *model)
{
    size_t size = sizeof(*model) + 2 * model->name.size + 1 + model->description.size + 1;
    struct function *function = memory_alloc(size);
    char *place = (char *)(function + 1);
    *function = *model;
    function->name = place_text(&place, model->name);
    if (model->description.data != NULL)
        function->description = place_text(&place, model->description);
    function->key = lower_into(place, model->name);
    list_link_init(&function->link);
    list_append(&function->library->functions, &function->link);
    index_add(&set->functions, &set->function_rules, function);
    function->library->function_count++;
    function->library->memory += size;
    set->memory += size;
}

void libraries_remove(struct libraries *set, struct library *library)
{
    detach(set, library);
    LIST_EACH(&library->functions, struct function, function, link)
    {
        interpreter_forget(set->interpreter, function->callback);
        memory_free(function);
    }
    memory_free(library);
}

void libraries_clear(struct libraries *set)
{
    LIST_EACH(&set->all, struct library, library, link)
    {
        libraries_remove(set, library);
    }
}

/* A function's name is free if the library that holds it is about to be replaced. */
bool libraries_may_join(const struct libraries *set, const struct libraries *added, bool replaces,
                        struct buffer *error)
{
    LIST_EACH(&added->all, struct library, library, link)
    {
        if (!replaces && libraries_find(set, library->name) != NULL) {
            buffer_printf(error, "ERR Library %s already exists", library->name.data);
            return false;
        }
        LIST_EACH(&library->functions, struct function, function, link)
        {
            const struct function *other = libraries_find_function(set, function->key);
            if (other == NULL || libraries_find(added, other->library->name) != NULL) continue;
            buffer_printf(error, "ERR Function %s already exists", function->name.data);
            return false;
        }
    }
    return true;
}

bool libraries_join(struct libraries *set, struct libraries *added, bool replaces,
                    struct buffer *error)
{
    if (!libraries_may_join(set, added, replaces, error)) return false;
    LIST_EACH(&added->all, struct library, library, link)
    {
        struct library *old = libraries_find(set, library->name);
        if (old != NULL) libraries_remove(set, old);
    }
    LIST_EACH(&added->all, struct library, library, link)
    {
        detach(added, library);
        attach(set, library);
    }
    return true;
}
