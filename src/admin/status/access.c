/* The access rule of the status page.
 *
 * The HTTP port has no TLS, so no password admits to the page. If the node has a password or
 * protected mode, the page is shown only to this machine instead. A loopback connection does not
 * prove that: a web site can make its own name resolve to 127.0.0.1 (DNS rebinding), and an HTTP
 * proxy on this machine forwards remote requests. The Host header reveals DNS rebinding. A proxy
 * may rewrite Host, but most add other headers that reveal them. */
#include "admin/status/access.h"

#include "admin/visitor.h"
#include "engine/acl/acl.h"
#include "node/core/options.h"
#include "node/core/state.h"
#include <arpa/inet.h>

enum status_audience status_audience_of(const struct node *node)
{
    const struct config *config = node->config;
    if (config->http.status == CONFIG_STATUS_NO) return AUDIENCE_NOBODY;
    if (config->http.status == CONFIG_STATUS_PUBLIC) return AUDIENCE_EVERYBODY;
    bool is_protected = config->protected_mode || options_has_password(node);
    return is_protected ? AUDIENCE_LOOPBACK : AUDIENCE_EVERYBODY;
}

bool status_may_show_keys(const struct node *node)
{
    if (command_table_find(acl_terms_of(node->engine).table, BYTES("hotkeys")) == NULL)
        return false; /* rename-command has renamed or removed it */
    const struct acl_user *user = engine_acl(node->engine)->default_user;
    return visitors_are_default_user(node, status_audience_of(node) == AUDIENCE_LOOPBACK) &&
           acl_allows_subcommand(node->engine, user, "hotkeys", "get");
}

/* Whether the text is an IPv4 loopback address. Testing for the prefix "127." would also accept a
 * host name such as 127.0.0.1.example.com. */
static bool is_loopback_ipv4(struct bytes text)
{
    char terminated[INET_ADDRSTRLEN] = "";
    if (text.size == 0 || text.size >= sizeof(terminated)) return false;
    memcpy(terminated, text.data, text.size);
    uint8_t address[4];
    return strlen(terminated) == text.size && inet_pton(AF_INET, terminated, address) == 1 &&
           address[0] == 127;
}

static struct bytes without_port(struct bytes host)
{
    size_t size = host.size;
    while (size > 0 && host.data[size - 1] >= '0' && host.data[size - 1] <= '9') size--;
    return size > 0 && host.data[size - 1] == ':' ? bytes_of(host.data, size - 1) : host;
}

static bool is_loopback_host(struct bytes host)
{
    struct bytes name = without_port(host);
    return bytes_is_word(name, "localhost") || bytes_is_word(name, "[::1]") ||
           is_loopback_ipv4(name);
}

const char *status_refusal(enum status_audience audience, const char *remote_ip, struct bytes host,
                           bool is_forwarded)
{
    if (audience == AUDIENCE_EVERYBODY) return NULL;
    if (audience == AUDIENCE_NOBODY) return "The status page is switched off by http-status no.";
    if (is_forwarded)
        return "This node has a password or is in protected mode, so it does not show its status "
               "page through a proxy.\n"
               "If the proxy admits only those who may see the page, set http-status public.";
    if (ip_is_loopback(remote_ip) && is_loopback_host(host)) return NULL;
    return "This node has a password or is in protected mode, so it shows its status page only on "
           "its own machine, as http://localhost:PORT/.\n"
           "Reach it by ssh -L or kubectl port-forward, or set http-status public.";
}
