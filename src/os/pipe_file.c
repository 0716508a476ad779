/* Reading pipes as files. A pipe is copied into a memory file, which can then be read by offset. */
#include "os/pipe_file.h"

#include "base/bytes.h"
#include "base/memory.h"
#include "base/number.h"
#include "os/process.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* The most bytes that are copied from a pipe. It equals the size limit of the ACL file, the largest
 * text file that is read. */
#define COPY_SIZE_MAX (256 * MIB)

/* A pipe that was read. It is identified by its inode, since a pipe has many names, and also by its
 * name, which may refer to something else later: a daemon's standard input becomes /dev/null. */
struct read_pipe {
    struct read_pipe *next;
    char *name; /* owned; the path of the pipe */
    dev_t device;
    ino_t inode;
    char copy_name[32]; /* the path of a copy of the pipe's content; empty: none was kept */
};

/* The pipes that have already been read. The list is global, because reading consumes a pipe for
 * the whole process, whichever `struct disk` did it. */
static struct read_pipe *read_pipes;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

/* Returns the descriptor that a name such as /dev/stdin or /dev/fd/3 stands for, or -1. */
static int descriptor_of(const char *name)
{
    static const char *const directories[] = { "/dev/fd/", "/proc/self/fd/" };
    if (strcmp(name, "/dev/stdin") == 0) return STDIN_FILENO;
    for (size_t i = 0; i < COUNT_OF(directories); i++) {
        size_t size = strlen(directories[i]);
        int64_t number;
        if (strncmp(name, directories[i], size) == 0 &&
            number_parse(bytes_text(name + size), &number) && number >= 0 && number <= INT32_MAX)
            return (int)number;
    }
    return -1;
}

/* Whether `name` must be read as a pipe. That includes a standard input that is a terminal or a
 * socket; Node.js and sshd give their children sockets. */
static bool stat_pipe(const char *name, struct stat *about)
{
    int fd = descriptor_of(name);
    if ((fd >= 0 ? fstat(fd, about) : stat(name, about)) < 0) return false;
    return S_ISFIFO(about->st_mode) || (fd >= 0 && (S_ISSOCK(about->st_mode) || isatty(fd)));
}

/* Returns the record of the pipe `name` if that pipe was read before, or NULL. The caller holds the
 * mutex. */
static struct read_pipe *find(const char *name)
{
    if (read_pipes == NULL) return NULL;
    struct stat about;
    bool is_pipe = stat_pipe(name, &about);
    for (struct read_pipe *known = read_pipes; known != NULL; known = known->next) {
        if (is_pipe && known->device == about.st_dev && known->inode == about.st_ino) return known;
        if (descriptor_of(name) >= 0 && strcmp(known->name, name) == 0) return known;
    }
    return NULL;
}

/* Records the pipe as read. Returns NULL if it was read before, or is not a pipe. */
static struct read_pipe *claim(const char *name)
{
    struct read_pipe *claimed = NULL;
    struct stat about;
    pthread_mutex_lock(&mutex);
    if (find(name) == NULL && stat_pipe(name, &about)) {
        claimed = memory_alloc(sizeof(*claimed));
        *claimed = (struct read_pipe){ .next = read_pipes,
                                       .name = memory_copy_text(name),
                                       .device = about.st_dev,
                                       .inode = about.st_ino };
        read_pipes = claimed;
    }
    pthread_mutex_unlock(&mutex);
    return claimed;
}

bool pipe_file_is_pipe(const char *name)
{
    struct stat about;
    return stat_pipe(name, &about);
}

bool pipe_file_is_input(const char *name)
{
    return descriptor_of(name) == STDIN_FILENO;
}

bool pipe_file_was_read(const char *name)
{
    pthread_mutex_lock(&mutex);
    bool was_read = find(name) != NULL;
    pthread_mutex_unlock(&mutex);
    return was_read;
}

static enum err copy_all(int from, int to)
{
    char piece[16 * KIB];
    for (size_t size = 0; size <= COPY_SIZE_MAX;) {
        ssize_t got = read(from, piece, sizeof(piece));
        if (got == 0) return ERR_NONE;
        if (got < 0 && errno != EINTR && errno != EAGAIN) return err_from_errno(errno);
        if (got < 0) { /* wait for input, because an inherited descriptor may be non-blocking */
            (void)poll(&(struct pollfd){ .fd = from, .events = POLLIN }, 1, -1);
            continue;
        }
        enum err err = process_write_all(to, piece, (size_t)got);
        if (err) return err;
        size += (size_t)got;
    }
    return ERR_TOO_LARGE;
}

/* An inherited descriptor is read directly. After a change of user, as in a container's entry
 * point, opening it by name may be denied. */
static enum err copy(const char *name, int *fd)
{
    int inherited = descriptor_of(name);
    int from = inherited >= 0 ? inherited : open(name, O_RDONLY | O_CLOEXEC);
    if (from < 0) return err_from_errno(errno);
    *fd = memfd_create("pipe", MFD_CLOEXEC);
    enum err err = *fd < 0 ? err_from_errno(errno) : copy_all(from, *fd);
    if (err && *fd >= 0) close(*fd);
    if (inherited < 0) close(from);
    return err;
}

enum err pipe_file_read(const char *name, int *fd)
{
    return claim(name) != NULL ? copy(name, fd) : ERR_CLOSED;
}

const char *pipe_file_lasting_name(const char *name)
{
    struct read_pipe *claimed = claim(name);
    int fd = -1;
    bool is_copied = claimed != NULL && copy(name, &fd) == ERR_NONE;
    pthread_mutex_lock(&mutex);
    if (is_copied)
        (void)snprintf(claimed->copy_name, sizeof(claimed->copy_name), "/proc/self/fd/%d", fd);
    const struct read_pipe *known = find(name);
    /* Use /dev/null in place of a pipe that was read without keeping a copy: the pipe is empty, and
     * opening it could block. */
    if (known != NULL) name = known->copy_name[0] != '\0' ? known->copy_name : "/dev/null";
    pthread_mutex_unlock(&mutex);
    return name;
}

void pipe_file_note_input_read(void)
{
    (void)claim("/dev/stdin");
}
