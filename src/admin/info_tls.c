/* The TLS section of INFO: the loaded certificates, and the status of their reload. */
#include "admin/info.h"
#include "node/core/state.h"

/* clang-format off */
static void print_certificate(const struct node *node, struct info_sink *sink,
                              const struct certificate *one, enum certificate_use use)
{
    static const struct {
        const char *label, *serial, *left;
    } names[CERTIFICATE_USE_COUNT] = {
        { "server", "tls_server_cert_serial", "tls_server_cert_expires_in_seconds" },
        { "client", "tls_client_cert_serial", "tls_client_cert_expires_in_seconds" },
        { "ca", "tls_ca_cert_serial", "tls_ca_cert_expires_in_seconds" },
    };
    bool is_there = one->serial[0] != 0;
    /* A certificate that is not loaded gets no metric. Its time to expiry would be 0, which would
     * trigger alerts about expiring certificates. */
    if (!is_there && sink->page != NULL) return;
    const struct info_row rows[] = {
        { names[use].serial, TEXT(is_there ? one->serial : "none") },
        { names[use].left /* as "tls_server_cert_expires_in_seconds",
             "tls_client_cert_expires_in_seconds", "tls_ca_cert_expires_in_seconds" */,
          INT(MAX(one->ends_s - node->clock.wall_ms / 1000, 0)),
          GAUGE("eir_tls_cert_expires_in_seconds", "Time until a loaded certificate expires"),
          .label = { "cert", names[use].label } },
        { NULL, INT(one->ends_s - one->begins_s), .label = { "cert", names[use].label },
          GAUGE("eir_tls_cert_lifetime_seconds", "Length of a loaded certificate's validity") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

void info_tls(struct node *node, struct info_sink *sink)
{
    static const struct certificates none;
    const struct certificates *all = node->options.certificates;
    if (all == NULL) all = &none;
    for (enum certificate_use use = 0; use < CERTIFICATE_USE_COUNT; use++)
        print_certificate(node, sink, &all->of[use], use);
    const struct info_row rows[] = {
        { "eir_tls_reloads", INT(all->reloads),
          COUNTER("eir_tls_reloads_total", "Reloads of changed certificate files") },
        { "eir_tls_reload_status", STATE(all->refusal[0] == 0, "ok", "err"),
          GAUGE("eir_tls_reload_status",
                "ok (1), or err (0) while the certificate files fail to load") },
        { "eir_tls_reload_error", TEXT(all->refusal),
          ABOUT("Why the certificate files fail to load") },
    };
    if (config_uses_tls(node->config)) info_add(sink, rows, COUNT_OF(rows));
}
/* clang-format on */
