/* The commands of one file of an append log, in runs, and what its marks say about them.
 *
 * SELECT, MULTI and EXEC are the reader's own: it names the database, and hands out nothing of a
 * transaction before it has seen the EXEC. Checksums stand behind what they cover, so commands may
 * have been handed out that turn out to be damaged: `valid_size` then lies before `at`. That is
 * rare enough to begin again for, and spares every other start a second pass. */
#ifndef EIR_PERSIST_AOF_READER_H
#define EIR_PERSIST_AOF_READER_H

#include "persist/aof/age.h"
#include "persist/aof/annotations.h"
#include "persist/aof/damage.h"
#include "resp/run.h"

enum aof_step {
    AOF_READ_RUN,        /* `run` */
    AOF_READ_COMMAND,    /* `record`, in run.db: it has too many words for a run */
    AOF_READ_ANNOTATION, /* `annotation`, outside of transactions */
    AOF_READ_OTHER,      /* nothing to do for the caller */
    AOF_READ_END,        /* this and the following are final */
    AOF_READ_DAMAGE,     /* `damage`, judged */
    AOF_READ_ERROR,      /* `err` */
};

struct aof_reader {
    /* What the last step brought; borrowed until the next. It lies from `step_at` to `at`. */
    struct request_run run;
    struct aof_record record;
    struct aof_annotation annotation;
    struct aof_damage damage;
    enum err err;
    uint64_t step_at;
    uint64_t at;
    struct aof_tail tail; /* up to `at`, after a final step */
    uint32_t run_max;     /* the caller may lower it */

    /* The reader's own. */
    struct aof_window window;
    struct aof_summary *summary; /* borrowed */
    uint64_t checked_size;       /* behind the last checksum */
    uint64_t unchecked_at; /* the same, or behind a later id: before that Valkey may have written */
    uint64_t transaction_end; /* behind the EXEC that was seen ahead */
    bool has_annotations;
    bool has_id;
    bool is_stamped; /* a #TS speaks for the records that follow */
};

/* Reads from `start` to `end`, and carries the story of the files before this one on. */
struct aof_reader *aof_reader_create(struct file *file, uint64_t start, uint64_t end,
                                     struct aof_summary *summary);
void aof_reader_destroy(struct aof_reader *reader); /* NULL is allowed */
enum aof_step aof_reader_next(struct aof_reader *reader);

/* Does this file of a log begin with a snapshot? Commands may follow that. */
NODISCARD enum err aof_has_preamble(struct file *file, const char *name, bool *has_preamble);

#endif
