/* The environment variables that the server reads, which is how a container sets it up. */
#ifndef EIR_OS_ENVIRONMENT_H
#define EIR_OS_ENVIRONMENT_H

#include "base/buffer.h"
#include "base/err.h"

struct socket_address;

/* Returns a variable's value, or NULL. An empty variable counts as unset: that is how Compose and
 * CI systems pass a variable which they lack. */
const char *environment_find(const char *name);

/* Appends the password of EIR_PASSWORD or EIR_PASSWORD_FILE, or nothing if neither is set. On false
 * a password was meant but cannot be had, and `error` says why. */
NODISCARD bool environment_password(struct buffer *password, struct buffer *error);

/* The file of EIR_CONFIG_FILE, for a server whose command names none. NULL if nothing has that
 * name, since an image sets the variable whether or not a file is mounted. */
const char *environment_config_file(void);

/* Whether the container ends with this process, which therefore must not become a daemon. */
bool environment_needs_foreground(void);

/* Fills in where the server of this container answers /ready, whatever its ports, password and
 * certificates are. A server listens there only if the function returns true. */
bool environment_ready_socket(struct socket_address *address);

/* Removes these variables. A tool does so before it starts servers that it configures itself. */
void environment_clear(void);

#endif
