/* ACL command rules are stored as text, which ACL LIST shows, and compiled from that text.
 *
 * The last rule that covers a command decides. The text is therefore read backwards, once: a rule
 * sets the bits that no later rule has set, and is dropped if a later rule has the same name. */
#include "engine/acl/commands.h"

#include "base/ensure.h"
#include "base/memory.h"

/* Valkey commands that Eir does not have. ACL files name them, mostly to forbid them, and such a
 * file must load. The rule is kept and covers nothing. */
static const char *const absent[] = { "script|debug" };

/* What a rule names: a category, a command, or one first argument of a command. */
struct subject {
    int category; /* the ACL category that the rule names; -1: none */
    const struct command_entry *entry;
    bool is_argument;
};

bool acl_is_one_word(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        if (c == '\0' || c == ' ' || (c >= '\t' && c <= '\r')) return false;
    }
    return true;
}

/* Rules use a command's original name, regardless of rename-command. */
static const struct command_entry *entry_named(const struct command_table *table, struct bytes name)
{
    ptrdiff_t bar = bytes_index_of(name, '|');
    const struct command_entry *entry =
        command_table_find_original(table, bar < 0 ? name : bytes_of(name.data, (size_t)bar));
    if (entry == NULL || bar < 0) return entry;
    return command_entry_find_sub(entry, bytes_from(name, (size_t)bar + 1));
}

static enum acl_fault argument_read(const struct command_table *table, struct bytes name,
                                    struct subject *subject)
{
    size_t start = name.size;
    while (start > 0 && name.data[start - 1] != '|') start--;
    if (start == 0) return ACL_FAULT_UNKNOWN_NAME;
    subject->entry = entry_named(table, bytes_of(name.data, start - 1));
    subject->is_argument = true;
    if (subject->entry == NULL) return ACL_FAULT_UNKNOWN_NAME;
    if (subject->entry->parent != NULL) return ACL_FAULT_ARGUMENT_OF_SUBCOMMAND;
    if (start == name.size) return ACL_FAULT_SYNTAX;
    if (subject->entry->sub_count > 0) return ACL_FAULT_UNKNOWN_NAME;
    return acl_is_one_word(name) ? ACL_FAULT_NONE : ACL_FAULT_SYNTAX;
}

static enum acl_fault subject_read(const struct command_table *table, struct bytes rule,
                                   struct subject *subject)
{
    struct bytes name = bytes_from(rule, 1);
    *subject = (struct subject){ .category = -1 };
    if (name.size > 0 && name.data[0] == '@') {
        subject->category = command_category_find(bytes_from(name, 1));
        return subject->category < 0 ? ACL_FAULT_UNKNOWN_NAME : ACL_FAULT_NONE;
    }
    subject->entry = entry_named(table, name);
    if (subject->entry != NULL) return ACL_FAULT_NONE;
    for (size_t i = 0; i < COUNT_OF(absent); i++)
        if (bytes_is_word(name, absent[i])) return ACL_FAULT_NONE;
    return rule.data[0] == '+' ? argument_read(table, name, subject) : ACL_FAULT_UNKNOWN_NAME;
}

void acl_commands_fini(struct acl_commands *commands)
{
    buffer_fini(&commands->rules);
    acl_words_fini(&commands->first_arguments);
}

enum acl_fault acl_commands_apply(struct acl_commands *commands, const struct command_table *table,
                                  struct bytes rule)
{
    if (bytes_equal_nocase(bytes_from(rule, 1), BYTES("@all"))) {
        commands->begins_with_all = rule.data[0] == '+';
        buffer_clear(&commands->rules);
        return ACL_FAULT_NONE;
    }
    struct subject subject;
    enum acl_fault fault = subject_read(table, rule, &subject);
    if (fault) return fault;
    buffer_append_byte(&commands->rules, ' ');
    char *lower = buffer_reserve(&commands->rules, rule.size);
    for (size_t i = 0; i < rule.size; i++) {
        char c = rule.data[i];
        lower[i] = (char)(c >= 'A' && c <= 'Z' ? c | 0x20 : c);
    }
    commands->rules.size += rule.size;
    return ACL_FAULT_NONE;
}

/* --- compiling --------------------------------------------------------------------------- */

/* ACL rules are compiled from last to first. This struct holds what the rules compiled so far,
 * which override earlier ones, have decided. */
