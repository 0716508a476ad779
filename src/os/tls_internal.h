/* TLS internals that tls_setup.c and tls.c share. */
#ifndef EIR_OS_TLS_INTERNAL_H
#define EIR_OS_TLS_INTERNAL_H

#include "os/tls.h"
#include "os/tls_library.h"

/* OpenSSL is loaded at run time, so redirect the functions that its macros call to the loaded
 * table. If one is missing here, OpenSSL gets linked normally, which only costs memory. */
#define BIO_clear_flags  openssl.BIO_clear_flags
#define BIO_set_flags    openssl.BIO_set_flags
#define CRYPTO_free      openssl.CRYPTO_free
#define OPENSSL_sk_free  openssl.OPENSSL_sk_free
#define OPENSSL_sk_num   openssl.OPENSSL_sk_num
#define OPENSSL_sk_value openssl.OPENSSL_sk_value
#define SSL_CTX_ctrl     openssl.SSL_CTX_ctrl
#define SSL_ctrl         openssl.SSL_ctrl
#define SSL_want         openssl.SSL_want

struct tls_setup {
    SSL_CTX *accepting;  /* owned; the TLS server context; NULL without a server certificate */
    SSL_CTX *connecting; /* owned; the TLS context for outgoing connections */
    struct certificate certificates[CERTIFICATE_USE_COUNT];
    const char *check_errors[TLS_FIT_COUNT];
};

/* Runs a TLS handshake in memory between the setup's client and server contexts, without verifying
 * the certificates' issuers. Returns why it failed (static text), or NULL. */
const char *tls_try_handshake(const struct tls_setup *setup, enum tls_demand demand);

#endif
