/* TLS setups: builds OpenSSL contexts from options and certificate files.
 *
 * All files are read when the setup is created, including a CA directory, which OpenSSL would
 * otherwise read during handshakes. So a setup stays consistent while its files are replaced. */
#include "base/digest.h"
#include "base/memory.h"
#include "base/text.h"
#include "os/clock.h"
#include "os/pipe_file.h"
#include "os/tls_internal.h"

#include <dirent.h>
#include <stdio.h>
#include <time.h>

/* The most bytes of a TLS file that go into its digest. Even a bundle of all public CAs is only a
 * quarter of a megabyte. */
#define DIGESTED_MAX (4 * MIB)

static bool is_given(const char *text)
{
    return text != NULL && text[0] != 0;
}

static bool is_utf16(const char *path)
{
    FILE *file = fopen(pipe_file_lasting_name(path), "re");
    if (file == NULL) return false;
    char start[2];
    size_t size = fread(start, 1, sizeof(start), file);
    (void)fclose(file);
    return text_is_utf16(bytes_of(start, size));
}

static bool refuse(struct buffer *why, const char *what, const char *file)
{
    char reason[160];
    openssl.ERR_error_string_n(openssl.ERR_peek_error(), reason, sizeof(reason));
    buffer_printf(why, "%s: %s: %s", what, file, reason);
    return false;
}

/* Writes why a PEM file could not be loaded, and returns false. A file in UTF-16 gets its own
 * message, because OpenSSL says only that it has no start line. */
static bool refuse_file(struct buffer *why, const char *what, const char *file)
{
    if (!is_utf16(file)) return refuse(why, what, file);
    buffer_printf(why, "%s: %s: it " TEXT_IS_UTF16, what, file);
    return false;
}

/* ---- certificates ---- */

static int64_t unix_time(const ASN1_TIME *moment)
{
    struct tm parts;
    return openssl.ASN1_TIME_to_tm(moment, &parts) ? (int64_t)timegm(&parts) : 0;
}

static struct certificate describe(const X509 *x509)
{
    struct certificate certificate = { .begins_s = unix_time(openssl.X509_get0_notBefore(x509)),
                                       .ends_s = unix_time(openssl.X509_get0_notAfter(x509)) };
    BIGNUM *number = openssl.ASN1_INTEGER_to_BN(openssl.X509_get0_serialNumber(x509), NULL);
    char *hex = number != NULL ? openssl.BN_bn2hex(number) : NULL;
    (void)snprintf(certificate.serial, sizeof(certificate.serial), "%s", hex != NULL ? hex : "?");
    OPENSSL_free(hex);
    openssl.BN_free(number);
    return certificate;
}

/* Finds the CA that expires next. Bundles contain long-expired CAs, which are skipped if
 * possible. */
static struct certificate first_to_expire(X509_STORE *store)
{
    struct certificate first = { 0 };
    bool is_alive = false;
    STACK_OF(X509) *all = openssl.X509_STORE_get1_all_certs(store);
    for (int i = 0; i < sk_X509_num(all); i++) {
        struct certificate next = describe(sk_X509_value(all, i));
        bool lives = next.ends_s > clock_wall_ms() / 1000;
        if (is_alive && (!lives || next.ends_s >= first.ends_s)) continue;
        first = next;
        is_alive = lives;
    }
    for (int i = 0; i < sk_X509_num(all); i++) openssl.X509_free(sk_X509_value(all, i));
    sk_X509_free(all);
    return first;
}

/* Verifies the context's certificate as a peer with the same CAs would. `purpose` 0 means any. */
static int verify(SSL_CTX *context, int purpose)
{
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(context, &chain);
    X509_STORE_CTX *check = openssl.X509_STORE_CTX_new();
    if (check == NULL) return X509_V_ERR_OUT_OF_MEM;
    bool fits = openssl.X509_STORE_CTX_init(check, openssl.SSL_CTX_get_cert_store(context),
                                            openssl.SSL_CTX_get0_certificate(context), chain) &&
                (purpose == 0 || openssl.X509_STORE_CTX_set_purpose(check, purpose)) &&
                openssl.X509_verify_cert(check) > 0;
    int verdict = openssl.X509_STORE_CTX_get_error(check);
    openssl.X509_STORE_CTX_free(check);
    if (fits) return X509_V_OK;
    return verdict != X509_V_OK ? verdict : X509_V_ERR_UNSPECIFIED;
}

