/* The fixed files of the status page. They are in page/, and are compiled into the server. */
#ifndef EIR_ADMIN_STATUS_FILES_H
#define EIR_ADMIN_STATUS_FILES_H

#include "base/bytes.h"

/* Header fields of all responses of the status page. The page may load only its own files, runs no
 * inline script, and cannot turn a text into markup (Trusted Types). No other site may frame it or
 * load its data, and there is no CORS field. */
#define STATUS_FIELDS                                                                              \
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "           \
    "img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "                    \
    "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'\r\n"         \
    "Cross-Origin-Resource-Policy: same-origin\r\n"                                                \
    "Referrer-Policy: no-referrer\r\n"                                                             \
    "X-Content-Type-Options: nosniff\r\n"

struct status_file {
    const char *path;
    const char *type;
    struct bytes content;
};

/* Returns the status page's embedded file with this URL path, or NULL. */
const struct status_file *status_file_find(struct bytes path);

#endif
