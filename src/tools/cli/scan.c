/* --scan: prints one key per line; with --json, as a JSON string. */
#include "tools/cli/modes.h"

#include "os/terminal.h"
#include "tools/cli/walk.h"
#include "tools/client/format.h"
#include <stdio.h>

int cli_scan(struct cli_link *link)
{
    struct cli_walk walk;
    struct buffer line = { 0 };
    bool is_terminal = link->options->format == CLI_FORMAT_TERMINAL;
    bool is_good = cli_walk_start(&walk, link, false);
    while (is_good && cli_walk_next(&walk)) {
        for (size_t i = 0; i < walk.keys->count; ++i) {
            buffer_clear(&line);
            if (cli_options_wants_json(link->options))
                cli_format_json_text(link->options, walk.keys->items[i].text, &line);
            else if (is_terminal)
                buffer_append_quoted(&line, walk.keys->items[i].text);
            else
                buffer_append(&line, walk.keys->items[i].text);
            buffer_append_byte(&line, '\n');
            fwrite(line.data, 1, line.size, stdout);
        }
        fflush(stdout);
    }
    is_good = is_good && !walk.has_failed;
    buffer_fini(&line);
    cli_walk_end(&walk);
    return is_good ? 0 : 1;
}
