/* The subcommand import: migrates the keys of a standalone server to the owners of their slots. */
#include "tools/cluster/check.h"
#include "tools/cluster/move.h"
#include "tools/cluster/run.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/terminal.h"
#include <stdio.h>

#define WORDS_MAX 16

struct import {
    struct cluster_run *run;
    struct server *source;           /* owned */
    struct server **owners;          /* owned: indexed by slot */
    struct cli_options from_options; /* its strings are borrowed */
    char *asked_password;            /* owned */
    size_t moved_count;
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
    import->from_options.user = (char *)options->from_user; /* only read */
    import->from_options.password =
        import->asked_password != NULL ? import->asked_password : (char *)options->from_password;
    if (options->from_user != NULL && import->from_options.password == NULL)
        import->from_options.password = (char *)""; /* still send AUTH, to avoid the default user */
    import->source = server_create(&import->from_options, import->run->view.console, host, port);
    return import->source != NULL;
}

/* The source must be standalone: a cluster node would answer MOVED for most keys. */
static bool is_standalone(struct import *import)
{
    struct resp_value *value = server_ask(import->source, "INFO", "cluster", NULL);
    if (value == NULL) return false;
    bool is_cluster = strstr(value->text.data, "cluster_enabled:1") != NULL;
    resp_value_destroy(value);
    if (is_cluster)
        console_print(import->run->view.console, CONSOLE_BAD,
                      "[ERR] The source node should not be a cluster node.\n");
    return !is_cluster;
}

static void find_owners(struct import *import)
{
    struct view *view = &import->run->view;
    import->owners = memory_alloc_zero(SLOT_COUNT * sizeof(struct server *));
    for (size_t i = 0; i < view->count; ++i)
        for (size_t slot = 0; slot < SLOT_COUNT; ++slot)
            if (slot_set_has(&view->servers[i]->self.slots, slot))
                import->owners[slot] = view->servers[i];
}

static bool import_key(struct import *import, struct bytes key)
{
    const struct cluster_options *options = import->run->options;
    struct server *owner = import->owners[key_slot(key)];
    struct console *console = import->run->view.console;
    char port[NUMBER_TEXT_MAX];
    char timeout[NUMBER_TEXT_MAX];
    struct endpoint to = server_public_address(owner);
    snprintf(port, sizeof(port), "%u", to.port);
    snprintf(timeout, sizeof(timeout), "%lld", (long long)options->timeout_ms);
    struct bytes argv[WORDS_MAX] = { BYTES("MIGRATE"), bytes_text(to.host), bytes_text(port), key,
                                     BYTES("0"),       bytes_text(timeout) };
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
                      value->text.data); /* OK, or NOKEY: it expired */
    else if (value != NULL)
        console_print(console, CONSOLE_BAD, "Source %s replied with error:\n%s\n",
                      import->source->address, value->text.data);
    resp_value_destroy(value);
    import->moved_count += is_good;
    return is_good;
}

static bool import_all(struct import *import)
{
    struct buffer cursor = { 0 };
    buffer_append(&cursor, bytes_of("0", 2));
    bool is_good = true;
    bool is_done = false;
    while (is_good && !is_done) {
        struct resp_value *page =
            server_ask(import->source, "SCAN", cursor.data, "COUNT", "1000", NULL);
        is_good = page != NULL && page->count == 2;
        for (size_t i = 0; is_good && i < page->items[1].count; ++i)
            is_good = import_key(import, page->items[1].items[i].text);
        if (is_good) {
            buffer_clear(&cursor);
            buffer_append(&cursor, page->items[0].text);
            buffer_append_byte(&cursor, '\0');
            is_done = strcmp(cursor.data, "0") == 0;
        }
        resp_value_destroy(page);
    }
    buffer_fini(&cursor);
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
    int64_t keys = server_count(import->source, "DBSIZE", NULL);
    if (keys < 0) return false;
    console_print(console, CONSOLE_TITLE, "*** Importing %lld keys from DB 0\n", (long long)keys);
    if (keys > 0 && !server_supports(import->source, "MIGRATE")) {
        console_print(console, CONSOLE_BAD,
                      "[ERR] Node %s cannot move keys yet: it has no MIGRATE command. Nothing was "
                      "changed.\n",
                      import->source->address);
        return false;
    }
    find_owners(import);
    return import_all(import);
}

int subcommand_import(struct cluster_run *run)
{
    struct view *view = &run->view;
    char host[MEMBER_HOST_MAX];
    uint16_t port;
    struct findings findings;
    if (run->options->from == NULL) {
        console_error("[ERR] Option '--cluster-from' is required for subcommand 'import'.\n");
        return 1;
    }
    if (view->database != 0) {
        console_error("[ERR] Subcommand 'import' works on database 0 only.\n");
        return 1;
    }
    if (!address_read(bytes_text(run->options->from), host, &port)) {
        console_error("[ERR] Invalid --cluster-from host. You need to pass a valid address (ie. "
                      "120.0.0.1:7000).\n");
        return 1;
    }
    console_print(view->console, CONSOLE_TITLE, ">>> Importing data from %s to cluster %s\n",
                  run->options->from, run->options->words[0]);
    if (!view_load(view, run->host, run->port) || !cluster_is_healthy(view, true, &findings))
        return 1;
    struct import import = { .run = run };
    bool is_good = import_from(&import, host, port);
    server_destroy(import.source);
    memory_free(import.owners);
    memory_free(import.asked_password);
    return is_good ? 0 : 1;
}
