/* The Valkey and Redis versions that Eir reports to clients, nodes and tools, and writes to files.
 * They select features by these numbers (docs/internals/design.md, 1). */
#ifndef EIR_BASE_COMPATIBLE_H
#define EIR_BASE_COMPATIBLE_H

#define VALKEY_VERSION "9.1.2"
#define REDIS_VERSION  "7.2.4"

#endif
