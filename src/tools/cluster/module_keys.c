/* Finding keys that a target cannot hold. A slot that moves key by key would stay half moved at
 * such a key, so the tools look for one before they open the slot. */
#include "tools/cluster/module_keys.h"

#include "base/ensure.h"
#include "base/number.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

static const struct {
    const char *name;    /* the reply to TYPE */
    const char *command; /* a command that every server with this type has */
    /* The step of LOADBACKUP by which an Eir primary tells whether its replicas have the type. */
    const char *step, *argument;
} modules[MODULE_TYPE_COUNT] = {
    [MODULE_JSON] = { "ReJSON-RL", "JSON.TYPE", "DOCUMENTS", NULL },
    [MODULE_REDIS_BLOOM] = { "MBbloom--", "BF.EXISTS", "FILTERS", "0" },
    [MODULE_VALKEY_BLOOM] = { "bloomfltr", "BF.EXISTS", "FILTERS", "1" },
};

enum module_type module_keys_type(struct bytes name)
{
    for (enum module_type type = MODULE_NONE + 1; type < MODULE_TYPE_COUNT; type++)
        if (bytes_equal(name, bytes_text(modules[type].name))) return type;
    return MODULE_NONE;
}

const char *module_keys_obstacle(struct remote_node *server, enum module_type type)
{
    ensure(type != MODULE_NONE);
    if (!server_supports(server, modules[type].command)) return "lacks that type";
    const char *argument = modules[type].argument;
    struct bytes argv[] = { BYTES("LOADBACKUP"), bytes_text(modules[type].step),
                            argument != NULL ? bytes_text(argument) : BYTES_EMPTY };
    struct resp_value *reply = server_try(server, argument != NULL ? 3 : 2, argv);
    bool is_refused = reply != NULL && resp_value_is_error(reply, "NOREPLICAS");
    resp_value_destroy(reply);
    return is_refused ? "has a replica that lacks that type" : NULL;
}

/* `obstacle` is NULL if the target has the type, and has refused the key for another reason. */
static void describe(const struct remote_node *to, struct bytes key, enum module_type type,
                     const char *obstacle, struct buffer *why)
{
    struct buffer name = { 0 };
    console_write_key(&name, key);
    buffer_printf(why,
                  "Key '%s' of type %s cannot move: node %s %s. %s, or save such keys with DUMP "
                  "and delete them.",
                  name.data, modules[type].name, to->address,
                  obstacle != NULL ? obstacle : "refuses it with the error above",
                  obstacle != NULL ? "Upgrade the nodes of that shard" : "Remove the cause");
    buffer_append_byte(why, '\0');
    buffer_fini(&name);
}

/* Whether a node may have keys of a type. Only documents are counted in INFO. */
static bool may_have(struct remote_node *server, enum module_type type)
{
    if (!server_supports(server, modules[type].command)) return false;
    if (type != MODULE_JSON) return true;
    struct bytes argv[] = { BYTES("INFO"), BYTES("everything") };
    struct resp_value *info = server_try(server, COUNT_OF(argv), argv);
    bool has_none = info_reply_equals(info, "json_num_documents", "0");
    resp_value_destroy(info);
    return !has_none;
}

/* Searches the selected database. SCAN is used because GETKEYSINSLOT has no cursor, and would stall
 * the node on a large slot. */
static bool find_in_database(struct remote_node *server, enum module_type type,
                             const struct slot_bitmap *slots, struct buffer *key)
{
    char cursor[NUMBER_TEXT_MAX] = "0";
    bool is_found = false, has_page;
    do {
        struct bytes argv[] = { BYTES("SCAN"), bytes_text(cursor), BYTES("COUNT"),
                                BYTES("1000"), BYTES("TYPE"),      bytes_text(modules[type].name) };
        struct resp_value *page = server_try_read(server, COUNT_OF(argv), argv);
        has_page = page != NULL && page->type == RESP_ARRAY && page->count == 2;
        for (size_t i = 0; has_page && !is_found && i < page->items[1].count; i++) {
            struct bytes name = page->items[1].items[i].text;
            is_found = slot_set_has(slots, key_slot(name));
            if (is_found) buffer_append(key, name);
        }
        if (has_page) bytes_to_text(page->items[0].text, cursor, sizeof(cursor));
        resp_value_destroy(page);
    } while (has_page && !is_found && strcmp(cursor, "0") != 0);
    return is_found;
}

static bool find(struct remote_node *server, enum module_type type, const struct slot_bitmap *slots,
                 struct buffer *key)
{
    int64_t databases = server_database_count(server);
    bool is_found = false;
    for (int64_t i = 0; i < databases && !is_found; i++) {
        /* A pinned database moves only atomically, so it is never left half moved. */
        if (database_set_contains(server_pinned(server), (uint64_t)i)) continue;
        char database[NUMBER_TEXT_MAX];
        snprintf(database, sizeof(database), "%lld", (long long)i);
        if (databases > 1 && !server_command(server, "SELECT", database, NULL)) break;
        is_found = find_in_database(server, type, slots, key);
    }
    if (databases > 1) (void)server_command(server, "SELECT", "0", NULL);
    return is_found;
}

bool module_keys_find_unfit(struct remote_node *from, struct remote_node *to,
                            const struct slot_bitmap *slots, struct buffer *why)
{
    struct buffer key = { 0 };
    bool is_found = false;
    for (enum module_type type = MODULE_NONE + 1; type < MODULE_TYPE_COUNT && !is_found; type++) {
        const char *obstacle = slots->count > 0 ? module_keys_obstacle(to, type) : NULL;
        /* A node that does not answer is reported by the move itself. */
        if (obstacle == NULL || to->link.channel.fd < 0) continue;
        is_found = may_have(from, type) && find(from, type, slots, &key);
        if (is_found) describe(to, buffer_bytes(&key), type, obstacle, why);
    }
    buffer_fini(&key);
    return is_found;
}

void module_keys_print_failure(struct remote_node *from, struct remote_node *to, struct bytes key)
{
    struct bytes argv[] = { BYTES("TYPE"), key };
    struct resp_value *reply = server_try(from, COUNT_OF(argv), argv);
    enum module_type type = reply != NULL ? module_keys_type(reply->text) : MODULE_NONE;
    resp_value_destroy(reply);
    if (type == MODULE_NONE) return;
    const char *obstacle = module_keys_obstacle(to, type);
    struct buffer why = { 0 };
    describe(to, key, type, obstacle, &why);
    console_print(from->console, CONSOLE_BAD, "[ERR] %s\n", why.data);
    buffer_fini(&why);
}
