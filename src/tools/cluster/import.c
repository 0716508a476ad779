/* The subcommand import: migrates the keys of a standalone server to the owners of their slots. */
#include "tools/cluster/check.h"
#include "tools/cluster/import_indexes.h"
#include "tools/cluster/left_out.h"
#include "tools/cluster/module_keys.h"
#include "tools/cluster/move.h"
#include "tools/cluster/run.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/socket.h"
#include "os/terminal.h"
#include "persist/dump.h"
#include "tools/cluster/standby_report.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

#define WORDS_MAX 16

struct import {
    struct cluster_run *run;
    struct remote_node *source;  /* owned; the server whose keys are imported */
    struct remote_node **owners; /* owned: each slot's primary, indexed by slot */
    /* The options for connecting to the server that keys are imported from. Their strings are
     * borrowed. */
    struct cli_options from_options;
    char *asked_password; /* owned; the source server's password, if it was typed at a prompt */
    bool is_source_here;  /* the server to import from runs on the same host as this tool */
    /* The database number (option -n), used at both the source server and the cluster. */
    char database[NUMBER_TEXT_MAX];
    size_t moved_count;
    /* Keys of unsupported types, which are not imported and stay on the source server. */
    struct unsupported_keys unsupported;
    /* The module types that the source was found to have, and those of them that the cluster cannot
     * take. Both sets are made of MODULE_BIT. */
    unsigned seen_modules, unfit_modules;
    /* A primary lacks the option skip-unsupported-keys. It may be a Valkey with modules for types
     * and encodings that Eir does not know, so those are tried. */
    bool may_have_modules;
};

static void ask_password(struct import *import)
{
    struct buffer secret = { 0 };
    if (terminal_read_secret("Please input import source node password: ", &secret) == ERR_NONE)
        import->asked_password = bytes_copy_text(buffer_bytes(&secret));
    buffer_fini(&secret);
}

static bool connect_source(struct import *import, const char *host, uint16_t port)
{
    const struct cluster_options *options = import->run->options;
    import->from_options = import->run->view.options;
    if (options->asks_from_password) ask_password(import);
    /* Casting const away is safe, because the user's name is only read. */
    import->from_options.user = (char *)options->from_user;
    import->from_options.password =
        import->asked_password != NULL ? import->asked_password : (char *)options->from_password;
    if (options->from_user != NULL && import->from_options.password == NULL)
        /* Send AUTH with an empty password, or the connection would run as the default user. */
        import->from_options.password = (char *)"";
    import->source = server_create(&import->from_options, import->run->view.console, host, port);
    return import->source != NULL;
}

/* The source must be standalone: a cluster node would answer MOVED for most keys. */
static bool is_standalone(struct import *import)
{
    struct resp_value *value = server_ask(import->source, "INFO", "cluster", NULL);
    if (value == NULL) return false;
    bool is_cluster = info_reply_equals(value, "cluster_enabled", "1");
    resp_value_destroy(value);
    if (is_cluster)
        console_print(import->run->view.console, CONSOLE_BAD,
                      "[ERR] The source node should not be a cluster node.\n");
    return !is_cluster;
}

static void find_owners(struct import *import)
{
    struct view *view = &import->run->view;
    import->owners = memory_alloc_zero(SLOT_COUNT * sizeof(struct remote_node *));
    for (size_t i = 0; i < view->count; ++i)
        for (size_t slot = 0; slot < SLOT_COUNT; ++slot)
            if (slot_set_has(&view->servers[i]->self.slots, slot))
                import->owners[slot] = view->servers[i];
}

/* Selects the database on the source, after checking that every primary has it. MIGRATE may send
 * its key without waiting for the reply to SELECT, so a primary that lacks the database would store
 * the key in database 0. */
