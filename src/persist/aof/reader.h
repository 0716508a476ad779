/* Reading one AOF file: its commands, in runs, and its annotations.
 *
 * The reader handles SELECT, MULTI and EXEC itself. It reports the database, and returns nothing
 * from a transaction before it has seen the EXEC. A checksum follows the bytes that it covers, so
 * commands already returned may turn out to be damaged; `valid_size` is then less than `at`. The
 * caller restarts the load in that rare case, which saves every other start a second pass. */
#ifndef EIR_PERSIST_AOF_READER_H
#define EIR_PERSIST_AOF_READER_H

#include "persist/aof/age.h"
#include "persist/aof/annotations.h"
#include "persist/aof/damage.h"
#include "resp/run.h"

enum aof_step {
    AOF_READ_RUN, /* a batch of commands has been read into the field `run` */
    /* The reader has put a single command into `record`, because it is too long or has too many
     * arguments for the batch `run`. The command's database is run.db. */
    AOF_READ_COMMAND,
    AOF_READ_ANNOTATION, /* the reader's `annotation` holds an annotation outside a transaction */
    AOF_READ_OTHER,      /* the reader has advanced, but has nothing for the caller to handle */
    AOF_READ_END,        /* nothing is left to read; the results below also end the reading */
    AOF_READ_DAMAGE,     /* the file is damaged; `damage` describes and classifies that */
    AOF_READ_ERROR,      /* reading the file failed; the error is in `err` */
};

struct aof_reader {
    /* What the reader's last step has read, valid until the next step. It lies between the file
     * offsets `step_at` and `at`. */
    struct request_run run;
    struct aof_record record;
    struct aof_annotation annotation;
    struct aof_damage damage;
    enum err err;
    uint64_t step_at;
    uint64_t at;
    /* The position in the AOF just after the current transaction's EXEC, which the reader finds by
     * looking ahead. */
    uint64_t transaction_end;
    /* Set when reading has ended: the size and checksum of the file's bytes before offset `at`. */
    struct aof_tail tail;
    /* The most commands that the reader returns in one step; the caller may lower this limit. */
    uint32_t run_max;

    /* The remaining fields are private to the reader. */
    struct aof_window window;
    struct aof_summary *summary; /* borrowed; the summary of the AOF files read so far */
    uint64_t checked_size;       /* the offset in the AOF file just after the last checksum read */
    /* The offset from which Eir's records have no checksum yet, and so may be torn. It moves past
     * each checksum, and past each #ID line, before which Valkey may have appended records. */
    uint64_t unchecked_at;
    bool has_annotations;
    bool has_id;
    bool is_stamped; /* a timestamp annotation (#TS) applies to the following AOF records */
};

/* Creates a reader for the bytes from `start` to `end` of one AOF file. The reader adds what it
 * finds to `summary`, which covers the preceding files. */
struct aof_reader *aof_reader_create(struct file *file, uint64_t start, uint64_t end,
                                     struct aof_summary *summary);
void aof_reader_destroy(struct aof_reader *reader); /* does nothing if `reader` is NULL */
enum aof_step aof_reader_next(struct aof_reader *reader);
/* After AOF_READ_COMMAND: moves a long record into the empty buffer `into`, without copying it, and
 * points `record` there. Returns false, and changes nothing, for a short record or one inside a
 * transaction. */
bool aof_reader_split_off(struct aof_reader *reader, struct buffer *into);

/* Does this AOF file start with an RDB preamble? Commands may follow it. */
NODISCARD enum err aof_has_preamble(struct file *file, const char *name, bool *has_preamble);

#endif
