/* Classifies the error of a command replayed from a primary or an AOF by what it means for this
 * node's data. */
#ifndef EIR_ENGINE_FAILURE_H
#define EIR_ENGINE_FAILURE_H

#include "engine/command.h"

enum failure {
    FAILURE_HARMLESS, /* the replayed command failed, but no write is lost */
    /* The replayed command does not fit this node's data. Any server with these data would refuse
     * the command, so the server that first ran it had other data. */
    FAILURE_OF_DATA,
    /* A replayed JSON command does not fit the document at its path. The server that first ran the
     * command had different data, or interprets the path differently from Eir. */
    FAILURE_OF_PATH,
    /* Eir cannot run the replayed command, although the server that wrote it could on the same
     * data. */
    FAILURE_NOT_UNDERSTOOD,
};

/* Classifies the error of a replayed command. `command` is NULL if it is unknown, and
 * `is_in_script` says that a replayed script has called it. */
enum failure failure_classify(const struct command *command, uint32_t argc, struct bytes error,
                              bool is_in_script);

#endif