static bool select_database(struct import *import)
{
    struct view *view = &import->run->view;
    if (view->database == 0) return true;
    for (size_t i = 0; i < view->count; ++i)
        if (view->servers[i]->self.slots.count > 0 &&
            !server_command(view->servers[i], "SELECT", import->database, NULL))
            return false;
    return server_command(import->source, "SELECT", import->database, NULL);
}

/* Whether the import's source runs on this machine. A connection to one of the machine's own
 * addresses has equal local and remote addresses. */
static bool is_source_here(const struct import *import)
{
    struct socket_address remote, local;
    socket_names(import->source->link.channel.fd, &remote, &local);
    return route_is_loopback(remote.ip) || strcmp(remote.ip, local.ip) == 0;
}

/* The source of an import is assumed to reach the nodes at the same addresses as this tool. But a
 * loopback address is of no use to a source on another machine. */
static struct node_address address_for_source(const struct import *import,
                                              struct remote_node *owner)
{
    const struct view *view = &import->run->view;
    bool is_local = import->is_source_here;
    struct node_address used = { owner->link.host, owner->link.port };
    /* MIGRATE's target is normally the address at which this tool reaches the slot's owner. The
     * node named on the command line is an exception, because that address may belong to a load
     * balancer or a tunnel. */
    if (owner != view->servers[0] && (is_local || !route_is_loopback(used.host))) return used;
    (void)server_ask_inner_address(owner);
    struct node_addresses addresses = member_addresses(&owner->self);
    struct route_step steps[ADDRESS_KIND_COUNT];
    size_t count = route_steps(&view->route, &addresses, steps);
    for (size_t i = 0; !is_local && i < count; i++)
        if (!steps[i].is_doubtful && !route_is_loopback(steps[i].address.host))
            return steps[i].address;
    return steps->address.host[0] != '\0' && steps->address.port > 0 ? steps->address : used;
}

/* MIGRATE passes on the error of RESTORE, which names no version and no cure. */
static void advise_on_payload(struct console *console, const char *error)
{
    if (strstr(error, "DUMP payload version") != NULL)
        console_print(console, CONSOLE_BAD,
                      "If the source is newer than Eir knows, set 'rdb-version-check relaxed' on "
                      "every primary.\n");
    else if (strstr(error, "Bad data format") != NULL)
        console_print(console, CONSOLE_BAD,
                      "If the source is newer than Eir knows, this key may have a type that Eir "
                      "lacks. Upgrade Eir, or remove the key at the source.\n");
}

static bool import_key(struct import *import, struct bytes key)
{
    const struct cluster_options *options = import->run->options;
    uint32_t db = (uint32_t)import->run->view.database;
    bool is_pinned = database_set_contains(server_pinned(import->run->view.servers[0]), db);
    struct remote_node *owner = import->owners[is_pinned ? pinned_slot(db) : key_slot(key)];
    struct console *console = import->run->view.console;
    char port[NUMBER_TEXT_MAX];
    char timeout[NUMBER_TEXT_MAX];
    struct node_address to = address_for_source(import, owner);
    /* A source on another host must not MIGRATE to a loopback address: whatever listens there on
     * its own host would get the key, and the source would delete it. */
    if (!import->is_source_here && route_is_loopback(to.host)) {
        console_print(console, CONSOLE_BAD,
                      "[ERR] Node %s has only a loopback address, and the source is on another "
                      "host. Run this command on the source's host.\n",
                      owner->address);
        return false;
    }
    snprintf(port, sizeof(port), "%u", to.port);
    snprintf(timeout, sizeof(timeout), "%lld", (long long)options->timeout_ms);
    struct bytes argv[WORDS_MAX] = { BYTES("MIGRATE"),
                                     bytes_text(to.host),
                                     bytes_text(port),
                                     key,
                                     bytes_text(import->database),
                                     bytes_text(timeout) };
    size_t argc = 6;
    if (options->copies) argv[argc++] = BYTES("COPY");
    if (options->replaces) argv[argc++] = BYTES("REPLACE");
    argc += migrate_auth(&import->run->view.options, owner, argv + argc);
    struct buffer name = { 0 };
    console_write_key(&name, key);
    console_print(console, CONSOLE_PLAIN, "Migrating %s to %s: ", name.data, owner->address);
    buffer_fini(&name);
    struct resp_value *value = server_try_long(import->source, argc, argv, options->timeout_ms);
    bool is_good = value != NULL && value->type != RESP_ERROR;
    if (is_good)
        console_print(console, CONSOLE_PLAIN, "%s\n",
                      value->text.data); /* MIGRATE says OK, or NOKEY if the key has expired */
    else if (value != NULL)
        console_print(console, CONSOLE_BAD, "Source %s replied with error:\n%s\n",
                      import->source->address, value->text.data);
    if (value != NULL && !is_good) advise_on_payload(console, value->text.data);
    resp_value_destroy(value);
    import->moved_count += is_good;
    return is_good;
}

