/* Requests to one cluster node. They always use RESP2, because the user never sees these
 * replies. */
#include "tools/cluster/server.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/channel.h"
#include "os/socket.h"
#include "resp/reply.h"
#include "tools/common/info_reply.h"
#include <stdarg.h>
#include <stdio.h>

#define WORDS_MAX          16
#define TIMEOUT_DEFAULT_MS 10000 /* the timeout for talking to a node, unless -t sets another */
/* This is added to a request's timeout, because CLUSTER SETSLOT may wait two seconds for
 * replicas. */
#define WORK_MS 3000
/* Maximum number of pipelined requests. Their replies fit into the socket buffers, so neither side
 * blocks waiting for the other to read. */
#define BATCH_MAX 1024

bool address_read(struct bytes text, char host[MEMBER_HOST_MAX], uint16_t *port)
{
    size_t colon = text.size;
    while (colon > 0 && text.data[colon - 1] != ':') --colon;
    int64_t number;
    if (colon < 2 || !number_parse(bytes_from(text, colon), &number) || number < 1 ||
        number > UINT16_MAX)
        return false;
    struct bytes name = bytes_of(text.data, colon - 1);
    if (name.size > 2 && name.data[0] == '[' && name.data[name.size - 1] == ']')
        name = bytes_of(name.data + 1, name.size - 2);
    *port = (uint16_t)number;
    return bytes_to_text(name, host, MEMBER_HOST_MAX);
}

/* Sends the request and reads one reply, within the link's current timeout. */
static struct resp_value *exchange(struct remote_node *server, struct bytes request)
{
    struct resp_value *value;
    struct channel *channel = &server->link.channel;
    enum err err = channel->fd < 0 ? ERR_CLOSED : channel_send(channel, request);
    if (!err) err = cli_link_read_reply(&server->link, &value);
    if (!err) return value;
    if (err == ERR_UNREACHABLE)
        console_print(server->console, CONSOLE_BAD, "[ERR] Node %s does not answer.\n",
                      server->address);
    else
        console_print(server->console, CONSOLE_BAD, "[ERR] Lost the connection to node %s: %s\n",
                      server->address, err_text(err));
    cli_link_close(&server->link);
    return NULL;
}

static void count_refused_login(struct remote_node *server, const struct resp_value *error)
{
    if (bytes_starts_with(error->text, BYTES("WRONGPASS")) ||
        bytes_starts_with(error->text, BYTES("NOAUTH")))
        server->console->refused_login_count++;
}

static bool log_in(struct remote_node *server, const struct cli_options *options)
{
    if (options->password == NULL) return true;
    struct buffer request = { 0 };
    resp_write_words(&request, "AUTH", options->user != NULL ? options->user : options->password,
                     options->user != NULL ? options->password : NULL, (char *)NULL);
    struct resp_value *value = exchange(server, buffer_bytes(&request));
    buffer_fini(&request);
    bool is_in = value != NULL && !cli_context_is_refused(value);
    if (value != NULL && !is_in) {
        count_refused_login(server, value);
        server_print_error(server, value);
    }
    server->has_no_password = is_in && cli_context_needs_no_password(value);
    resp_value_destroy(value);
    return is_in;
}

/* A node that is silent for this long counts as hung, so that it does not delay work on the
 * others. */
static time_ms timeout_of(const struct remote_node *server)
{
    return server->options.timeout_ms > 0 ? server->options.timeout_ms : TIMEOUT_DEFAULT_MS;
}

void server_extend_timeout(struct remote_node *server, time_ms work_ms)
{
    server->link.channel.patience_ms = timeout_of(server) + work_ms;
}

void server_set_timeout(struct remote_node *server, time_ms timeout_ms)
{
    server->options.timeout_ms = timeout_ms;
    server->link.timeout_ms = server->link.patience_ms = timeout_of(server);
    server_extend_timeout(server, 0);
}