struct later {
    struct command_set decided;
    struct command_set named; /* commands that an ACL rule names, directly or by parent command */
    uint32_t categories;
    /* The names in rules for a first argument, such as select|0, and for commands that Eir
     * lacks. */
    struct acl_words others;
};

static struct command_set covered_by(const struct command_table *table,
                                     const struct subject *subject)
{
    if (subject->category >= 0) return table->of_category[subject->category];
    struct command_set set = { { 0 } };
    const struct command_entry *entry = subject->entry;
    if (entry == NULL || subject->is_argument) return set;
    command_set_add(&set, entry);
    for (uint32_t i = 0; i < entry->sub_count; i++) command_set_add(&set, &entry->subs[i]);
    return set;
}

static bool is_replaced(const struct later *later, const struct subject *subject, struct bytes name)
{
    if (subject->category >= 0) return later->categories >> subject->category & 1;
    if (subject->entry != NULL && command_set_has(&later->named, subject->entry)) return true;
    ptrdiff_t bar = bytes_index_of(name, '|');
    return acl_words_marks(&later->others, name) != 0 ||
           (bar >= 0 && acl_words_marks(&later->others, bytes_of(name.data, (size_t)bar)) != 0);
}

/* Compiles one command rule. Returns false if a later rule replaces it, so it can be dropped. */
static bool rule_compile(struct acl_commands *commands, const struct command_table *table,
                         struct bytes rule, struct later *later)
{
    struct subject subject;
    enum acl_fault fault = subject_read(table, rule, &subject);
    ensure(fault == ACL_FAULT_NONE);
    struct bytes name = bytes_from(rule, 1);
    if (is_replaced(later, &subject, name)) return false;

    if (subject.category >= 0)
        later->categories |= 1u << subject.category;
    else if (subject.entry == NULL || subject.is_argument)
        acl_words_add(&later->others, name, ACL_WORD_PRESENT);
    if (subject.is_argument && !command_set_has(&later->decided, subject.entry))
        acl_words_add(&commands->first_arguments, name, ACL_WORD_PRESENT);

    struct command_set covered = covered_by(table, &subject);
    for (size_t i = 0; i < COUNT_OF(covered.words); i++) {
        uint64_t open = covered.words[i] & ~later->decided.words[i];
        if (rule.data[0] == '+') commands->allowed.words[i] |= open;
        if (subject.category < 0) later->named.words[i] |= covered.words[i];
        later->decided.words[i] |= open;
    }
    return true;
}

void acl_commands_compile(struct acl_commands *commands, const struct command_table *table)
{
    struct later later = { .categories = 0 };
    struct buffer old = commands->rules;
    commands->allowed = (struct command_set){ { 0 } };
    acl_words_fini(&commands->first_arguments);

    size_t kept = old.size; /* where the kept ACL rules begin; they collect at the buffer's end */
    for (size_t end = old.size; end > 0;) {
        size_t space = end - 1;
        while (old.data[space] != ' ') space--;
        size_t size = end - space;
        end = space;
        if (!rule_compile(commands, table, bytes_of(old.data + space + 1, size - 1), &later))
            continue;
        kept -= size;
        memmove(old.data + kept, old.data + space, size);
    }
    for (size_t i = 0; i < COUNT_OF(later.decided.words) && commands->begins_with_all; i++)
        commands->allowed.words[i] |= ~later.decided.words[i];

    size_t size = old.size - kept;
    buffer_init(&commands->rules);
    buffer_reserve_towards(&commands->rules, size, size);
    buffer_append(&commands->rules, bytes_from(buffer_bytes(&old), kept));
    acl_words_pack(&commands->first_arguments);
    acl_words_fini(&later.others);
    buffer_fini(&old);
}

/* --- queries ----------------------------------------------------------------------------- */

bool acl_commands_are_all(const struct acl_commands *commands)
{
    for (size_t i = 0; i < COUNT_OF(commands->allowed.words); i++)
        if (commands->allowed.words[i] != UINT64_MAX) return false;
    return true;
}

bool acl_commands_allow_argument(const struct acl_commands *commands,
                                 const struct command_entry *entry, struct bytes argument)
{
    struct bytes name = bytes_text(entry->name);
    for (uint32_t i = 0; i < commands->first_arguments.count; i++) {
        struct bytes word = acl_word_at(&commands->first_arguments, i);
        if (word.size == name.size + 1 + argument.size && bytes_starts_with(word, name) &&
            word.data[name.size] == '|' &&
            bytes_equal_nocase(bytes_from(word, name.size + 1), argument))
            return true;
    }
    return false;
}
