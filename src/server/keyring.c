/* Loading TLS certificates, and reloading them when their files change.
 *
 * Certificates are renewed by programs that do not notify the server, so a thread reads the files
 * every few seconds. It compares their content, not their timestamps: Kubernetes swaps a symbolic
 * link above them, and copies keep old timestamps. An update of several files may be seen half
 * done, so new files are used only if they match each other. Open connections are not affected. */
#include "server/keyring.h"

#include "base/log.h"
#include "base/memory.h"
#include "server/internal.h"

#include <stdio.h>

#define RELOAD_PERIOD_MS 5000 /* the TLS reload period if tls-auto-reload-interval is 0 */
#define WARN_PERIOD_MS   (3600 * INT64_C(1000))

static const char *const use_names[CERTIFICATE_USE_COUNT] = { "Server", "Client", "CA" };

static struct tls_options options_of(const struct config *config)
{
    return (struct tls_options){
        .server = { config->tls_cert_file, config->tls_key_file, config->tls_key_file_pass },
        .client = { config->tls_client_cert_file, config->tls_client_key_file,
                    config->tls_client_key_file_pass },
        .ca_file = config->tls_ca_cert_file,
        .ca_directory = config->tls_ca_cert_dir,
        .dh_file = config->tls_dh_params_file,
        .protocols = config->tls_protocols,
        .ciphers = config->tls_ciphers,
        .ciphersuites = config->tls_ciphersuites,
        .prefers_own_ciphers = config->tls_prefer_server_ciphers,
        .resumes = config->tls_session_caching,
        .session_count_max = config->tls_session_cache_size,
        .session_life_s = config->tls_session_cache_timeout_s,
    };
}

static const char *what_is_missing(const struct config *config)
{
    if (config->tls_cert_file[0] == 0) return "No tls-cert-file configured!";
    if (config->tls_key_file[0] == 0) return "No tls-key-file configured!";
    bool verifies = config->tls_cluster || config->tls_replication || config->standby.tls ||
                    config->tls_auth_clients != CONFIG_TLS_AUTH_NO;
    if (!verifies || config->tls_ca_cert_file[0] != 0 || config->tls_ca_cert_dir[0] != 0)
        return NULL;
    return "Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster, "
           "tls-replication or tls-auth-clients are enabled!";
}

/* One attempt to load the TLS certificate files. */
struct keyring_reload {
    struct node_job job;
    /* Owned; a copy of the configuration, since the event loop may change the original
     * meanwhile. */
    struct config *config;
    uint64_t generation;
    int64_t now_s;
    bool must_fit[TLS_FIT_COUNT];
    /* The job gets the digest of the loaded certificate files, or 0 to force a load, and stores the
     * digest of the files that it finds. */
    uint64_t digest;
    /* The new TLS setup; owned. NULL if the certificate files are unchanged, or were rejected for
     * the reason in `why`. */
    struct tls_setup *setup;
    struct buffer why;
};

static bool is_acceptable(struct keyring_reload *reload)
{
    for (enum certificate_use use = 0; use < CERTIFICATE_USE_COUNT; use++) {
        struct certificate one = tls_setup_certificate(reload->setup, use);
        if (one.serial[0] == 0 || (one.begins_s <= reload->now_s && reload->now_s < one.ends_s))
            continue;
        buffer_printf(
            &reload->why, "%s TLS certificate is invalid: it %s (serial %s)", use_names[use],
            reload->now_s < one.begins_s ? "is not yet valid" : "has expired", one.serial);
        return false;
    }
    static const char *const faults[TLS_FIT_COUNT] = {
        [TLS_FIT_CA] = "is not trusted by the configured CA",
        [TLS_FIT_SERVER] = "is not valid for servers (serverAuth)",
        [TLS_FIT_CLIENT] = ("is not valid for clients (clientAuth), so other nodes would refuse "
                            "this node; set tls-client-cert-file to one that is"),
        [TLS_FIT_SERVER_HANDSHAKE] = "fails a trial handshake as a server",
        [TLS_FIT_CLIENT_HANDSHAKE] = "fails a trial handshake as a client",
    };
    for (enum tls_fit fit = 0; fit < TLS_FIT_COUNT; fit++) {
        const char *error = reload->must_fit[fit] ? tls_setup_check(reload->setup, fit) : NULL;
        if (error == NULL) continue;
        buffer_printf(&reload->why, "The certificate %s: %s", faults[fit], error);
        return false;
    }
    return true;
}

