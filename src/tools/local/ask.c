/* Sends queries to the nodes of a local cluster. Nodes are often down here, so failures print
 * nothing. A port is queried only while its node runs, because afterwards another program may have
 * it. */
#include "tools/local/internal.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "tools/common/info_reply.h"
#include <stdarg.h>
#include <stdio.h>

#define ANSWER_TIMEOUT_MS 2000
#define REQUEST_WORDS_MAX 16

bool ask_prepare(struct local *local)
{
    tls_setup_destroy(local->client.tls.setup);
    local->client = (struct cli_options){ .host = local->cli->host };
    if (!local->state.has_tls) return true;
    struct word_list paths = { 0 };
    char why[256];
    certificates_add_options(local, "", "", "", &paths);
    struct channel_tls tls = { .is_wanted = true,
                               .options = { .ca_file = paths.items[1],
                                            .client.certificate_file = paths.items[3],
                                            .client.key_file = paths.items[5] } };
    bool is_good = channel_tls_prepare(&tls, why, sizeof(why)) || local_fail(local, "%s", why);
    local->client.tls.setup = tls.setup;
    words_fini(&paths);
    return is_good;
}

void ask_link_init(struct local *local, const struct local_node *node, struct cli_link *link)
{
    cli_link_init(link, &local->client);
    cli_link_move(link, LOCAL_HOST, (uint16_t)node->port);
    link->timeout_ms = link->patience_ms = ANSWER_TIMEOUT_MS;
    link->is_quiet = true;
}

/* Logs in with the password that `up` has set if `with_own`, and otherwise with that of the command
 * line or the environment. */
static bool log_in(struct local *local, struct cli_link *link, bool with_own)
{
    const char *user = with_own ? NULL : local->cli->user;
    struct buffer own = { 0 };
    bool has_password = with_own ? server_options_find_password(&local->state.options, &own)
                                 : local->cli->password != NULL;
    if (!has_password) return false;
    struct bytes argv[] = { BYTES("AUTH"), bytes_text(user != NULL ? user : "default"),
                            with_own ? buffer_bytes(&own) : bytes_text(local->cli->password) };
    struct resp_value *reply = NULL;
    bool is_in = !cli_link_ask(link, COUNT_OF(argv), argv, &reply) && reply->type != RESP_ERROR;
    resp_value_destroy(reply);
    buffer_fini(&own);
    return is_in;
}

static struct resp_value *send_request(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    struct resp_value *reply = NULL;
    if (!cli_link_ask(link, argc, argv, &reply)) return reply;
    cli_link_close(link);
    return NULL;
}

static struct resp_value *ask(struct local *local, struct cli_link *link, size_t argc,
                              const struct bytes *argv)
{
    if (link->channel.fd < 0 && cli_link_open(link)) return NULL;
    struct resp_value *reply = send_request(link, argc, argv);
    if (reply != NULL && resp_value_is_error(reply, "NOAUTH") &&
        (log_in(local, link, false) || log_in(local, link, true))) {
        resp_value_destroy(reply);
        reply = send_request(link, argc, argv);
    }
    if (reply != NULL && cli_link_asks_for_view(link, reply)) {
        resp_value_destroy(reply);
        reply = send_request(link, argc, argv);
    }
    if (reply != NULL &&
        (resp_value_is_error(reply, "NOAUTH") || resp_value_is_error(reply, "NOPERM")))
        (void)bytes_to_text(reply->text, local->denial, sizeof(local->denial));
    return reply;
}

bool ask_check_access(struct local *local)
{
    return local->denial[0] == '\0' ||
           local_fail(local,
                      "a node answers '%s'; give a user with all permissions, and its password, "
                      "by --user and -a before --cluster",
                      local->denial);
}

struct resp_value *ask_link(struct local *local, struct cli_link *link, const char *request)
{
    struct bytes argv[REQUEST_WORDS_MAX], rest = bytes_text(request);
    size_t argc = 0;
    while (argc < REQUEST_WORDS_MAX && bytes_next_part(&rest, ' ', &argv[argc])) argc++;
    return ask(local, link, argc, argv);
}

struct resp_value *ask_words(struct local *local, const struct local_node *node,
                             const struct word_list *request)
{
    if (program_state(node->process) != PROGRAM_RUNNING) return NULL;
    struct bytes argv[REQUEST_WORDS_MAX];
    ensure(request->count <= REQUEST_WORDS_MAX);
    for (size_t i = 0; i < request->count; i++) argv[i] = bytes_text(request->items[i]);
    struct cli_link link;
    ask_link_init(local, node, &link);
    /* Send a short PING first: before the login, a server takes a long request for an attack, and
     * does not say NOAUTH. */
    resp_value_destroy(ask_link(local, &link, "PING"));
    struct resp_value *reply =
        link.channel.fd >= 0 ? ask(local, &link, request->count, argv) : NULL;
    cli_link_fini(&link);
    return reply;
}

