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
    RESTORE_LOADING, /* closed to clients; the restored keys may be incomplete */
    RESTORE_LOADED,  /* closed to clients; the shard has all its restored keys */
    /* The shard serves clients again. The mark stays, so that a restore which was interrupted after
     * opening only some shards can finish. */
    RESTORE_OPEN,
};

/* A zeroed struct means that the shard has no restore mark. */
struct restore_mark {
    enum restore_stage stage;
    int64_t run;    /* the id that the restoring tool chose for this attempt; not negative */
    int64_t digest; /* identifies the backup, from RESTORE_LOADED on; not negative */
};

static inline bool restore_mark_is_closed(const struct restore_mark *mark)
{
    return mark->stage == RESTORE_LOADING || mark->stage == RESTORE_LOADED;
}

bool restore_mark_equal(const struct restore_mark *a, const struct restore_mark *b);
/* Prints a restore mark as "none" or "STAGE:RUN:DIGEST". Returns `text`. */
const char *restore_mark_print(const struct restore_mark *mark, char text[RESTORE_MARK_TEXT_MAX]);
/* Prints a restore mark after RESTORE_MARK_PREFIX, as the argument of the PING that carries it. */
struct bytes restore_mark_word(const struct restore_mark *mark, char text[RESTORE_MARK_TEXT_MAX]);
/* A restore mark that this release cannot parse reads as RESTORE_LOADING, which closes the node. */
struct restore_mark restore_mark_parse(struct bytes text);
/* Whether a command of the replication stream or the AOF carries a restore mark. */
bool restore_mark_is_record(const struct bytes *argv, size_t argc);

/* The state of a restore, judged by the restore marks of all primaries. Opening the shards to
 * clients is the commit of a two-phase commit: it begins only when all shards are loaded, and once
 * it has begun it must be finished. */
enum restore_outlook {
    RESTORE_IS_IDLE,    /* no restore has a shard closed to clients */
    RESTORE_MAY_REPEAT, /* a restore has closed shards to clients, and opened none yet */
    RESTORE_MUST_OPEN,  /* a restore has loaded all shards, but opened only some to clients */
    RESTORE_IS_BROKEN,  /* a restored shard serves clients, but another has lost its keys */
};
enum restore_outlook restore_marks_judge(const struct restore_mark *marks, size_t count);

#endif
