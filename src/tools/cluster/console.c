/* Speaking and asking. Colours are for terminals only, so that a script can compare lines;
 * valkey-cli writes them into pipes, too, when TERM is an xterm. */
#include "tools/cluster/console.h"

#include "base/memory.h"
#include "base/text.h"
#include "os/terminal.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

void voice_init(struct voice *voice, bool is_for_programs, bool says_yes)
{
    const char *terminal = getenv("TERM");
    *voice = (struct voice){ .is_for_programs = is_for_programs, .says_yes = says_yes };
    voice->has_colour =
        terminal != NULL && strcmp(terminal, "dumb") != 0 && terminal_is_attached(TERMINAL_OUT);
}

void voice_fini(struct voice *voice)
{
    buffer_fini(&voice->input);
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

void voice_say(struct voice *voice, enum voice_tone tone, const char *format, ...)
{
    static const char *const colours[] = { [VOICE_TITLE] = "\033[1m",
                                           [VOICE_GOOD] = "\033[32;1m",
                                           [VOICE_WARNING] = "\033[33;1m",
                                           [VOICE_BAD] = "\033[31;1m" };
    bool is_complaint = tone == VOICE_WARNING || tone == VOICE_BAD;
    if (voice->is_for_programs && !is_complaint) return;
    FILE *to = voice->is_for_programs ? stderr : stdout;
    bool has_colour = voice->has_colour && tone != VOICE_PLAIN && !voice->is_for_programs;
    if (has_colour) fputs(colours[tone], to);
    va_list arguments;
    va_start(arguments, format);
    print(to, format, arguments);
    va_end(arguments);
    if (has_colour) fputs("\033[0m", to);
    fflush(to); /* it is the progress of long work, and reads in order beside standard error */
}

void voice_write_key(struct buffer *into, struct bytes key)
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

void voice_complain(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    print(stderr, format, arguments);
    va_end(arguments);
}

bool voice_ask(struct voice *voice, const char *question, struct buffer *answer)
{
    fputs(question, voice->is_for_programs ? stderr : stdout);
    fflush(NULL);
    ptrdiff_t end;
    while ((end = bytes_index_of(buffer_bytes(&voice->input), '\n')) < 0)
        if (terminal_read(&voice->input)) break;
    size_t size = end < 0 ? voice->input.size : (size_t)end;
    buffer_clear(answer);
    buffer_append(answer, bytes_trim(text_skip_bom(bytes_of(voice->input.data, size))));
    buffer_consume(&voice->input, end < 0 ? size : size + 1);
    return end >= 0 || size > 0;
}

bool voice_confirm(struct voice *voice, const char *question, bool is_grave)
{
    if (voice->says_yes && !is_grave) return true;
    struct buffer text = { 0 };
    struct buffer answer = { 0 };
    buffer_append_text(&text, question);
    buffer_append(&text, bytes_of(" (type 'yes' to accept): ", 26));
    bool is_yes =
        voice_ask(voice, text.data, &answer) && bytes_equal(buffer_bytes(&answer), BYTES("yes"));
    buffer_fini(&text);
    buffer_fini(&answer);
    return is_yes;
}
