/* Parses the shebang line of a script ("#!lua flags=no-writes") or a library ("#!lua name=lib"). */
#include "script/internal.h"

#include "base/text.h"

const char *const script_flag_names[SCRIPT_FLAGS_NAMED] = {
    "no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys",
};

uint32_t script_flag_named(struct bytes name, bool ignores_case)
{
    for (unsigned bit = 0; bit < SCRIPT_FLAGS_NAMED; bit++) {
        const char *word = script_flag_names[bit];
        if (ignores_case ? bytes_is_word(name, word) : bytes_equal(name, bytes_text(word)))
            return 1U << bit;
    }
    return 0;
}

bool script_name_is_valid(struct bytes name)
{
    for (size_t i = 0; i < name.size; i++) {
        char byte = name.data[i];
        bool is_letter = (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z');
        if (!is_letter && !(byte >= '0' && byte <= '9') && byte != '_') return false;
    }
    return name.size > 0;
}

static bool refuse(struct buffer *error, const char *text, struct bytes word, const char *end)
{
    buffer_append_text(error, text);
    buffer_append(error, word);
    buffer_append_text(error, end);
    return false;
}

static bool read_flag(struct bytes name, uint32_t *flags, struct buffer *error)
{
    uint32_t flag = script_flag_named(name, false);
    *flags |= flag;
    return flag != 0 || refuse(error, "ERR Unexpected flag in script shebang: ", name, "");
}

static bool read_flags(struct bytes names, uint32_t *flags, struct buffer *error)
{
    while (names.size > 0) {
        ptrdiff_t comma = bytes_index_of(names, ',');
        struct bytes name = comma < 0 ? names : bytes_of(names.data, (size_t)comma);
        if (!read_flag(name, flags, error)) return false;
        if (comma < 0) return true;
        names = bytes_from(names, (size_t)comma + 1);
        /* A trailing comma is read as a flag with an empty name. */
        if (names.size == 0) return read_flag(names, flags, error);
    }
    return true;
}

bool first_line_read(struct bytes text, uint32_t *flags, struct bytes *code, struct buffer *error)
{
    text = text_skip_bom(text);
    *flags = 0;
    *code = text;
    if (!bytes_starts_with(text, BYTES("#!"))) return true;
    ptrdiff_t end = bytes_index_of(text, '\n');
    if (end < 0) return refuse(error, "ERR Invalid script shebang", BYTES_EMPTY, "");
    *code = bytes_from(text, (size_t)end); /* keep the newline, so that line numbers match */

    struct request words;
    request_init(&words);
    bool is_valid = request_split_line(bytes_of(text.data, (size_t)end), &words) && words.argc > 0;
    if (!is_valid) refuse(error, "ERR Invalid script shebang", BYTES_EMPTY, "");
    struct bytes engine = is_valid ? bytes_from(words.argv[0], 2) : BYTES_EMPTY;
    for (uint32_t i = 1; i < words.argc && is_valid; i++) {
        static const struct bytes option = { .data = "flags=", .size = 6 };
        if (bytes_starts_with(words.argv[i], option))
            is_valid = read_flags(bytes_from(words.argv[i], option.size), flags, error);
        else
            is_valid = refuse(error, "ERR Unknown lua shebang option: ", words.argv[i], "");
    }
    if (is_valid && !bytes_is_word(engine, "lua"))
        is_valid = refuse(error, "ERR Could not find scripting engine '", engine, "'");
    request_fini(&words);
    *flags |= SCRIPT_HAS_FIRST_LINE;
    return is_valid;
}

static bool read_library_words(const struct request *words, struct buffer *name,
                               struct buffer *error)
{
    const size_t option_size = strlen("name=");
    bool has_name = false;
    for (uint32_t i = 1; i < words->argc; i++) {
        struct bytes word = words->argv[i];
        if (!bytes_is_word(bytes_of(word.data, MIN(word.size, option_size)), "name="))
            return refuse(error, "ERR Invalid metadata value given: ", word, "");
        if (has_name)
            return refuse(error,
                          "ERR Invalid metadata value, name argument was given multiple times",
                          BYTES_EMPTY, "");
        has_name = true;
        buffer_append(name, bytes_from(word, option_size));
    }
    if (!has_name) return refuse(error, "ERR Library name was not given", BYTES_EMPTY, "");
    if (!script_name_is_valid(buffer_bytes(name)))
        return refuse(error, "ERR Library " NAME_RULE, BYTES_EMPTY, "");
    struct bytes engine = bytes_from(words->argv[0], 2);
    return bytes_is_word(engine, "lua") || refuse(error, "ERR Engine '", engine, "' not found");
}

bool first_line_read_library(struct bytes text, struct buffer *name, struct bytes *code,
                             struct buffer *error)
{
    if (!bytes_starts_with(text, BYTES("#!")))
        return refuse(error, "ERR Missing library metadata", BYTES_EMPTY, "");
    ptrdiff_t end = bytes_index_of(text, '\n');
    struct request words;
    request_init(&words);
    bool is_valid = end >= 0 && request_split_line(bytes_of(text.data, (size_t)end), &words);
    if (is_valid) {
        *code = bytes_from(text, (size_t)end);
        is_valid = read_library_words(&words, name, error);
    } else {
        refuse(error, "ERR Invalid library metadata", BYTES_EMPTY, "");
    }
    request_fini(&words);
    return is_valid;
}
