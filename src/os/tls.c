/* TLS links: OpenSSL sessions that read from and write to memory instead of a socket.
 *
 * OpenSSL's memory BIOs would copy every byte once more, and keep their buffers while a link is
 * idle. The BIO here reads from the caller's slice and appends to the link's buffer. */
#include "base/ensure.h"
#include "base/memory.h"
#include "os/tls_internal.h"

#include <pthread.h>
#include <stdio.h>

/* Limits the output that a peer can provoke (alerts, key updates) without reading it. No handshake
 * is this long. */
#define UNSOLICITED_WIRE_MAX (1 * MIB)

struct tls_link {
    SSL *ssl;           /* owned; OpenSSL's state for this connection */
    struct bytes input; /* during tls_receive: the unread input */
    struct buffer wire;
    bool is_ready;
    enum err end;        /* why the TLS link has ended; ERR_NONE while it is open */
    unsigned long fault; /* OpenSSL's error code */
};

static pthread_once_t method_once = PTHREAD_ONCE_INIT;
static BIO_METHOD *method;

static int bio_read(BIO *bio, char *into, size_t capacity, size_t *got)
{
    struct tls_link *link = openssl.BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    *got = MIN(capacity, link->input.size);
    if (*got == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(into, link->input.data, *got);
    link->input = bytes_from(link->input, *got);
    return 1;
}

static int bio_write(BIO *bio, const char *data, size_t size, size_t *written)
{
    struct tls_link *link = openssl.BIO_get_data(bio);
    buffer_append(&link->wire, bytes_of(data, size));
    *written = size;
    return 1;
}

static long bio_control(BIO *bio, int order, long number, void *pointer)
{
    return order == BIO_CTRL_FLUSH;
}

static void make_method(void)
{
    method = openssl.BIO_meth_new(openssl.BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "eir");
    if (method == NULL) return;
    openssl.BIO_meth_set_read_ex(method, bio_read);
    openssl.BIO_meth_set_write_ex(method, bio_write);
    openssl.BIO_meth_set_ctrl(method, bio_control);
}

/* If OpenSSL fails here, the link has ended before it begins, and its `ssl` is NULL. */
static struct tls_link *link_create(SSL_CTX *context)
{
    pthread_once(&method_once, make_method);
    struct tls_link *link = memory_alloc_zero(sizeof(*link));
    BIO *bio = method != NULL ? openssl.BIO_new(method) : NULL;
    if (bio != NULL) link->ssl = openssl.SSL_new(context);
    if (link->ssl == NULL) {
        link->end = ERR_MALFORMED;
        link->fault = openssl.ERR_peek_last_error();
        openssl.ERR_clear_error();
        openssl.BIO_free(bio);
        return link;
    }
    openssl.BIO_set_data(bio, link);
    openssl.BIO_set_init(bio, 1);
    openssl.SSL_set_bio(link->ssl, bio, bio);
    return link;
}

struct tls_link *tls_accept(const struct tls_setup *setup, enum tls_demand demand)
{
    static const int modes[] = {
        [TLS_ASKS_NOTHING] = SSL_VERIFY_NONE,
        [TLS_ASKS_CERTIFICATE] = SSL_VERIFY_PEER,
        [TLS_NEEDS_CERTIFICATE] = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
    };
    struct tls_link *link = link_create(setup->accepting);
    if (link->end) return link;
    openssl.SSL_set_verify(link->ssl, modes[demand], NULL);
    /* Let a TLS session be resumed only under the same requirement for client certificates. A
     * resumed session presents no certificate, so one from the client port must not be accepted on
     * the bus. */
    const unsigned char realm = (unsigned char)demand;
    openssl.SSL_set_session_id_context(link->ssl, &realm, sizeof(realm));
    openssl.SSL_set_accept_state(link->ssl);
    return link;
}

struct tls_link *tls_connect(const struct tls_setup *setup, const char *name)
{
    struct tls_link *link = link_create(setup->connecting);
    if (link->end) return link;
    if (name != NULL && !SSL_set_tlsext_host_name(link->ssl, name)) openssl.ERR_clear_error();
    openssl.SSL_set_connect_state(link->ssl);
    return link;
}

void tls_destroy(struct tls_link *link)
{
    if (link == NULL) return;
    /* Mark the link as shut down, or OpenSSL would discard the TLS sessions of the many clients
     * that close without close_notify. */
    if (link->end != ERR_MALFORMED) openssl.SSL_set_shutdown(link->ssl, SSL_SENT_SHUTDOWN);
    openssl.SSL_free(link->ssl);
    buffer_fini(&link->wire);
    memory_free(link);
}

/* Inspects the link instead of calling SSL_get_error, which is correct only if the thread's error
 * queue was cleared before every call. Clearing costs as much as a short record. */
static void note_failure(struct tls_link *link)
{
    unsigned long fault = openssl.ERR_peek_last_error();
    openssl.ERR_clear_error();
    if (SSL_want_read(link->ssl) && link->input.size == 0) return;
    bool is_close_notify =
        fault == 0 && (openssl.SSL_get_shutdown(link->ssl) & SSL_RECEIVED_SHUTDOWN);
    link->end = is_close_notify ? ERR_CLOSED : ERR_MALFORMED;
    link->fault = fault;
}

enum err tls_receive(struct tls_link *link, struct bytes input, struct buffer *plain)
{
    if (link->end) return link->end;
    size_t wire_before = link->wire.size;
    link->input = input;
    if (!link->is_ready) {
        link->is_ready = openssl.SSL_do_handshake(link->ssl) == 1;
        if (!link->is_ready) note_failure(link);
    }
    /* Stop decrypting once the input is consumed, without asking OpenSSL for more. It cannot have
     * plaintext left, because it does not read ahead, and each read has room for a whole TLS
     * record. */
    while (!link->end && link->input.size > 0) {
        size_t got = 0;
        if (openssl.SSL_read_ex(link->ssl, buffer_reserve(plain, TLS_RECORD_MAX), TLS_RECORD_MAX,
                                &got))
            plain->size += got;
        else
            note_failure(link);
    }
    link->input = BYTES_EMPTY;
    if (link->wire.size > MAX(wire_before, UNSOLICITED_WIRE_MAX)) link->end = ERR_MALFORMED;
    return link->end;
}

bool tls_is_ready(const struct tls_link *link)
{
    return link->is_ready;
}

void tls_send(struct tls_link *link, struct bytes plain)
{
    ensure(link->is_ready);
    size_t written;
    if (plain.size == 0 || link->end == ERR_MALFORMED) return;
    if (openssl.SSL_write_ex(link->ssl, plain.data, plain.size, &written)) return;
    note_failure(link);
    /* End the TLS link even if OpenSSL would allow a retry. The unwritten bytes are not kept, so
     * sending more would leave a gap in the stream. */
    link->end = ERR_MALFORMED;
}

void tls_shutdown(struct tls_link *link)
{
    if (link->is_ready && link->end != ERR_MALFORMED && openssl.SSL_shutdown(link->ssl) < 0)
        openssl.ERR_clear_error();
}

struct buffer *tls_wire(struct tls_link *link)
{
    return &link->wire;
}

void tls_fault(const struct tls_link *link, bool is_short, char *text, size_t capacity)
{
    const char *reason =
        link->fault != 0 ? openssl.ERR_reason_error_string(link->fault) : "broken off";
    if (reason != NULL && (is_short || link->fault == 0)) {
        (void)snprintf(text, capacity, "%s", reason);
        return;
    }
    openssl.ERR_error_string_n(link->fault, text, capacity);
    /* Append the result of the verification, because "certificate verify failed" does not
     * distinguish an expired certificate from an untrusted one. */
    long verdict = link->ssl != NULL ? openssl.SSL_get_verify_result(link->ssl) : X509_V_OK;
    size_t size = strlen(text);
    if (verdict != X509_V_OK)
        (void)snprintf(text + size, capacity - size, ": %s",
                       openssl.X509_verify_cert_error_string(verdict));
}

/* A name that contains a zero byte is skipped: it would read as two names, and could impersonate
 * another user. */
static void append_name(const ASN1_STRING *name, struct buffer *into)
{
    unsigned char *text = NULL;
    int size = openssl.ASN1_STRING_to_UTF8(&text, name);
    if (size > 0 && memchr(text, 0, (size_t)size) == NULL) {
        buffer_append(into, bytes_of(text, (size_t)size));
        buffer_append_byte(into, 0);
    }
    OPENSSL_free(text);
}

bool tls_has_peer_certificate(const struct tls_link *link)
{
    return link->ssl != NULL && openssl.SSL_get0_peer_certificate(link->ssl) != NULL &&
           openssl.SSL_get_verify_result(link->ssl) == X509_V_OK;
}

void tls_peer_names(const struct tls_link *link, enum tls_name kind, struct buffer *into)
{
    if (!tls_has_peer_certificate(link)) return;
    const X509 *peer = openssl.SSL_get0_peer_certificate(link->ssl);
    if (kind == TLS_COMMON_NAME) {
        const X509_NAME *subject = openssl.X509_get_subject_name(peer);
        int at = openssl.X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
        if (at >= 0)
            append_name(openssl.X509_NAME_ENTRY_get_data(openssl.X509_NAME_get_entry(subject, at)),
                        into);
    } else {
        GENERAL_NAMES *names = openssl.X509_get_ext_d2i(peer, NID_subject_alt_name, NULL, NULL);
        for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
            const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
            if (name->type == GEN_URI) append_name(name->d.uniformResourceIdentifier, into);
        }
        openssl.GENERAL_NAMES_free(names);
    }
    openssl.ERR_clear_error();
}

