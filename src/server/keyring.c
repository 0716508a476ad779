/* Certificates are renewed while the server runs, by programs that tell it nothing.
 *
 * So a thread reads the files every few seconds. Their content decides, not their dates: Kubernetes
 * turns a link above them, and copies keep old dates. Whoever writes three files one after the
 * other is seen half way, so new ones count only when they fit together. Open connections never
 * notice. */
#include "server/keyring.h"

#include "base/log.h"
#include "base/memory.h"
#include "server/internal.h"

#include <stdio.h>

#define LOOK_PERIOD_MS 5000 /* without tls-auto-reload-interval */
#define WARN_PERIOD_MS (3600 * INT64_C(1000))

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
    bool verifies = config->tls_cluster || config->tls_replication ||
                    config->tls_auth_clients != CONFIG_TLS_AUTH_NO;
    if (!verifies || config->tls_ca_cert_file[0] != 0 || config->tls_ca_cert_dir[0] != 0)
        return NULL;
    return "Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster, "
           "tls-replication or tls-auth-clients are enabled!";
}

/* One reading of the files. */
struct look {
    struct node_job job;
    struct config *config; /* owned: the loop may change its own meanwhile */
    uint64_t generation;
    int64_t now_s;
    bool must_fit[TLS_FIT_COUNT];
    uint64_t digest; /* before: of what is in force, 0 to read in any case; then: as found */
    struct tls_setup *setup; /* owned; NULL: nothing has changed, or see `why` */
    struct buffer why;
};

static bool is_acceptable(struct look *look)
{
    for (enum certificate_use use = 0; use < CERTIFICATE_USE_COUNT; use++) {
        struct certificate one = tls_setup_certificate(look->setup, use);
        if (one.serial[0] == 0 || (one.begins_s <= look->now_s && look->now_s < one.ends_s))
            continue;
        buffer_printf(&look->why, "%s TLS certificate is invalid: it %s (serial %s)",
                      use_names[use],
                      look->now_s < one.begins_s ? "is not yet valid" : "has expired", one.serial);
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
        const char *misfit = look->must_fit[fit] ? tls_setup_misfit(look->setup, fit) : NULL;
        if (misfit == NULL) continue;
        buffer_printf(&look->why, "The certificate %s: %s", faults[fit], misfit);
        return false;
    }
    return true;
}

static void look_run(struct node_job *job)
{
    struct look *look = CONTAINER_OF(job, struct look, job);
    struct tls_options options = options_of(look->config);
    /* First: files that change while they are read are read again the next time. */
    uint64_t digest = tls_files_digest(&options);
    if (look->digest != 0 && digest == look->digest) return;
    look->digest = digest;
    const char *missing = what_is_missing(look->config);
    if (missing != NULL)
        buffer_append_text(&look->why, missing);
    else
        look->setup = tls_setup_create(&options, &look->why);
    if (look->setup == NULL || is_acceptable(look)) return;
    tls_setup_destroy(look->setup);
    look->setup = NULL;
}

static void look_destroy(struct node_job *job)
{
    struct look *look = CONTAINER_OF(job, struct look, job);
    config_destroy(look->config);
    tls_setup_destroy(look->setup);
    buffer_fini(&look->why);
    memory_free(look);
}

/* The bus always verifies both ends. A primary is taken to have the tls-auth-clients of its
 * replicas, since they change places. */
static bool is_verified_as_client(const struct config *config)
{
    return config->tls_client_cert_file[0] != 0 ||
           (config->cluster_enabled && config->tls_cluster) ||
           (config->tls_replication && config->tls_auth_clients != CONFIG_TLS_AUTH_NO);
}

