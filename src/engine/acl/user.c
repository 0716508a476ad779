/* ACL rules that apply to a user as a whole: on and off, passwords, selectors, roles. */
#include "engine/acl/user.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/hash.h"
#include "base/memory.h"

const char *acl_fault_text(enum acl_fault fault)
{
    switch (fault) {
    case ACL_FAULT_NONE: break;
    case ACL_FAULT_SYNTAX: return "Syntax error";
    case ACL_FAULT_UNKNOWN_NAME: return "Unknown command or category name in ACL";
    case ACL_FAULT_ARGUMENT_OF_SUBCOMMAND:
        return "Allowing first-arg of a subcommand is not supported";
    case ACL_FAULT_AFTER_ALL_KEYS:
        return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does "
               "not have any effect. Try 'resetkeys' to start with an empty list of patterns";
    case ACL_FAULT_AFTER_ALL_CHANNELS:
        return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and "
               "does not have any effect. Try 'resetchannels' to start with an empty list of "
               "channels";
    case ACL_FAULT_DATABASE_RANGE: return "The provided database ID is out of range";
    case ACL_FAULT_NO_SUCH_PASSWORD:
        return "The password you are trying to remove from the user does not exist";
    case ACL_FAULT_HASH:
        return "The password hash must be exactly 64 characters and contain only lowercase "
               "hexadecimal characters";
    case ACL_FAULT_PARENTHESIS: return "Unmatched parenthesis in acl selector";
    case ACL_FAULT_TOO_LARGE: return "The rules of one user must not exceed 64 MiB";
    case ACL_FAULT_NO_SUCH_ROLE: return "The specified role does not exist";
    case ACL_FAULT_NOT_FOR_ROLES: return "A role has no passwords, on, off, reset or roles";
    case ACL_FAULT_NO_REQUIREPASS:
        return "The rule requirepass stands for that option, which is not set. Set it, or replace "
               "the rule by a password or nopass";
    }
    ensure_unreachable();
}

void acl_error_print(const struct acl_error *error, struct buffer *into)
{
    int shown = (int)MIN(error->rule.size, KIB);
    const char *fault = acl_fault_text(error->fault);
    if (error->fault == ACL_FAULT_PARENTHESIS)
        buffer_printf(into, "ERR %s starting at '%.*s'.", fault, shown, error->rule.data);
    else
        buffer_printf(into, "ERR Error in ACL %s modifier '%.*s': %s",
                      error->is_of_role ? "SETROLE" : "SETUSER", shown, error->rule.data, fault);
}

static bool is_password_sign(char c)
{
    return c == '>' || c == '<' || c == '#' || c == '!';
}

/* Whether an error message may quote the ACL rule without revealing a password. A word that is not
 * a rule at all is never quoted: it is often a password without its prefix, or the second half of
 * one. */
bool acl_error_may_be_quoted(const struct acl_error *error)
{
    for (size_t i = 0; i < error->rule.size; i++)
        if (is_password_sign(error->rule.data[i])) return false;
    return error->fault == ACL_FAULT_UNKNOWN_NAME || error->fault == ACL_FAULT_NO_SUCH_ROLE;
}

/* --- passwords --------------------------------------------------------------------------- */

static void passwords_reset(struct acl_user *user, bool takes_any)
{
    acl_words_fini(&user->passwords);
    user->takes_any_password = takes_any;
}

static bool hash_read(struct bytes text, uint8_t digest[SHA256_SIZE])
{
    if (text.size != (size_t)2 * SHA256_SIZE) return false;
    unsigned byte = 0;
    bool is_hex = true;
    for (size_t i = 0; i < text.size; i++) {
        unsigned c = (unsigned char)text.data[i];
        /* Check the digit without a branch, because the CPU cannot predict the digits of a hash. */
        is_hex &= (c - '0' < 10) | (c - 'a' < 6);
        byte = byte << 4 | (((c & 15) + 9 * (c >> 6)) & 15);
        digest[i / 2] = (uint8_t)byte;
    }
    return is_hex;
}

