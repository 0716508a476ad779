/* Lines in, commands out; and the few words that the session answers itself. */
#include "tools/cli/session.h"

#include "base/memory.h"
#include "base/number.h"
#include "base/text.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "resp/request.h"
#include "tools/cli/debug.h"
#include "tools/cli/help.h"
#include "tools/cli/hint.h"
#include "tools/cli/listen.h"
#include "tools/cli/peers.h"
#include "tools/cli/preferences.h"
#include "tools/cli/prompt.h"
#include "tools/cli/run.h"
#include <stdio.h>

#define LONG_NS 500000000u /* a command that takes longer is worth a line that says so */

struct session {
    struct cli_link *link;
    struct request words; /* of the line at hand */
    struct cli_preferences preferences;
    struct resp_value *docs; /* owned; COMMAND DOCS, for completion and hints; NULL: not yet */
    bool is_over;
    bool has_failed;    /* decides the exit status */
    size_t line_number; /* of standard input, unless that is a terminal */
};

/* Between commands, when the connection is free for a question of the session's own. */
static void learn_peers(struct cli_link *link)
{
    if (link->options->follows_redirects && link->peers.count == 0 && !link->is_debugging &&
        !link->is_in_transaction && !cli_listen_is_subscribed(link))
        cli_peers_learn(link);
}

static void go_to(struct cli_link *link, const struct bytes *argv)
{
    int64_t port;
    if (!number_parse(argv[2], &port) || port < 1 || port > 65535) {
        fprintf(cli_options_notes(link->options), "Invalid port\n");
        link->must_stop = true;
        return;
    }
    char *host = bytes_copy_text(argv[1]);
    cli_link_move(link, host, (uint16_t)port);
    memory_free(host);
    /* What was typed for the last server is not for this one. */
    cli_link_set_login(link, NULL);
    link->has_lost_transaction = false;
    members_fini(&link->peers);
    if (cli_link_open(link)) link->must_stop = true; /* it was said why */
    learn_peers(link);
}

static void note_failure(struct session *session)
{
    if (session->link->options->fails_on_error) session->has_failed = true;
}

/* The debugger of scripts has commands of its own; only these are not for it. */
static bool is_for_session(struct bytes name)
{
    return bytes_is_word(name, "quit") || bytes_is_word(name, "exit") ||
           bytes_is_word(name, "restart");
}

/* Words that are not sent; true when this was one. */
static bool run_own(struct session *session)
{
    const struct request *words = &session->words;
    struct bytes name = words->argv[0];
    if (bytes_is_word(name, "quit") || bytes_is_word(name, "exit"))
        session->is_over = true;
    else if (bytes_is_word(name, "restart") && session->link->options->debugs_script)
        session->is_over = !cli_debug_start(session->link);
    else if (bytes_is_word(name, "connect") && words->argc == 3)
        go_to(session->link, words->argv);
    else if (bytes_is_word(name, "clear") && words->argc == 1)
        fprintf(cli_options_notes(session->link->options), "\x1b[H\x1b[2J");
    else if (name.size == 0 || name.data[0] != ':')
        return false;
    else if (!cli_preferences_apply(&session->preferences, "", words->argc, words->argv))
        note_failure(session);
    return true;
}

static void skip_line(struct session *session)
{
    const struct cli_link *link = session->link;
    if (!link->is_at_prompt &&
        (link->options->fails_on_error || cli_options_wants_json(link->options)))
        fprintf(stderr, "Invalid argument(s) in line %zu: unbalanced quotes\n",
                session->line_number);
    else
        printf("Invalid argument(s)\n"); /* in the place of the reply, as valkey-cli does */
    note_failure(session);
    /* The words before the quote are known. */
    const struct request *words = &session->words;
    if (words->argc > 0 && (cli_context_is_changed_by(words->argc, words->argv) ||
                            bytes_is_word(words->argv[0], "connect")))
        session->link->must_stop = true;
}

