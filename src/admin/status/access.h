/* Who may see the status page and its data. */
#ifndef EIR_ADMIN_STATUS_ACCESS_H
#define EIR_ADMIN_STATUS_ACCESS_H

#include "base/bytes.h"

struct node;

enum status_audience { AUDIENCE_NOBODY, AUDIENCE_LOOPBACK, AUDIENCE_EVERYBODY };

enum status_audience status_audience_of(const struct node *node);
/* Whether the status page may show key names. It may if everybody who sees the page could also
 * connect and run HOTKEYS GET. */
bool status_may_show_keys(const struct node *node);
/* NULL if the request is admitted to the status page, otherwise the reason. `host` is its Host
 * field. Needs no node. */
const char *status_refusal(enum status_audience audience, const char *remote_ip, struct bytes host,
                           bool is_forwarded);

#endif
