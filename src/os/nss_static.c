/* Limits a static program to the name services that are built into glibc.
 *
 * For any other service in /etc/nsswitch.conf (systemd, myhostname, mdns, sss), glibc loads a
 * module of the host, and with it the host's C library, which crashes unless it is the version that
 * the program contains. meson.build has the linker keep this file, which nothing calls. */
#include "base/ensure.h"

#include <nss.h>

void nss_use_built_in_services(void);

__attribute__((constructor)) void nss_use_built_in_services(void)
{
    ensure(__nss_configure_lookup("hosts", "files dns") == 0);
    ensure(__nss_configure_lookup("group", "files") == 0);
    /* Libedit looks up users when it expands ~user in a path. */
    ensure(__nss_configure_lookup("passwd", "files") == 0);
}
