/* The environment variables that the server reads.
 *
 * The server reads them itself, because an image's entry point does not always run: `sh -c` and the
 * `command` of Kubernetes start the server directly. */
#include "os/environment.h"

#include "base/ensure.h"
#include "base/text.h"
#include "os/disk.h"
#include "os/loop.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PASSWORD_FILE_MAX (4 * KIB)

const char *environment_find(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

/* Returns why the file has no password, or NULL. */
static const char *read_password_file(const char *path, struct buffer *password)
{
    struct buffer text = { 0 };
    struct bytes found = BYTES_EMPTY;
    struct disk *disk = os_disk_create();
    enum err err = disk_read_whole(disk, path, PASSWORD_FILE_MAX, &text);
    os_disk_destroy(disk);
    const char *why = err ? text_file_error(err) : text_find_password(buffer_bytes(&text), &found);
    if (why == NULL) buffer_append(password, found);
    buffer_fini(&text);
    return why;
}

bool environment_password(struct buffer *password, struct buffer *error)
{
    const char *value = environment_find("EIR_PASSWORD");
    const char *path = environment_find("EIR_PASSWORD_FILE");
    if (path == NULL) {
        if (value != NULL) buffer_append_text(password, value);
        return true;
    }
    const char *why =
        value != NULL ? "EIR_PASSWORD is set too" : read_password_file(path, password);
    if (why != NULL) buffer_printf(error, "cannot use EIR_PASSWORD_FILE %s: %s", path, why);
    return why == NULL;
}

/* Whatever has that name counts, so that the server says why it cannot read it. A mount with a
 * mistyped source leaves a directory there. */
const char *environment_config_file(void)
{
    const char *path = environment_find("EIR_CONFIG_FILE");
    struct stat status;
    return path != NULL && (lstat(path, &status) == 0 || errno != ENOENT) ? path : NULL;
}

/* The entry point sets the variable, because under `docker run --init` its process is not the
 * first. */
bool environment_needs_foreground(void)
{
    return getpid() == 1 || environment_find("EIR_FOREGROUND") != NULL;
}

/* The socket is abstract, so it needs no writable directory. The containers of a pod, and those in
 * the host's network, share the abstract names. But each has a mount namespace of its own, so the
 * name includes that namespace's number. */
bool environment_ready_socket(struct socket_address *address)
{
    const char *name = environment_find("EIR_READY_SOCKET");
    struct stat namespace;
    if (stat("/proc/self/ns/mnt", &namespace) != 0) namespace.st_ino = 0;
    *address = (struct socket_address){ .is_unix = true, .is_abstract = true };
    (void)snprintf(address->ip, sizeof(address->ip), "%.64s-ready-%llu",
                   name != NULL ? name : "eir", (unsigned long long)namespace.st_ino);
    return name != NULL;
}

void environment_clear(void)
{
    static const char *const names[] = { "EIR_PASSWORD", "EIR_PASSWORD_FILE", "EIR_FOREGROUND",
                                         "EIR_READY_SOCKET", "EIR_CONFIG_FILE" };
    for (size_t i = 0; i < COUNT_OF(names); i++) ensure(unsetenv(names[i]) == 0);
}
