/* Questions to nodes. A node that is down is usual here, so failures are silent. A port is asked
 * only while its node runs: afterwards it may be somebody else's. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "base/number.h"
#include <stdarg.h>
#include <stdio.h>

#define ANSWER_TIMEOUT_MS 2000
#define REQUEST_WORDS_MAX 8

bool ask_prepare(struct local *local)
{
    tls_setup_destroy(local->client.tls.setup);
    local->client = (struct cli_options){ .host = local->cli->host };
    if (!local->state.has_tls) return true;
    struct words paths = { 0 };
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

/* With the password that `up` has set, or with that of the command line or the environment. */
static bool log_in(struct local *local, struct cli_link *link, bool with_own)
{
    const char *user = with_own ? NULL : local->cli->user;
    const char *password = with_own ? NULL : local->cli->password;
    for (size_t i = 0; with_own && i < local->state.options.count; i++) {
        const char *option = local->state.options.items[i];
        option += strspn(option, "-");
        if (bytes_starts_with(bytes_text(option), BYTES("requirepass=")))
            password = strchr(option, '=') + 1;
    }
    if (password == NULL) return false;
    struct bytes argv[] = { BYTES("AUTH"), bytes_text(user != NULL ? user : "default"),
                            bytes_text(password) };
    struct resp_value *reply = NULL;
    bool is_in = !cli_link_ask(link, COUNT_OF(argv), argv, &reply) && reply->type != RESP_ERROR;
    resp_value_destroy(reply);
    return is_in;
}

static struct resp_value *send_request(struct cli_link *link, const char *request)
{
    struct bytes argv[REQUEST_WORDS_MAX], rest = bytes_text(request);
    size_t argc = 0;
    while (argc < REQUEST_WORDS_MAX && bytes_next_part(&rest, ' ', &argv[argc])) argc++;
    struct resp_value *reply = NULL;
    if (!cli_link_ask(link, argc, argv, &reply)) return reply;
    cli_link_close(link);
    return NULL;
}

struct resp_value *ask_link(struct local *local, struct cli_link *link, const char *request)
{
    if (link->channel.fd < 0 && cli_link_open(link)) return NULL;
    struct resp_value *reply = send_request(link, request);
    if (reply != NULL && resp_value_is_error(reply, "NOAUTH") &&
        (log_in(local, link, false) || log_in(local, link, true))) {
        resp_value_destroy(reply);
        reply = send_request(link, request);
    }
    if (reply != NULL && cli_link_asks_for_view(link, reply)) {
        resp_value_destroy(reply);
        reply = send_request(link, request);
    }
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
            char c = items[3].text.data[i]; /* it is printed as it is, also in JSON */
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

bool ask_is_ok(struct local *local, const struct local_node *node)
{
    struct resp_value *info = ask_node(local, node, "CLUSTER INFO");
    bool has_all = info != NULL && info->text.data != NULL &&
                   strstr(info->text.data, "cluster_slots_ok:16384") != NULL;
    /* proxy-port forwards nothing before consensus mode is on. */
    if (has_all && local->state.has_proxy)
        has_all = strstr(info->text.data, "eir_consensus:on") != NULL;
    return ask_has(info, "cluster_state:ok") && has_all;
}

bool ask_is_ready(struct local *local, const struct local_node *node)
{
    if (!ask_is_ok(local, node)) return false;
    struct role_reply role = ask_role(local, node);
    if (role.role == ROLE_PRIMARY) return role.replica_count >= (size_t)local->state.replicas;
    return strcmp(role.link, "connected") == 0;
}
