/* What a verb of --cluster says to whoever runs it, and what it asks. */
#ifndef EIR_TOOLS_CLUSTER_CONSOLE_H
#define EIR_TOOLS_CLUSTER_CONSOLE_H

#include "base/buffer.h"

enum voice_tone {
    VOICE_PLAIN,
    VOICE_TITLE,
    VOICE_GOOD,
    VOICE_WARNING,
    VOICE_BAD,
};

struct voice {
    bool has_colour;
    bool is_for_programs; /* a document will stand on standard output, alone: complaints go to
                             standard error, the rest is left out */
    bool says_yes;        /* --cluster-yes */
    struct buffer input;  /* owned: read from standard input, not used yet */
};

void voice_init(struct voice *voice, bool is_for_programs, bool says_yes);
void voice_fini(struct voice *voice);

/* Text may come from servers: control characters do not get through. */
void voice_say(struct voice *voice, enum voice_tone tone, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* A key for voice_say, with a zero byte behind it: quoted where it holds what is no text, or it
 * could write lines of its own. */
void voice_write_key(struct buffer *into, struct bytes key);
/* To standard error, in every mode. */
void voice_complain(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Asks and reads a line, without its end; false at the end of the input. */
bool voice_ask(struct voice *voice, const char *question, struct buffer *answer);
/* "... (type 'yes' to accept): " True for yes and nothing else. `is_grave`: --cluster-yes is no
 * answer to that. */
bool voice_confirm(struct voice *voice, const char *question, bool is_grave);

#endif
