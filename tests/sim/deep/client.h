/* The clients of the deep simulator. They append to keys (directly, in transactions and in
 * scripts), use WAIT, read, and follow redirects. They record every result in the ledger, and never
 * send a write twice. */
#ifndef EIR_TESTS_DEEP_CLIENT_H
#define EIR_TESTS_DEEP_CLIENT_H

#include "internal.h"

void clients_create(struct deep *deep);
void clients_destroy(struct deep *deep);
/* Pauses or resumes the simulated clients. A paused client finishes its current request and sends
 * no more. */
void clients_pause(struct deep *deep, bool is_paused);
bool clients_are_idle(struct deep *deep);
/* Most requests go to this group of keys from now on. */
void clients_focus(struct deep *deep, unsigned group);
unsigned clients_focused(const struct deep *deep);
/* Sends requests almost back to back for a while, so that some hit a window of a few
 * milliseconds. */
void clients_hurry(struct deep *deep, time_ms duration_ms);
bool clients_are_paused(const struct deep *deep);
/* The next two functions pick at random the group of keys for a client's next request, and the
 * pause until the client acts again. */
unsigned clients_draw_group(struct deep *deep);
time_ms clients_draw_pause(struct deep *deep);

void client_received(struct deep *deep, unsigned who, const struct deep_event *event);
void client_turn(struct deep *deep, unsigned who);

#endif
