/* The versions that we tell clients, nodes, tools and files to be compatible with: they choose
 * features by them (docs/internals/design.md, 1). */
#ifndef EIR_BASE_COMPATIBLE_H
#define EIR_BASE_COMPATIBLE_H

#define VALKEY_VERSION "9.1.2"
#define REDIS_VERSION  "7.2.4"

#endif
