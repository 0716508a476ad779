/* TLS: the only interface to OpenSSL.
 *
 * A link has no socket. The caller passes in the received bytes and takes out those to send. So a
 * link works with both event loop back ends and with the tools' blocking sockets, and on any one
 * thread at a time. */
#ifndef EIR_OS_TLS_H
#define EIR_OS_TLS_H

#include "base/buffer.h"
#include "base/certificates.h"
#include "base/err.h"

/* ---- a setup: certificates, CAs and ciphers, loaded at one point in time ---- */

/* A TLS certificate and its private key. The strings are borrowed for the call that takes this
 * struct; NULL or empty means not given. */
struct tls_identity {
    const char *certificate_file;
    const char *key_file;
    const char *pass_phrase;
};

struct tls_options {
    /* The certificate and key for accepting TLS connections. If empty, only outgoing connections
     * are possible. */
    struct tls_identity server;
    /* The identity presented on outgoing connections. If it is empty, `server` is used, if set. */
    struct tls_identity client;
    const char *ca_file;
    const char *ca_directory;
    const char *dh_file;
    const char *protocols;
    const char *ciphers;
    const char *ciphersuites;
    bool trusts_system; /* use the system's CAs if none is given */
    bool trusts_all;
    bool prefers_own_ciphers;
    bool resumes;
    int64_t session_count_max;
    int64_t session_life_s;
};

struct tls_setup;

/* Creates a TLS setup. On failure, returns NULL and appends the reason to `why` in Valkey's
 * words. */
struct tls_setup *tls_setup_create(const struct tls_options *options, struct buffer *why);
/* Frees a TLS setup, which may be NULL. Links that were created from it stay valid. */
void tls_setup_destroy(struct tls_setup *setup);
struct certificate tls_setup_certificate(const struct tls_setup *setup, enum certificate_use use);
/* The checks that a peer would apply to this node's TLS certificates: their issuer, their allowed
 * purposes, and whether a handshake succeeds with each certificate. */
enum tls_fit {
    TLS_FIT_CA,
    TLS_FIT_SERVER,
    TLS_FIT_CLIENT,
    TLS_FIT_SERVER_HANDSHAKE,
    TLS_FIT_CLIENT_HANDSHAKE,
    TLS_FIT_COUNT
};
/* Returns why a peer with the same TLS configuration would fail the check `fit`, as static text, or
 * NULL if it would pass. */
const char *tls_setup_check(const struct tls_setup *setup, enum tls_fit fit);
/* Returns a checksum of the content of all TLS files that `options` names. Symbolic links are
 * followed. */
uint64_t tls_files_digest(const struct tls_options *options);

/* ---- certificates for tests ---- */

/* The certificates and the key are in PEM format. */
struct tls_issued {
    struct buffer ca, certificate, key;
};

/* Makes a CA, and one certificate for servers and clients alike, valid for a year. `names` is as in
 * "IP:127.0.0.1,DNS:localhost". The CA's key is discarded. On failure, appends the reason to `why`.
 * The caller frees the buffers in either case. */
bool tls_issue(const char *names, struct tls_issued *issued, struct buffer *why);

/* ---- a link ---- */

#define TLS_RECORD_MAX (16 * KIB) /* the most plaintext bytes in one TLS record */
/* First bytes of TLS records. No RESP request or bus message begins with them. */
#define TLS_ALERT     0x15
#define TLS_HANDSHAKE 0x16

struct tls_link;

enum tls_demand { TLS_ASKS_NOTHING, TLS_ASKS_CERTIFICATE, TLS_NEEDS_CERTIFICATE };
struct tls_link *tls_accept(const struct tls_setup *setup, enum tls_demand demand);
/* Starts TLS as a client. `name` is sent as SNI, unless NULL. As in Valkey, the server's
 * certificate is not checked against `name`, because the addresses of nodes change. */
struct tls_link *tls_connect(const struct tls_setup *setup, const char *name);
void tls_destroy(struct tls_link *link); /* does nothing if `link` is NULL */

/* Consumes all of `input`, which may end anywhere, and appends the decrypted bytes to `plain`, even
 * if an error follows them. Until tls_is_ready it runs the handshake, at about a millisecond per
 * call; the connecting side starts with empty input. ERR_CLOSED: the peer sent close_notify.
 * ERR_MALFORMED: see tls_fault. */
NODISCARD enum err tls_receive(struct tls_link *link, struct bytes input, struct buffer *plain);
bool tls_is_ready(const struct tls_link *link);
/* Encrypts `plain` for sending; tls_is_ready must be true. A link that has failed sends nothing. */
void tls_send(struct tls_link *link, struct bytes plain);
void tls_shutdown(struct tls_link *link);
/* The encrypted output of tls_receive, tls_send and tls_shutdown. The caller removes what it has
 * sent. */
struct buffer *tls_wire(struct tls_link *link);

/* Prints OpenSSL's full error line, or only its reason if `is_short`. */
void tls_fault(const struct tls_link *link, bool is_short, char *text, size_t capacity);

/* Whether the peer has shown a certificate that passed verification. */
bool tls_has_peer_certificate(const struct tls_link *link);

enum tls_name { TLS_COMMON_NAME, TLS_URI };
/* Appends the names of type `kind` from the peer's verified certificate, each zero-terminated. */
void tls_peer_names(const struct tls_link *link, enum tls_name kind, struct buffer *into);

#endif
