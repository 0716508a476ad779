/* Reads eir-cli's preferences from the prompt, from a file and from the environment. */
#include "tools/cli/preferences.h"

#include "base/memory.h"
#include "base/text.h"
#include "os/disk.h"
#include "resp/request.h"
#include <stdio.h>
#include <stdlib.h>

#define FILE_MAX (1 * MIB)

static const char *setting(const char *name, const char *older_name)
{
    const char *value = getenv(name);
    if (value == NULL) value = getenv(older_name);
    return value != NULL && *value != '\0' ? value : NULL;
}

static bool path_at_home(const char *name, struct buffer *path)
{
    const char *home = getenv("HOME");
    if (home == NULL || *home == '\0') return false;
    buffer_clear(path);
    buffer_printf(path, "%s/%s", home, name);
    buffer_append_byte(path, '\0');
    return true;
}

static bool complain(const char *place, const char *what, struct bytes word)
{
    struct buffer text = { 0 };
    buffer_append_quoted(&text, word);
    fprintf(stderr, "%sunknown eir-cli %s '%.*s'\n", place, what, (int)text.size - 2,
            text.data + 1);
    buffer_fini(&text);
    return false;
}

bool cli_preferences_apply(struct cli_preferences *preferences, const char *place, size_t argc,
                           const struct bytes *argv)
{
    if (!bytes_is_word(argv[0], ":set") || argc < 2)
        return complain(place, "internal command", argv[0]);
    if (!bytes_is_word(argv[1], "hints") && !bytes_is_word(argv[1], "nohints"))
        return complain(place, "preference", argv[1]);
    preferences->hides_hints = bytes_is_word(argv[1], "nohints");
    return true;
}

static bool read_file(const char *path, struct buffer *text)
{
    struct disk *disk = os_disk_create();
    enum err err = disk_read_whole(disk, path, FILE_MAX, text);
    os_disk_destroy(disk);
    if (err && err != ERR_NOT_FOUND) fprintf(stderr, "%s: %s\n", path, err_text(err));
    return !err;
}

static bool find_file(struct buffer *path, struct buffer *text)
{
    const char *named = setting("VALKEYCLI_RCFILE", "REDISCLI_RCFILE");
    if (named != NULL) {
        buffer_append_text(path, named);
        buffer_append_byte(path, '\0');
        return read_file(path->data, text);
    }
    return (path_at_home(".eirclirc", path) && read_file(path->data, text)) ||
           (path_at_home(".valkeyclirc", path) && read_file(path->data, text));
}

void cli_preferences_load(struct cli_preferences *preferences)
{
    struct buffer path = { 0 };
    struct buffer text = { 0 };
    struct request words;
    request_init(&words);
    if (find_file(&path, &text)) {
        path.data[path.size - 1] = ':'; /* the path becomes the prefix of error messages */
        buffer_append_text(&path, " ");
        buffer_append_byte(&path, '\0');
        struct bytes rest = buffer_bytes(&text);
        for (struct bytes line; text_next_line(&rest, &line);) {
            line = text_skip_bom(line);
            if (text_is_comment(line)) continue;
            if (!request_split_line(line, &words))
                complain(path.data, "line", line);
            else if (words.argc > 0)
                cli_preferences_apply(preferences, path.data, words.argc, words.argv);
        }
    }
    request_fini(&words);
    buffer_fini(&text);
    buffer_fini(&path);
}

bool cli_preferences_history_path(struct buffer *path)
{
    const char *named = setting("VALKEYCLI_HISTFILE", "REDISCLI_HISTFILE");
    if (named == NULL) return path_at_home(".eircli_history", path);
    /* /dev/null means "no history", and must not be given the permissions of a private file. */
    char *file = os_disk_name_to_replace(named);
    if (file == NULL) return false;
    buffer_append_text(path, file);
    buffer_append_byte(path, '\0');
    memory_free(file);
    return true;
}