/* Passes each page of the source's keys to `visit`, until that fails. */
static bool scan(struct import *import, bool (*visit)(struct import *, const struct resp_value *))
{
    struct buffer cursor = { 0 };
    buffer_append(&cursor, bytes_of("0", 2));
    bool is_good = true;
    bool is_done = false;
    while (is_good && !is_done) {
        struct resp_value *page =
            server_ask(import->source, "SCAN", cursor.data, "COUNT", "1000", NULL);
        is_good = page != NULL && page->count == 2 && visit(import, &page->items[1]);
        if (is_good) {
            buffer_clear(&cursor);
            buffer_append(&cursor, page->items[0].text);
            buffer_append_byte(&cursor, '\0');
            is_done = strcmp(cursor.data, "0") == 0;
        }
        resp_value_destroy(page);
    }
    buffer_fini(&cursor);
    return is_good;
}

/* --- what cannot be imported --- */

/* Whether Eir lacks the encoding in which the source dumps this key. The documents of Redis 8.8
 * have such an encoding, under the same type name as those that Eir reads. */
static bool has_unknown_encoding(struct import *import, struct bytes name)
{
    struct bytes argv[] = { BYTES("DUMP"), name };
    struct resp_value *payload =
        server_try_long(import->source, COUNT_OF(argv), argv, import->run->options->timeout_ms);
    enum err err = ERR_NONE;
    if (payload != NULL && payload->type == RESP_BULK &&
        !dump_verify(payload->text, true, DUMP_CHECKSUM_IGNORED)) {
        struct keyspace *scratch = keyspace_create(
            &(struct keyspace_options){ .database_count = 1, .values = value_rules_preset });
        struct access access = { .ignores_expiry = true };
        struct key key = keyspace_key(scratch, 0, name);
        struct dump_outcome outcome;
        err = dump_restore(scratch, &access, &key, payload->text, PUT_PLAIN, &outcome);
        keyspace_destroy(scratch);
    }
    resp_value_destroy(payload);
    return err == ERR_UNSUPPORTED;
}

/* Decides at the first key of a module type whether the cluster can take that type. */
static void judge_module(struct import *import, struct bytes name, struct bytes key)
{
    enum module_type type = module_keys_type(name);
    if (type == MODULE_NONE || import->seen_modules & MODULE_BIT(type)) return;
    import->seen_modules |= MODULE_BIT(type);
    if (!import->may_have_modules && has_unknown_encoding(import, key))
        import->unfit_modules |= MODULE_BIT(type);
    struct view *view = &import->run->view;
    for (size_t i = 0; i < view->count && !(import->unfit_modules & MODULE_BIT(type)); ++i) {
        struct remote_node *server = view->servers[i];
        const char *obstacle =
            server->self.slots.count > 0 ? module_keys_obstacle(server, type) : NULL;
        if (obstacle == NULL) continue;
        console_print(view->console, CONSOLE_WARNING,
                      "*** The source has keys of type %.*s, and node %s %s\n", (int)name.size,
                      name.data, server->address, obstacle);
        import->unfit_modules |= MODULE_BIT(type);
    }
}

