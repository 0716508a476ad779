/* The rows of the built-in modules. Each version is that of the release whose replies Eir has. */
#include "engine/modules.h"

#include "base/ensure.h"
#include "engine/command.h"
#include "keyspace/keyspace.h"

const struct engine_module *engine_module_at(const struct keyspace *keyspace, size_t index)
{
    static const struct engine_module json = { "json", 10002, ACL_JSON, true };
    static const struct engine_module blooms[BLOOM_KIND_COUNT] = {
        [BLOOM_REDIS] = { "bf", 80800, ACL_BLOOM, false },
        [BLOOM_VALKEY] = { "bf", 10001, ACL_BLOOM, true },
    };
    static const struct engine_module search = { "search", 21032, ACL_SEARCH, true };
    ensure(index < ENGINE_MODULE_COUNT);
    if (index == 2) return &search;
    return index == 0 ? &json : &blooms[keyspace_value_rules(keyspace)->bloom.kind];
}

const struct engine_module *engine_module_of(const struct keyspace *keyspace, uint32_t categories)
{
    for (size_t i = 0; i < ENGINE_MODULE_COUNT; i++) {
        const struct engine_module *module = engine_module_at(keyspace, i);
        if (categories & module->category) return module;
    }
    return NULL;
}
