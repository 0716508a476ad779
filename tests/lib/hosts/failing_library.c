/* Preloaded into a server, this makes a library's function fail as for lack of memory, while the
 * directory FAILING_LIBRARY has a file of that function's name. */
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static bool fails(const char *function)
{
    char path[4096];
    (void)snprintf(path, sizeof(path), "%s/%s", getenv("FAILING_LIBRARY"), function);
    return access(path, F_OK) == 0;
}

/* RTLD_NEXT would not find OpenSSL, which the server loads for itself alone. */
#define REAL(library, function) ((typeof(&(function)))dlsym(dlopen(library, RTLD_NOW), #function))

void *ZSTD_createCCtx(void)
{
    return fails(__func__) ? NULL : REAL("libzstd.so.1", ZSTD_createCCtx)();
}

void *ZSTD_createDCtx(void)
{
    return fails(__func__) ? NULL : REAL("libzstd.so.1", ZSTD_createDCtx)();
}

size_t LZ4F_createCompressionContext(void **context, unsigned version)
{
    if (fails(__func__)) return (size_t)-1;
    return REAL("liblz4.so.1", LZ4F_createCompressionContext)(context, version);
}

/* SSL_new calls this. */
void *X509_VERIFY_PARAM_new(void)
{
    return fails(__func__) ? NULL : REAL("libcrypto.so.3", X509_VERIFY_PARAM_new)();
}