/* Returns the type in a reply to TYPE if the cluster lacks it, and otherwise NULL. An error reply
 * gives NULL too: MIGRATE will then show whether the key can be imported. */
static const char *unsupported_type(struct import *import, const struct resp_value *reply,
                                    struct bytes key)
{
    enum value_type type;
    if (reply->type != RESP_SIMPLE || bytes_is_word(reply->text, "none")) return NULL;
    judge_module(import, reply->text, key);
    bool is_unfit = import->unfit_modules & MODULE_BIT(module_keys_type(reply->text));
    if (!is_unfit && (import->may_have_modules || value_type_parse(reply->text, &type)))
        return NULL;
    bool is_plain = reply->text.size < UNSUPPORTED_TYPE_SIZE;
    for (size_t i = 0; i < reply->text.size; ++i)
        is_plain &= reply->text.data[i] > ' ' && reply->text.data[i] <= '~';
    return is_plain ? reply->text.data : "other";
}

static bool count_unsupported(struct import *import, const struct resp_value *keys)
{
    struct cli_link *link = &import->source->link;
    enum err err = ERR_NONE;
    for (size_t i = 0; !err && i < keys->count; ++i)
        err = cli_link_send(link, 2, (struct bytes[]){ BYTES("TYPE"), keys->items[i].text });
    /* All replies are read first, because judging a type may send the source another request. */
    struct resp_value **replies =
        memory_alloc_zero((keys->count + 1) * sizeof(struct resp_value *));
    for (size_t i = 0; !err && i < keys->count; ++i) err = cli_link_read_reply(link, &replies[i]);
    for (size_t i = 0; i < keys->count; ++i) {
        const char *type = err ? NULL : unsupported_type(import, replies[i], keys->items[i].text);
        if (type != NULL) unsupported_keys_add(&import->unsupported, type, keys->items[i].text);
        resp_value_destroy(replies[i]);
    }
    memory_free(replies);
    if (err)
        console_print(import->run->view.console, CONSOLE_BAD, "[ERR] Source %s: %s\n",
                      import->source->address, cli_link_reason(link, err));
    return !err;
}

/* Refuses the import before any key moves if the source has types that the cluster does not accept.
 * Such a key would stop the import halfway, and every retry too. */
static bool types_are_accepted(struct import *import)
{
    struct view *view = &import->run->view;
    bool skips = true;
    for (size_t i = 0; i < view->count; ++i) {
        if (view->servers[i]->self.slots.count == 0) continue;
        enum skipping skipping = left_out_ask(view->servers[i]);
        import->may_have_modules |= skipping == SKIPPING_UNKNOWN;
        skips &= skipping == SKIPPING_ON;
    }
    if (!scan(import, count_unsupported)) return false;
    if (import->unsupported.count == 0 || skips) return true;
    left_out_refuse(view->console, import->source->address, &import->unsupported);
    return false;
}

static void warn_of_databases(struct import *import)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("keyspace") };
    struct resp_value *info = server_try(import->source, COUNT_OF(argv), argv);
    struct bytes rest = info != NULL && info->type != RESP_ERROR ? info->text : BYTES_EMPTY;
    char own[NUMBER_TEXT_MAX + sizeof("db:")];
    snprintf(own, sizeof(own), "db%s:", import->database);
    for (struct bytes line; bytes_next_part(&rest, '\n', &line);) {
        ptrdiff_t comma = bytes_index_of(line, ',');
        if (comma < 0 || !bytes_starts_with(line, BYTES("db"))) continue;
        if (bytes_starts_with(line, bytes_text(own))) continue;
        console_print(import->run->view.console, CONSOLE_WARNING,
                      "*** Not imported: keys outside DB %s (%.*s)\n", import->database, (int)comma,
                      line.data);
    }
    resp_value_destroy(info);
}

