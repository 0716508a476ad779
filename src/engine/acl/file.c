/* The ACL file: one line `user NAME RULE...` for each user, and `role NAME RULE...` for each role.
 *
 * Spaces and tabs separate words, and there are no quotes. Only a whole line can be a comment,
 * because # within a line begins a password hash. Valkey can load what ACL SAVE writes, and since
 * 9.2 also with roles. */
#include "base/memory.h"
#include "base/text.h"
#include "engine/acl/users.h"

/* After this many invalid lines, reading stops: the file is assumed not to be an ACL file. */
#define INVALID_LINES_MAX 1000
/* An error message quotes at most this many bytes of a name or rule. */
#define SHOWN_MAX 128
#define WORDS_MAX (ACL_USER_BYTES_MAX / sizeof(struct bytes))

struct acl_reader {
    struct acl_users *users;
    const struct acl_terms *terms;
    const char *path;
    struct buffer *errors;
    size_t invalid;      /* the number of invalid lines so far */
    size_t number;       /* the current line's number */
    struct bytes *words; /* owned; the words of the current line */
    size_t count;
    size_t capacity;
};

static void word_add(struct acl_reader *reader, struct bytes word)
{
    if (reader->count == reader->capacity) {
        reader->capacity = MAX(64, 2 * reader->capacity);
        reader->words = memory_realloc(reader->words, reader->capacity * sizeof(*reader->words));
    }
    reader->words[reader->count++] = word;
}

/* Splits a line of an ACL file into words, at spaces and at the character `tab`. Returns false if
 * there are too many words. */
static bool line_split(struct acl_reader *reader, struct bytes line, char tab)
{
    /* The empty string is a valid user name; its line has two spaces after `user`. */
    bool is_nameless =
        bytes_starts_with(line, BYTES("user  on ")) || bytes_starts_with(line, BYTES("user  off "));
    reader->count = 0;
    for (struct bytes word; bytes_next_part(&line, ' ', &word);) {
        if (word.size == 0 && is_nameless && reader->count == 1) word_add(reader, word);
        for (struct bytes part; word.size > 0 && bytes_next_part(&word, tab, &part);) {
            if (reader->count == WORDS_MAX) return false;
            if (part.size > 0) word_add(reader, part);
        }
    }
    return true;
}

/* Replaces control characters: errors go to the log, and from there to terminals. */
static void append_shown(struct buffer *into, struct bytes text)
{
    for (size_t i = 0; i < MIN(text.size, SHOWN_MAX); i++)
        buffer_append_byte(into, (char)((unsigned char)text.data[i] < ' ' ? '?' : text.data[i]));
}

static bool refuse_rule(struct acl_reader *reader, struct acl_error *error)
{
    buffer_printf(reader->errors, "%s:%zu: ", reader->path, reader->number);
    if (acl_error_may_be_quoted(error)) {
        buffer_append_text(reader->errors, "Error in applying operation '");
        append_shown(reader->errors, buffer_bytes(&error->rule));
        buffer_append_text(reader->errors, "': ");
    }
    buffer_printf(reader->errors, "%s. ", acl_fault_text(error->fault));
    buffer_fini(&error->rule);
    return false;
}

static bool words_are_a_user(const struct acl_reader *reader)
{
    if (reader->count < 2 || !acl_is_one_word(reader->words[1])) return false;
    struct acl_error error = { 0 };
    struct acl_rules rules = { reader->words + 2, reader->count - 2 };
    struct acl_user *user = acl_user_create(reader->words[1], NULL, rules, reader->terms, &error);
    bool is_user = user != NULL;
    acl_user_destroy(user);
    buffer_fini(&error.rule);
    return is_user;
}

/* Whether a tab in this line of an ACL file is part of a password, not a separator. Valkey splits
 * lines at spaces only, so its files may have such passwords. */
static bool has_tab_in_password(struct acl_reader *reader, struct bytes line)
{
    if (bytes_index_of(line, '\t') < 0) return false;
    if (!line_split(reader, line, '\t') || words_are_a_user(reader)) return false;
    if (!line_split(reader, line, ' ') || !words_are_a_user(reader)) return false;
    /* A tab before a character that begins an ACL rule, such as + or ~, is treated as a typing
     * error, not as a part of a password. */
    for (size_t i = 0; i + 1 < line.size; i++)
        if (line.data[i] == '\t' && strchr("+-~&%#", line.data[i + 1]) != NULL) return false;
    return true;
}