struct resp_value *ask_node(struct local *local, const struct local_node *node, const char *format,
                            ...)
{
    if (program_state(node->process) != PROGRAM_RUNNING) return NULL;
    char request[200];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(request, sizeof(request), format, arguments);
    va_end(arguments);
    struct cli_link link;
    ask_link_init(local, node, &link);
    struct resp_value *reply = ask_link(local, &link, request);
    cli_link_fini(&link);
    if (reply == NULL || reply->type != RESP_ERROR) return reply;
    resp_value_destroy(reply);
    return NULL;
}

bool ask_members(struct local *local, const struct local_node *node, struct members *members)
{
    struct resp_value *reply = ask_node(local, node, "CLUSTER NODES");
    bool is_read = reply != NULL && members_read(members, reply->text);
    resp_value_destroy(reply);
    if (!is_read || members_find_myself(members) != NULL) return is_read;
    members_fini(members);
    return false;
}

const struct member *ask_find_member(const struct members *members, const char *id)
{
    for (size_t i = 0; i < members->count; i++)
        if (strcmp(members->items[i].id, id) == 0) return &members->items[i];
    return NULL;
}

bool ask_has(struct resp_value *reply, const char *text)
{
    bool has = reply != NULL && reply->text.data != NULL && strstr(reply->text.data, text) != NULL;
    resp_value_destroy(reply);
    return has;
}

struct role_reply ask_role(struct local *local, const struct local_node *node)
{
    struct role_reply role = { .role = ROLE_UNKNOWN };
    struct resp_value *reply = ask_node(local, node, "ROLE");
    if (reply == NULL) return role;
    const struct resp_value *items = reply->items;
    if (reply->count == 3 && bytes_equal(items[0].text, BYTES("master"))) {
        role = (struct role_reply){ .role = ROLE_PRIMARY,
                                    .offset = items[1].integer,
                                    .replica_count = items[2].count };
    } else if (reply->count == 5) {
        role = (struct role_reply){ .role = ROLE_REPLICA,
                                    .offset = items[4].integer,
                                    .primary_port = items[2].integer };
        for (size_t i = 0; i < MIN(items[3].text.size, sizeof(role.link) - 1); i++) {
            /* Keep only a-z, because the link state is printed unescaped, also in JSON. */
            char c = items[3].text.data[i];
            role.link[i] = (char)(c >= 'a' && c <= 'z' ? c : '-');
        }
    }
    resp_value_destroy(reply);
    return role;
}

char *ask_slots(struct local *local, const struct local_node *node)
{
    enum { FIELD_FLAGS = 2, FIELD_SLOTS = 8 };
    struct resp_value *reply = ask_node(local, node, "CLUSTER NODES");
    struct bytes rest = reply != NULL ? reply->text : BYTES_EMPTY, line, field;
    char *slots = NULL;
    while (slots == NULL && bytes_next_part(&rest, '\n', &line)) {
        bool is_own = false;
        for (int i = 0; i < FIELD_SLOTS && bytes_next_part(&line, ' ', &field); i++)
            is_own |= i == FIELD_FLAGS && bytes_starts_with(field, BYTES("myself"));
        if (is_own) slots = bytes_copy_text(line.size > 0 ? bytes_trim(line) : BYTES_EMPTY);
    }
    resp_value_destroy(reply);
    return slots;
}

bool ask_is_spare(struct local *local, const struct local_node *node, struct role_reply role)
{
    if (role.role != ROLE_PRIMARY || role.replica_count > 0 || local->state.is_forming)
        return false;
    char *slots = ask_slots(local, node);
    bool is_spare = slots != NULL && slots[0] == '\0';
    memory_free(slots);
    return is_spare;
}

bool ask_answers(struct local *local, const struct local_node *node)
{
    return ask_has(ask_node(local, node, "PING"), "PONG");
}

bool ask_info_is_ok(const struct local *local, const struct resp_value *info)
{
    /* A cluster with proxy-port is ready only in consensus mode, because the proxy forwards nothing
     * until then. */
    if (local->state.has_proxy && !info_reply_equals(info, "eir_consensus", "on")) return false;
    return info_reply_equals(info, "cluster_slots_ok", "16384") &&
           info_reply_equals(info, "cluster_state", "ok");
}

bool ask_is_ready(struct local *local, const struct local_node *node)
{
    struct resp_value *info = ask_node(local, node, "CLUSTER INFO");
    bool is_ok = ask_info_is_ok(local, info);
    resp_value_destroy(info);
    if (!is_ok) return false;
    struct role_reply role = ask_role(local, node);
    if (role.role == ROLE_PRIMARY) return role.replica_count >= (size_t)local->state.replicas;
    return strcmp(role.link, "connected") == 0;
}