/* ---- a trial handshake ---- */

static int trust_any(int is_verified, X509_STORE_CTX *check)
{
    return 1;
}

static void pass_wire(struct tls_link *from, struct tls_link *to)
{
    struct buffer plain = { 0 };
    enum err err = tls_receive(to, buffer_bytes(&from->wire), &plain);
    ensure(err == to->end);
    from->wire.size = 0;
    buffer_fini(&plain);
}

const char *tls_try_handshake(const struct tls_setup *setup, enum tls_demand demand)
{
    struct tls_link *client = tls_connect(setup, NULL);
    struct tls_link *server = tls_accept(setup, demand);
    if (!client->end) openssl.SSL_set_verify(client->ssl, SSL_VERIFY_NONE, NULL);
    if (!server->end)
        openssl.SSL_set_verify(server->ssl, openssl.SSL_get_verify_mode(server->ssl), trust_any);
    do {
        pass_wire(server, client);
        pass_wire(client, server);
    } while (server->wire.size > 0 && !server->end && !client->end);
    /* Report the error of the side at which the handshake failed first. That error names the cause,
     * while the other side has only received a TLS alert. */
    unsigned long fault = client->end ? client->fault : server->fault;
    bool is_made = client->is_ready && server->is_ready && !client->end && !server->end;
    tls_destroy(client);
    tls_destroy(server);
    if (is_made) return NULL;
    const char *reason = openssl.ERR_reason_error_string(fault);
    return reason != NULL ? reason : "broken off";
}