/* Applies an ACL rule that adds (>password, #hash) or removes (<password, !hash) a password. */
static enum acl_fault password_rule(struct acl_user *user, char sign, struct bytes text)
{
    uint8_t digest[SHA256_SIZE];
    if (sign == '>' || sign == '<')
        sha256(text, digest);
    else if (!hash_read(text, digest))
        return ACL_FAULT_HASH;
    struct bytes word = bytes_of(digest, sizeof(digest));
    if (sign == '<' || sign == '!')
        return acl_words_remove(&user->passwords, word) ? ACL_FAULT_NONE
                                                        : ACL_FAULT_NO_SUCH_PASSWORD;
    acl_words_add(&user->passwords, word, ACL_WORD_PRESENT);
    user->takes_any_password = false;
    return ACL_FAULT_NONE;
}

/* Against timing attacks, the password is hashed even if there is no such user, and all bytes of
 * every digest are compared. */
bool acl_user_admits(const struct acl_user *user, struct bytes password)
{
    uint8_t digest[SHA256_SIZE];
    sha256(password, digest);
    if (user == NULL) return false;
    bool is_found = user->takes_any_password;
    for (uint32_t i = 0; i < user->passwords.count; i++)
        is_found |= digest_equal(acl_word_at(&user->passwords, i).data, digest, SHA256_SIZE);
    return is_found && user->is_on;
}

/* --- rules ------------------------------------------------------------------------------- */

/* Adds a selector to the user and returns it. The array of selectors doubles whenever their count
 * reaches a power of two; user_compile frees the excess. */
static struct acl_selector *selector_append(struct acl_user *user)
{
    size_t count = user->selector_count++;
    if ((count & (count - 1)) == 0)
        user->selectors =
            memory_realloc(user->selectors, MAX(2 * count, 1) * sizeof(*user->selectors));
    return &user->selectors[count];
}

static void selectors_cut(struct acl_user *user, uint32_t count)
{
    while (user->selector_count > count)
        acl_selector_fini(&user->selectors[--user->selector_count]);
}

static void user_reset(struct acl_user *user, const struct acl_terms *terms)
{
    user->is_on = false;
    passwords_reset(user, false);
    acl_words_fini(&user->roles);
    selectors_cut(user, 0);
    acl_selector_init(selector_append(user), terms);
}

/* The text between the parentheses is split like an inline request, including quotes. */
static enum acl_fault selector_rule(struct acl_user *user, const struct acl_terms *terms,
                                    struct bytes inside)
{
    struct acl_selector *selector = selector_append(user);
    acl_selector_init(selector, terms);
    struct request words;
    request_init(&words);
    bool is_split = bytes_index_of(inside, '\0') < 0 && request_split_line(inside, &words);
    enum acl_fault fault = is_split ? ACL_FAULT_NONE : ACL_FAULT_SYNTAX;
    for (size_t i = 0; !fault && i < words.argc; i++)
        fault = acl_selector_apply(selector, terms, words.argv[i]);
    request_fini(&words);
    return fault;
}

/* Applies an ACL rule such as role=a,b. It replaces all the user's roles, just as the rule db=
 * replaces all the user's databases. */
static enum acl_fault roles_rule(struct acl_user *user, const struct acl_terms *terms,
                                 struct bytes list)
{
    acl_words_fini(&user->roles);
    for (struct bytes name; bytes_next_part(&list, ',', &name);) {
        if (terms->find_role(terms->roles, name) == NULL) return ACL_FAULT_NO_SUCH_ROLE;
        acl_words_add(&user->roles, name, ACL_WORD_PRESENT);
    }
    return ACL_FAULT_NONE;
}

static bool names_roles(struct bytes rule)
{
    return bytes_is_word(bytes_of(rule.data, MIN(rule.size, 5)), "role=");
}

