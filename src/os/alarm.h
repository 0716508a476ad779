/* An alarm: a file descriptor that becomes readable at a given time. It gives an event loop
 * microsecond timers; the loop's own timeouts are in milliseconds. */
#ifndef EIR_OS_ALARM_H
#define EIR_OS_ALARM_H

#include "base/err.h"
#include "base/units.h"

/* Creates an alarm as a descriptor that becomes readable at the set time. Pass `fd` to loop_adopt.
 * The bytes read from it have no meaning. */
NODISCARD enum err alarm_create(int *fd);
/* Sets the alarm to go off at `at_ns`, a time of clock_ticks. This replaces any earlier setting. */
void alarm_set(int fd, uint64_t at_ns);

#endif
