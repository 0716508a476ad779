/* Output and prompts of --cluster. Colours are used only on a terminal, so that scripts can compare
 * lines. (valkey-cli also writes them to pipes if TERM is an xterm.) */
#include "tools/cluster/console.h"

#include "base/memory.h"
#include "base/text.h"
#include "os/terminal.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* The size at which the recorded error text stops growing. It needs a limit because a thousand
 * nodes may each have an error. */
#define FAILURE_SIZE_MAX 4096

void console_init(struct console *console, bool is_json, bool says_yes)
{
    const char *terminal = getenv("TERM");
    *console = (struct console){ .is_json = is_json, .says_yes = says_yes };
    console->has_colour =
        terminal != NULL && strcmp(terminal, "dumb") != 0 && terminal_is_attached(TERMINAL_OUT);
}

void console_fini(struct console *console)
{
    buffer_fini(&console->input);
    json_fini(&console->result);
    buffer_fini(&console->failure);
}

static void note_failure(struct console *console, const char *format, va_list arguments)
{
    char text[1024];
    vsnprintf(text, sizeof(text), format, arguments);
    struct buffer *failure = &console->failure;
    struct bytes rest = bytes_text(text), line;
    if (bytes_starts_with(rest, BYTES("[ERR] "))) rest = bytes_from(rest, strlen("[ERR] "));
    while (rest.size > 0 && failure->size < FAILURE_SIZE_MAX &&
           bytes_next_part(&rest, '\n', &line)) {
        if (line.size == 0) continue;
        if (failure->size > 0)
            buffer_append_text(failure,
                               strchr(".:", failure->data[failure->size - 1]) ? " " : ". ");
        buffer_append(failure, line);
    }
}

void console_note_failure(struct console *console, const char *format, ...)
{
    if (console->is_muted) return;
    va_list arguments;
    va_start(arguments, format);
    note_failure(console, format, arguments);
    va_end(arguments);
}

static void print(FILE *to, const char *format, va_list arguments)
{
    char small[512];
    va_list again;
    va_copy(again, arguments);
    int size = vsnprintf(small, sizeof(small), format, arguments);
    char *text = small;
    if (size >= (int)sizeof(small)) {
        text = memory_alloc((size_t)size + 1);
        vsnprintf(text, (size_t)size + 1, format, again);
    }
    va_end(again);
    for (char *at = text; *at != '\0'; ++at)
        if ((*at >= 0 && *at < ' ' && *at != '\n') || *at == 127) *at = '?';
    fputs(text, to);
    if (text != small) memory_free(text);
}

void console_print(struct console *console, enum console_style style, const char *format, ...)
{
    static const char *const colours[] = { [CONSOLE_TITLE] = "\033[1m",
                                           [CONSOLE_GOOD] = "\033[32;1m",
                                           [CONSOLE_WARNING] = "\033[33;1m",
                                           [CONSOLE_BAD] = "\033[31;1m" };
    bool is_problem = style == CONSOLE_WARNING || style == CONSOLE_BAD;
    if (console->is_muted || (console->is_json && !is_problem)) return;
    FILE *to = console->is_json || console->leaves_stdout ? stderr : stdout;
    bool has_colour = console->has_colour && style != CONSOLE_PLAIN && !console->is_json;
    if (has_colour) fputs(colours[style], to);
    va_list arguments;
    va_start(arguments, format);
    print(to, format, arguments);
    va_end(arguments);
    va_start(arguments, format);
    if (style == CONSOLE_BAD) note_failure(console, format, arguments);
    va_end(arguments);
    if (has_colour) fputs("\033[0m", to);
    fflush(to); /* flush so that progress shows at once, in order with standard error */
}

void console_write_key(struct buffer *into, struct bytes key)
{
    bool is_text = true;
    for (size_t i = 0; i < key.size; ++i)
        if ((unsigned char)key.data[i] < ' ' || key.data[i] == 127) is_text = false;
    if (is_text)
        buffer_append(into, key);
    else
        buffer_append_quoted(into, key);
    buffer_append_byte(into, '\0');
}

void console_error(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    print(stderr, format, arguments);
    va_end(arguments);
}

void console_fail(struct console *console, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    print(stderr, format, arguments);
    va_end(arguments);
    va_start(arguments, format);
    note_failure(console, format, arguments);
    va_end(arguments);
}

void console_print_json(struct console *console, const struct json *json)
{
    FILE *to = console->leaves_stdout ? stderr : stdout;
    fprintf(to, "%.*s\n", (int)json->text.size, json->text.data);
    fflush(to);
    console->has_document = true;
}

void console_print_result(struct console *console, bool is_good)
{
    if (!console->is_json || console->has_document) return;
    struct json json = { 0 };
    json_open(&json, NULL, '{');
    json_boolean(&json, "ok", is_good);
    if (console->result.text.size > 0) buffer_append_byte(&json.text, ',');
    buffer_append(&json.text, buffer_bytes(&console->result.text));
    if (!is_good) json_bytes(&json, "error", buffer_bytes(&console->failure));
    json_close(&json, '}');
    console_print_json(console, &json);
    json_fini(&json);
}

bool console_ask(struct console *console, const char *question, struct buffer *answer)
{
    fputs(question, console->is_json ? stderr : stdout);
    fflush(NULL);
    ptrdiff_t end;
    while ((end = bytes_index_of(buffer_bytes(&console->input), '\n')) < 0)
        if (terminal_read(&console->input)) break;
    size_t size = end < 0 ? console->input.size : (size_t)end;
    buffer_clear(answer);
    buffer_append(answer, bytes_trim(text_skip_bom(bytes_of(console->input.data, size))));
    buffer_consume(&console->input, end < 0 ? size : size + 1);
    return end >= 0 || size > 0;
}

bool console_confirm(struct console *console, const char *question, bool is_dangerous)
{
    if (console->says_yes && !is_dangerous) return true;
    struct buffer text = { 0 };
    struct buffer answer = { 0 };
    buffer_append_text(&text, question);
    buffer_append(&text, bytes_of(" (type 'yes' to accept): ", 26));
    bool is_yes = console_ask(console, text.data, &answer) &&
                  bytes_equal(buffer_bytes(&answer), BYTES("yes"));
    buffer_fini(&text);
    buffer_fini(&answer);
    return is_yes;
}
