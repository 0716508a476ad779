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
    AOF_READ_RUN, /* the commands are in `run` */
    /* One command, too long or with too many arguments for `run`, is in `record`; its database is
     * run.db. */
    AOF_READ_COMMAND,
    AOF_READ_ANNOTATION, /* an annotation outside a transaction is in `annotation` */
    AOF_READ_OTHER,      /* nothing to do for the caller */
    AOF_READ_END,        /* this result and the following ones end the reading */
    AOF_READ_DAMAGE,     /* the file is damaged; `damage` describes and classifies that */
    AOF_READ_ERROR,      /* the error is in `err` */
};

struct aof_reader {
    /* The result of the last step, valid until the next. It spans `step_at` to `at` in the file. */
    struct request_run run;
    struct aof_record record;
    struct aof_annotation annotation;
    struct aof_damage damage;
    enum err err;
    uint64_t step_at;
    uint64_t at;
    struct aof_tail tail; /* the file's size and checksum up to `at`, when reading has ended */
    /* The most commands that the reader returns in one step; the caller may lower this limit. */
    uint32_t run_max;

    /* The remaining fields are private to the reader. */
    struct aof_window window;
    struct aof_summary *summary; /* borrowed */
    uint64_t checked_size;       /* position after the last checksum */
    /* The position after the last checksum, or after a later #ID annotation. Valkey may have
     * written the bytes before that. */
    uint64_t unchecked_at;
    uint64_t transaction_end; /* position after the EXEC found by looking ahead */
    bool has_annotations;
    bool has_id;
    bool is_stamped; /* a #TS applies to the following records */
};

/* Reads from `start` to `end`, and adds to the `summary` of the preceding files. */
struct aof_reader *aof_reader_create(struct file *file, uint64_t start, uint64_t end,
                                     struct aof_summary *summary);
void aof_reader_destroy(struct aof_reader *reader); /* NULL is allowed */
enum aof_step aof_reader_next(struct aof_reader *reader);
/* After AOF_READ_COMMAND: moves a long record into the empty buffer `into`, without copying it, and
 * points `record` there. Returns false, and changes nothing, for a short record or one inside a
 * transaction. */
bool aof_reader_split_off(struct aof_reader *reader, struct buffer *into);

/* Does this AOF file start with an RDB preamble? Commands may follow it. */
NODISCARD enum err aof_has_preamble(struct file *file, const char *name, bool *has_preamble);

#endif
