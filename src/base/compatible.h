/* The Valkey and Redis versions that Eir reports, and writes to files. Clients, nodes and tools
 * decide by these numbers which features to use (docs/internals/design.md, 1). */
#ifndef EIR_BASE_COMPATIBLE_H
#define EIR_BASE_COMPATIBLE_H

#define VALKEY_VERSION "9.1.2"
#define REDIS_VERSION  "7.2.4"

#endif
