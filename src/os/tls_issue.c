/* Issues the certificates of a cluster for tests, also where the program openssl is missing. */
#include "os/tls.h"

#include "os/clock.h"
#include "os/tls_library.h"

#define DAY_S (24L * 60 * 60)

struct holder {
    EVP_PKEY *key;     /* owned; the private key that belongs to `certificate` */
    X509 *certificate; /* owned; the certificate for `key` */
};

struct extension {
    const char *name, *value;
};

static bool add_extension(X509 *certificate, X509 *issuer, struct extension extension)
{
    X509V3_CTX context = { 0 };
    openssl.X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *made =
        openssl.X509V3_EXT_nconf(NULL, &context, extension.name, extension.value);
    bool is_added = made != NULL && openssl.X509_add_ext(certificate, made, -1);
    openssl.X509_EXTENSION_free(made);
    return is_added;
}

/* Creates a key and a certificate for `holder`, signed by `issuer`. For a CA, `issuer` is `holder`
 * itself. */
static bool issue(struct holder *holder, const struct holder *issuer, const char *name,
                  const struct extension *extensions)
{
    holder->key = openssl.EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *made = holder->certificate = openssl.X509_new();
    if (holder->key == NULL || made == NULL) return false;
    /* Backdate the certificate by a day. It may be issued in a container whose clock is ahead of a
     * client's, and that client would reject it as not yet valid. */
    bool is_good =
        openssl.X509_set_version(made, X509_VERSION_3) &&
        openssl.ASN1_INTEGER_set_uint64(openssl.X509_get_serialNumber(made), clock_entropy() | 1) &&
        openssl.X509_gmtime_adj(openssl.X509_getm_notBefore(made), -DAY_S) != NULL &&
        openssl.X509_gmtime_adj(openssl.X509_getm_notAfter(made), 365 * DAY_S) != NULL &&
        openssl.X509_NAME_add_entry_by_txt(openssl.X509_get_subject_name(made), "CN", MBSTRING_ASC,
                                           (const unsigned char *)name, -1, -1, 0) &&
        openssl.X509_set_issuer_name(made, openssl.X509_get_subject_name(issuer->certificate)) &&
        openssl.X509_set_pubkey(made, holder->key);
    for (; is_good && extensions->name != NULL; extensions++)
        is_good = add_extension(made, issuer->certificate, *extensions);
    return is_good && openssl.X509_sign(made, issuer->key, openssl.EVP_sha256()) > 0;
}

static bool drain(BIO *memory, struct buffer *into)
{
    char piece[KIB];
    for (int got; (got = openssl.BIO_read(memory, piece, sizeof(piece))) > 0;)
        buffer_append(into, bytes_of(piece, (size_t)got));
    return into->size > 0;
}

static bool print(const struct holder *ca, const struct holder *node, struct tls_issued *issued)
{
    BIO *memory = openssl.BIO_new(openssl.BIO_s_mem());
    bool is_good = memory != NULL && openssl.PEM_write_bio_X509(memory, ca->certificate) &&
                   drain(memory, &issued->ca) &&
                   openssl.PEM_write_bio_X509(memory, node->certificate) &&
                   drain(memory, &issued->certificate) &&
                   openssl.PEM_write_bio_PrivateKey(memory, node->key, NULL, NULL, 0, NULL, NULL) &&
                   drain(memory, &issued->key);
    openssl.BIO_free(memory);
    return is_good;
}

bool tls_issue(const char *names, struct tls_issued *issued, struct buffer *why)
{
    /* Python 3.13 refuses certificates without the key identifiers, and a CA without keyUsage. */
    const struct extension of_ca[] = { { "subjectKeyIdentifier", "hash" },
                                       { "basicConstraints", "critical,CA:true" },
                                       { "keyUsage", "keyCertSign" },
                                       { 0 } };
    const struct extension of_node[] = { { "subjectKeyIdentifier", "hash" },
                                         { "authorityKeyIdentifier", "keyid" },
                                         { "subjectAltName", names },
                                         { 0 } };
    if (!tls_library_load(why)) return false;
    struct holder ca = { 0 }, node = { 0 };
    bool is_good = issue(&ca, &ca, "ca", of_ca) && issue(&node, &ca, "node", of_node) &&
                   print(&ca, &node, issued);
    if (!is_good) {
        char line[256];
        openssl.ERR_error_string_n(openssl.ERR_peek_last_error(), line, sizeof(line));
        buffer_append_text(why, line);
    }
    openssl.ERR_clear_error();
    openssl.X509_free(node.certificate);
    openssl.EVP_PKEY_free(node.key);
    openssl.X509_free(ca.certificate);
    openssl.EVP_PKEY_free(ca.key);
    return is_good;
}
