/* Formatting command syntax from COMMAND DOCS, with brackets, bars and ellipses. */
#include "tools/cli/syntax.h"

const char *cli_syntax_text(const struct resp_value *map, const char *key)
{
    const struct resp_value *value = resp_value_find(map, key);
    return value == NULL || value->text.data == NULL ? "" : value->text.data;
}

bool cli_syntax_has_flag(const struct resp_value *argument, const char *flag)
{
    const struct resp_value *flags = resp_value_find(argument, "flags");
    for (size_t i = 0; flags != NULL && i < flags->count; ++i)
        if (bytes_equal(flags->items[i].text, bytes_text(flag))) return true;
    return false;
}

/* Appends the syntax of a command's argument without its leading keyword, if it has one: "seconds"
 * for "EX seconds". */
static void append_value(const struct resp_value *argument, struct buffer *into)
{
    const struct resp_value *parts = resp_value_find(argument, "arguments");
    const char *shown = cli_syntax_text(argument, "display_text");
    if (parts != NULL)
        cli_syntax_append_all(
            parts, strcmp(cli_syntax_text(argument, "type"), "oneof") == 0 ? "|" : " ", into);
    else
        buffer_append_text(into, *shown != '\0' ? shown : cli_syntax_text(argument, "name"));
}

/* Appends the syntax of one command argument, without the brackets around it. */
static void append_plain(const struct resp_value *argument, struct buffer *into)
{
    const char *token = cli_syntax_text(argument, "token");
    bool is_token = strcmp(cli_syntax_text(argument, "type"), "pure-token") == 0;
    buffer_append_text(into,
                       /* An empty keyword, as in MIGRATE's syntax, is shown as "". */
                       is_token && *token == '\0' ? "\"\"" : token);
    if (*token != '\0' && !is_token) buffer_append_byte(into, ' ');
    if (!is_token) append_value(argument, into);
}

void cli_syntax_append_repeat(const struct resp_value *argument, struct buffer *into)
{
    buffer_append_byte(into, '[');
    if (cli_syntax_has_flag(argument, "multiple_token"))
        append_plain(argument, into);
    else
        append_value(argument, into);
    buffer_append_text(into, " ...]");
}

void cli_syntax_append(const struct resp_value *argument, struct buffer *into)
{
    bool is_optional = cli_syntax_has_flag(argument, "optional");
    if (is_optional) buffer_append_byte(into, '[');
    append_plain(argument, into);
    if (cli_syntax_has_flag(argument, "multiple")) {
        buffer_append_byte(into, ' ');
        cli_syntax_append_repeat(argument, into);
    }
    if (is_optional) buffer_append_byte(into, ']');
}

void cli_syntax_append_all(const struct resp_value *arguments, const char *between,
                           struct buffer *into)
{
    for (size_t i = 0; i < arguments->count; ++i) {
        if (i > 0) buffer_append_text(into, between);
        cli_syntax_append(&arguments->items[i], into);
    }
}
