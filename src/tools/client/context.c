/* Recognising commands that change the database or the user of a connection, and their failures.
 * Sessions and --pipe share these rules. */
#include "tools/client/context.h"

#include "base/number.h"

bool cli_context_read_login(size_t argc, const struct bytes *argv, struct cli_login *login)
{
    if (bytes_is_word(argv[0], "auth") && (argc == 2 || argc == 3)) {
        *login = (struct cli_login){ argc == 3, argv[1], argv[argc - 1] };
        return true;
    }
    if (!bytes_is_word(argv[0], "hello")) return false;
    /* Find the AUTH clause of HELLO version [AUTH user password] [SETNAME name]. The two clauses
     * may come in either order. */
    for (size_t i = 2; i + 2 < argc; i += 2) {
        if (!bytes_is_word(argv[i], "auth")) continue;
        *login = (struct cli_login){ true, argv[i + 1], argv[i + 2] };
        return true;
    }
    return false;
}

bool cli_context_read_select(size_t argc, const struct bytes *argv, int64_t *database)
{
    if (!bytes_is_word(argv[0], "select")) return false;
    if (argc != 2 || !number_parse(argv[1], database) || *database < 0 || *database > INT32_MAX)
        *database = -1;
    return true;
}

bool cli_context_is_changed_by(size_t argc, const struct bytes *argv)
{
    struct cli_login login;
    return bytes_is_word(argv[0], "select") || bytes_is_word(argv[0], "auth") ||
           cli_context_read_login(argc, argv, &login);
}

bool cli_context_needs_no_password(const struct resp_value *reply)
{
    /* A server without a password answers AUTH with one of these errors; the second is from Redis
     * before version 6. */
    return reply->type == RESP_ERROR &&
           (bytes_starts_with(reply->text, BYTES("ERR AUTH <password> called without any")) ||
            bytes_starts_with(reply->text, BYTES("ERR Client sent AUTH, but no password")));
}

bool cli_context_is_refused(const struct resp_value *reply)
{
    bool is_error = reply->type == RESP_ERROR || reply->type == RESP_BULK_ERROR;
    return is_error && !cli_context_needs_no_password(reply);
}

void cli_queue_add(struct cli_queue *queue, size_t argc, const struct bytes *argv)
{
    if (cli_context_is_changed_by(argc, argv)) number_list_add(&queue->changes, queue->count);
    ++queue->count;
}

bool cli_queue_is_refused(const struct cli_queue *queue, const struct resp_value *reply)
{
    for (size_t i = 0; i < queue->changes.count; ++i) {
        uint64_t position = queue->changes.items[i];
        if (position >= reply->count || cli_context_is_refused(&reply->items[position]))
            return true;
    }
    return false;
}

void cli_queue_clear(struct cli_queue *queue)
{
    number_list_fini(&queue->changes);
    *queue = (struct cli_queue){ 0 };
}
