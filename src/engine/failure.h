/* What the error of a command from a primary or an AOF says about the data. */
#ifndef EIR_ENGINE_FAILURE_H
#define EIR_ENGINE_FAILURE_H

#include "engine/command.h"

enum failure {
    FAILURE_HARMLESS, /* no write is missing */
    FAILURE_OF_DATA,  /* the writer would have failed too, with the data that are here */
    FAILURE_OF_PATH,  /* like FAILURE_OF_DATA, unless the writer reads a JSON path differently */
    FAILURE_NOT_UNDERSTOOD, /* the writer could apply the command to these data; Eir cannot */
};

/* Classifies the error of a replayed command. `command` is NULL if it is unknown, and
 * `is_in_script` says that a replayed script has called it. */
enum failure failure_classify(const struct command *command, uint32_t argc, struct bytes error,
                              bool is_in_script);

#endif
