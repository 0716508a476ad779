/* Requests to one site of a pair. Its address may be a load balancer or a primary-port, so a new
 * connection may lead to another member, and that is accepted. */
#include "tools/cluster/standby_site.h"

#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/common/info_reply.h"
#include <stdarg.h>
#include <stdio.h>

#define REPORT_MS 3000 /* between progress lines; a normal switch ends before the first */

const char *site_role_text(enum site_role role)
{
    static const char *const texts[] = { "unknown", "none", "active", "yielding", "standby" };
    return texts[role];
}

static enum site_role role_read(struct bytes text)
{
    for (enum site_role role = SITE_NONE; role <= SITE_STANDBY; role++)
        if (bytes_is_word(text, site_role_text(role))) return role;
    return SITE_UNKNOWN;
}

struct site_status site_status_of(struct remote_node *server)
{
    struct resp_value *reply = server_ask(server, "CLUSTER", "STANDBY", "STATUS", NULL);
    struct site_status status = { .role = role_read(info_reply_find(reply, "role")),
                                  .generation = info_reply_integer(reply, "generation", 0),
                                  .wall_ms = info_reply_integer(reply, "time_ms", 0),
                                  .port = (uint16_t)info_reply_unsigned(reply, "port") };
    status.received_bytes = info_reply_unsigned(reply, "received_bytes");
    status.is_stopped = info_reply_equals(reply, "state", "stopped");
    bytes_to_text(info_reply_find(reply, "pair"), status.pair, sizeof(status.pair));
    bytes_to_text(info_reply_find(reply, "host"), status.host, sizeof(status.host));
    resp_value_destroy(reply);
    return status;
}

bool site_open(struct remote_site *site, const char *host, uint16_t port)
{
    site->server = server_create(&site->options, site->console, host, port);
    if (site->server == NULL) return false;
    size_t refused_count = site->console->refused_login_count;
    if (server_refresh(site->server, &site->members)) site->status = site_status_of(site->server);
    if (site->console->refused_login_count > refused_count) return false;
    site->muted.is_muted = true;
    site->server->console = &site->muted;
    if (site->status.role != SITE_UNKNOWN) return true;
    console_print(site->console, CONSOLE_BAD,
                  "[ERR] %s does not tell its role. The address must lead to a working node of "
                  "Eir: to its client port or primary-port, not to proxy-port. A TLS "
                  "port needs --tls.\n",
                  site->server->address);
    return false;
}

void site_close(struct remote_site *site)
{
    server_destroy(site->server);
    members_fini(&site->members);
}

bool site_has_member(const struct remote_site *site, const char *id)
{
    for (size_t i = 0; i < site->members.count; i++)
        if (strcmp(site->members.items[i].id, id) == 0) return true;
    return false;
}

static bool reconnect(struct remote_site *site)
{
    return site->server->link.channel.fd >= 0 || server_connect(site->server, &site->options);
}

struct site_status site_poll(struct remote_site *site)
{
    return reconnect(site) ? site_status_of(site->server) : (struct site_status){ 0 };
}

struct site_probe site_probe(struct remote_node *from, struct node_address address, time_ms work_ms)
{
    char port[NUMBER_TEXT_MAX];
    snprintf(port, sizeof(port), "%u", address.port);
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("STANDBY"), BYTES("CHECK"),
                            bytes_text(address.host), bytes_text(port) };
    struct resp_value *reply = server_try_long(from, COUNT_OF(argv), argv, work_ms);
    struct site_probe probe = { .error = "no answer" };
    if (reply == NULL) return probe;
    struct bytes rest = reply->text, id, role;
    if (reply->type == RESP_ERROR) {
        if (bytes_starts_with(rest, BYTES("ERR "))) rest = bytes_from(rest, strlen("ERR "));
        snprintf(probe.error, sizeof(probe.error), "%.*s", (int)rest.size, rest.data);
    } else if (bytes_next_part(&rest, ' ', &id) && bytes_next_part(&rest, ' ', &role) &&
               bytes_to_text(id, probe.id, sizeof(probe.id))) {
        probe.role = role_read(role);
    }
    resp_value_destroy(reply);
    return probe;
}

