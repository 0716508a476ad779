/* Options of TLS: certificates, whom to trust, and what to encrypt. */
#include "config/internal.h"

/* clang-format off */
static const struct config_word tls_auth_words[] = {
    { "no", CONFIG_TLS_AUTH_NO },
    { "yes", CONFIG_TLS_AUTH_YES },
    { "optional", CONFIG_TLS_AUTH_OPTIONAL },
    { NULL, 0 },
};

static const struct config_word tls_user_words[] = {
    { "CN", CONFIG_TLS_USER_CN },
    { "URI", CONFIG_TLS_USER_URI },
    { "off", CONFIG_TLS_USER_OFF },
    { NULL, 0 },
};

static const struct config_row rows[] = {
    { .name = "tls-port", .kind = &config_int, CONFIG_FIELD(tls_port), .preset = "0", .max = 65535,
      .area = CONFIG_AREA_TLS | CONFIG_AREA_LISTEN,
      .text = "TCP port for clients that use TLS; 0 listens on none." },
    { .name = "tls-cert-file", .kind = &config_text, CONFIG_FIELD(tls_cert_file), .preset = "",
      .area = CONFIG_AREA_TLS,
      .text = "Certificate that this server shows to its clients and peers." },
    { .name = "tls-key-file", .kind = &config_text, CONFIG_FIELD(tls_key_file), .preset = "",
      .area = CONFIG_AREA_TLS,
      .text = "Private key of that certificate." },
    { .name = "tls-key-file-pass", .kind = &config_text, CONFIG_FIELD(tls_key_file_pass),
      .preset = "", .flags = CONFIG_SECRET, .area = CONFIG_AREA_TLS,
      .text = "Pass phrase of the private key." },
    { .name = "tls-client-cert-file", .kind = &config_text, CONFIG_FIELD(tls_client_cert_file),
      .preset = "", .area = CONFIG_AREA_TLS,
      .text = "Certificate to show where this server is the client; the one above serves if "
              "there is none." },
    { .name = "tls-client-key-file", .kind = &config_text, CONFIG_FIELD(tls_client_key_file),
      .preset = "", .area = CONFIG_AREA_TLS,
      .text = "Private key of the certificate for outgoing connections." },
    { .name = "tls-client-key-file-pass", .kind = &config_text,
      CONFIG_FIELD(tls_client_key_file_pass), .preset = "", .flags = CONFIG_SECRET,
      .area = CONFIG_AREA_TLS,
      .text = "Pass phrase of the key for outgoing connections." },
    { .name = "tls-dh-params-file", .kind = &config_text, CONFIG_FIELD(tls_dh_params_file),
      .preset = "", .area = CONFIG_AREA_TLS,
      .text = "Diffie-Hellman parameters for old ciphers." },
    { .name = "tls-ca-cert-file", .kind = &config_text, CONFIG_FIELD(tls_ca_cert_file),
      .preset = "", .area = CONFIG_AREA_TLS,
      .text = "Certificates of the authorities that are trusted." },
    { .name = "tls-ca-cert-dir", .kind = &config_text, CONFIG_FIELD(tls_ca_cert_dir), .preset = "",
      .area = CONFIG_AREA_TLS,
      .text = "Directory with the certificates of the authorities that are trusted." },
    { .name = "tls-auth-clients", .kind = &config_enum, CONFIG_FIELD(tls_auth_clients),
      .preset = "yes", .words = tls_auth_words, .area = CONFIG_AREA_TLS,
      .text = "Whether clients must show a certificate that a trusted authority signed." },
    { .name = "tls-auth-clients-user", .kind = &config_enum, CONFIG_FIELD(tls_auth_clients_user),
      .preset = "off", .words = tls_user_words, .area = CONFIG_AREA_TLS,
      .text = "The part of a client's certificate that names the user whom it logs in as." },
    { .name = "tls-auto-reload-interval", .kind = &config_int,
      CONFIG_FIELD(tls_auto_reload_interval_s), .preset = "0", .max = INT32_MAX,
      .area = CONFIG_AREA_TLS,
      .text = "Seconds between looks whether the certificate files have changed; 0 means five.",
      .more = "New files are taken when certificate, key and CA fit together and are valid now." },
    { .name = "tls-replication", .kind = &config_bool, CONFIG_FIELD(tls_replication),
      .preset = "no", .area = CONFIG_AREA_TLS,
      .text = "Uses TLS towards the primary." },
    { .name = "tls-cluster", .kind = &config_bool, CONFIG_FIELD(tls_cluster), .preset = "no",
      .area = CONFIG_AREA_TLS | CONFIG_AREA_LISTEN,
      .text = "Uses TLS on the cluster bus, for MIGRATE and for slots on the move." },
    { .name = "tls-protocols", .kind = &config_text, CONFIG_FIELD(tls_protocols), .preset = "",
      .area = CONFIG_AREA_TLS,
      .text = "Versions of TLS that are allowed, separated by spaces; empty allows TLSv1.2 and "
              "TLSv1.3, but none below the MinProtocol of the machine's openssl.cnf." },
    { .name = "tls-ciphers", .kind = &config_text, CONFIG_FIELD(tls_ciphers), .preset = "",
      .area = CONFIG_AREA_TLS,
      .text = "Ciphers allowed up to TLS 1.2." },
    { .name = "tls-ciphersuites", .kind = &config_text, CONFIG_FIELD(tls_ciphersuites),
      .preset = "", .area = CONFIG_AREA_TLS,
      .text = "Cipher suites allowed from TLS 1.3 on." },
    { .name = "tls-prefer-server-ciphers", .kind = &config_bool,
      CONFIG_FIELD(tls_prefer_server_ciphers), .preset = "no", .area = CONFIG_AREA_TLS,
      .text = "Lets the server's order of ciphers decide, not the client's." },
    { .name = "tls-session-caching", .kind = &config_bool, CONFIG_FIELD(tls_session_caching),
      .preset = "yes", .area = CONFIG_AREA_TLS,
      .text = "Lets clients resume a TLS session without a full handshake." },
    { .name = "tls-session-cache-size", .kind = &config_int, CONFIG_FIELD(tls_session_cache_size),
      .preset = "20480", .max = INT32_MAX, .area = CONFIG_AREA_TLS,
      .text = "How many TLS sessions are remembered; 0 sets no limit." },
    { .name = "tls-session-cache-timeout", .kind = &config_int,
      CONFIG_FIELD(tls_session_cache_timeout_s), .preset = "300", .max = INT32_MAX,
      .area = CONFIG_AREA_TLS,
      .text = "Seconds for which a TLS session is remembered." },
};
/* clang-format on */

const struct config_table config_table_tls = {
    .rows = rows,
    .count = COUNT_OF(rows),
    .title = "TLS",
    .intro = "TLS is on when tls-port, tls-replication or tls-cluster is set, and needs a "
             "certificate, its key and a CA then. All of it can be changed while the server runs; "
             "open connections go on as they began.",
};