static void warn_of_rest(struct import *import)
{
    struct console *console = import->run->view.console;
    left_out_warn(console, import->source->address, &import->unsupported);
    warn_of_databases(import);
    struct bytes argv[] = { BYTES("FUNCTION"), BYTES("LIST") };
    struct resp_value *libraries = server_try(import->source, COUNT_OF(argv), argv);
    if (libraries != NULL && libraries->type == RESP_ARRAY && libraries->count > 0)
        console_print(console, CONSOLE_WARNING,
                      "*** Not imported: function libraries (%zu). Load them into the cluster\n",
                      libraries->count);
    resp_value_destroy(libraries);
}

/* --- moving --- */

static bool import_keys(struct import *import, const struct resp_value *keys)
{
    for (size_t i = 0; i < keys->count; ++i) {
        struct bytes argv[] = { BYTES("TYPE"), keys->items[i].text };
        bool is_left = false;
        if (import->unsupported.count > 0) {
            struct resp_value *reply = server_try(import->source, COUNT_OF(argv), argv);
            if (reply == NULL) return false;
            is_left = unsupported_type(import, reply, keys->items[i].text) != NULL;
            resp_value_destroy(reply);
        }
        if (!is_left && !import_key(import, keys->items[i].text)) return false;
    }
    return true;
}

static bool import_all(struct import *import)
{
    bool is_good = scan(import, import_keys);
    if (is_good) warn_of_rest(import);
    if (!is_good)
        console_print(
            import->run->view.console, CONSOLE_BAD,
            "[ERR] %zu keys were imported, the others are still at %s. Run the command again to "
            "continue%s.\n",
            import->moved_count, import->source->address,
            import->run->options->replaces
                ? ""
                : "; --cluster-replace overwrites keys that the cluster has already");
    return is_good;
}

static bool import_from(struct import *import, const char *host, uint16_t port)
{
    struct console *console = import->run->view.console;
    if (!connect_source(import, host, port) || !is_standalone(import)) return false;
    if (!select_database(import)) return false;
    int64_t keys = server_count(import->source, "DBSIZE", NULL);
    if (keys < 0) return false;
    console_print(console, CONSOLE_TITLE, "*** Importing %lld keys from DB %s\n", (long long)keys,
                  import->database);
    if (keys > 0 && !server_supports(import->source, "MIGRATE")) {
        console_print(console, CONSOLE_BAD,
                      "[ERR] Node %s cannot move keys yet: it has no MIGRATE command. Nothing was "
                      "changed.\n",
                      import->source->address);
        return false;
    }
    import->is_source_here = is_source_here(import);
    find_owners(import);
    if (!types_are_accepted(import)) return false;
    import_indexes(&import->run->view, import->source);
    return import_all(import);
}

int subcommand_import(struct cluster_run *run)
{
    struct view *view = &run->view;
    char host[MEMBER_HOST_MAX];
    uint16_t port;
    struct findings findings;
    if (run->options->from == NULL) {
        console_fail(run->view.console,
                     "[ERR] Option '--cluster-from' is required for subcommand 'import'.\n");
        return 1;
    }
    if (!address_read(bytes_text(run->options->from), host, &port)) {
        console_fail(run->view.console,
                     "[ERR] Invalid --cluster-from host. You need to pass a valid address (ie. "
                     "120.0.0.1:7000).\n");
        return 1;
    }
    console_print(view->console, CONSOLE_TITLE, ">>> Importing data from %s to cluster %s\n",
                  run->options->from, run->options->words[0]);
    if (!view_load(view, run->host, run->port) || standby_refuses(view)) return 1;
    if (!cluster_is_healthy(view, true, &findings)) return 1;
    struct import import = { .run = run };
    snprintf(import.database, sizeof(import.database), "%d", view->database);
    bool is_good = import_from(&import, host, port);
    server_destroy(import.source);
    memory_free(import.owners);
    memory_free(import.asked_password);
    return is_good ? 0 : 1;
}
