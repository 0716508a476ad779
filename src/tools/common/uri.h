/* The argument of -u, for all tools: valkey://[[user:]password@]host[:port][/database] */
#ifndef EIR_TOOLS_COMMON_URI_H
#define EIR_TOOLS_COMMON_URI_H

#include "base/bytes.h"

/* A part that the text leaves out is NULL or -1. */
struct uri {
    bool is_tls;
    char *user;     /* owned */
    char *password; /* owned */
    char *host;     /* owned */
    int64_t port;
    int64_t database;
};

/* NULL, or what is wrong (static; it never repeats the text, which may hold a password). The
 * caller ends `uri` in either case. */
const char *uri_read(struct uri *uri, struct bytes text);
/* Moves one of the owned parts into an option, if the URI has it. */
void uri_take(char **part, char **option);
void uri_fini(struct uri *uri);

#endif
