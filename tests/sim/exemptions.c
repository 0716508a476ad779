/* The counts of exemptions. They belong to the process, since a run has many simulated worlds. */
#include "sim/exemptions.h"

#include <stdio.h>
#include <string.h>

static const struct {
    const char *name;
    enum simulator simulator;
} rows[EXEMPTION_COUNT] = {
#define CITED(name, simulator, page, words) { #name, SIMULATOR_##simulator },
#define REASONED(name, simulator, reason)   { #name, SIMULATOR_##simulator },
#include "sim/exemptions.def"
#undef CITED
#undef REASONED
};

static bool is_used[EXEMPTION_COUNT]; /* by the current history */
static unsigned long long history_counts[EXEMPTION_COUNT];

void exempt(enum exemption exemption)
{
    is_used[exemption] = true;
}

bool exempt_if(enum exemption exemption, bool applies)
{
    if (applies) exempt(exemption);
    return applies;
}

const char *exemption_name(enum exemption exemption)
{
    return rows[exemption].name;
}

void exemptions_begin_history(void)
{
    memset(is_used, 0, sizeof(is_used));
}

void exemptions_end_history(void)
{
    for (unsigned i = 0; i < EXEMPTION_COUNT; i++) history_counts[i] += is_used[i];
}

void exemptions_print(enum simulator simulator)
{
    printf("histories that used each exemption of tests/sim/exemptions.def:\n");
    for (unsigned i = 0; i < EXEMPTION_COUNT; i++) {
        bool is_own = rows[i].simulator == simulator || rows[i].simulator == SIMULATOR_BOTH;
        if (is_own || history_counts[i] > 0)
            printf("%8llu EXEMPT_%s\n", history_counts[i], rows[i].name);
    }
}
