/* What tls_setup.c makes and tls.c uses. */
#ifndef EIR_OS_TLS_INTERNAL_H
#define EIR_OS_TLS_INTERNAL_H

#include "os/tls.h"
#include "os/tls_library.h"

/* What OpenSSL's own macros call. Should a later version's call something else, the linker takes
 * the library in after all: that costs memory and breaks nothing. */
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
    SSL_CTX *accepting;  /* owned; NULL without a server's certificate */
    SSL_CTX *connecting; /* owned */
    struct certificate certificates[CERTIFICATE_USE_COUNT];
    const char *misfits[TLS_FIT_COUNT];
};

/* A handshake in memory between the setup's two contexts, whoever signed their certificates.
 * Why it fails (static text), or NULL. */
const char *tls_try_handshake(const struct tls_setup *setup, enum tls_demand demand);

#endif
