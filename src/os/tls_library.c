/* Loads OpenSSL with dlopen, by the library name that its headers specify. */
#include "os/tls_library.h"

#include <dlfcn.h>
#include <pthread.h>

#define LIBRARY "libssl.so." OPENSSL_MSTR(OPENSSL_SHLIB_VERSION)

struct tls_library openssl;

static bool refuse(struct buffer *why)
{
    buffer_printf(why, "Failed to load OpenSSL: %s", dlerror());
    return false;
}

static bool load(struct buffer *why)
{
#define TLS_ROW(name) { #name, &openssl.name },
    static const struct {
        const char *name;
        void *field;
    } rows[] = { TLS_FUNCTIONS(TLS_ROW) };

    /* Load libssl, and never unload it, because OpenSSL registers thread-exit handlers. libcrypto
     * needs no handle of its own: dlsym also searches the dependencies of libssl. */
    void *library = dlopen(LIBRARY, RTLD_NOW);
    if (library == NULL) return refuse(why);
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        void *function = dlsym(library, rows[i].name);
        if (function == NULL) return refuse(why);
        memcpy(rows[i].field, &function, sizeof(function));
    }
    return true;
}

/* A failure is not cached: the operator may install the library and retry CONFIG SET. */
bool tls_library_load(struct buffer *why)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static bool is_loaded;
    pthread_mutex_lock(&lock);
    if (!is_loaded) is_loaded = load(why);
    bool is_usable = is_loaded;
    pthread_mutex_unlock(&lock);
    return is_usable;
}
