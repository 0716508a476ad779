/* Outbound connections of migrations. This node is an ordinary client of the target, and validates
 * all that the target sends. */
#include "node/migrate/outbound.h"

#include "node/core/state.h"

connection_number outbound_connect(struct node *node, const char *host, uint16_t port)
{
    return node_link_connect(node, CONNECTION_TARGET, host, port, false)->number;
}

void outbound_disconnect(struct node *node, connection_number connection)
{
    struct link *link = node_link_find(node, connection);
    if (link != NULL) node_link_close(node, link);
}

enum outbound_answer outbound_take_answer(struct bytes *rest, struct bytes *line)
{
    if (rest->size == 0) return ANSWER_INCOMPLETE;
    ptrdiff_t end = bytes_index_of(*rest, '\n');
    if (end < 0) return rest->size < REQUEST_LINE_MAX ? ANSWER_INCOMPLETE : ANSWER_INVALID;
    if (end < 2 || rest->data[end - 1] != '\r') return ANSWER_INVALID;
    *line = bytes_of(rest->data, (size_t)end - 1);
    *rest = bytes_from(*rest, (size_t)end + 1);
    return line->data[0] == '-' || bytes_equal(*line, BYTES("+OK")) ? ANSWER_LINE : ANSWER_INVALID;
}
