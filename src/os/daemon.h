/* Becoming a daemon, watched by the parent until it is known how the start went. */
#ifndef EIR_OS_DAEMON_H
#define EIR_OS_DAEMON_H

#include "base/err.h"
#include <stdbool.h>

/* Goes on in a child without a terminal; its standard error is heard by the parent. The parent
 * never returns: see daemon.c for how it ends. */
NODISCARD enum err daemon_begin(bool keeps_input); /* standard input is still to be read */
/* In the child: the start went well, the parent may leave. */
void daemon_tell_ready(void);

#endif
