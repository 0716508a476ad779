/* What the error of a command from a primary or an AOF says about the data. */
#ifndef EIR_ENGINE_FAILURE_H
#define EIR_ENGINE_FAILURE_H

#include "engine/command.h"

enum failure {
    FAILURE_HARMLESS, /* the replayed command failed, but no write is lost */
    FAILURE_OF_DATA,  /* given this node's data, the command's sender would have failed too */
    FAILURE_OF_PATH,  /* the command's sender had other data, or reads a JSON path differently */
    FAILURE_NOT_UNDERSTOOD, /* the sender could apply the command to these data; Eir cannot */
};

/* Classifies the error of a replayed command. `command` is NULL if it is unknown, and
 * `is_in_script` says that a replayed script has called it. */
enum failure failure_classify(const struct command *command, uint32_t argc, struct bytes error,
                              bool is_in_script);

#endif
