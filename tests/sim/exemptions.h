/* Counts how often the checks of a simulator use each row of exemptions.def. */
#ifndef EIR_TESTS_SIM_EXEMPTIONS_H
#define EIR_TESTS_SIM_EXEMPTIONS_H

enum exemption {
#define CITED(name, simulator, page, words) EXEMPT_##name,
#define REASONED(name, simulator, reason)   EXEMPT_##name,
#include "sim/exemptions.def"
#undef CITED
#undef REASONED
    EXEMPTION_COUNT
};

enum simulator { SIMULATOR_WIDE, SIMULATOR_DEEP, SIMULATOR_BOTH };

/* Notes that the current history uses this exemption. */
void exempt(enum exemption exemption);
/* The same if `applies`, which it returns. Call it last in a condition, so that it counts only
 * where it makes a difference. */
bool exempt_if(enum exemption exemption, bool applies);
const char *exemption_name(enum exemption exemption);

/* Only uses between these two calls count, so a history that is repeated or shrunk counts once. */
void exemptions_begin_history(void);
void exemptions_end_history(void);
/* Prints how many histories have used each exemption of this simulator. */
void exemptions_print(enum simulator simulator);

#endif
