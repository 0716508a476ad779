/* The command-line options of eir-check. */
#ifndef EIR_TOOLS_CHECK_OPTIONS_H
#define EIR_TOOLS_CHECK_OPTIONS_H

#include "tools/check/stats.h"
#include "tools/common/option_table.h"

enum check_action { CHECK_EXAMINE, CHECK_FIX, CHECK_TRUNCATE, CHECK_ACCEPT_EDITS };

struct check_options {
    const char *file;
    const char *output; /* the path of the output file; NULL: standard output */
    enum check_format format;
    enum check_action action;
    int64_t until_s; /* the Unix time at which CHECK_TRUNCATE cuts the AOF */
    bool has_stats, has_format;
    bool is_json;
    bool is_confirmed; /* --yes was given: do not ask for confirmation */
    struct given_options given;
};

#endif
