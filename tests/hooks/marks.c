/* The coverage marks that this process has reached. Marks are rare, so a list is fast enough. */
#include "hooks/marks.h"

#include "base/ensure.h"

#include <string.h>

#define MARKS_MAX 256

static const char *reached[MARKS_MAX]; /* names of the coverage marks reached; string literals */
static size_t reached_count;

void marks_reset(void)
{
    reached_count = 0;
}

bool marks_was_reached(const char *name)
{
    for (size_t i = 0; i < reached_count; i++)
        if (strcmp(reached[i], name) == 0) return true;
    return false;
}

void marks_note(const char *name)
{
    if (marks_was_reached(name)) return;
    ensure(reached_count < MARKS_MAX);
    reached[reached_count++] = name;
}