bool server_connect(struct remote_node *server, const struct cli_options *options)
{
    server->is_identified = false;
    server->link.is_quiet = server->console->is_muted;
    enum err err = cli_link_open(&server->link);
    /* cli_link_open has printed the error, so it is only recorded here. */
    if (err)
        console_note_failure(server->console, "Could not connect to %s: %s\n", server->address,
                             cli_link_reason(&server->link, err));
    if (err || !log_in(server, options)) {
        cli_link_close(&server->link);
        return false;
    }
    /* The kernel ends the wait for a reply if the host becomes unreachable, however long the
     * request's timeout is. For a request that the host has not taken yet, that timeout holds. */
    socket_probe_for(server->link.channel.fd, MAX(timeout_of(server), TIMEOUT_DEFAULT_MS));
    return true;
}

struct remote_node *server_create_closed(const struct cli_options *options, struct console *console,
                                         const char *host, uint16_t port)
{
    struct remote_node *server = memory_alloc_zero(sizeof(*server));
    server->console = console;
    server->options = *options;
    /* Keep the link from sending AUTH: log_in does that, so that it can print its own error
     * message. */
    server->options.password = NULL;
    cli_link_init(&server->link, &server->options);
    server->link.timeout_ms = server->link.patience_ms = timeout_of(server);
    cli_link_move(&server->link, host, port);
    snprintf(server->address, sizeof(server->address), "%s:%u", host, port);
    return server;
}

struct remote_node *server_create(const struct cli_options *options, struct console *console,
                                  const char *host, uint16_t port)
{
    struct remote_node *server = server_create_closed(options, console, host, port);
    if (server_connect(server, options)) return server;
    server_destroy(server);
    return NULL;
}

void server_destroy(struct remote_node *server)
{
    if (server == NULL) return;
    cli_link_fini(&server->link);
    member_fini(&server->self);
    memory_free(server);
}

void server_print_error(struct remote_node *server, const struct resp_value *error)
{
    if (server->is_quiet) return;
    console_print(server->console, CONSOLE_BAD, "Node %s replied with error:\n%s\n",
                  server->address, error->text.data);
}

struct resp_value *server_try_long(struct remote_node *server, size_t argc,
                                   const struct bytes *argv, time_ms work_ms)
{
    struct buffer request = { 0 };
    resp_write_command(&request, argc, argv);
    server_extend_timeout(server, work_ms);
    struct resp_value *value = exchange(server, buffer_bytes(&request));
    if (value != NULL && cli_link_asks_for_view(&server->link, value)) {
        resp_value_destroy(value);
        value = exchange(server, buffer_bytes(&request));
    }
    buffer_fini(&request);
    return value;
}

struct resp_value *server_try(struct remote_node *server, size_t argc, const struct bytes *argv)
{
    return server_try_long(server, argc, argv, WORK_MS);
}

static struct resp_value *ask(struct remote_node *server, va_list words)
{
    struct bytes argv[WORDS_MAX];
    size_t argc = 0;
    const char *word;
    while (argc < WORDS_MAX && (word = va_arg(words, const char *)) != NULL)
        argv[argc++] = bytes_text(word);
    struct resp_value *value = server_try(server, argc, argv);
    if (value == NULL || value->type != RESP_ERROR) return value;
    server_print_error(server, value);
    resp_value_destroy(value);
    return NULL;
}

struct resp_value *server_ask(struct remote_node *server, ...)
{
    va_list words;
    va_start(words, server);
    struct resp_value *value = ask(server, words);
    va_end(words);
    return value;
}

bool server_command(struct remote_node *server, ...)
{
    va_list words;
    va_start(words, server);
    struct resp_value *value = ask(server, words);
    va_end(words);
    resp_value_destroy(value);
    return value != NULL;
}

int64_t server_count(struct remote_node *server, ...)
{
    va_list words;
    va_start(words, server);
    struct resp_value *value = ask(server, words);
    va_end(words);
    int64_t count = value != NULL && value->type == RESP_INTEGER ? value->integer : -1;
    resp_value_destroy(value);
    return count;
}

