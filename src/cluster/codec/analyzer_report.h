/* The light message in which a node tells how it cuts and stems words, as a digest. */
#ifndef EIR_CLUSTER_CODEC_ANALYZER_REPORT_H
#define EIR_CLUSTER_CODEC_ANALYZER_REPORT_H

#include "base/buffer.h"
#include "base/err.h"

/* Both take the whole message, with the bus header. A digest is never 0. */
void analyzer_report_write(uint32_t digest, struct buffer *into);
NODISCARD enum err analyzer_report_read(struct bytes message, uint32_t *digest);

#endif
