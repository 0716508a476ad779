/* The table of OpenSSL functions, loaded when TLS is first needed.
 *
 * If OpenSSL were linked normally, its relocations alone would cost every process 1.7 MB of
 * resident memory, a quarter of an idle server, even without TLS. The types come from OpenSSL's
 * headers, so the compiler checks each call. */
#ifndef EIR_OS_TLS_LIBRARY_H
#define EIR_OS_TLS_LIBRARY_H

#include "base/buffer.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

/* clang-format off */
#define TLS_FUNCTIONS(F) \
    F(ASN1_INTEGER_to_BN) F(ASN1_STRING_to_UTF8) F(ASN1_TIME_to_tm) F(BIO_clear_flags) \
    F(BIO_free) F(BIO_get_data) F(BIO_get_new_index) F(BIO_meth_new) F(BIO_meth_set_ctrl) \
    F(BIO_meth_set_read_ex) F(BIO_meth_set_write_ex) F(BIO_new) F(BIO_new_file) F(BIO_set_data) \
    F(BIO_set_flags) F(BIO_set_init) F(BN_bn2hex) F(BN_free) F(CRYPTO_free) F(ERR_clear_error) \
    F(ERR_error_string_n) F(ERR_peek_error) F(ERR_peek_last_error) F(ERR_reason_error_string) \
    F(EVP_PKEY_free) F(GENERAL_NAMES_free) F(OPENSSL_sk_free) \
    F(OPENSSL_sk_num) F(OPENSSL_sk_value) F(PEM_read_bio_Parameters) \
    F(SSL_CTX_check_private_key) F(SSL_CTX_ctrl) F(SSL_CTX_free) F(SSL_CTX_get0_certificate) \
    F(SSL_CTX_get_cert_store) F(SSL_CTX_new) F(SSL_CTX_set0_tmp_dh_pkey) \
    F(SSL_CTX_set1_cert_store) F(SSL_CTX_set_cipher_list) F(SSL_CTX_set_ciphersuites) \
    F(SSL_CTX_set_default_passwd_cb) F(SSL_CTX_set_default_passwd_cb_userdata) \
    F(SSL_CTX_set_num_tickets) F(SSL_CTX_set_options) F(SSL_CTX_set_timeout) \
    F(SSL_CTX_set_verify) F(SSL_CTX_use_PrivateKey_file) F(SSL_CTX_use_certificate_chain_file) \
    F(SSL_ctrl) F(SSL_do_handshake) F(SSL_free) F(SSL_get0_peer_certificate) F(SSL_get_shutdown) \
    F(SSL_get_verify_mode) \
    F(SSL_get_verify_result) F(SSL_new) F(SSL_read_ex) F(SSL_set_accept_state) F(SSL_set_bio) \
    F(SSL_set_connect_state) F(SSL_set_session_id_context) F(SSL_set_shutdown) F(SSL_set_verify) \
    F(SSL_shutdown) F(SSL_want) F(SSL_write_ex) F(TLS_client_method) F(TLS_server_method) \
    F(X509_NAME_ENTRY_get_data) F(X509_NAME_get_entry) F(X509_NAME_get_index_by_NID) \
    F(X509_STORE_CTX_free) F(X509_STORE_CTX_get_error) F(X509_STORE_CTX_init) \
    F(X509_STORE_CTX_new) F(X509_STORE_CTX_set_purpose) \
    F(X509_STORE_get1_all_certs) F(X509_STORE_load_file) \
    F(X509_STORE_set_default_paths) F(X509_check_purpose) F(X509_free) F(X509_get0_notAfter) \
    F(X509_get0_notBefore) F(X509_get0_serialNumber) F(X509_get_ext_d2i) \
    F(X509_get_subject_name) F(X509_verify_cert) F(X509_verify_cert_error_string) \
    TLS_ISSUING_FUNCTIONS(F)
#define TLS_ISSUING_FUNCTIONS(F) \
    F(ASN1_INTEGER_set_uint64) F(BIO_read) F(BIO_s_mem) F(EVP_PKEY_Q_keygen) F(EVP_sha256) \
    F(PEM_write_bio_PrivateKey) F(PEM_write_bio_X509) F(X509V3_EXT_nconf) F(X509V3_set_ctx) \
    F(X509_EXTENSION_free) F(X509_NAME_add_entry_by_txt) F(X509_add_ext) \
    F(X509_get_serialNumber) F(X509_getm_notAfter) F(X509_getm_notBefore) F(X509_gmtime_adj) \
    F(X509_new) F(X509_set_issuer_name) F(X509_set_pubkey) F(X509_set_version) F(X509_sign)
/* clang-format on */

struct tls_library {
#define TLS_FIELD(name) typeof(name) *(name);
    TLS_FUNCTIONS(TLS_FIELD)
#undef TLS_FIELD
};

/* The table of OpenSSL functions. It is valid once tls_library_load has succeeded, which is certain
 * if a `tls_setup` or a `tls_link` exists. */
extern struct tls_library openssl;

/* Loads OpenSSL; thread-safe and idempotent. On failure, returns false and appends the reason to
 * `why`. */
bool tls_library_load(struct buffer *why);

#endif