struct resp_value *server_try_read(struct remote_node *server, size_t argc,
                                   const struct bytes *argv)
{
    struct resp_value *value = server_try(server, argc, argv);
    if (value == NULL || value->type != RESP_ERROR) return value;
    if (!bytes_starts_with(value->text, BYTES("READONLY")) &&
        !bytes_starts_with(value->text, BYTES("NOREPLICAS")) &&
        !bytes_starts_with(value->text, BYTES("UNCONFIRMED")))
        return value;
    resp_value_destroy(value);
    struct bytes off[] = { BYTES("CLIENT"), BYTES("SYNC"), BYTES("OFF") };
    resp_value_destroy(server_try(server, COUNT_OF(off), off));
    return server_try(server, argc, argv);
}

const struct database_set *server_pinned(struct remote_node *server)
{
    if (server->has_asked_pinned) return &server->pinned;
    server->has_asked_pinned = true;
    struct bytes argv[] = { BYTES("INFO"), BYTES("cluster") };
    struct resp_value *value = server_try(server, COUNT_OF(argv), argv);
    server->hides_pinned = value == NULL || value->type == RESP_ERROR;
    struct bytes rest = server->hides_pinned ? BYTES_EMPTY : value->text;
    for (struct bytes name, text; info_reply_next(&rest, &name, &text);) {
        if (bytes_equal(name, BYTES("eir_client_mode"))) server->hides_pinned = true;
        if (bytes_equal(name, BYTES("eir_pinned_databases")) &&
            !database_set_parse(text, &server->pinned))
            server->hides_pinned = true;
    }
    resp_value_destroy(value);
    return &server->pinned;
}

bool server_pins_slot(struct remote_node *server, size_t slot)
{
    return database_set_contains(server_pinned(server), pinned_database_of((uint32_t)slot));
}

bool server_has_open_slot(const struct remote_node *server, size_t slot)
{
    for (size_t i = 0; i < server->self.open_count; ++i)
        if (server->self.open[i].slot == slot) return true;
    return false;
}

bool server_has_proxy_port(struct remote_node *server)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("clients") };
    struct resp_value *value = server_try(server, COUNT_OF(argv), argv);
    bool has_it = info_reply_find(value, "eir_proxy_clients").size > 0;
    resp_value_destroy(value);
    return has_it;
}

/* Counts this node's keys in the selected database. For a database that is pinned to one slot, it
 * uses CLUSTER COUNTKEYSINSLOT, because DBSIZE would be redirected to that slot's owner. */
static int64_t database_size(struct remote_node *server, int64_t database)
{
    if (database_set_contains(server_pinned(server), (uint64_t)database)) {
        char slot[NUMBER_TEXT_MAX];
        snprintf(slot, sizeof(slot), "%u", pinned_slot((uint32_t)database));
        return server_count(server, "CLUSTER", "COUNTKEYSINSLOT", slot, NULL);
    }
    struct bytes request = BYTES("DBSIZE");
    struct resp_value *value = server_try_read(server, 1, &request);
    if (value == NULL) return -1;
    int64_t size = value->type == RESP_INTEGER ? value->integer : -1;
    if (value->type == RESP_ERROR) server_print_error(server, value);
    resp_value_destroy(value);
    return size;
}

int64_t server_database_size(struct remote_node *server)
{
    return database_size(server, 0);
}

const char *field_text(const struct resp_value *map, const char *field)
{
    const struct resp_value *value = resp_value_find(map, field);
    bool is_text = value != NULL && (value->type == RESP_BULK || value->type == RESP_SIMPLE);
    return is_text ? value->text.data : "";
}

int64_t field_integer(const struct resp_value *map, const char *field)
{
    const struct resp_value *value = resp_value_find(map, field);
    return value != NULL && value->type == RESP_INTEGER ? value->integer : 0;
}

