/* The restore mark: how far the restore of a backup has come in one shard.
 *
 * The mark is a part of the shard's data. The replication stream and the AOF carry it as `PING
 * eir-restore:TEXT`, and snapshots as the auxiliary field eir-restore. So every node or file that
 * has only some of the restored keys also has a mark that keeps them from being served. */
#ifndef EIR_BASE_RESTORE_MARK_H
#define EIR_BASE_RESTORE_MARK_H

#include "base/bytes.h"

#define RESTORE_MARK_PREFIX "eir-restore:"
/* The buffer size for a restore mark's text, including RESTORE_MARK_PREFIX and the terminating
 * zero. */
#define RESTORE_MARK_TEXT_MAX 64

enum restore_stage {
    RESTORE_NONE,
    RESTORE_LOADING, /* the shard is closed to clients, and may lack some restored keys */
    RESTORE_LOADED,  /* the shard has all its restored keys, but is still closed to clients */
    /* The restored shard serves clients again. It keeps its record of the restore (the mark), so
     * that a restore which was interrupted after opening only some shards can finish. */
    RESTORE_OPEN,
};

/* How far a restore of a backup has come in one shard. All zero: no restore is recorded. */
struct restore_mark {
    enum restore_stage stage;
    int64_t run;    /* the id that the restoring tool chose for this attempt; not negative */
    int64_t digest; /* identifies the backup; set from the stage RESTORE_LOADED on; not negative */
};

static inline bool restore_mark_is_closed(const struct restore_mark *mark)
{
    return mark->stage == RESTORE_LOADING || mark->stage == RESTORE_LOADED;
}

bool restore_mark_equal(const struct restore_mark *a, const struct restore_mark *b);
/* Prints a restore mark, which records how far the restore of a backup has come, as "none" or
 * "STAGE:RUN:DIGEST". Returns `text`. */
const char *restore_mark_print(const struct restore_mark *mark, char text[RESTORE_MARK_TEXT_MAX]);
/* Prints a restore mark after RESTORE_MARK_PREFIX, as the argument of the PING that carries it. */
struct bytes restore_mark_word(const struct restore_mark *mark, char text[RESTORE_MARK_TEXT_MAX]);
/* Parses a restore mark, which records how far the restore of a backup has come. A mark that this
 * release cannot parse is read as RESTORE_LOADING, so the node refuses its clients. */
struct restore_mark restore_mark_parse(struct bytes text);
/* Whether a command of the replication stream or the AOF carries a restore mark. */
bool restore_mark_is_record(const struct bytes *argv, size_t argc);

/* The state of a restore, judged by the restore marks of all primaries. Opening the shards to
 * clients is the commit of a two-phase commit: it begins only when all shards are loaded, and once
 * it has begun it must be finished. */
enum restore_outlook {
    RESTORE_IS_IDLE,    /* no shard is closed to clients because of a restore */
    RESTORE_MAY_REPEAT, /* a restore has closed shards to clients, and opened none yet */
    RESTORE_MUST_OPEN,  /* a restore has loaded all shards, but opened only some to clients */
    RESTORE_IS_BROKEN,  /* a restored shard serves clients, but another has lost its keys */
};
enum restore_outlook restore_marks_judge(const struct restore_mark *marks, size_t count);

#endif