static struct look *look_create(const struct keyring *keyring, const struct config *config,
                                struct node_clock clock)
{
    struct look *look = memory_alloc(sizeof(*look));
    *look = (struct look){
        .job = { .queue = QUEUE_CERTIFICATES, .run = look_run, .destroy = look_destroy },
        .config = config_copy(config),
        .generation = keyring->generation,
        .now_s = clock.wall_ms / 1000,
    };
    /* Some have a public certificate and a CA for their clients alone: those never fitted. */
    for (enum tls_fit fit = 0; fit < TLS_FIT_COUNT; fit++)
        look->must_fit[fit] =
            keyring->setup != NULL && tls_setup_misfit(keyring->setup, fit) == NULL;
    look->must_fit[TLS_FIT_CLIENT] &= is_verified_as_client(config);
    look->must_fit[TLS_FIT_CLIENT_HANDSHAKE] &= is_verified_as_client(config);
    return look;
}

/* As one line of INFO or of the log, whatever the files are called. */
static void print_why(const struct look *look, char *text, size_t capacity)
{
    size_t size = MIN(look->why.size, capacity - 1);
    for (size_t i = 0; i < size; i++)
        text[i] = (char)((unsigned char)look->why.data[i] < ' ' ? ' ' : look->why.data[i]);
    text[size] = 0;
}

static void take_setup(struct keyring *keyring, struct look *look)
{
    tls_setup_destroy(keyring->setup);
    keyring->setup = look->setup;
    look->setup = NULL;
    keyring->digest = look->digest;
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
    struct look *look = look_create(keyring, config, clock);
    /* An operator may mean it, unless the other nodes would shut this one out. */
    look->must_fit[TLS_FIT_CA] &= config->cluster_enabled && config->tls_cluster;
    /* Ciphers may be set before the certificate that goes with them: only new files are tried. */
    struct tls_options options = options_of(config);
    if (keyring->setup != NULL && tls_files_digest(&options) == keyring->digest)
        look->must_fit[TLS_FIT_SERVER_HANDSHAKE] = look->must_fit[TLS_FIT_CLIENT_HANDSHAKE] = false;
    look_run(&look->job);
    bool is_taken = look->setup != NULL;
    char why[sizeof(keyring->shown.refusal)];
    print_why(look, why, sizeof(why));
    if (is_taken)
        take_setup(keyring, look);
    else
        log_warning("%s", why);
    look_destroy(&look->job);
    return is_taken;
}

/* Renewal is usual at two thirds of a life; at five sixths it has not worked. */
static void warn_of_end(struct keyring *keyring, enum certificate_use use, struct node_clock clock)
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
        warn_of_end(keyring, use, clock);
    time_ms period_ms = config->tls_auto_reload_interval_s * 1000;
    if (period_ms == 0) period_ms = LOOK_PERIOD_MS;
    if (keyring->is_looking || clock.now_ms - keyring->looked_ms < period_ms) return;
    keyring->is_looking = true;
    keyring->looked_ms = clock.now_ms;
    struct look *look = look_create(keyring, config, clock);
    look->digest = keyring->digest;
    worker_queues_submit(queues, &look->job);
}

static void take_result(struct keyring *keyring, struct look *look)
{
    if (look->setup != NULL) {
        take_setup(keyring, look);
        keyring->shown.reloads++;
        log_notice("TLS materials reloaded successfully: serial %s",
                   keyring->shown.of[CERTIFICATE_SERVER].serial);
        return;
    }
    /* Refused files are tried at every look, since time alone may make them valid; told once. */
    char why[sizeof(keyring->shown.refusal)] = "";
    print_why(look, why, sizeof(why));
    if (why[0] != 0 && strcmp(why, keyring->shown.refusal) != 0)
        log_warning("Background TLS reload failed, keeping the old certificates: %s", why);
    memcpy(keyring->shown.refusal, why, sizeof(why));
}

void keyring_looked(struct keyring *keyring, struct node_job *job)
{
    struct look *look = CONTAINER_OF(job, struct look, job);
    keyring->is_looking = false;
    if (look->generation == keyring->generation) take_result(keyring, look);
    look_destroy(job);
}

void keyring_fini(struct keyring *keyring)
{
    tls_setup_destroy(keyring->setup);
    keyring->setup = NULL;
    keyring->shown = (struct certificates){ 0 };
}