/* Checks that the connected node has the expected id. Once the id has matched, any id is accepted
 * on that connection, because CLUSTER RESET HARD gives the same node a new id. */
static bool identify(struct remote_node *server, const char *id)
{
    bool is_expected = server->self.id[0] == '\0' || strcmp(server->self.id, id) == 0;
    server->is_identified |= is_expected;
    server->is_other_node = !server->is_identified;
    if (server->is_identified) return true;
    console_print(server->console, CONSOLE_BAD, "[ERR] The node at %s is not %s, but %s.\n",
                  server->address, server->self.id, id);
    cli_link_close(&server->link);
    return false;
}

/* Reads the node's CLUSTER NODES into `members`. On success the list includes the node itself, and
 * the caller must call members_fini. */
static bool read_members(struct remote_node *server, struct members *members)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("NODES") };
    struct resp_value *value = server_try_long(server, 2, argv, 0);
    if (value == NULL) return false;
    if (value->type == RESP_ERROR) {
        count_refused_login(server, value);
        if (strstr(value->text.data, "cluster support disabled") != NULL)
            console_print(server->console, CONSOLE_BAD,
                          "[ERR] Node %s is not configured as a cluster node.\n", server->address);
        else
            console_print(server->console, CONSOLE_BAD, "[ERR] Node %s %s\n", server->address,
                          value->text.data);
        resp_value_destroy(value);
        return false;
    }
    bool is_read = members_read(members, value->text);
    resp_value_destroy(value);
    const struct member *myself = is_read ? members_find_myself(members) : NULL;
    if (myself == NULL)
        console_print(server->console, CONSOLE_BAD,
                      "[ERR] Node %s sent an invalid CLUSTER NODES reply.\n", server->address);
    if (myself != NULL && identify(server, myself->id)) return true;
    if (is_read) members_fini(members);
    return false;
}

bool server_reconnect(struct remote_node *server, const struct cli_options *options)
{
    if (!server_connect(server, options)) return false;
    /* A server outside a cluster has no node id to verify. */
    if (server->self.id[0] == '\0') return true;
    struct members members;
    bool is_same = read_members(server, &members);
    if (is_same)
        members_fini(&members);
    else
        cli_link_close(&server->link);
    return is_same;
}

/* Valkey and earlier releases answer CLUSTER ADDRESSES with an error, and so does a node to a user
 * without the permission. They are not asked again. */
static void add_inner_addresses(struct remote_node *server, struct member *members, size_t count)
{
    if (server->hides_inner) return;
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("ADDRESSES") };
    struct resp_value *reply = server_try_long(server, COUNT_OF(argv), argv, 0);
    server->hides_inner = reply != NULL && reply->type == RESP_ERROR;
    for (struct member *member = members; member < members + count; member++) {
        struct node_address inner = route_find_inner(reply, member->id, (size_t)(member - members));
        (void)snprintf(member->inner_host, sizeof(member->inner_host), "%s", inner.host);
        member->inner_port = inner.port;
    }
    resp_value_destroy(reply);
}

bool server_refresh(struct remote_node *server, struct members *others)
{
    struct members members;
    if (!read_members(server, &members)) return false;
    server->has_asked_inner = others != NULL && members.count > 1;
    if (server->has_asked_inner) add_inner_addresses(server, members.items, members.count);
    struct member *myself = members_find_myself(&members);
    member_fini(&server->self);
    server->self = *myself;
    myself->open = NULL; /* server->self owns this array now */
    myself->open_count = 0;
    server->known_count = members.count;
    members_digest(&members, server->digest);
    if (others != NULL)
        *others = members;
    else
        members_fini(&members);
    return true;
}

struct node_address server_ask_inner_address(struct remote_node *server)
{
    if (!server->has_asked_inner) add_inner_addresses(server, &server->self, 1);
    server->has_asked_inner = true;
    return (struct node_address){ server->self.inner_host, server->self.inner_port };
}

