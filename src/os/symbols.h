/* Function names by address, for crash reports. */
#ifndef EIR_OS_SYMBOLS_H
#define EIR_OS_SYMBOLS_H

#include "base/units.h"

/* The program's own file, mapped for its symbol table. A stripped program has none. */
struct symbols {
    const char *image; /* the program's file, mapped into memory; NULL: it could not be read */
    size_t size;
    uintptr_t base; /* the memory address at which the program was loaded */
};

struct symbol {
    const char *module; /* path of the program or library; NULL: the address is in none */
    /* The symbol's name. NULL if it is unknown; `offset` then counts from the start of the program
     * or library. */
    const char *name;
    size_t offset;
};

/* symbols_open and symbols_find may be called in a signal handler. They allocate nothing, and take
 * no lock that a crash outside the dynamic linker could have left locked. */
void symbols_open(struct symbols *symbols);
struct symbol symbols_find(const struct symbols *symbols, uintptr_t address);

#endif
