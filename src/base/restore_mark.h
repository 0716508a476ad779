/* The restore mark: how far a restore has come in one shard.
 *
 * It is a part of the shard's data. The replication stream and the AOF carry it as
 * `PING eir-restore:TEXT`, and snapshots as the auxiliary field eir-restore. So every copy that has
 * only some of the restored keys also has a mark that closes it to clients. */
#ifndef EIR_BASE_RESTORE_MARK_H
#define EIR_BASE_RESTORE_MARK_H

#include "base/bytes.h"

#define RESTORE_MARK_PREFIX   "eir-restore:"
#define RESTORE_MARK_TEXT_MAX 64 /* with the prefix and a terminator */

enum restore_stage {
    RESTORE_NONE,
    RESTORE_LOADING, /* closed; the keys are not to be trusted */
    RESTORE_LOADED,  /* closed; the shard has all its keys */
    RESTORE_OPEN,    /* remembered, so that a run which was interrupted while opening can finish */
};

/* All zero is no mark. */
struct restore_mark {
    enum restore_stage stage;
    int64_t run;    /* chosen by the tool; not negative */
    int64_t digest; /* of the backup, from RESTORE_LOADED on; not negative */
};

static inline bool restore_mark_is_closed(const struct restore_mark *mark)
{
    return mark->stage == RESTORE_LOADING || mark->stage == RESTORE_LOADED;
}

bool restore_mark_equal(const struct restore_mark *a, const struct restore_mark *b);
/* "none", or "STAGE:RUN:DIGEST". Returns `text`. */
const char *restore_mark_print(const struct restore_mark *mark, char text[RESTORE_MARK_TEXT_MAX]);
/* The same behind the prefix: the argument of PING. */
struct bytes restore_mark_word(const struct restore_mark *mark, char text[RESTORE_MARK_TEXT_MAX]);
/* A text that this release does not understand closes the node. */
struct restore_mark restore_mark_parse(struct bytes text);
/* Whether a command of a stream or an AOF is a mark. */
bool restore_mark_is_record(const struct bytes *argv, size_t argc);

/* What the marks of all primaries say together. Opening is the commit of a two-phase commit: it
 * begins only when all shards are loaded, and once it has begun it must be finished. */
enum restore_outlook {
    RESTORE_IS_IDLE,    /* no shard is closed */
    RESTORE_MAY_REPEAT, /* no shard has been opened for the run of a closed one */
    RESTORE_MUST_OPEN,  /* one has been opened, and all others are loaded by the same run */
    RESTORE_IS_BROKEN,  /* one has been opened, and another has lost restored keys since */
};
enum restore_outlook restore_marks_judge(const struct restore_mark *marks, size_t count);

#endif