struct node_address server_inner_address(struct remote_node *server)
{
    struct node_address inner = server_ask_inner_address(server);
    if (inner.host[0] != '\0') return inner;
    if (server->self.host[0] != '\0' && server->self.port > 0)
        return (struct node_address){ server->self.host, server->self.port };
    /* The node does not know its own address, so use the one at which this tool has reached it. */
    return (struct node_address){ server->link.host, server->link.port };
}

bool server_set_slot(struct remote_node *server, size_t slot, const char *state, const char *id)
{
    char number[NUMBER_TEXT_MAX];
    snprintf(number, sizeof(number), "%zu", slot);
    return server_command(server, "CLUSTER", "SETSLOT", number, state, id, NULL);
}

int64_t server_database_count(struct remote_node *server)
{
    if (server->database_count > 0) return server->database_count;
    struct bytes argv[] = { BYTES("CONFIG"), BYTES("GET"), BYTES("cluster-databases") };
    struct resp_value *value = server_try(server, 3, argv);
    int64_t count;
    bool is_known =
        value != NULL && value->count == 2 && number_parse(value->items[1].text, &count);
    server->database_count = is_known ? MAX(count, 1) : 1;
    resp_value_destroy(value);
    return server->database_count;
}

bool server_can_own_slots(struct remote_node *server)
{
    if (server->self.is_replica) return false;
    if (server->self.slots.count > 0) return true;
    if (!server->has_told_witness) {
        struct bytes argv[] = { BYTES("CONFIG"), BYTES("GET"), BYTES("cluster-voter-only") };
        struct resp_value *value = server_try(server, COUNT_OF(argv), argv);
        server->is_witness =
            value != NULL && value->count == 2 && bytes_is_word(value->items[1].text, "yes");
        server->has_told_witness = true;
        resp_value_destroy(value);
    }
    return !server->is_witness;
}

/* Sends pipelined requests. `counts` gets each integer reply, and 0 for any other reply. Returns
 * false if a request has failed. */
static bool ask_counts(struct remote_node *server, struct bytes requests, int64_t *counts,
                       size_t count)
{
    bool is_good = true;
    server_extend_timeout(server, WORK_MS);
    for (size_t i = 0; i < count; ++i) {
        struct resp_value *value = exchange(server, i == 0 ? requests : BYTES_EMPTY);
        if (value == NULL) return false;
        if (value->type == RESP_ERROR && is_good) server_print_error(server, value);
        is_good = is_good && value->type != RESP_ERROR;
        counts[i] = value->type == RESP_INTEGER ? value->integer : 0;
        resp_value_destroy(value);
    }
    return is_good;
}

static void write_count(struct buffer *requests, size_t slot)
{
    char number[NUMBER_TEXT_MAX];
    snprintf(number, sizeof(number), "%zu", slot);
    resp_write_words(requests, "CLUSTER", "COUNTKEYSINSLOT", number, (char *)NULL);
}

/* Selects the next database, wrapping to 0 after the last. With one database, sends no SELECT. */
static size_t write_select_next(struct buffer *requests, int64_t database, int64_t count)
{
    if (count == 1) return 0;
    char number[NUMBER_TEXT_MAX];
    snprintf(number, sizeof(number), "%lld", (long long)((database + 1) % count));
    resp_write_words(requests, "SELECT", number, (char *)NULL);
    return 1;
}

/* Counts the keys of the database that is pinned to this slot. Returns 0 if there is none, or if
 * its number is within the range of cluster-databases. */
static int64_t count_pinned_above(struct remote_node *server, size_t slot)
{
    uint32_t database = pinned_database_of((uint32_t)slot);
    if (!server_pins_slot(server, slot) || database < server_database_count(server)) return 0;
    char number[NUMBER_TEXT_MAX];
    snprintf(number, sizeof(number), "%u", database);
    if (!server_command(server, "SELECT", number, NULL)) return -1;
    int64_t keys = database_size(server, database);
    return server_command(server, "SELECT", "0", NULL) ? keys : -1;
}

