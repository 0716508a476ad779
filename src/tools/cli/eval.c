/* --eval: runs a script once or repeatedly (-r), or interactively in the debugger (--ldb). */
#include "tools/cli/debug.h"
#include "tools/cli/modes.h"
#include "tools/cli/run.h"
#include "tools/cli/script.h"
#include "tools/cli/session.h"

int cli_eval(struct cli_link *link)
{
    if (link->options->debugs_script) return cli_debug_start(link) ? cli_session(link) : 1;
    struct cli_script script;
    bool is_good = cli_script_read(&script, link->options) &&
                   cli_run(link, link->options->repeat, script.argc, script.argv);
    cli_script_fini(&script);
    return is_good ? 0 : 1;
}
