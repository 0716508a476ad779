/* ACL rules for keys, channels and databases: parsing them into a selector, and printing it. */
#include "engine/acl/selector.h"

#include "base/memory.h"
#include "engine/acl/redis_names.h"
#include <stdlib.h>

void acl_selector_init(struct acl_selector *selector, const struct acl_terms *terms)
{
    *selector = (struct acl_selector){ .has_all_channels = terms->opens_channels,
                                       .has_all_databases = true };
}

void acl_selector_fini(struct acl_selector *selector)
{
    acl_commands_fini(&selector->commands);
    acl_words_fini(&selector->keys);
    acl_words_fini(&selector->channels);
    memory_free(selector->databases);
}

struct acl_selector acl_selector_copy(const struct acl_selector *selector)
{
    struct acl_selector copy = *selector;
    buffer_init(&copy.commands.rules);
    buffer_append(&copy.commands.rules, buffer_bytes(&selector->commands.rules));
    copy.commands.first_arguments = acl_words_copy(&selector->commands.first_arguments);
    copy.keys = acl_words_copy(&selector->keys);
    copy.channels = acl_words_copy(&selector->channels);
    size_t size = selector->database_count * sizeof(*selector->databases);
    copy.databases = size > 0 ? memcpy(memory_alloc(size), selector->databases, size) : NULL;
    return copy;
}

/* --- rules ------------------------------------------------------------------------------- */

static enum acl_fault keys_reset(struct acl_selector *selector, bool has_all)
{
    selector->has_all_keys = has_all;
    acl_words_fini(&selector->keys);
    return ACL_FAULT_NONE;
}

/* Applies an ACL rule for keys: ~pattern, %R~pattern, %W~pattern or %RW~pattern. */
static enum acl_fault key_rule(struct acl_selector *selector, struct bytes rule)
{
    if (bytes_equal(rule, BYTES("~*"))) return keys_reset(selector, true);
    if (selector->has_all_keys) return ACL_FAULT_AFTER_ALL_KEYS;
    uint8_t access = rule.data[0] == '~' ? ACL_READS_AND_WRITES : 0;
    size_t tilde = rule.data[0] == '~' ? 0 : 1;
    for (; tilde < rule.size && rule.data[tilde] != '~'; tilde++) {
        int letter = rule.data[tilde] | 0x20;
        uint8_t more = letter == 'r' ? ACL_READS : letter == 'w' ? ACL_WRITES : 0;
        if (more == 0 || access & more) return ACL_FAULT_SYNTAX;
        access |= more;
    }
    if (access == 0 || !acl_is_one_word(rule)) return ACL_FAULT_SYNTAX;
    acl_words_add(&selector->keys, bytes_from(rule, MIN(tilde + 1, rule.size)), access);
    return ACL_FAULT_NONE;
}

static enum acl_fault channels_reset(struct acl_selector *selector, bool has_all)
{
    selector->has_all_channels = has_all;
    acl_words_fini(&selector->channels);
    return ACL_FAULT_NONE;
}

static enum acl_fault channel_rule(struct acl_selector *selector, struct bytes rule)
{
    if (bytes_equal(rule, BYTES("&*"))) return channels_reset(selector, true);
    if (selector->has_all_channels) return ACL_FAULT_AFTER_ALL_CHANNELS;
    if (!acl_is_one_word(rule)) return ACL_FAULT_SYNTAX;
    acl_words_add(&selector->channels, bytes_from(rule, 1), ACL_WORD_PRESENT);
    return ACL_FAULT_NONE;
}

static enum acl_fault databases_reset(struct acl_selector *selector, bool has_all)
{
    selector->has_all_databases = has_all;
    memory_free(selector->databases);
    selector->databases = NULL;
    selector->database_count = 0;
    return ACL_FAULT_NONE;
}

/* In a database number, Valkey accepts spaces, a sign and zeros before the digits, and
 * distinguishes a number that is too large from a syntax error. */
