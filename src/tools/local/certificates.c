/* The certificates of `up --tls`: a CA, and one certificate for nodes and clients alike. The
 * program openssl makes them, since os/tls.h only reads certificates. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "os/directory.h"
#include <stdlib.h>

static bool issue(struct local *local, const char *openssl, const char *directory, bool is_ca)
{
    struct words argv = { 0 };
    struct buffer output = { 0 };
    words_add(&argv, openssl, "req", "-x509", "-config", "/dev/null", "-newkey", "ec", "-pkeyopt",
              "ec_paramgen_curve:P-256", "-nodes", "-days", "365", "-addext",
              "subjectKeyIdentifier=hash", (char *)NULL);
    if (is_ca)
        words_add(&argv, "-subj", "/CN=ca", "-keyout", "ca.key", "-out", "ca.crt", "-addext",
                  "basicConstraints=critical,CA:true", "-addext", "keyUsage=keyCertSign",
                  (char *)NULL);
    else
        words_add(&argv, "-subj", "/CN=node", "-keyout", "node.key", "-out", "node.crt", "-CA",
                  "ca.crt", "-CAkey", "ca.key", "-addext", "authorityKeyIdentifier=keyid",
                  "-addext", "subjectAltName=IP:" LOCAL_HOST ",DNS:localhost", (char *)NULL);
    enum err err = program_run(argv.items, directory, local->options.timeout_ms, &output);
    if (err)
        local_fail(local, "%s made no certificate:\n%.*s", openssl, (int)output.size,
                   output.size > 0 ? output.data : "");
    buffer_fini(&output);
    words_fini(&argv);
    return !err;
}

bool certificates_create(struct local *local)
{
    char *found = program_find("openssl", getenv("PATH"));
    if (found == NULL) return local_fail(local, "--tls needs the program openssl");
    char *openssl = store_absolute(found), *directory = store_path(local, "tls");
    enum err err = directory_create_private(directory);
    if (err) local_fail(local, "cannot create %s: %s", directory, err_text(err));
    bool is_good =
        !err && issue(local, openssl, directory, true) && issue(local, openssl, directory, false);
    memory_free(directory);
    memory_free(openssl);
    memory_free(found);
    return is_good;
}

void certificates_add_options(const struct local *local, const char *ca, const char *certificate,
                              const char *key, struct words *words)
{
    words_add(words, ca, (char *)NULL);
    words_adopt(words, store_path(local, "tls/ca.crt"));
    words_add(words, certificate, (char *)NULL);
    words_adopt(words, store_path(local, "tls/node.crt"));
    words_add(words, key, (char *)NULL);
    words_adopt(words, store_path(local, "tls/node.key"));
}

void certificates_add_cli_options(const struct local *local, struct words *words)
{
    if (!local->state.has_tls) return;
    words_add(words, "--tls", (char *)NULL);
    certificates_add_options(local, "--cacert", "--cert", "--key", words);
}
