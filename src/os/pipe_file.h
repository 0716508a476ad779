/* Files that are pipes: /dev/stdin, <(command), a FIFO.
 *
 * A pipe can be read only once. A second reader would find it empty or block for ever, and an empty
 * ACL file means a server without passwords. So the process remembers which pipes it has read. */
#ifndef EIR_OS_PIPE_FILE_H
#define EIR_OS_PIPE_FILE_H

#include "base/err.h"
#include "base/units.h"

/* Any thread may call the functions of this header. */

bool pipe_file_is_pipe(const char *name);
/* Whether the file name refers to standard input, even if standard input is not a pipe. */
bool pipe_file_is_input(const char *name);
bool pipe_file_was_read(const char *name);
/* Reads the pipe to its end and returns a descriptor of an in-memory copy, which the caller closes.
 * ERR_CLOSED: the pipe was read before. */
NODISCARD enum err pipe_file_read(const char *name, int *fd);
/* Returns a name that yields the same content every time it is opened, for libraries that open a
 * file more than once. That is `name` itself, unless it is a pipe; the name of a pipe's copy is
 * valid until the process exits. */
const char *pipe_file_lasting_name(const char *name);
/* Records that other code has consumed standard input. */
void pipe_file_note_input_read(void);

#endif
