/* Files and standard input as sources of bytes. */
#ifndef EIR_TOOLS_BACKUP_INPUT_H
#define EIR_TOOLS_BACKUP_INPUT_H

#include "base/disk.h"
#include "tools/backup/archive.h"

/* An input file, and the reader that unpacks it. The struct must not move in memory while it is
 * open. A zeroed struct is closed. */
struct input {
    struct byte_source source;
    struct file *file; /* owned; the file being read, or NULL for standard input */
    uint64_t offset;
    uint64_t *done; /* borrowed; counts the bytes that were read */
    struct buffer slice;
    bool keeps; /* all bytes read from standard input are copied to `kept` */
    /* The bytes read from standard input so far, kept so that input_spool can still copy all input
     * to a temporary file. */
    struct buffer kept;
    struct archive_reader *archive; /* owned; unpacks the input; created by input_rewind */
};

/* Prepares to read from `file`, and takes ownership of it. NULL means standard input. */
void input_init(struct input *input, struct file *file, uint64_t *done);
void input_fini(struct input *input);
/* Begins to unpack the input from its start. Standard input allows this only once. */
void input_rewind(struct input *input, bool reads_tar);
/* Stops keeping a copy of standard input, after which input_spool fails. */
void input_forget(struct input *input);
/* Copies all of standard input into a temporary file, which takes its place. */
NODISCARD enum err input_spool(struct input *input);

#endif