bool site_is_reached(const struct remote_site *to, struct node_address address,
                     struct remote_node *from)
{
    struct site_probe probe = site_probe(from, address, SITE_CHECK_MS);
    if (probe.role != SITE_UNKNOWN && site_has_member(to, probe.id)) return true;
    console_print(to->console, CONSOLE_BAD, "[ERR] Node %s cannot link to %s:%u: %s\n",
                  from->address, address.host, address.port,
                  probe.role == SITE_UNKNOWN ? probe.error
                                             : "from there, the address leads to a third cluster, "
                                               "or to a node that has not joined yet");
    return false;
}

struct site_wait site_wait_begin(const struct remote_site *site)
{
    time_ms now_ms = clock_now_ms();
    return (struct site_wait){ .console = site->console,
                               .until_ms = now_ms + site->options.cluster.timeout_ms,
                               .report_ms = now_ms + REPORT_MS };
}

bool site_wait_more(struct site_wait *wait, const char *address, const char *why)
{
    time_ms now_ms = clock_now_ms();
    if (now_ms >= wait->until_ms) return false;
    if (now_ms >= wait->report_ms && !wait->console->is_muted) {
        console_error("Waiting up to %lld s for %s: %s\n",
                      (long long)(wait->until_ms - now_ms + 999) / 1000, address, why);
        wait->report_ms = now_ms + REPORT_MS;
    }
    terminal_pause(SITE_POLL_US);
    return true;
}

static enum site_outcome outcome_of(const struct resp_value *reply)
{
    if (reply == NULL) return SITE_UNCERTAIN;
    if (reply->type != RESP_ERROR) return SITE_CHANGED;
    bool may_commit = bytes_starts_with(reply->text, BYTES("NOQUORUM")) ||
                      bytes_starts_with(reply->text, BYTES("TRYAGAIN"));
    return may_commit ? SITE_UNCERTAIN : SITE_REFUSED;
}

enum site_outcome site_change(struct remote_site *site, ...)
{
    struct bytes argv[7] = { BYTES("CLUSTER"), BYTES("STANDBY") };
    size_t argc = 2;
    va_list words;
    va_start(words, site);
    for (const char *word; argc < COUNT_OF(argv) && (word = va_arg(words, const char *)) != NULL;)
        argv[argc++] = bytes_text(word);
    va_end(words);

    struct site_wait wait = site_wait_begin(site);
    const char *address = site->server->address;
    enum site_outcome outcome;
    bool may_have_changed = false;
    char why[512];
    do {
        struct resp_value *reply = reconnect(site) ? server_try(site->server, argc, argv) : NULL;
        outcome = outcome_of(reply);
        may_have_changed |= outcome == SITE_UNCERTAIN;
        bool is_error = reply != NULL && reply->type == RESP_ERROR;
        snprintf(why, sizeof(why), "%s", is_error ? reply->text.data : "no answer");
        resp_value_destroy(reply);
    } while (outcome == SITE_UNCERTAIN && site_wait_more(&wait, address, why));
    if (outcome == SITE_CHANGED) return outcome;
    /* A repeated command may be refused because an earlier attempt has taken effect. */
    bool has_failed = !may_have_changed || !site->is_outcome_watched;
    console_print(site->console, has_failed ? CONSOLE_BAD : CONSOLE_WARNING, "[%s] %s %s: %s\n",
                  has_failed ? "ERR" : "WARNING", address,
                  may_have_changed ? "has not confirmed the change, which may still take effect"
                                   : "refuses the change",
                  why);
    return may_have_changed ? SITE_UNCERTAIN : SITE_REFUSED;
}

void site_await_role(const struct remote_site *site, struct view *view, enum site_role role)
{
    struct site_wait wait = site_wait_begin(site);
    struct console muted = { .is_muted = true };
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        server->console = &muted;
        enum site_role seen;
        while ((seen = site_status_of(server).role) != role && seen != SITE_UNKNOWN) {
            if (site_wait_more(&wait, server->address, "it has not learnt its new role")) continue;
            console_print(view->console, CONSOLE_WARNING,
                          "[WARNING] Node %s still has the role %s.\n", server->address,
                          site_role_text(seen));
            break;
        }
        server->console = view->console;
    }
}
