/* Events for FLUSHDB and FLUSHALL: who has deleted how many keys, from where and when. */
#ifndef EIR_NODE_CORE_FLUSH_EVENTS_H
#define EIR_NODE_CORE_FLUSH_EVENTS_H

#include <stddef.h>

struct call;

/* Counts the keys that `call` is about to flush: those of all databases if its row reaches them,
 * and otherwise those of the selected one. */
size_t flush_events_count_keys(const struct call *call);
/* Reports that `call` has flushed so many keys. A flush that is replayed from a primary or the AOF
 * was reported where it first ran, and is ignored. */
void flush_events_note(const struct call *call, size_t key_count);

extern const struct service flush_events_service;

#endif