static void run_line(struct session *session, struct bytes line)
{
    line = text_skip_bom(line); /* of any line: files are joined with cat */
    if (text_is_comment(line)) line = BYTES_EMPTY;
    if (!request_split_line(line, &session->words)) {
        skip_line(session);
        return;
    }
    if (session->words.argc == 0) return;
    if (session->link->is_debugging && !is_for_session(session->words.argv[0])) {
        if (!cli_debug_run(session->link, session->words.argc, session->words.argv))
            session->is_over = true;
        return;
    }
    if (run_own(session)) return;
    int64_t repeat;
    size_t skip = 0;
    /* "3 INCR k" runs it three times. */
    if (session->words.argc > 1 && number_parse(session->words.argv[0], &repeat) && repeat > 0)
        skip = 1;
    else
        repeat = 1;
    uint64_t start = clock_ticks();
    bool is_good =
        cli_run(session->link, repeat, session->words.argc - skip, session->words.argv + skip);
    uint64_t taken = clock_ticks() - start;
    bool is_for_eyes =
        session->link->is_at_prompt && session->link->options->format == CLI_FORMAT_TERMINAL;
    if (is_for_eyes && taken >= LONG_NS) printf("(%.2fs)\n", (double)taken / 1e9);
    if (!is_good) note_failure(session);
    struct cli_login login;
    if (is_good && cli_context_read_login(session->words.argc, session->words.argv, &login))
        learn_peers(session->link);
    fflush(stdout);
}

/* --- From a file or a pipe --- */

/* The server has refused the options, but they had no password: the input may bring one. */
static bool is_held_back(struct session *session, struct bytes line)
{
    struct request *words = &session->words;
    struct cli_login login;
    line = text_skip_bom(line);
    if (!session->link->is_refused || text_is_comment(line)) return false;
    if (!request_split_line(line, words)) return true;
    return words->argc > 0 && !cli_context_read_login(words->argc, words->argv, &login);
}

static void run_input_line(struct session *session, struct bytes line)
{
    struct cli_link *link = session->link;
    ++session->line_number;
    if (is_held_back(session, line)) {
        session->is_over = true;
        return;
    }
    run_line(session, line);
    if (!link->must_stop) return;
    fflush(stdout);
    fprintf(stderr, "Stopped at line %zu: the lines after it were not sent\n",
            session->line_number);
    session->is_over = session->has_failed = true;
}

/* A CR may stand between quotes, so it ends lines only in an input that has no LF at all. */
static void run_rest(struct session *session, struct bytes rest)
{
    if (session->line_number > 0) {
        run_input_line(session, rest);
        return;
    }
    for (struct bytes line; !session->is_over && text_next_line(&rest, &line);)
        run_input_line(session, line);
}

static void run_input(struct session *session)
{
    struct buffer input = { 0 };
    enum err err = ERR_NONE;
    while (!err && !session->is_over) {
        size_t searched = input.size;
        if (cli_listen_is_subscribed(session->link)) cli_listen_until_input(session->link);
        err = terminal_read(&input);
        struct bytes rest = buffer_bytes(&input);
        if (session->line_number == 0 && text_is_utf16(rest)) {
            fprintf(stderr, "Standard input " TEXT_IS_UTF16 "\n");
            session->is_over = session->has_failed = true;
        }
        ptrdiff_t end;
        while (!session->is_over && (end = bytes_index_of(bytes_from(rest, searched), '\n')) >= 0) {
            run_input_line(session, bytes_of(rest.data, searched + (size_t)end));
            rest = bytes_from(rest, searched + (size_t)end + 1);
            searched = 0;
        }
        if (err == ERR_CLOSED && !session->is_over && rest.size > 0) run_rest(session, rest);
        buffer_consume(&input, input.size - rest.size);
    }
    if (err && err != ERR_CLOSED) {
        fprintf(stderr, "Error reading standard input: %s\n", err_text(err));
        session->has_failed = true;
    }
    session->has_failed |= session->link->has_lost_command || session->link->is_refused;
    buffer_fini(&input);
}

/* --- At the prompt --- */

static void prompt_text(const struct cli_link *link, char *text, size_t capacity)
{
    char database[16] = "";
    const char *state = link->is_in_transaction          ? "(TX)"
                        : cli_listen_is_subscribed(link) ? "(subscribed mode)"
                                                         : "";
    if (link->database != 0) snprintf(database, sizeof(database), "[%d]", link->database);
    if (link->is_debugging)
        snprintf(text, capacity, "lua debugger> ");
    else if (link->channel.fd < 0)
        snprintf(text, capacity, "not connected> ");
    else if (link->socket_path != NULL)
        snprintf(text, capacity, "%s%s%s> ", link->socket_path, database, state);
    else
        snprintf(text, capacity, strchr(link->host, ':') != NULL ? "[%s]:%u%s%s> " : "%s:%u%s%s> ",
                 link->host, link->port, database, state);
}