static bool is_for_users_only(struct bytes rule)
{
    static const char *const words[] = {
        "on", "off", "nopass", "resetpass", "reset", "resetroles"
    };
    for (size_t i = 0; i < COUNT_OF(words); i++)
        if (bytes_is_word(rule, words[i])) return true;
    return is_password_sign(rule.data[0]) || names_roles(rule);
}

/* Returns false if the rule is not a keyword that applies to the whole user. */
static bool word_rule(struct acl_user *user, const struct acl_terms *terms, struct bytes rule)
{
    if (bytes_is_word(rule, "on"))
        user->is_on = true;
    else if (bytes_is_word(rule, "off"))
        user->is_on = false;
    else if (bytes_is_word(rule, "nopass"))
        passwords_reset(user, true);
    else if (bytes_is_word(rule, "resetpass"))
        passwords_reset(user, false);
    else if (bytes_is_word(rule, "clearselectors"))
        selectors_cut(user, 1);
    else if (bytes_is_word(rule, "resetroles"))
        acl_words_fini(&user->roles);
    else if (bytes_is_word(rule, "reset"))
        user_reset(user, terms);
    else /* old ACL files have the sanitize-payload rules, which are accepted and ignored */
        return bytes_is_word(rule, "sanitize-payload") ||
               bytes_is_word(rule, "skip-sanitize-payload");
    return true;
}

static enum acl_fault requirepass_rule(struct acl_user *user, const struct acl_terms *terms)
{
    bool is_default = !user->is_role && bytes_equal(bytes_text(user->name), ACL_DEFAULT_USER);
    if (!is_default || terms->names_requirepass == NULL) return ACL_FAULT_SYNTAX;
    if (terms->requirepass.size == 0) return ACL_FAULT_NO_REQUIREPASS;
    *terms->names_requirepass = true;
    return password_rule(user, '>', terms->requirepass);
}

static enum acl_fault rule_apply(struct acl_user *user, const struct acl_terms *terms,
                                 struct bytes rule)
{
    if (rule.size == 0) return ACL_FAULT_NONE;
    if (user->is_role && is_for_users_only(rule)) return ACL_FAULT_NOT_FOR_ROLES;
    if (names_roles(rule)) return roles_rule(user, terms, bytes_from(rule, 5));
    if (bytes_is_word(rule, "requirepass")) return requirepass_rule(user, terms);
    char first = rule.data[0];
    if (is_password_sign(first)) {
        enum acl_fault fault = password_rule(user, first, bytes_from(rule, 1));
        bool is_ignored = fault == ACL_FAULT_NO_SUCH_PASSWORD && terms->ignores_missing_passwords;
        return is_ignored ? ACL_FAULT_NONE : fault;
    }
    if (first == '(') return selector_rule(user, terms, bytes_of(rule.data + 1, rule.size - 2));
    enum acl_fault fault = acl_selector_apply(&user->selectors[0], terms, rule);
    return fault == ACL_FAULT_SYNTAX && word_rule(user, terms, rule) ? ACL_FAULT_NONE : fault;
}

/* Returns the number of words of the rule at this index, since a selector may span several. Returns
 * 0 if its parenthesis is never closed. */
static size_t rule_length(struct acl_rules rules, size_t at)
{
    if (rules.words[at].size == 0 || rules.words[at].data[0] != '(') return 1;
    for (size_t i = at; i < rules.count; i++) {
        struct bytes word = rules.words[i];
        if (word.size > 0 && word.data[word.size - 1] == ')') return i - at + 1;
    }
    return 0;
}

static size_t user_size(const struct acl_user *user)
{
    size_t size = user->passwords.text.size + user->roles.text.size;
    for (uint32_t i = 0; i < user->selector_count; i++)
        size += sizeof(struct acl_selector) + acl_selector_size(&user->selectors[i]);
    return size;
}

/* Checks parentheses and size before any rule is applied and memory is allocated for it. A user at
 * the size limit must still accept `reset`, so keywords are exempt from the limit. */
