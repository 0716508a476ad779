/* The argument of -u, for all tools: valkey://[[user:]password@]host[:port][/database] */
#ifndef EIR_TOOLS_COMMON_URI_H
#define EIR_TOOLS_COMMON_URI_H

#include "base/bytes.h"

/* A parsed server URI. A field that the URI leaves out is NULL or -1. */
struct uri {
    bool is_tls;
    char *user;     /* owned; the user name to log in with */
    char *password; /* owned; the password in the URI */
    char *host;     /* owned; the server's host name or address */
    int64_t port;
    int64_t database;
};

/* Returns NULL or a static error message, which never quotes the text because that may hold a
 * password. The caller calls uri_fini in either case. */
const char *uri_read(struct uri *uri, struct bytes text);
/* Moves an owned string of the URI from `*part` to `*option`, if the URI has that part. */
void uri_take(char **part, char **option);
void uri_fini(struct uri *uri);

#endif
