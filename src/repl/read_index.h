/* How a replica learns that it is current, as in Raft's read index
 * (docs/internals/replica-reads.md).
 *
 * The replica sends `REPLCONF eir-read NUMBER`. Its primary answers `REPLCONF eir-read NUMBER
 * DIGEST TIME` in the stream, behind all writes so far. Offsets do not count the answer. */
#ifndef EIR_REPL_READ_INDEX_H
#define EIR_REPL_READ_INDEX_H

#include "base/bytes.h"
#include "base/units.h"

#define READ_INDEX_WORD   "eir-read"
#define READ_ANSWER_WORDS 5

struct primary;
struct repl_effects;

struct read_answer {
    uint64_t number;     /* of the question */
    uint64_t digest;     /* of the primary's slots; 0: it declines */
    time_ms wall_ms;     /* by the primary's clock */
    uint64_t void_count; /* of the read index, when the replica reached the answer */
};

/* What a replica has asked, and what its stream has said since. */
struct read_index {
    uint64_t question; /* the number of the last one */
    struct read_answer answer;
    /* Rises when the data may cease to be those of the answer's slots: the link has ended, or the
     * stream has named other slots. Earlier answers are void from then on. */
    uint64_t void_count;
};

static inline bool read_index_is_answered(const struct read_index *index)
{
    return index->answer.number == index->question;
}

/* Takes the words of an answer. One that is malformed, or is not awaited, changes nothing. */
void read_index_take(struct read_index *index, const struct bytes words[READ_ANSWER_WORDS]);
/* No answer comes any more, and none that is still in the stream counts. */
void read_index_end_link(struct read_index *index);

bool primary_has_read_questions(const struct primary *primary);
/* Answers the replicas that have asked. One that has not been handed the whole stream has to wait.
 * Call it after PRIMARY_FLUSH. */
void primary_answer_reads(struct primary *primary, uint64_t digest, time_ms wall_ms,
                          struct repl_effects *effects);

#endif
