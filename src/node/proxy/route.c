/* The routes of commands. A command that is added to the server without a row here is forwarded if
 * it has keys, and refused if it administers the node or uses data without naming a key. */
#include "node/proxy/route.h"

#define QUEUED      .queued = QUEUED_AT_PRIMARY
#define HERE        .queued = QUEUED_HERE
#define ASKED       .queued = QUEUED_AT_MEMBERS
#define CHANGES_HOP .kind = ROUTE_CONNECTION, HERE, .changes_hop = true
#define CACHE       .kind = ROUTE_KEYS, QUEUED, .is_cache = true
#define SPLIT(step) CACHE, .key_step = (step)

/* The commands that the proxy splits across shards are listed by name. They treat each key by
 * itself. Only a few write commands are allowed in a transaction that is split. So a job queue,
 * which needs atomic transactions, fails at once in a database whose transactions are split. */
/* clang-format off */
static const struct {
    const char *name;
    struct command_route route;
} rows[] = {
    { "mget",      { SPLIT(1), .merge = MERGE_BY_KEY } },
    { "mset",      { SPLIT(2) } },
    { "msetex",    { SPLIT(2), .has_count = true } },
    { "json.mget", { SPLIT(1), .merge = MERGE_BY_KEY, .has_path = true } },
    { "json.mset", { SPLIT(3) } },
    { "del",       { SPLIT(1), .merge = MERGE_SUM } },
    { "unlink",    { SPLIT(1), .merge = MERGE_SUM } },
    { "exists",    { SPLIT(1), .merge = MERGE_SUM } },
    { "touch",     { SPLIT(1), .merge = MERGE_SUM } },
    { "set",       { CACHE } },
    { "setex",     { CACHE } },
    { "psetex",    { CACHE } },
    { "hset",      { CACHE } },
    { "hmset",     { CACHE } },
    { "json.set",  { CACHE } },
    { "json.del",  { CACHE } },
    { "expire",    { CACHE } },
    { "pexpire",   { CACHE } },
    { "expireat",  { CACHE } },
    { "pexpireat", { CACHE } },
    { "persist",   { CACHE } },

    { "eval",       { .kind = ROUTE_KEYS, QUEUED, .has_source = true } },
    { "eval_ro",    { .kind = ROUTE_KEYS, QUEUED, .has_source = true } },
    { "evalsha",    { .kind = ROUTE_KEYS, QUEUED, .has_digest = true } },
    { "evalsha_ro", { .kind = ROUTE_KEYS, QUEUED, .has_digest = true } },
    { "watch",      { .kind = ROUTE_WATCH } },
    { "exec",       { .kind = ROUTE_EXEC } },
    { "wait",       { .kind = ROUTE_WAIT, .merge = MERGE_MIN, QUEUED } },
    { "waitaof",    { .kind = ROUTE_WAIT, .merge = MERGE_MIN, QUEUED } },

    { "scan",      { .kind = ROUTE_SCAN, QUEUED } },
    { "keys",      { .kind = ROUTE_DATABASE, .merge = MERGE_ARRAYS, QUEUED } },
    { "dbsize",    { .kind = ROUTE_DATABASE, .merge = MERGE_SUM, QUEUED } },
    { "randomkey", { .kind = ROUTE_DATABASE, .merge = MERGE_RANDOM, QUEUED } },
    { "flushdb",   { .kind = ROUTE_FLUSH, QUEUED } },
    { "flushall",  { .kind = ROUTE_FLUSH } },
    { "info",      { .kind = ROUTE_INFO, .merge = MERGE_KEYSPACE, QUEUED } },

    { "script|load",          { .kind = ROUTE_MEMBERS, .merge = MERGE_ANY, QUEUED } },
    { "script|flush",         { .kind = ROUTE_MEMBERS } },
    { "client|list",          { .kind = ROUTE_MEMBERS, .merge = MERGE_TEXTS, ASKED } },
    { "pubsub|channels",      { .kind = ROUTE_MEMBERS, .merge = MERGE_DISTINCT, ASKED } },
    { "pubsub|shardchannels", { .kind = ROUTE_MEMBERS, .merge = MERGE_DISTINCT, ASKED } },
    { "pubsub|numsub",        { .kind = ROUTE_MEMBERS, .merge = MERGE_SUM, ASKED } },
    { "pubsub|shardnumsub",   { .kind = ROUTE_MEMBERS, .merge = MERGE_SUM, ASKED } },
    { "pubsub|numpat",        { .kind = ROUTE_MEMBERS, .merge = MERGE_SUM, ASKED } },

    { "function|load",    { .kind = ROUTE_FUNCTIONS } },
    { "function|delete",  { .kind = ROUTE_FUNCTIONS } },
    { "function|flush",   { .kind = ROUTE_FUNCTIONS } },
    { "function|restore", { .kind = ROUTE_FUNCTIONS } },
    { "function|list",    { .kind = ROUTE_KEYS, QUEUED } },
    { "function|dump",    { .kind = ROUTE_KEYS, QUEUED } },
    { "function|stats",   { .kind = ROUTE_KEYS, QUEUED } },
    { "acl|setuser",      { .kind = ROUTE_USERS } },
    { "acl|deluser",      { .kind = ROUTE_USERS } },
    { "acl|setrole",      { .kind = ROUTE_USERS } },
    { "acl|delrole",      { .kind = ROUTE_USERS } },
    { "config|set",       { .kind = ROUTE_OPTIONS } },

    { "ft.create",      { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.alter",       { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.dropindex",   { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.drop",        { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.aliasadd",    { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.aliasupdate", { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.aliasdel",    { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.search",      { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.aggregate",   { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.hybrid",      { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.cursor|read", { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.cursor|del",  { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.info",        { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.tagvals",     { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.explain",     { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.explaincli",  { .kind = ROUTE_INDEX, QUEUED } },
    { "ft.profile",     { .kind = ROUTE_INDEX, QUEUED } },
    { "ft._aliaslist",  { .kind = ROUTE_INDEX, QUEUED } },
    { "ft._list",       { .kind = ROUTE_INDEX, QUEUED } },

    { "subscribe",    { .kind = ROUTE_SUBSCRIBE } },
    { "psubscribe",   { .kind = ROUTE_SUBSCRIBE } },
    { "ssubscribe",   { .kind = ROUTE_SUBSCRIBE } },
    { "unsubscribe",  { .kind = ROUTE_CONNECTION, HERE } },
    { "punsubscribe", { .kind = ROUTE_CONNECTION, HERE } },
    { "sunsubscribe", { .kind = ROUTE_CONNECTION, HERE } },

    { "client|tracking", { .kind = ROUTE_TRACKING } },
    { "publish",         { .kind = ROUTE_PUBLISH, QUEUED } },
    { "ping",            { .kind = ROUTE_PING, QUEUED } },
    { "echo",            { .kind = ROUTE_CONNECTION, QUEUED } },
    { "unwatch",         { .kind = ROUTE_CONNECTION, QUEUED } },
    { "readonly",        { .kind = ROUTE_CONNECTION, HERE } },
    { "readwrite",       { .kind = ROUTE_CONNECTION, HERE } },
    { "client|no-evict", { .kind = ROUTE_CONNECTION, HERE } },
    { "config|get",      { .kind = ROUTE_HERE, QUEUED } },
    { "module|list",     { .kind = ROUTE_HERE, QUEUED } },
    { "lolwut",          { .kind = ROUTE_HERE, QUEUED } },
    { "cluster|keyslot", { .kind = ROUTE_HERE, QUEUED } },
    { "acl|list",        { .kind = ROUTE_HERE, QUEUED } },
    { "acl|users",       { .kind = ROUTE_HERE, QUEUED } },
    { "acl|getuser",     { .kind = ROUTE_HERE, QUEUED } },
    { "acl|roles",       { .kind = ROUTE_HERE, QUEUED } },
    { "acl|getrole",     { .kind = ROUTE_HERE, QUEUED } },
    { "acl|dryrun",      { .kind = ROUTE_HERE, QUEUED } },

    { "select",          { .kind = ROUTE_CONNECTION, .queued = QUEUED_AT_BOTH } },
    /* Only for 0.6: its proxy sends this command in a transaction, so a primary must take it. */
    { "client|getname",  { .kind = ROUTE_CONNECTION, .queued = QUEUED_AT_BOTH } },
    { "auth",            { CHANGES_HOP } },
    { "hello",           { CHANGES_HOP } },
    { "client|caching",  { CHANGES_HOP } },
    { "client|no-touch", { CHANGES_HOP } },
    { "client|sync",     { CHANGES_HOP } },

    { "cluster|slots",  { .kind = ROUTE_SLOT_MAP, HERE } },
    { "cluster|shards", { .kind = ROUTE_SLOT_MAP, HERE } },
    { "cluster|nodes",  { .kind = ROUTE_SLOT_MAP, HERE } },
    { "cluster|info",   { .kind = ROUTE_SLOT_MAP, HERE } },
    { "cluster|myid",   { .kind = ROUTE_SLOT_MAP, HERE } },

    { "client|import-source", { .kind = ROUTE_REFUSED } },
    { "script|kill",          { .kind = ROUTE_REFUSED } },
    { "function|kill",        { .kind = ROUTE_REFUSED } },
    { "migrate",              { .kind = ROUTE_REFUSED } },
    { "restore-asking",       { .kind = ROUTE_REFUSED } },
};
/* clang-format on */

/* The replies to these reads depend on the process: on its order of elements, its record of uses or
 * its way of storing a value. Nothing pairs two replies to HKEYS and HVALS but that order. */
static const char *const reads_of_primary[] = {
    "hscan",    "sscan",   "zscan",    "hkeys",       "hvals",      "touch",
    "object",   "memory",  "dump",     "xinfo",       "pfcount",    "sort_ro",
    "xpending", "bf.info", "bf.debug", "bf.scandump", "json.debug", "ft.explainkey",
};

static bool takes_any_copy(const struct command_entry *entry)
{
    uint32_t others = CMD_WRITE | CMD_MAY_REPLICATE | CMD_BLOCKING | CMD_RUNS | CMD_NAMES_INDEX |
                      CMD_FINDS_KEYS | CMD_ADMIN;
    if ((entry->flags & (CMD_READ | others)) != CMD_READ || entry->key_shape == KEYS_ABSENT)
        return false;
    const char *name = (entry->parent != NULL ? entry->parent : entry)->command->name;
    for (size_t i = 0; i < COUNT_OF(reads_of_primary); i++)
        if (strcmp(reads_of_primary[i], name) == 0) return false;
    return true;
}

const char *route_row_name(size_t index)
{
    return index < COUNT_OF(rows) ? rows[index].name : NULL;
}

static struct command_route find_route(const struct command_entry *entry)
{
    struct command_route route = { .kind = ROUTE_HERE, .is_known = true };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        if (strcmp(rows[i].name, entry->name) != 0) continue;
        route = rows[i].route;
        route.is_known = true;
        return route;
    }
    uint32_t flags = entry->flags;
    enum command_group group = entry->command->group;
    bool has_keys = entry->key_shape != KEYS_ABSENT;
    if (group == GROUP_CLUSTER)
        route.kind = ROUTE_NO_CLUSTER;
    else if (flags & CMD_ADMIN || (!has_keys && flags & (CMD_READ | CMD_WRITE)))
        route.kind = ROUTE_REFUSED;
    else if (has_keys)
        route.kind = ROUTE_KEYS;
    else if (group == GROUP_CONNECTION || group == GROUP_TRANSACTIONS)
        route.kind = ROUTE_CONNECTION;
    if (route.kind == ROUTE_KEYS || route.kind == ROUTE_HERE) route.queued = QUEUED_AT_PRIMARY;
    if (route.kind == ROUTE_CONNECTION) route.queued = QUEUED_HERE;
    route.is_cache = route.kind == ROUTE_KEYS && flags & CMD_READ && !(flags & CMD_RUNS);
    return route;
}

struct command_route route_decide(const struct command_entry *entry)
{
    struct command_route route = find_route(entry);
    route.takes_any_copy = route.kind == ROUTE_KEYS && takes_any_copy(entry);
    return route;
}
