/* The texts of Eir's own errors, as constants with the names that error_table.def gives them.
 *
 * They are arrays in a header, so they cost what a literal costs, may stand in a static table, and
 * are checked by the compiler where they are formats. */
#ifndef EIR_BASE_ERROR_TEXT_H
#define EIR_BASE_ERROR_TEXT_H

#define ERROR(name, text, meaning, remedy) [[maybe_unused]] static const char name[] = text;
#include "base/error_table.def"
#undef ERROR

#endif
