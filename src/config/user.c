/* `user` and `role` lines, as words. What they mean depends on the table of commands, which is not
 * known here: node/clients/acl_store.c reads them at start, and hands new ones in for CONFIG
 * REWRITE. */
#include "base/digest.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "config/internal.h"
#include <stdlib.h>

struct config_user *config_users_add(struct config_users *users, struct config_user line)
{
    ensure(line.count > 0);
    if (users->count == users->capacity) {
        users->capacity = MAX(8, 2 * users->capacity);
        users->items = memory_realloc(users->items, users->capacity * sizeof(*users->items));
    }
    size_t size = line.count * sizeof(*line.words);
    for (size_t i = 0; i < line.count; i++) size += line.words[i].size;
    struct bytes *words = memory_alloc(size);
    char *text = (char *)(words + line.count);
    for (size_t i = 0; i < line.count; i++) {
        words[i] = bytes_of(text, line.words[i].size);
        memcpy(text, line.words[i].data, words[i].size);
        text += words[i].size;
    }
    line.words = words;
    users->items[users->count] = line;
    return &users->items[users->count++];
}

struct config_user *config_users_add_line(struct config_users *users, struct bytes text)
{
    size_t count = 1;
    for (size_t i = 0; i < text.size; i++) count += text.data[i] == ' ';
    struct bytes *words = memory_alloc(count * sizeof(*words));
    for (size_t i = 0; i < count; i++) bytes_next_part(&text, ' ', &words[i]);
    struct config_user *user =
        config_users_add(users, (struct config_user){ .words = words + 1, .count = count - 1 });
    user->is_role = bytes_equal(words[0], BYTES("role"));
    memory_free(words);
    return user;
}

void config_users_clear(struct config_users *users)
{
    for (size_t i = 0; i < users->count; i++) memory_free((void *)users->items[i].words);
    memory_free(users->items);
    *users = (struct config_users){ 0 };
}

static int by_name(const void *a, const void *b)
{
    const struct config_user *left = a, *right = b;
    if (left->is_role != right->is_role) return left->is_role ? -1 : 1;
    return bytes_compare(left->words[0], right->words[0]);
}

static int by_name_and_place(const void *a, const void *b)
{
    const struct config_user *left = a, *right = b;
    int order = by_name(a, b);
    if (order == 0) order = (int)left->origin - (int)right->origin;
    return order != 0 ? order : (left->line > right->line) - (left->line < right->line);
}

/* CONFIG REWRITE touches neither included files nor the command line, so a user declared there
 * gets a second line, and that must not keep the server from starting. As with every option, what
 * was rewritten overrides what is included, and the command line overrides both. */
static bool overrides(const struct config_user *later, const struct config_user *earlier)
{
    return (earlier->origin == CONFIG_FROM_INCLUDE && later->origin == CONFIG_FROM_REWRITE) ||
           (earlier->origin == CONFIG_FROM_REWRITE && later->origin == CONFIG_FROM_ARGUMENTS);
}

static bool is_requirepass(const struct config *config, struct bytes rule)
{
    struct bytes password = config_secret_bytes(&config->requirepass);
    if (password.size == 0) return bytes_is_word(rule, "nopass");
    if (bytes_starts_with(rule, BYTES(">"))) return bytes_equal(bytes_from(rule, 1), password);
    uint8_t digest[SHA256_SIZE];
    char hash[1 + 2 * SHA256_SIZE] = "#";
    sha256(password, digest);
    digest_hex(digest, sizeof(digest), hash + 1);
    return bytes_equal(rule, bytes_of(hash, sizeof(hash)));
}

/* The line says of the default user just what holds without it. The first release took any number
 * of these, and its files must go on loading. */
static bool says_nothing(const struct config *config, const struct config_user *line)
{
    static const char *const needs[][2] = {
        { "on", "on" }, { "~*", "allkeys" }, { "&*", "allchannels" }, { "+@all", "allcommands" }
    };
    const unsigned password = 1u << COUNT_OF(needs);
    unsigned seen = 0;
    for (size_t i = 1; i < line->count; i++) {
        struct bytes rule = line->words[i];
        unsigned need = is_requirepass(config, rule) ? password : 0;
        for (size_t k = 0; k < COUNT_OF(needs); k++)
            if (bytes_is_word(rule, needs[k][0]) || bytes_is_word(rule, needs[k][1]))
                need = 1u << k;
        if (need == 0 && !bytes_is_word(rule, "sanitize-payload")) return false;
        seen |= need;
    }
    return seen == 2 * password - 1 && !line->is_role &&
           bytes_equal(line->words[0], BYTES("default"));
}

const struct config_user *config_users_sort(struct config *config)
{
    struct config_users *users = &config->users;
    struct config_user *items = users->items;
    if (users->count == 0) return NULL;
    qsort(items, users->count, sizeof(*items), by_name_and_place);
    for (size_t i = 1; i < users->count; i++)
        if (by_name(&items[i - 1], &items[i]) == 0 && !overrides(&items[i], &items[i - 1]) &&
            !(says_nothing(config, &items[i - 1]) && says_nothing(config, &items[i])))
            return &items[i];
    size_t kept = 1;
    for (size_t i = 1; i < users->count; i++) {
        if (by_name(&items[kept - 1], &items[i]) == 0) memory_free((void *)items[--kept].words);
        items[kept++] = items[i];
    }
    users->count = kept;
    return NULL;
}

const struct config_user *config_users_find(const struct config_users *users, struct bytes name,
                                            bool is_role)
{
    struct config_user key = { .words = &name, .is_role = is_role };
    return users->count > 0 ? bsearch(&key, users->items, users->count, sizeof(key), by_name)
                            : NULL;
}

/* Beyond ASCII there are characters that count as spaces in this file. */
static bool needs_quotes(struct bytes word)
{
    for (size_t i = 0; i < word.size; i++)
        if ((unsigned char)word.data[i] >= 0x80) return true;
    return !config_is_plain(word);
}

void config_user_print(const struct config_user *user, struct buffer *into)
{
    buffer_append_text(into, config_user_keyword(user));
    for (size_t i = 0; i < user->count; i++) {
        buffer_append_byte(into, ' ');
        if (needs_quotes(user->words[i]))
            buffer_append_quoted(into, user->words[i]);
        else
            buffer_append(into, user->words[i]);
    }
    buffer_append_byte(into, '\n');
}

void config_user_print_redacted(const struct config_user *user, struct buffer *into)
{
    struct bytes name = user->words[0];
    /* A name with spaces is a whole declaration in quotes. */
    if (!config_is_plain(name)) name = BYTES("...");
    buffer_printf(into, "%s %.*s " CONFIG_REDACTED, config_user_keyword(user),
                  (int)MIN(name.size, 128), name.data);
}