int64_t server_count_keys(struct remote_node *server, size_t slot)
{
    int64_t databases = server_database_count(server);
    struct buffer requests = { 0 };
    int64_t counts[BATCH_MAX];
    int64_t sum = count_pinned_above(server, slot);
    for (int64_t database = 0; sum >= 0 && database < databases;) {
        size_t count = 0;
        buffer_clear(&requests);
        for (; database < databases && count + 2 <= BATCH_MAX; ++database) {
            write_count(&requests, slot);
            count += 1 + write_select_next(&requests, database, databases);
        }
        if (!ask_counts(server, buffer_bytes(&requests), counts, count)) sum = -1;
        for (size_t i = 0; sum >= 0 && i < count; ++i) sum += counts[i];
    }
    buffer_fini(&requests);
    return sum;
}

static bool count_keys_in_database(struct remote_node *server, const struct slot_bitmap *slots,
                                   size_t *sums)
{
    struct buffer requests = { 0 };
    size_t asked[BATCH_MAX];
    int64_t counts[BATCH_MAX];
    bool is_good = true;
    for (size_t slot = 0; is_good && slot < SLOT_COUNT;) {
        size_t count = 0;
        buffer_clear(&requests);
        for (; slot < SLOT_COUNT && count < BATCH_MAX; ++slot) {
            if (!slot_set_has(slots, slot)) continue;
            write_count(&requests, slot);
            asked[count++] = slot;
        }
        is_good = ask_counts(server, buffer_bytes(&requests), counts, count);
        for (size_t i = 0; is_good && i < count; ++i)
            if (counts[i] > 0) sums[asked[i]] += (size_t)counts[i];
    }
    buffer_fini(&requests);
    return is_good;
}

bool server_count_keys_by_slot(struct remote_node *server, const struct slot_bitmap *slots,
                               size_t *counts)
{
    int64_t databases = server_database_count(server);
    struct buffer request = { 0 };
    bool is_good = true;
    for (int64_t database = 0; is_good && database < databases; ++database) {
        int64_t keys = database_size(server, database);
        is_good = keys == 0 || (keys > 0 && count_keys_in_database(server, slots, counts));
        buffer_clear(&request);
        size_t count = write_select_next(&request, is_good ? database : -1, databases);
        is_good = ask_counts(server, buffer_bytes(&request), &keys, count) && is_good;
    }
    buffer_fini(&request);
    for (size_t slot = 0; is_good && slot < SLOT_COUNT; ++slot) {
        int64_t keys = slot_set_has(slots, slot) ? count_pinned_above(server, slot) : 0;
        is_good = keys >= 0;
        if (is_good) counts[slot] += (size_t)keys;
    }
    return is_good;
}

bool server_find_keys(struct remote_node *server, const struct slot_bitmap *slots,
                      struct slot_bitmap *found)
{
    size_t *counts = memory_alloc_zero(SLOT_COUNT * sizeof(*counts));
    bool is_good = server_count_keys_by_slot(server, slots, counts);
    for (size_t slot = 0; slot < SLOT_COUNT; ++slot)
        if (counts[slot] > 0) slot_set_add(found, slot);
    memory_free(counts);
    return is_good;
}

/* COMMAND INFO returns null for an unknown command. If it is not permitted, assume that the command
 * exists. */
bool server_supports(struct remote_node *server, const char *command)
{
    struct bytes argv[] = { BYTES("COMMAND"), BYTES("INFO"), bytes_text(command) };
    struct resp_value *value = server_try(server, 3, argv);
    bool is_unknown = value == NULL || (value->type == RESP_ARRAY && value->count == 1 &&
                                        !resp_value_is_aggregate(&value->items[0]));
    resp_value_destroy(value);
    return !is_unknown;
}