static enum acl_fault database_read(struct bytes text, uint32_t *db)
{
    size_t at = 0;
    while (at < text.size && text.data[at] == ' ') at++;
    bool is_negative = at < text.size && text.data[at] == '-';
    if (is_negative || (at < text.size && text.data[at] == '+')) at++;
    if (at == text.size) return ACL_FAULT_SYNTAX;
    int64_t value = 0;
    for (; at < text.size; at++) {
        if (text.data[at] < '0' || text.data[at] > '9') return ACL_FAULT_SYNTAX;
        if (value <= INT32_MAX) value = value * 10 + (text.data[at] - '0');
    }
    if (value > INT32_MAX || (is_negative && value != 0)) return ACL_FAULT_DATABASE_RANGE;
    *db = (uint32_t)value;
    return ACL_FAULT_NONE;
}

static int by_number(const void *a, const void *b)
{
    uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;
    return (left > right) - (left < right);
}

static enum acl_fault database_rule(struct acl_selector *selector, struct bytes list)
{
    databases_reset(selector, false);
    uint32_t *numbers = selector->databases = memory_alloc((list.size / 2 + 1) * sizeof(*numbers));
    size_t count = 0;
    for (struct bytes word; bytes_next_part(&list, ',', &word); count++) {
        enum acl_fault fault = database_read(word, &numbers[count]);
        if (fault) return fault;
    }
    qsort(numbers, count, sizeof(*numbers), by_number);
    for (size_t i = 0; i < count; i++)
        if (i == 0 || numbers[i] != numbers[i - 1])
            numbers[selector->database_count++] = numbers[i];
    return ACL_FAULT_NONE;
}

static enum acl_fault command_rule(struct acl_selector *selector, const struct acl_terms *terms,
                                   struct bytes rule)
{
    enum acl_fault fault = acl_commands_apply(&selector->commands, terms->table, rule);
    if (fault != ACL_FAULT_UNKNOWN_NAME || terms->redis_rules == NULL) return fault;
    if (!acl_name_is_of_redis(bytes_from(rule, 1))) return fault;
    acl_words_add(terms->redis_rules, rule, ACL_WORD_PRESENT);
    return ACL_FAULT_NONE;
}

enum acl_fault acl_selector_apply(struct acl_selector *selector, const struct acl_terms *terms,
                                  struct bytes rule)
{
    if (rule.size == 0) return ACL_FAULT_SYNTAX;
    struct acl_commands *commands = &selector->commands;
    char first = rule.data[0];
    if (first == '+' || first == '-') return command_rule(selector, terms, rule);
    if (first == '~' || first == '%') return key_rule(selector, rule);
    if (first == '&') return channel_rule(selector, rule);
    if (bytes_is_word(bytes_of(rule.data, MIN(rule.size, 3)), "db="))
        return database_rule(selector, bytes_from(rule, 3));
    if (bytes_is_word(rule, "allcommands"))
        return acl_commands_apply(commands, terms->table, BYTES("+@all"));
    if (bytes_is_word(rule, "nocommands"))
        return acl_commands_apply(commands, terms->table, BYTES("-@all"));
    if (bytes_is_word(rule, "allkeys")) return keys_reset(selector, true);
    if (bytes_is_word(rule, "resetkeys")) return keys_reset(selector, false);
    if (bytes_is_word(rule, "allchannels")) return channels_reset(selector, true);
    if (bytes_is_word(rule, "resetchannels")) return channels_reset(selector, false);
    if (bytes_is_word(rule, "alldbs")) return databases_reset(selector, true);
    if (bytes_is_word(rule, "resetdbs")) return databases_reset(selector, false);
    return ACL_FAULT_SYNTAX;
}

void acl_selector_compile(struct acl_selector *selector, const struct acl_terms *terms)
{
    acl_commands_compile(&selector->commands, terms->table);
    acl_words_pack(&selector->keys);
    acl_words_pack(&selector->channels);
}

/* --- queries ----------------------------------------------------------------------------- */

bool acl_selector_allows_all(const struct acl_selector *selector)
{
    return selector->has_all_keys && selector->has_all_channels && selector->has_all_databases &&
           acl_commands_are_all(&selector->commands);
}