static void reload_run(struct node_job *job)
{
    struct keyring_reload *reload = CONTAINER_OF(job, struct keyring_reload, job);
    struct tls_options options = options_of(reload->config);
    /* The digest of the certificate files is taken first, so that files which change during the
     * load are loaded again next time. */
    uint64_t digest = tls_files_digest(&options);
    if (reload->digest != 0 && digest == reload->digest) return;
    reload->digest = digest;
    const char *missing = what_is_missing(reload->config);
    if (missing != NULL)
        buffer_append_text(&reload->why, missing);
    else
        reload->setup = tls_setup_create(&options, &reload->why);
    if (reload->setup == NULL || is_acceptable(reload)) return;
    tls_setup_destroy(reload->setup);
    reload->setup = NULL;
}

static void reload_destroy(struct node_job *job)
{
    struct keyring_reload *reload = CONTAINER_OF(job, struct keyring_reload, job);
    config_destroy(reload->config);
    tls_setup_destroy(reload->setup);
    buffer_fini(&reload->why);
    memory_free(reload);
}

/* Whether peers are expected to verify this node's certificate when it connects as a TLS client. On
 * the bus they always do. For replication, the primary is assumed to have this node's
 * tls-auth-clients, since the two may swap roles. */
static bool is_verified_as_client(const struct config *config)
{
    return config->tls_client_cert_file[0] != 0 ||
           (config->cluster_enabled && config->tls_cluster) ||
           (config->tls_replication && config->tls_auth_clients != CONFIG_TLS_AUTH_NO);
}

static struct keyring_reload *reload_create(const struct keyring *keyring,
                                            const struct config *config, struct node_clock clock)
{
    struct keyring_reload *reload = memory_alloc(sizeof(*reload));
    *reload = (struct keyring_reload){
        .job = { .queue = QUEUE_CERTIFICATES, .run = reload_run, .destroy = reload_destroy },
        .config = config_copy(config),
        .generation = keyring->generation,
        .now_s = clock.wall_ms / 1000,
    };
    /* When reloading certificates, skip any check that the current certificates fail. Some servers
     * have a publicly issued certificate and configure a CA only to verify their clients, so they
     * never pass the CA check. */
    for (enum tls_fit fit = 0; fit < TLS_FIT_COUNT; fit++)
        reload->must_fit[fit] =
            keyring->setup != NULL && tls_setup_check(keyring->setup, fit) == NULL;
    reload->must_fit[TLS_FIT_CLIENT] &= is_verified_as_client(config);
    reload->must_fit[TLS_FIT_CLIENT_HANDSHAKE] &= is_verified_as_client(config);
    return reload;
}

/* Replaces control characters, so that no file name can break a line of INFO or of the log. */
static void print_why(const struct keyring_reload *reload, char *text, size_t capacity)
{
    size_t size = MIN(reload->why.size, capacity - 1);
    for (size_t i = 0; i < size; i++)
        text[i] = (char)((unsigned char)reload->why.data[i] < ' ' ? ' ' : reload->why.data[i]);
    text[size] = 0;
}

static void take_setup(struct keyring *keyring, struct keyring_reload *reload)
{
    tls_setup_destroy(keyring->setup);
    keyring->setup = reload->setup;
    reload->setup = NULL;
    keyring->digest = reload->digest;
    keyring->shown.refusal[0] = 0;
    for (enum certificate_use use = 0; use < CERTIFICATE_USE_COUNT; use++) {
        keyring->shown.of[use] = tls_setup_certificate(keyring->setup, use);
        keyring->warns_ms[use] = 0;
    }
}

