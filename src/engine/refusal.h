/* What stands against running a command here and now. For the files of the engine. */
#ifndef EIR_ENGINE_REFUSAL_H
#define EIR_ENGINE_REFUSAL_H

#include "engine/call.h"

struct refusal {
    enum wait_reason wait; /* if there is no error: present the request again later */
    time_ms until_ms;
    int32_t slot;
    bool is_crossing; /* of several slots */
    bool is_redirect; /* told as it is, by EXEC too */
    char text[512];   /* the whole error; empty: permitted */
};
void refusal_find(struct engine *engine, const struct call *call, struct refusal *refusal);
/* The slot that a request names, and whether its keys may be touched here. */
struct slot_keys {
    int32_t slot; /* -1: no keys */
    uint32_t count;
    bool is_crossing;
};
struct slot_keys refusal_slot_of(struct engine *engine, const struct command_entry *entry,
                                 const struct bytes *argv, uint32_t argc);
bool refusal_serves(struct engine *engine, const struct call *call, const struct slot_keys *keys);
/* Flags of rows against which the state of the server has something. A row that has none of them is
 * refused by nothing but its slot, whichever way it runs: what is missing here refuses nobody, so
 * no refusal can be forgotten by plain.c alone. */
uint32_t refusal_stops(const struct engine *engine);
/* The same for who waits for keys of this slot: does its command still belong here? */
void refusal_of_waiting(struct engine *engine, const struct session *session, uint32_t flags,
                        int32_t slot, struct refusal *refusal);

#endif