bool acl_selector_has_database(const struct acl_selector *selector, uint32_t db)
{
    if (selector->database_count == 0) return selector->has_all_databases;
    return bsearch(&db, selector->databases, selector->database_count, sizeof(db), by_number);
}

size_t acl_selector_size(const struct acl_selector *selector)
{
    return selector->commands.rules.size + selector->keys.text.size + selector->channels.text.size;
}

/* --- printing ---------------------------------------------------------------------------- */

/* Inside parentheses, a word that ends in ')' must be quoted. Otherwise it would end the selector
 * when it is parsed again, and the rest would become top-level rules of the user. */
static void word_print(const char *sign, struct bytes text, enum acl_style style,
                       struct buffer *into)
{
    buffer_append_byte(into, ' ');
    buffer_append_text(into, sign);
    bool needs_quotes = style == ACL_AS_ENCLOSED && text.size > 0 &&
                        (text.data[text.size - 1] == ')' || bytes_index_of(text, '"') >= 0 ||
                         bytes_index_of(text, '\'') >= 0);
    if (needs_quotes)
        buffer_append_quoted(into, text);
    else
        buffer_append(into, text);
}

static void keys_print(const struct acl_selector *selector, enum acl_style style,
                       struct buffer *into)
{
    static const char *const signs[] = { [ACL_READS] = "%R~",
                                         [ACL_WRITES] = "%W~",
                                         [ACL_READS_AND_WRITES] = "~" };
    const struct acl_words *keys = &selector->keys;
    if (selector->has_all_keys) buffer_append_text(into, " ~*");
    for (uint32_t i = 0; i < keys->count; i++) {
        struct bytes pattern = acl_word_at(keys, i);
        uint8_t access = keys->items[i].marks;
        /* The printed ACL rules must parse again, and a key pattern after ~* is an error. So if
         * more patterns follow, print the equivalent %RW~* instead. */
        bool needs_long_form = style != ACL_AS_FIELD && access == ACL_READS_AND_WRITES &&
                               i + 1 < keys->count && bytes_equal(pattern, BYTES("*"));
        word_print(needs_long_form ? "%RW~" : signs[access], pattern, style, into);
    }
}

static void channels_print(const struct acl_selector *selector, enum acl_style style,
                           struct buffer *into)
{
    if (selector->has_all_channels)
        buffer_append_text(into, " &*");
    else if (style != ACL_AS_FIELD) /* the server that loads this text may default to allchannels */
        buffer_append_text(into, " resetchannels");
    for (uint32_t i = 0; i < selector->channels.count; i++)
        word_print("&", acl_word_at(&selector->channels, i), style, into);
}

static void databases_print(const struct acl_selector *selector, enum acl_style style,
                            struct buffer *into)
{
    bool has_none = !selector->has_all_databases && selector->database_count == 0;
    if (style == ACL_AS_FIELD && selector->has_all_databases) buffer_append_text(into, " alldbs");
    if (style != ACL_AS_FIELD && has_none) buffer_append_text(into, " resetdbs");
    for (uint32_t i = 0; i < selector->database_count; i++) {
        buffer_append_text(into, i == 0 ? " db=" : ",");
        buffer_append_int(into, selector->databases[i]);
    }
}

static void commands_print(const struct acl_commands *commands, enum acl_style style,
                           struct buffer *into)
{
    buffer_append_text(into, commands->begins_with_all ? " +@all" : " -@all");
    for (struct bytes rule, rest = buffer_bytes(&commands->rules);
         bytes_next_part(&rest, ' ', &rule);)
        if (rule.size > 0) word_print("", rule, style, into);
}

void acl_selector_print(const struct acl_selector *selector, enum acl_part part,
                        enum acl_style style, struct buffer *into)
{
    switch (part) {
    case ACL_PART_KEYS: keys_print(selector, style, into); break;
    case ACL_PART_CHANNELS: channels_print(selector, style, into); break;
    case ACL_PART_DATABASES: databases_print(selector, style, into); break;
    case ACL_PART_COMMANDS: commands_print(&selector->commands, style, into); break;
    }
}
