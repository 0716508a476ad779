/* The keys that are used most, estimated from a sample of the commands. */
#ifndef EIR_ENGINE_BUILTIN_HOT_KEYS_H
#define EIR_ENGINE_BUILTIN_HOT_KEYS_H

#include "engine/command.h"

/* A hot key's name is truncated to this size. The key is still counted separately from others with
 * the same prefix. */
#define HOT_KEY_NAME_MAX KIB

struct hot_keys_options {
    uint32_t top_count; /* how many hot keys are reported; 0: sampling is off */
    uint32_t sampling_percent;
    time_ms window_ms;
};

struct hot_key {
    struct bytes name;
    uint32_t db;
    uint64_t per_s;
};

struct hot_keys_window {
    uint64_t samples;
    time_ms duration_ms; /* the length of the sampling window; 0: none is complete yet */
};

/* Changing the options begins a new sampling window. The last complete window is still reported. */
void hot_keys_configure(struct engine *engine, struct hot_keys_options options);
/* Forgets the current and the last sampling window. Call it when a database or a slot loses all its
 * keys at once. */
void hot_keys_reset(struct engine *engine);
struct hot_keys_window hot_keys_last_window(struct engine *engine, time_ms now_ms);
/* Gives the hot keys of the last complete window, hottest first. They are borrowed until the engine
 * runs again. */
size_t hot_keys_look(struct engine *engine, time_ms now_ms, const struct hot_key **keys);

/* ---- for the engine ---- */

/* Samples a call for HOTKEYS. It is called only while OBSERVER_HOT_KEYS is set. */
void hot_keys_note(struct engine *engine, const struct call *call);
/* Samples deleted keys for HOTKEYS, which counts each deletion as an access. It is called while
 * OBSERVER_HOT_KEYS is set, before the engine clears its list of changed keys. */
void hot_keys_note_changes(struct engine *engine);
extern const struct command hot_key_commands[];

#endif