static const char *trust_error(SSL_CTX *context)
{
    int verdict = verify(context, 0);
    return verdict == X509_V_OK ? NULL : openssl.X509_verify_cert_error_string(verdict);
}

/* Returns why the certificate may not be used for `purpose` (as TLS client or server), or NULL. Its
 * chain is checked, because intermediate CAs can restrict the purpose too. The certificate is also
 * checked on its own, because its chain may end at a CA that only the peers know. */
static const char *purpose_error(SSL_CTX *context, int purpose)
{
    bool fits =
        openssl.X509_check_purpose(openssl.SSL_CTX_get0_certificate(context), purpose, 0) > 0 &&
        verify(context, purpose) != X509_V_ERR_INVALID_PURPOSE;
    return fits ? NULL : openssl.X509_verify_cert_error_string(X509_V_ERR_INVALID_PURPOSE);
}

/* Without this callback OpenSSL prompts at the terminal, which would block a server for ever. */
static int give_pass_phrase(char *into, int capacity, int is_writing, void *phrase)
{
    int size = snprintf(into, (size_t)capacity, "%s", (const char *)phrase);
    return size < capacity ? size : -1;
}

static bool take_identity(SSL_CTX *context, const struct tls_identity *identity, struct buffer *why)
{
    if (!is_given(identity->certificate_file)) return true;
    const char *chain_file = pipe_file_lasting_name(identity->certificate_file);
    if (openssl.SSL_CTX_use_certificate_chain_file(context, chain_file) != 1)
        return refuse_file(why, "Failed to load certificate", identity->certificate_file);
    const char *key =
        is_given(identity->key_file) ? identity->key_file : identity->certificate_file;
    if (identity->pass_phrase != NULL)
        openssl.SSL_CTX_set_default_passwd_cb(context, give_pass_phrase);
    openssl.SSL_CTX_set_default_passwd_cb_userdata(context, (void *)identity->pass_phrase);
    const char *key_file = pipe_file_lasting_name(key);
    bool has_key = openssl.SSL_CTX_use_PrivateKey_file(context, key_file, SSL_FILETYPE_PEM) == 1 &&
                   openssl.SSL_CTX_check_private_key(context) == 1;
    openssl.SSL_CTX_set_default_passwd_cb_userdata(context, NULL);
    if (!has_key) return refuse_file(why, "Failed to load private key", key);

    /* Build a missing certificate chain once, or OpenSSL would do so in every handshake. */
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(context, &chain);
    if (sk_X509_num(chain) <= 0)
        SSL_CTX_build_cert_chain(context,
                                 SSL_BUILD_CHAIN_FLAG_NO_ROOT | SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR);
    openssl.ERR_clear_error();
    return true;
}

/* ---- trust ---- */

