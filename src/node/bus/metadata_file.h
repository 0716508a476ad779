/* The metadata file, in which the cluster core keeps its state of consensus mode. */
#ifndef EIR_NODE_BUS_METADATA_FILE_H
#define EIR_NODE_BUS_METADATA_FILE_H

#include "base/buffer.h"
#include "base/err.h"

struct node;

typedef void (*metadata_saved)(struct node *node, bool has_failed);

/* At startup: removes the remains of an interrupted save, and appends the file to `into`. A file
 * that is missing or too large adds nothing. A file that cannot be read is an error. */
NODISCARD enum err metadata_file_read(struct node *node, struct buffer *into, char why[256]);
/* Why the last save failed, or ERR_NONE. */
enum err metadata_file_error(const struct node *node);
/* Replaces the metadata file with `content` in the background, and leaves `content` empty. Saves
 * run in the order of the calls, and each ends with one call of `on_saved`, in a later turn. */
void metadata_file_save(struct node *node, struct buffer *content, metadata_saved on_saved);

extern const struct service metadata_file_service;

#endif
