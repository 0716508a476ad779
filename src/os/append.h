/* One line to a file that others may move or cut at any time, or to standard output. */
#ifndef EIR_OS_APPEND_H
#define EIR_OS_APPEND_H

#include "base/bytes.h"

/* A descriptor that is held only to be closed when no other is left. Any thread may use it. */
struct os_spare {
    _Atomic int fd; /* owned; 0: none */
};
void os_spare_take(struct os_spare *spare);
void os_spare_release(struct os_spare *spare);

/* An empty path is standard output. `spare` may be NULL. Failures are ignored: the caller has
 * nowhere to tell them. */
void os_append_line(const char *path, struct os_spare *spare, struct bytes line);
/* To standard error. */
void os_tell_terminal(struct bytes text);
/* Replaces or creates a small file (a pid file); false when that failed. */
bool os_write_file(const char *path, struct bytes content);
/* NULL when lines can be appended to the file, which is made if it is not there; else why not. */
const char *os_append_refusal(const char *path);
/* The same by permissions alone: no file is made or opened. */
const char *os_append_forecast(const char *path);
/* Likewise for making that name anew. */
const char *os_create_forecast(const char *path);
void os_remove_file(const char *path);
/* Everything from standard input, for a configuration that comes through a pipe. */
struct buffer;
void os_read_input(struct buffer *into);

#endif