static bool rules_are_well_formed(const struct acl_user *user, struct acl_rules rules,
                                  struct acl_error *error)
{
    size_t size = user_size(user);
    for (size_t at = 0, length; at < rules.count; at += length) {
        struct bytes first = rules.words[at];
        length = rule_length(rules, at);
        int sign = first.size > 0 ? first.data[0] : 0;
        for (size_t i = at; i < at + length; i++) size += rules.words[i].size;
        size += sign == '(' ? sizeof(struct acl_selector) : sign == '>' ? SHA256_SIZE : 0;
        bool is_keyword = first.size < 32 && (sign | 0x20) >= 'a' && (sign | 0x20) <= 'z';
        if (length > 0 && (size <= ACL_USER_BYTES_MAX || is_keyword)) continue;
        error->fault = length == 0 ? ACL_FAULT_PARENTHESIS : ACL_FAULT_TOO_LARGE;
        buffer_append(&error->rule, bytes_of(first.data, MIN(first.size, 128)));
        return false;
    }
    return true;
}

static bool rules_apply(struct acl_user *user, struct acl_rules rules,
                        const struct acl_terms *terms, struct acl_error *error)
{
    struct buffer joined = { 0 };
    for (size_t at = 0, length; at < rules.count && !error->fault; at += length) {
        struct bytes rule = rules.words[at];
        length = rule_length(rules, at);
        buffer_clear(&joined);
        for (size_t i = 0; i < length && length > 1; i++) {
            if (i > 0) buffer_append_byte(&joined, ' ');
            buffer_append(&joined, rules.words[at + i]);
            rule = buffer_bytes(&joined);
        }
        error->fault = rule_apply(user, terms, rule);
        if (error->fault) buffer_append(&error->rule, rule);
    }
    buffer_fini(&joined);
    return !error->fault;
}

/* --- a user ------------------------------------------------------------------------------ */

static struct acl_user *user_copy(struct bytes name, const struct acl_user *before,
                                  const struct acl_terms *terms)
{
    ensure(acl_is_one_word(name));
    struct acl_user *user = memory_alloc_zero(sizeof(*user) + name.size + 1);
    bytes_to_text(name, user->name, name.size + 1);
    if (before == NULL) {
        user_reset(user, terms);
        return user;
    }
    user->is_on = before->is_on;
    user->takes_any_password = before->takes_any_password;
    user->passwords = acl_words_copy(&before->passwords);
    user->roles = acl_words_copy(&before->roles);
    for (uint32_t i = 0; i < before->selector_count; i++)
        *selector_append(user) = acl_selector_copy(&before->selectors[i]);
    return user;
}

static void grant_selectors(struct acl_user *user, const struct acl_user *of)
{
    size_t count = (size_t)user->granted_count + of->selector_count;
    user->granted = memory_realloc((void *)user->granted, count * sizeof(void *));
    for (uint32_t i = 0; i < of->selector_count; i++) {
        user->granted[user->granted_count++] = &of->selectors[i];
        user->may_do_all |= acl_selector_allows_all(&of->selectors[i]);
    }
}

static struct acl_user *user_compile(struct acl_user *user, const struct acl_terms *terms)
{
    acl_words_pack(&user->passwords);
    acl_words_pack(&user->roles);
    user->selectors =
        memory_realloc(user->selectors, user->selector_count * sizeof(*user->selectors));
    for (uint32_t i = 0; i < user->selector_count; i++)
        acl_selector_compile(&user->selectors[i], terms);
    grant_selectors(user, user);
    for (uint32_t i = 0; i < user->roles.count; i++) {
        const struct acl_user *role = terms->find_role(terms->roles, acl_word_at(&user->roles, i));
        ensure(role != NULL); /* the role exists: none is deleted while a user holds it */
        grant_selectors(user, role);
    }
    return user;
}

static struct acl_user *user_change(struct acl_user *user, struct acl_rules rules,
                                    const struct acl_terms *terms, struct acl_error *error)
{
    *error = (struct acl_error){ .fault = ACL_FAULT_NONE, .is_of_role = user->is_role };
    if (rules_are_well_formed(user, rules, error) && rules_apply(user, rules, terms, error))
        return user_compile(user, terms);
    acl_user_destroy(user);
    return NULL;
}

