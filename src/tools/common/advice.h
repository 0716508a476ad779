/* What eir-cli and eir-benchmark add to Valkey's error about an option, on standard error. */
#ifndef EIR_TOOLS_COMMON_ADVICE_H
#define EIR_TOOLS_COMMON_ADVICE_H

#include "base/spelling.h"

/* Begins a search for the option that a mistyped argument was meant to be, ignoring any "=value".
 * Synonyms are recognized, such as "host" for -h and "port" for -p. */
struct guess advice_begin(const char *word);
/* Prints advice, if there is any, about an argument that the tool has refused. The caller must
 * first give `guess` all valid option names, so that it can suggest the closest. */
void advice_print(const struct guess *guess, const char *word);

#endif