bool keyring_configure(struct keyring *keyring, const struct config *config,
                       struct node_clock clock)
{
    keyring->generation++;
    if (!config_uses_tls(config)) {
        keyring_fini(keyring);
        return true;
    }
    struct keyring_reload *reload = reload_create(keyring, config, clock);
    /* Accept a certificate that the configured CA has not issued, since the operator may intend
     * that, unless the cluster bus would reject it. */
    reload->must_fit[TLS_FIT_CA] &= config->cluster_enabled && config->tls_cluster;
    /* A new TLS configuration is tested with a trial handshake. Ignore its failure if the TLS files
     * are unchanged: an operator may set new ciphers first and the matching certificate afterwards,
     * and the first step must not be refused. */
    struct tls_options options = options_of(config);
    if (keyring->setup != NULL && tls_files_digest(&options) == keyring->digest)
        reload->must_fit[TLS_FIT_SERVER_HANDSHAKE] = reload->must_fit[TLS_FIT_CLIENT_HANDSHAKE] =
            false;
    reload_run(&reload->job);
    bool is_taken = reload->setup != NULL;
    char why[sizeof(keyring->shown.refusal)];
    print_why(reload, why, sizeof(why));
    if (is_taken)
        take_setup(keyring, reload);
    else
        log_warning("%s", why);
    reload_destroy(&reload->job);
    return is_taken;
}

/* Logs a warning once five sixths of a certificate's lifetime have passed. Renewal is overdue by
 * then: it usually happens at two thirds. */
static void warn_of_expiry(struct keyring *keyring, enum certificate_use use,
                           struct node_clock clock)
{
    const struct certificate *one = &keyring->shown.of[use];
    int64_t left_s = one->ends_s - clock.wall_ms / 1000;
    if (one->serial[0] == 0 || left_s > (one->ends_s - one->begins_s) / 6) return;
    if (clock.now_ms < keyring->warns_ms[use]) return;
    keyring->warns_ms[use] = clock.now_ms + WARN_PERIOD_MS;
    if (left_s <= 0) {
        log_warning("%s TLS certificate %s has expired: new connections fail until its file is "
                    "replaced",
                    use_names[use], one->serial);
        return;
    }
    keyring->warns_ms[use] = MIN(keyring->warns_ms[use], clock.now_ms + left_s * 1000);
    log_warning("%s TLS certificate %s expires in %lld seconds (%.1f days): renew it",
                use_names[use], one->serial, (long long)left_s, (double)left_s / 86400);
}

void keyring_watch(struct keyring *keyring, const struct config *config, struct node_clock clock,
                   struct worker_queues *queues)
{
    if (keyring->setup == NULL) return;
    for (enum certificate_use use = 0; use < CERTIFICATE_USE_COUNT; use++)
        warn_of_expiry(keyring, use, clock);
    time_ms period_ms = config->tls_auto_reload_interval_s * 1000;
    if (period_ms == 0) period_ms = RELOAD_PERIOD_MS;
    if (keyring->is_reloading || clock.now_ms - keyring->reloaded_ms < period_ms) return;
    keyring->is_reloading = true;
    keyring->reloaded_ms = clock.now_ms;
    struct keyring_reload *reload = reload_create(keyring, config, clock);
    reload->digest = keyring->digest;
    worker_queues_submit(queues, &reload->job);
}

static void take_result(struct keyring *keyring, struct keyring_reload *reload)
{
    if (reload->setup != NULL) {
        take_setup(keyring, reload);
        keyring->shown.reloads++;
        log_notice("TLS materials reloaded successfully: serial %s",
                   keyring->shown.of[CERTIFICATE_SERVER].serial);
        return;
    }
    /* Certificate files that were rejected are tried again at each reload, since they may become
     * valid later. Log the rejection only when its reason changes. */
    char why[sizeof(keyring->shown.refusal)] = "";
    print_why(reload, why, sizeof(why));
    if (why[0] != 0 && strcmp(why, keyring->shown.refusal) != 0)
        log_warning("Background TLS reload failed, keeping the old certificates: %s", why);
    memcpy(keyring->shown.refusal, why, sizeof(why));
}

void keyring_reload_done(struct keyring *keyring, struct node_job *job)
{
    struct keyring_reload *reload = CONTAINER_OF(job, struct keyring_reload, job);
    keyring->is_reloading = false;
    if (reload->generation == keyring->generation) take_result(keyring, reload);
    reload_destroy(job);
}

void keyring_fini(struct keyring *keyring)
{
    tls_setup_destroy(keyring->setup);
    keyring->setup = NULL;
    keyring->shown = (struct certificates){ 0 };
}