struct acl_user *acl_user_create(struct bytes name, const struct acl_user *before,
                                 struct acl_rules rules, const struct acl_terms *terms,
                                 struct acl_error *error)
{
    return user_change(user_copy(name, before, terms), rules, terms, error);
}

bool acl_is_role_name(struct bytes name)
{
    return name.size > 0 && acl_is_one_word(name) && bytes_index_of(name, ',') < 0;
}

struct acl_user *acl_role_create(struct bytes name, const struct acl_user *before,
                                 struct acl_rules rules, const struct acl_terms *terms,
                                 struct acl_error *error)
{
    ensure(acl_is_role_name(name));
    struct acl_user *role = user_copy(name, before, terms);
    role->is_role = true;
    return user_change(role, rules, terms, error);
}

struct acl_user *acl_user_create_default(const struct acl_user *before, struct bytes requirepass,
                                         const struct acl_terms *terms)
{
    static const char *const everything[] = { "on", "~*", "&*", "+@all" };
    struct acl_user *user = user_copy(ACL_DEFAULT_USER, before, terms);
    for (size_t i = 0; i < COUNT_OF(everything) && before == NULL; i++)
        rule_apply(user, terms, bytes_text(everything[i]));
    passwords_reset(user, true);
    if (requirepass.size > 0) password_rule(user, '>', requirepass);
    return user_compile(user, terms);
}

void acl_user_destroy(struct acl_user *user)
{
    if (user == NULL) return;
    selectors_cut(user, 0);
    memory_free(user->selectors);
    memory_free((void *)user->granted);
    acl_words_fini(&user->passwords);
    acl_words_fini(&user->roles);
    memory_free(user);
}

/* --- printing ---------------------------------------------------------------------------- */

void acl_user_print_password(const struct acl_user *user, uint32_t index, struct buffer *into)
{
    char hex[2 * SHA256_SIZE];
    digest_hex((const uint8_t *)acl_word_at(&user->passwords, index).data, SHA256_SIZE, hex);
    buffer_append(into, bytes_of(hex, sizeof(hex)));
}

static void parts_print(const struct acl_selector *selector, enum acl_style style,
                        struct buffer *into)
{
    for (enum acl_part part = ACL_PART_KEYS; part <= ACL_PART_COMMANDS; part++)
        acl_selector_print(selector, part, style, into);
}

void acl_user_print(const struct acl_user *user, struct buffer *into)
{
    buffer_append_text(into, user->is_role ? "role " : "user ");
    buffer_append_text(into, user->name);
    if (!user->is_role) buffer_append_text(into, user->is_on ? " on" : " off");
    if (user->takes_any_password) buffer_append_text(into, " nopass");
    for (uint32_t i = 0; i < user->passwords.count; i++) {
        buffer_append_text(into, " #");
        acl_user_print_password(user, i, into);
    }
    parts_print(&user->selectors[0], ACL_AS_RULES, into);
    for (uint32_t i = 1; i < user->selector_count; i++) {
        buffer_append_byte(into, ' ');
        size_t start = into->size;
        parts_print(&user->selectors[i], ACL_AS_ENCLOSED, into);
        /* The selector was printed with a leading space; overwrite that with the opening
         * parenthesis. */
        into->data[start] = '(';
        buffer_append_byte(into, ')');
    }
    for (uint32_t i = 0; i < user->roles.count; i++) {
        buffer_append_text(into, i == 0 ? " role=" : ",");
        buffer_append(into, acl_word_at(&user->roles, i));
    }
}

uint64_t acl_user_fingerprint(const struct acl_user *user)
{
    if (user == NULL) return 0;
    struct buffer line = { 0 };
    acl_user_print(user, &line);
    uint64_t fingerprint = hash_bytes(&(struct hash_key){ { 0, 0 } }, buffer_bytes(&line));
    buffer_fini(&line);
    return fingerprint;
}
