/* Errors of commands from the primary's stream or the AOF. */
#ifndef EIR_NODE_REPL_STREAM_ERRORS_H
#define EIR_NODE_REPL_STREAM_ERRORS_H

#include "base/bytes.h"

struct call;
struct key;
struct node;

/* The engine's callback: a call from the stream or the AOF got this error, which no client will
 * read. */
void stream_errors_note(const struct call *call, struct bytes error);
/* Records that loading the AOF skipped writes, so a partial resync from its offset is unsafe. */
void stream_errors_note_incomplete_load(struct node *node);
/* Records that a replayed command writes a key of a type that Eir lacks, or applies one that
 * defines a search index. The engine calls this from call_note_unsupported. */
void stream_errors_note_unsupported(const struct call *call, const char *type,
                                    const struct key *key);

#endif
