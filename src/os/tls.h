/* TLS: OpenSSL's only door.
 *
 * A link has no socket. It is given the bytes that came and collects those to send, so it serves
 * both back ends of the loop and the tools' waiting sockets, and any one thread may work on it. */
#ifndef EIR_OS_TLS_H
#define EIR_OS_TLS_H

#include "base/buffer.h"
#include "base/certificates.h"
#include "base/err.h"

/* ---- a setup: certificates, trust and ciphers, as read at one moment ---- */

/* Texts are borrowed for a call; NULL or empty: not given. */
struct tls_identity {
    const char *certificate_file;
    const char *key_file;
    const char *pass_phrase;
};

struct tls_options {
    struct tls_identity server; /* without one it only connects */
    struct tls_identity client; /* without one the server's is shown, or none */
    const char *ca_file;
    const char *ca_directory;
    const char *dh_file;
    const char *protocols;
    const char *ciphers;
    const char *ciphersuites;
    bool trusts_system; /* where no CA is named */
    bool trusts_all;
    bool prefers_own_ciphers;
    bool resumes;
    int64_t session_count_max;
    int64_t session_life_s;
};

struct tls_setup;

/* NULL: `why` says what is wrong, in the words of Valkey's log. */
struct tls_setup *tls_setup_create(const struct tls_options *options, struct buffer *why);
/* Its links live on. NULL is allowed. */
void tls_setup_destroy(struct tls_setup *setup);
struct certificate tls_setup_certificate(const struct tls_setup *setup, enum certificate_use use);
/* What a peer checks of our certificates: who signed them, what each may be used for, and whether
 * a handshake can be made with each. */
enum tls_fit {
    TLS_FIT_CA,
    TLS_FIT_SERVER,
    TLS_FIT_CLIENT,
    TLS_FIT_SERVER_HANDSHAKE,
    TLS_FIT_CLIENT_HANDSHAKE,
    TLS_FIT_COUNT
};
/* Why a peer with this same setup would refuse them in that check (static text), or NULL. */
const char *tls_setup_misfit(const struct tls_setup *setup, enum tls_fit fit);
/* A number that changes when the content of one of the files does, wherever links lead. */
uint64_t tls_files_digest(const struct tls_options *options);

/* ---- a link ---- */

#define TLS_RECORD_MAX (16 * KIB) /* plain bytes */
/* What records begin with. Neither RESP nor the bus does. */
#define TLS_ALERT     0x15
#define TLS_HANDSHAKE 0x16

struct tls_link;

enum tls_demand { TLS_ASKS_NOTHING, TLS_ASKS_CERTIFICATE, TLS_NEEDS_CERTIFICATE };
struct tls_link *tls_accept(const struct tls_setup *setup, enum tls_demand demand);
/* `name` is told to the server (SNI), unless it is NULL. As in Valkey, it is not compared with the
 * certificate: nodes are reached by addresses that change. */
struct tls_link *tls_connect(const struct tls_setup *setup, const char *name);
void tls_destroy(struct tls_link *link); /* NULL is allowed */

/* Takes all of `input`, which may end anywhere, and appends what it said to `plain`, also before an
 * error. Until tls_is_ready it does the handshake, at a millisecond a call; who connects begins
 * with no input. ERR_CLOSED: the peer said goodbye. ERR_MALFORMED: see tls_fault. */
NODISCARD enum err tls_receive(struct tls_link *link, struct bytes input, struct buffer *plain);
bool tls_is_ready(const struct tls_link *link);
/* Of a link that is ready. One that has failed sends nothing. */
void tls_send(struct tls_link *link, struct bytes plain);
void tls_say_goodbye(struct tls_link *link);
/* What the three above have for the peer. The caller takes out what it sends. */
struct buffer *tls_wire(struct tls_link *link);

/* OpenSSL's whole line, or only its reason. */
void tls_fault(const struct tls_link *link, bool is_short, char *text, size_t capacity);

enum tls_name { TLS_COMMON_NAME, TLS_URI };
/* Appends the names of that kind in the peer's verified certificate, a zero behind each. */
void tls_peer_names(const struct tls_link *link, enum tls_name kind, struct buffer *into);

#endif
