/* Building the EVAL command of --eval. A comma on the command line separates keys from
 * arguments. */
#include "tools/cli/script.h"

#include "base/memory.h"
#include "base/text.h"
#include "os/disk.h"
#include <stdio.h>

#define SCRIPT_MAX (64 * MIB)

bool cli_script_read(struct cli_script *script, const struct cli_options *options)
{
    bool is_behind_comma = false;
    size_t key_count = 0;
    *script = (struct cli_script){ .argc = 3 };
    script->argv = memory_alloc((options->argc + script->argc) * sizeof(*script->argv));
    for (size_t i = 0; i < options->argc; ++i) {
        if (!is_behind_comma && strcmp(options->argv[i], ",") == 0) {
            is_behind_comma = true;
            continue;
        }
        if (!is_behind_comma) ++key_count;
        script->argv[script->argc++] = bytes_text(options->argv[i]);
    }
    struct disk *disk = os_disk_create();
    enum err err = disk_read_whole(disk, options->script_path, SCRIPT_MAX, &script->text);
    os_disk_destroy(disk);
    if (err)
        fprintf(stderr, "Can't open file '%s': %s\n", options->script_path, text_file_error(err));
    bool is_utf16 = text_is_utf16(buffer_bytes(&script->text));
    if (is_utf16) fprintf(stderr, "The script '%s' " TEXT_IS_UTF16 "\n", options->script_path);
    buffer_append_int(&script->key_count, (int64_t)key_count);
    script->argv[0] = BYTES("EVAL");
    script->argv[1] = text_skip_bom(buffer_bytes(&script->text));
    script->argv[2] = buffer_bytes(&script->key_count);
    return !err && !is_utf16;
}

void cli_script_fini(struct cli_script *script)
{
    memory_free(script->argv);
    buffer_fini(&script->key_count);
    buffer_fini(&script->text);
}
