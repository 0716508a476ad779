/* The answer of a tool to --version. */
#ifndef EIR_TOOLS_COMMON_VERSION_H
#define EIR_TOOLS_COMMON_VERSION_H

#include "base/compatible.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>

/* Under a name of Valkey or Redis, the line begins as theirs does, because scripts choose the
 * options to use by its first number. */
static inline void version_print(const char *tool)
{
    const char *name = program_invocation_short_name;
    if (strncmp(name, "valkey-", strlen("valkey-")) == 0 ||
        strncmp(name, "redis-", strlen("redis-")) == 0)
        printf("%s %s (%s %s)\n", name, VALKEY_VERSION, tool, EIR_VERSION);
    else
        printf("%s %s\n", tool, EIR_VERSION);
}

#endif
