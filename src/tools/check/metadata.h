/* eir-check for the metadata file of consensus mode. */
#ifndef EIR_TOOLS_CHECK_METADATA_H
#define EIR_TOOLS_CHECK_METADATA_H

#include "base/disk.h"
#include "tools/check/options.h"

/* Recognizes the metadata file by its name. */
bool check_is_metadata(const char *path);
/* Returns true if the file is valid. It is never repaired: a node gets it anew from its peers. */
bool check_metadata(struct disk *disk, const struct check_options *options);

#endif
