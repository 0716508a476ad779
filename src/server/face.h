/* What the system sees of the process: its title, and its score when memory runs out. */
#ifndef EIR_SERVER_FACE_H
#define EIR_SERVER_FACE_H

#include "config/config.h"
#include "os/title.h"

enum face_role { FACE_PRIMARY, FACE_REPLICA }; /* in the order of the scores */

struct face {
    struct process_title title;
    const char *program; /* borrowed: as it was started */
    enum face_role role;
    int score_before; /* as it was when oom-score-adj was last switched on */
    bool is_scored;
};

/* Shows what the configuration wants of a process of this role. False when the score was refused.
 */
bool face_show(struct face *face, const struct config *config, enum face_role role);

#endif
