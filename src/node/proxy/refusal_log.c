/* Logs the first requests that are refused because their database is not pinned.
 *
 * Some programs never look at a reply, and report success while they store nothing. The log is then
 * the only place that tells the cure. A line has no key, argument or name that a client has
 * chosen. */
#include "node/proxy/internal.h"

#include "base/log.h"

void refusal_log_note(struct node *node, const struct session *session,
                      const struct command_entry *entry, const char *error)
{
    struct refusal_log *log = &node->proxy->refusal_log;
    ensure(log->count <= COUNT_OF(log->logged));
    if (log->count == COUNT_OF(log->logged)) return;
    if (keyspace_is_pinned(node->keyspace, (uint32_t)session->db)) return;
    for (size_t i = 0; i < log->count; i++)
        if (log->logged[i].db == session->db && log->logged[i].entry == entry) return;
    log->logged[log->count++] = (struct logged_refusal){ entry, session->db };
    log_warning("proxy-port has refused '%s' in database %d to the client %s: %s. %s", entry->name,
                (int)session->db, session->address, error,
                log->count < COUNT_OF(log->logged)
                    ? "This is logged once for each command and database"
                    : "No further refusals are logged");
}
