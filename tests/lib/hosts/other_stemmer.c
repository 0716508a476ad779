/* An LD_PRELOAD library that makes libstemmer look like another release: it has the language that
 * STEMMER_ADDS names, which it stems as English, and lacks that of STEMMER_LACKS. */
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#define NAMES_MAX 100

const char **sb_stemmer_list(void);
void *sb_stemmer_new(const char *name, const char *encoding);

static int is_named_by(const char *variable, const char *name)
{
    const char *value = getenv(variable);
    return value != NULL && strcmp(value, name) == 0;
}

const char **sb_stemmer_list(void)
{
    static const char *names[NAMES_MAX];
    if (names[0] != NULL) return names;
    const char **(*real)(void) = dlsym(RTLD_NEXT, "sb_stemmer_list");
    size_t count = 0;
    for (const char **name = real(); *name != NULL && count < NAMES_MAX - 2; name++)
        if (!is_named_by("STEMMER_LACKS", *name)) names[count++] = *name;
    names[count] = getenv("STEMMER_ADDS");
    return names;
}

void *sb_stemmer_new(const char *name, const char *encoding)
{
    void *(*real)(const char *, const char *) = dlsym(RTLD_NEXT, "sb_stemmer_new");
    return real(is_named_by("STEMMER_ADDS", name) ? "english" : name, encoding);
}