/* Visits the files that OpenSSL would trust in a CA directory: those named by `openssl rehash`. */
static void each_authority(const char *directory, void (*visit)(void *context, const char *path),
                           void *context)
{
    DIR *listing = is_given(directory) ? opendir(directory) : NULL;
    if (listing == NULL) return; /* as in Valkey, a missing CA directory is no error */
    for (const struct dirent *entry; (entry = readdir(listing)) != NULL;) {
        const char *name = entry->d_name;
        if (strspn(name, "0123456789abcdef") != 8 || name[8] != '.' || name[9] == 0) continue;
        if (name[9 + strspn(name + 9, "0123456789")] != 0) continue;
        char path[4096];
        (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
        visit(context, path);
    }
    closedir(listing);
}

static void trust_file(void *store, const char *path)
{
    if (!openssl.X509_STORE_load_file(store, path)) openssl.ERR_clear_error();
}

static bool take_trust(X509_STORE *store, const struct tls_options *options, struct buffer *why)
{
    if (is_given(options->ca_file) &&
        !openssl.X509_STORE_load_file(store, pipe_file_lasting_name(options->ca_file)))
        return refuse_file(why, "Failed to configure CA certificate(s) file/directory",
                           options->ca_file);
    each_authority(options->ca_directory, trust_file, store);
    if (options->trusts_system && !is_given(options->ca_file) && !is_given(options->ca_directory))
        openssl.X509_STORE_set_default_paths(store);
    return true;
}

/* ---- versions and ciphers ---- */

static bool take_protocols(SSL_CTX *context, const char *text, struct buffer *why)
{
    static const struct {
        const char *name;
        int version;
        uint64_t off;
    } known[] = {
        { "tlsv1", TLS1_VERSION, SSL_OP_NO_TLSv1 },
        { "tlsv1.1", TLS1_1_VERSION, SSL_OP_NO_TLSv1_1 },
        { "tlsv1.2", TLS1_2_VERSION, SSL_OP_NO_TLSv1_2 },
        { "tlsv1.3", TLS1_3_VERSION, SSL_OP_NO_TLSv1_3 },
    };
    /* A new TLS context has the MinProtocol of the machine's openssl.cnf. That minimum is
     * overridden only if tls-protocols is set. */
    int least = is_given(text) ? 0 : (int)SSL_CTX_get_min_proto_version(context);
    if (!is_given(text)) text = "TLSv1.2 TLSv1.3";
    uint64_t off = SSL_OP_NO_SSL_MASK;
    int oldest = TLS1_3_VERSION;
    while (*text != 0) {
        struct bytes word = bytes_of(text, strcspn(text, " "));
        text += word.size + strspn(text + word.size, " ");
        size_t i = 0;
        while (i < COUNT_OF(known) && !bytes_is_word(word, known[i].name)) i++;
        if (i == COUNT_OF(known)) {
            buffer_append_text(why, "Invalid tls-protocols specified. Use a combination of "
                                    "'TLSv1', 'TLSv1.1', 'TLSv1.2' and 'TLSv1.3'.");
            return false;
        }
        off &= ~known[i].off;
        oldest = MIN(oldest, known[i].version);
    }
    openssl.SSL_CTX_set_options(context, off);
    SSL_CTX_set_min_proto_version(context, MAX(oldest, least));
    return true;
}

static bool take_common(SSL_CTX *context, const struct tls_options *options, struct buffer *why)
{
    /* Forbid TLS renegotiation, because it would run a handshake in the event loop. */
    openssl.SSL_CTX_set_options(context, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION);
    /* An idle link releases its buffers, which saves 33 KB. */
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    if (is_given(options->ciphers) && !openssl.SSL_CTX_set_cipher_list(context, options->ciphers))
        return refuse(why, "Failed to configure ciphers", options->ciphers);
    if (is_given(options->ciphersuites) &&
        !openssl.SSL_CTX_set_ciphersuites(context, options->ciphersuites))
        return refuse(why, "Failed to configure ciphersuites", options->ciphersuites);
    return take_protocols(context, options->protocols, why);
}

static bool take_dh(SSL_CTX *context, const char *name, struct buffer *why)
{
    if (!is_given(name)) return SSL_CTX_set_dh_auto(context, 1) == 1;
    BIO *file = openssl.BIO_new_file(pipe_file_lasting_name(name), "r");
    EVP_PKEY *parameters = file != NULL ? openssl.PEM_read_bio_Parameters(file, NULL) : NULL;
    openssl.BIO_free(file);
    if (parameters != NULL && openssl.SSL_CTX_set0_tmp_dh_pkey(context, parameters)) return true;
    openssl.EVP_PKEY_free(parameters);
    return refuse_file(why, "Failed to load DH params file", name);
}

/* ---- creating a setup ---- */

static bool make_accepting(struct tls_setup *setup, const struct tls_options *options,
                           struct buffer *why)
{
    SSL_CTX *context = setup->accepting = openssl.SSL_CTX_new(openssl.TLS_server_method());
    if (context == NULL) return refuse(why, "Failed to initialize TLS", "OpenSSL");
    openssl.SSL_CTX_set1_cert_store(context, openssl.SSL_CTX_get_cert_store(setup->connecting));
    if (!take_common(context, options, why) || !take_identity(context, &options->server, why) ||
        !take_dh(context, options->dh_file, why))
        return false;
    if (options->prefers_own_ciphers)
        openssl.SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
    if (!options->resumes) openssl.SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    SSL_CTX_set_session_cache_mode(context,
                                   options->resumes ? SSL_SESS_CACHE_SERVER : SSL_SESS_CACHE_OFF);
    /* Issue at most one session ticket. OpenSSL's usual second ticket is for browsers, and costs a
     * copy of the client's certificate. */
    openssl.SSL_CTX_set_num_tickets(context, options->resumes ? 1 : 0);
    SSL_CTX_sess_set_cache_size(context, (long)options->session_count_max);
    openssl.SSL_CTX_set_timeout(context, (long)options->session_life_s);

    struct certificate *shown = setup->certificates;
    shown[CERTIFICATE_SERVER] = describe(openssl.SSL_CTX_get0_certificate(context));
    if (is_given(options->client.certificate_file))
        shown[CERTIFICATE_CLIENT] = describe(openssl.SSL_CTX_get0_certificate(setup->connecting));
    shown[CERTIFICATE_CA] = first_to_expire(openssl.SSL_CTX_get_cert_store(context));
    const char **check_errors = setup->check_errors;
    check_errors[TLS_FIT_CA] = trust_error(context);
    if (check_errors[TLS_FIT_CA] == NULL) check_errors[TLS_FIT_CA] = trust_error(setup->connecting);
    check_errors[TLS_FIT_SERVER] = purpose_error(context, X509_PURPOSE_SSL_SERVER);
    check_errors[TLS_FIT_CLIENT] = purpose_error(setup->connecting, X509_PURPOSE_SSL_CLIENT);
    openssl.ERR_clear_error();
    check_errors[TLS_FIT_SERVER_HANDSHAKE] = tls_try_handshake(setup, TLS_ASKS_NOTHING);
    check_errors[TLS_FIT_CLIENT_HANDSHAKE] = tls_try_handshake(setup, TLS_NEEDS_CERTIFICATE);
    return true;
}

static bool make_connecting(struct tls_setup *setup, const struct tls_options *options,
                            struct buffer *why)
{
    SSL_CTX *context = setup->connecting = openssl.SSL_CTX_new(openssl.TLS_client_method());
    if (context == NULL) return refuse(why, "Failed to initialize TLS", "OpenSSL");
    openssl.SSL_CTX_set_verify(context, options->trusts_all ? SSL_VERIFY_NONE : SSL_VERIFY_PEER,
                               NULL);
    bool has_own = is_given(options->client.certificate_file);
    return take_common(context, options, why) &&
           take_trust(openssl.SSL_CTX_get_cert_store(context), options, why) &&
           take_identity(context, has_own ? &options->client : &options->server, why);
}

struct tls_setup *tls_setup_create(const struct tls_options *options, struct buffer *why)
{
    if (!tls_library_load(why)) return NULL;
    struct tls_setup *setup = memory_alloc_zero(sizeof(*setup));
    bool is_made = make_connecting(setup, options, why);
    if (is_made && is_given(options->server.certificate_file))
        is_made = make_accepting(setup, options, why);
    openssl.ERR_clear_error();
    if (is_made) return setup;
    tls_setup_destroy(setup);
    return NULL;
}

void tls_setup_destroy(struct tls_setup *setup)
{
    if (setup == NULL) return;
    openssl.SSL_CTX_free(setup->accepting);
    openssl.SSL_CTX_free(setup->connecting);
    memory_free(setup);
}

struct certificate tls_setup_certificate(const struct tls_setup *setup, enum certificate_use use)
{
    return setup->certificates[use];
}

const char *tls_setup_check(const struct tls_setup *setup, enum tls_fit fit)
{
    return setup->check_errors[fit];
}

/* Adds the digest of a TLS file's path and contents to `sum`. Addition makes the result independent
 * of the order in which a directory lists its files. */
static void digest_file(void *sum, const char *path)
{
    FILE *file = is_given(path) ? fopen(pipe_file_lasting_name(path), "re") : NULL;
    if (file == NULL) return;
    char piece[4096];
    uint64_t digest = crc64(0, bytes_text(path));
    size_t got = sizeof(piece);
    for (size_t size = 0; got == sizeof(piece) && size < DIGESTED_MAX; size += got) {
        got = fread(piece, 1, sizeof(piece), file);
        digest = crc64(digest, bytes_of(piece, got));
    }
    explicit_bzero(piece, sizeof(piece));
    (void)fclose(file);
    *(uint64_t *)sum += digest;
}

uint64_t tls_files_digest(const struct tls_options *options)
{
    const char *files[] = { options->server.certificate_file,
                            options->server.key_file,
                            options->client.certificate_file,
                            options->client.key_file,
                            options->ca_file,
                            options->dh_file };
    uint64_t sum = 0;
    for (size_t i = 0; i < COUNT_OF(files); i++) digest_file(&sum, files[i]);
    each_authority(options->ca_directory, digest_file, &sum);
    return sum;
}
