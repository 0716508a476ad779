/* Classifies the errors of replayed commands by their texts.
 *
 * A command may fail because it has an option that Eir does not know. No particular error shows
 * that: it may be reported as a bad number, a bad stream id or a syntax error. So this file lists
 * the errors that have other causes, and takes any unlisted error to mean that Eir did not
 * understand the command. */
#include "engine/failure.h"

static const char *const errors_of_path[] = {
    "WRONGTYPE JSON element",
    "NONEXISTENT JSON path",
    "OUTOFBOUNDARIES",
    "OVERFLOW",
    "ERROR Cannot insert a member",
    NULL,
};

static const char *const errors_of_data[] = {
    "WRONGTYPE Operation against",
    "WRONGTYPE Key is not",
    "WRONGTYPE Not a JSON",
    "NONEXISTENT Document key",
    "SYNTAXERR A new Valkey key",
    "INVALIDOBJ",
    "BUSYKEY",
    "BUSYGROUP",
    "NOGROUP",
    "ERR no such key",
    "ERR not found",
    "ERR item exists",
    "ERR invalid offset - no link",
    "ERR index out of range",
    "ERR hash value is not",
    "ERR increment ",
    "ERR member ",
    "ERR resulting score is not",
    "ERR One or more scores",
    "ERR The specified key does not",
    "ERR The ID specified in X",
    "ERR The entries_added specified",
    "ERR The stream has exhausted",
    "ERR The XGROUP subcommand requires the key",
    "ERR Library not found",
    NULL,
};

/* Errors about a command's arguments, which a replayed script may also have got on the server that
 * first ran it. Servers before Redis 7 replicate a whole script once it has written, even if it
 * fails later. */
static const char *const errors_of_arguments[] = {
    "ERR value is ", "ERR invalid expire time", "ERR min or max ", "ERR wrong number of arg", NULL,
};

/* A replayed script may have failed on the server that first ran it too, but not with one of these
 * errors. They mean that this node's interpreter could not run the script. */
static const char *const errors_of_interpreter[] = {
    "NOSCRIPT", "ERR Function not found", "ERR Error compiling", "ERR not enough memory", NULL,
};

static bool is_among(struct bytes error, const char *const *beginnings)
{
    while (*beginnings != NULL && !bytes_starts_with(error, bytes_text(*beginnings))) beginnings++;
    return *beginnings != NULL;
}

static bool comes_from_data(const struct command *command, struct bytes error)
{
    if (command->flags & CMD_RUNS) return !is_among(error, errors_of_interpreter);
    if (is_among(error, errors_of_data)) return true;
    struct bytes exists = BYTES(" already exists");
    if (command->group == GROUP_SCRIPTING && error.size >= exists.size)
        return bytes_equal(bytes_from(error, error.size - exists.size), exists);
    struct bytes name = bytes_text(command->name);
    /* A syntax error from JSON.MSET counts as caused by the data, because that is how the command
     * reports a missing key. It cannot mean an unknown option, since JSON.MSET has no options. */
    if (bytes_equal(name, BYTES("json.mset")))
        return bytes_starts_with(error, BYTES("SYNTAXERR Command syntax"));
    bool counts = bytes_starts_with(name, BYTES("incr")) || bytes_starts_with(name, BYTES("decr"));
    return counts && bytes_starts_with(error, BYTES("ERR value is not"));
}

enum failure failure_classify(const struct command *command, uint32_t argc, struct bytes error,
                              bool is_in_script)
{
    if (command == NULL) return FAILURE_NOT_UNDERSTOOD;
    if (!command_takes(command, argc))
        return is_in_script ? FAILURE_HARMLESS : FAILURE_NOT_UNDERSTOOD;
    if (!(command->flags & (CMD_WRITE | CMD_RUNS)) && strcmp(command->name, "select") != 0)
        return FAILURE_HARMLESS;
    /* An error caused by the data is harmless inside a script, which may expect it. If the script
     * fails because of the error, that failure is classified separately. */
    if (comes_from_data(command, error)) return is_in_script ? FAILURE_HARMLESS : FAILURE_OF_DATA;
    if (is_in_script && is_among(error, errors_of_arguments)) return FAILURE_HARMLESS;
    return is_among(error, errors_of_path) ? FAILURE_OF_PATH : FAILURE_NOT_UNDERSTOOD;
}
