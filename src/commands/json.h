/* What the JSON commands share: a request on one document, from its key to its reply.
 *
 * Every write goes the same way: select, plan, check, reply, apply. It replies before it applies,
 * because the matches that it reports on are valid only until then. */
#ifndef EIR_COMMANDS_JSON_H
#define EIR_COMMANDS_JSON_H

#include "commands/json_limits.h"

#define JSON_WRONG_TYPE   "WRONGTYPE Not a JSON document key"
#define JSON_NO_KEY       "NONEXISTENT Document key does not exist"
#define JSON_SYNTAX       "SYNTAXERR Command syntax error"
#define JSON_DEFAULT_PATH BYTES(".")

/* Fields that the rows of the JSON commands share. */
#define JSON_ROW                                                                                   \
    .acl = ACL_JSON, .group = GROUP_MODULE, .since = "1.0.0",                                      \
    .complexity = "O(N) where N is the size of what the path visits"
#define JSON_READS   JSON_ROW, .flags = CMD_READ | CMD_FAST, .keys = KEY_AT(1)
#define JSON_WRITES  JSON_ROW, .keys = KEY_AT(1), .key_flags = KEY_RW | KEY_UPDATE
#define JSON_SHOWS   JSON_ROW, .keys = KEY_AT(1), .key_flags = KEY_RW | KEY_ACCESS | KEY_UPDATE
#define JSON_POPS    JSON_ROW, .keys = KEY_AT(1), .key_flags = KEY_RW | KEY_ACCESS | KEY_DELETE
#define JSON_DELETES JSON_ROW, .keys = KEY_AT(1), .key_flags = KEY_RW | KEY_DELETE

/* A function of this header that returns false has already replied to the client. */

void json_request_init(struct json_request *request, struct call *call);
void json_request_fini(struct json_request *request);
/* Looks up a JSON command's first key and calls `run`. A request with more than `argc_max`
 * arguments is refused, unless `argc_max` is 0. */
void json_run(struct call *call, uint32_t argc_max, void (*run)(struct json_request *request));

/* Replies with the error for `fault`. Returns true, without a reply, if there is no fault. */
bool json_is_ok(struct call *call, enum json_fault fault);
/* Refuses a JSON write, with an error reply and false, in two cases: it is replayed from Redis,
 * where it has another meaning, or a replica without JSON support would lose it. */
bool json_may_write(struct call *call);

/* Looks up the key at argument `index`. A missing key is no error, but a key of another type is. */
bool json_find(struct json_request *request, uint32_t index);
/* Whether the key exists. If not, these reply null (for most reads) or an error (for writes). */
bool json_exists_or_null(struct json_request *request);
bool json_exists(struct json_request *request);
bool json_integer_argument(struct call *call, uint32_t index, int64_t preset, int64_t *value);
/* Parses `count` arguments from `index` on as JSON values, into `request->argument`. */
bool json_values_argument(struct json_request *request, uint32_t index, uint32_t count);

static inline struct bytes json_path_argument(const struct call *call, uint32_t index)
{
    return index < call->argc ? call_arg(call, index) : JSON_DEFAULT_PATH;
}

/* Whether TYPE, NUMINCRBY and NUMMULTBY answer as Redis does in RESP3. The libraries of Redis
 * misread the replies of valkey-json, and GLIDE those of Redis. */
static inline bool json_replies_as_redis(const struct call *call)
{
    return call->writer->protocol == 3 && call->session->library == LIBRARY_OF_REDIS;
}

/* Compiles a JSON path, and adds the values that it matches to the request's selection. */
enum json_fault json_request_select(struct json_request *request, struct bytes path,
                                    enum json_purpose purpose);
/* Like json_request_select, but reuses the path that was compiled last. */
enum json_fault json_request_select_again(struct json_request *request, enum json_purpose purpose);
/* Returns the error for a legacy path (without a leading $) that has matched nothing. */
enum json_fault json_miss(const struct json_request *request);
/* Applies the checked plan of edits. Even an empty plan sends the keyspace notification. */
void json_commit(struct json_request *request, const char *event);

/* A command that does one thing at each match of a path. A JSONPath gets an array of replies, with
 * null for a match of the wrong type; a legacy path gets the reply of one match of the right
 * type. */
struct json_operation {
    enum json_fault misfit; /* the error if the path finds a wrong type; JSON_OK: all types fit */
    const char *event;      /* the keyspace notification of a write; NULL for a read */
    bool reports_last; /* with a legacy path (no `$`), reply for the last match, not the first */
    bool has_null_for_miss; /* a legacy path without a match gets null, not an error */
    bool is_wrapped;        /* a reply that is no error is the only element of an array */
    enum json_fault (*plan)(struct json_request *request, const struct json_value *match);
    void (*reply)(struct json_request *request, const struct json_value *match);
    /* Replies for a matched JSON value of the wrong type. If NULL, the reply is null. */
    void (*reply_misfit)(struct call *call);
    /* Estimates the size of the reply for one value that the JSON path has matched. This callback
     * is NULL if such a reply has only a few bytes. */
    size_t (*measure)(const struct json_request *request, const struct json_value *match);
};
void json_operate(struct json_request *request, struct bytes path,
                  const struct json_operation *operation);
/* The first half of json_operate: selects the matches, then plans and checks the edits. `reported`
 * is set to the match that the reply to a legacy path describes. */
bool json_prepare(struct json_request *request, struct bytes path,
                  const struct json_operation *operation, const struct json_value **reported);

/* Replies with the text of a value, as a bulk string. */
void json_reply_text(struct call *call, const struct json_value *value);

#endif