/* A password does not belong into a file. The words end before a quote that is not closed. */
static bool may_remember(const struct request *words)
{
    static const char *const secrets[] = { "hello", "migrate", "acl", "config", "sentinel" };
    int64_t repeat;
    size_t skip = words->argc > 1 && number_parse(words->argv[0], &repeat) ? 1 : 0;
    const struct bytes *argv = words->argv + skip;
    if (bytes_is_word(argv[0], "auth")) return false;
    if (words->argc - skip <= 2) return true;
    for (size_t i = 0; i < COUNT_OF(secrets); ++i)
        if (bytes_is_word(argv[0], secrets[i])) return false;
    return !bytes_is_word(argv[0], "cluster") || !bytes_is_word(argv[1], "migrateslots");
}

static void add_words(struct prompt *prompt, const struct resp_value *docs)
{
    for (size_t i = 0; i + 1 < docs->count; i += 2) {
        struct buffer name = { 0 };
        buffer_append(&name, docs->items[i].text);
        for (size_t j = 0; j < name.size; ++j)
            if (name.data[j] == '|') name.data[j] = ' ';
        prompt_add_word(prompt, buffer_bytes(&name));
        buffer_clear(&name);
        const struct resp_value *group = resp_value_find(&docs->items[i + 1], "group");
        if (group != NULL) {
            buffer_append_byte(&name, '@');
            buffer_append(&name, group->text);
            prompt_add_word(prompt, buffer_bytes(&name));
        }
        buffer_fini(&name);
        const struct resp_value *children = resp_value_find(&docs->items[i + 1], "subcommands");
        if (children != NULL) add_words(prompt, children);
    }
}

/* The server may be there only later, and says then what it knows. */
static void learn_commands(struct session *session, struct prompt *prompt)
{
    struct cli_link *link = session->link;
    if (session->docs != NULL || link->channel.fd < 0 || link->is_debugging ||
        link->is_in_transaction || cli_listen_is_subscribed(link))
        return;
    session->docs = cli_help_fetch(link);
    if (session->docs != NULL) add_words(prompt, session->docs);
}

static struct prompt *open_prompt(void)
{
    static const char *const own_words[] = { "clear", "connect",    "exit",        "help",
                                             "quit",  ":set hints", ":set nohints" };
    struct buffer path = { 0 };
    bool has_path = cli_preferences_history_path(&path);
    struct prompt *prompt = prompt_create("eir-cli", has_path ? path.data : NULL);
    buffer_fini(&path);
    for (size_t i = 0; i < COUNT_OF(own_words); ++i)
        prompt_add_word(prompt, bytes_text(own_words[i]));
    return prompt;
}

static void find_hint(void *context, struct bytes line, struct buffer *into)
{
    const struct session *session = context;
    if (!session->preferences.hides_hints && session->docs != NULL && !session->link->is_debugging)
        cli_hint(session->docs, line, into);
}

static void run_prompt(struct session *session)
{
    struct prompt *prompt = open_prompt();
    session->link->is_at_prompt = true;
    cli_preferences_load(&session->preferences);
    prompt_set_hint(prompt, find_hint, session);
    while (!session->is_over) {
        char text[256];
        struct bytes line;
        if (cli_listen_is_subscribed(session->link)) cli_listen_until_key(session->link);
        learn_commands(session, prompt);
        prompt_text(session->link, text, sizeof(text));
        if (!prompt_read(prompt, text, &line)) {
            printf("\n"); /* the shell's own prompt starts a line */
            break;
        }
        run_line(session, line);
        if (session->words.argc > 0 && may_remember(&session->words)) prompt_remember(prompt, line);
    }
    prompt_destroy(prompt);
    resp_value_destroy(session->docs);
}

int cli_session(struct cli_link *link)
{
    struct session session = { .link = link };
    bool is_terminal = terminal_is_attached(TERMINAL_IN);
    request_init(&session.words);
    enum err err = link->is_debugging ? ERR_NONE : cli_link_open(link);
    const char *password = link->options->password;
    bool may_log_in = link->is_refused && (password == NULL || password[0] == '\0');
    learn_peers(link);
    /* A person may say `connect`; a script whose server is not there has failed. */
    if (err && !is_terminal && !may_log_in)
        session.has_failed = true;
    else if (is_terminal)
        run_prompt(&session);
    else
        run_input(&session);
    request_fini(&session.words);
    return session.has_failed ? 1 : 0;
}
