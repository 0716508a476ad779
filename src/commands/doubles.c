/* Floating-point arguments, in the spellings of Valkey and of Redis. */
#include "commands/doubles.h"

#include "base/memory.h"
#include "base/number.h"
#include <math.h>
#include <stdlib.h>

bool call_parse_double(struct call *call, struct bytes text, double *value)
{
    if (number_parse_double(text, value)) return true;
    if (!call_is_replayed(call)) return false;
    char *copy = bytes_copy_text(text), *end;
    double parsed = strtod(copy, &end);
    bool is_number = *end == '\0' && !isnan(parsed);
    memory_free(copy);
    if (!is_number) return false;
    call_note_redis_write(call);
    *value = parsed;
    return true;
}
