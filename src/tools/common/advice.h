/* What eir-cli and eir-benchmark add to Valkey's error about an option, on standard error. */
#ifndef EIR_TOOLS_COMMON_ADVICE_H
#define EIR_TOOLS_COMMON_ADVICE_H

#include "base/spelling.h"

/* A guess for the word, without any "=value", that knows the long names of -h, -p and the like. */
struct guess advice_begin(const char *word);
/* Once all options have been offered: a line about the refused word, if there is any advice. */
void advice_print(const struct guess *guess, const char *word);

#endif
