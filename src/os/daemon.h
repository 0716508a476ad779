/* Daemonizing, with a parent process that waits for the result of the startup. */
#ifndef EIR_OS_DAEMON_H
#define EIR_OS_DAEMON_H

#include "base/err.h"

/* Forks the daemon. The call returns only in the child, which has no terminal, and whose standard
 * error the parent reads. daemon.c describes how the parent exits. */
NODISCARD enum err daemon_begin(bool keeps_input); /* `keeps_input`: leave stdin open */
/* Called in the child: reports a successful startup, so that the parent exits. */
void daemon_notify_ready(void);

#endif