static bool is_role_line(struct bytes line)
{
    return bytes_starts_with(line, BYTES("role ")) || bytes_starts_with(line, BYTES("role\t"));
}

static bool name_is_valid(struct acl_reader *reader, struct bytes name, bool is_role)
{
    /* The error does not quote an invalid name, which may contain a tab and then a password. */
    if (is_role ? !acl_is_role_name(name) : !acl_is_one_word(name)) {
        buffer_printf(reader->errors, "%s:%zu: %s contains invalid characters. ", reader->path,
                      reader->number, is_role ? "role name" : "username");
        return false;
    }
    if ((is_role ? acl_roles_find : acl_users_find)(reader->users, name) == NULL) return true;
    buffer_printf(reader->errors, "WARNING: Duplicate %s '", is_role ? "role" : "user");
    append_shown(reader->errors, name);
    buffer_printf(reader->errors, "' found on line %zu. ", reader->number);
    return false;
}

static bool line_read(struct acl_reader *reader, struct bytes line)
{
    bool is_role = is_role_line(line);
    if (!line_split(reader, line, has_tab_in_password(reader, line) ? ' ' : '\t'))
        return refuse_rule(reader, &(struct acl_error){ .fault = ACL_FAULT_TOO_LARGE });
    if (reader->count < 2 ||
        !bytes_equal(reader->words[0], bytes_text(is_role ? "role" : "user"))) {
        buffer_printf(reader->errors,
                      "%s:%zu should start with user keyword followed by the username. ",
                      reader->path, reader->number);
        return false;
    }
    struct bytes name = reader->words[1];
    if (!name_is_valid(reader, name, is_role)) return false;
    struct acl_error error;
    struct acl_rules rules = { reader->words + 2, reader->count - 2 };
    acl_creator *create = is_role ? acl_role_create : acl_user_create;
    struct acl_user *user = create(name, NULL, rules, reader->terms, &error);
    bool is_read = user != NULL || refuse_rule(reader, &error);
    /* If the line's rules are invalid, still register its user or role, so that a later line with
     * the same name is reported as a duplicate. */
    if (!is_read) user = create(name, NULL, (struct acl_rules){ 0 }, reader->terms, &error);
    acl_users_put(reader->users, user);
    return is_read;
}

/* Reads the `role` lines of an ACL file if `of_roles` is set, and otherwise all other lines. */
static void lines_read(struct acl_reader *reader, struct bytes text, bool of_roles)
{
    reader->number = 0;
    for (struct bytes line; reader->invalid < INVALID_LINES_MAX && text_next_line(&text, &line);) {
        reader->number++;
        /* Any line may begin with a byte-order mark, if several files were concatenated. */
        line = bytes_trim(text_skip_bom(line));
        if (line.size == 0 || text_is_comment(line) || is_role_line(line) != of_roles) continue;
        reader->invalid += !line_read(reader, line);
    }
}

bool acl_users_read(struct acl_users *users, const struct acl_terms *terms, const char *path,
                    struct bytes text, struct buffer *errors)
{
    struct acl_terms own = *terms;
    own.roles = users;
    struct acl_reader reader = { .users = users, .terms = &own, .path = path, .errors = errors };
    if (text_is_utf16(text)) {
        buffer_printf(errors, "%s " TEXT_IS_UTF16 ". ", path);
        return false;
    }
    /* Roles are read first, because a user may name a role that stands later in the file. */
    lines_read(&reader, text, true);
    lines_read(&reader, text, false);
    if (reader.invalid == INVALID_LINES_MAX)
        buffer_append_text(errors, "Further lines were not read. ");
    memory_free(reader.words);
    return reader.invalid == 0;
}

void acl_users_print(const struct acl_users *users, struct buffer *into)
{
    const struct acl_user **sorted = acl_users_listed(users);
    for (size_t i = 0; sorted[i] != NULL; i++) {
        acl_user_print(sorted[i], into);
        buffer_append_byte(into, '\n');
    }
    memory_free(sorted);
}
