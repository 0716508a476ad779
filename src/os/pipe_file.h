/* Files that are pipes: /dev/stdin, <(command), a FIFO.
 *
 * A pipe gives its content once. A second reader would find it empty or wait for ever, and an empty
 * ACL file means a server without passwords. So the process remembers the pipes it has read. */
#ifndef EIR_OS_PIPE_FILE_H
#define EIR_OS_PIPE_FILE_H

#include "base/err.h"
#include "base/units.h"

/* Any thread may call these. */

bool pipe_file_is_pipe(const char *name);
/* Is it a name of standard input, whatever that is? */
bool pipe_file_is_input(const char *name);
bool pipe_file_was_read(const char *name);
/* Reads the pipe to its end, and gives a descriptor of a copy in memory, which the caller closes.
 * ERR_CLOSED: it was read before. */
NODISCARD enum err pipe_file_read(const char *name, int *fd);
/* For a library that opens files itself, and more than once: a name that gives the same content
 * every time. It is `name` itself unless that is a pipe; else it lasts as long as the process. */
const char *pipe_file_lasting_name(const char *name);
/* Standard input was used up in another way. */
void pipe_file_note_input_read(void);

#endif
