/* The rules about commands (+get, -@write, +config|get), and the bitmap that they compile to. */
#ifndef EIR_ENGINE_ACL_COMMANDS_H
#define EIR_ENGINE_ACL_COMMANDS_H

#include "engine/acl/words.h"
#include "engine/table.h"

/* Why a rule is refused, whatever it is about; acl_fault_text has the words. */
enum acl_fault {
    ACL_FAULT_NONE,
    ACL_FAULT_SYNTAX,
    ACL_FAULT_UNKNOWN_NAME,
    ACL_FAULT_ARGUMENT_OF_SUBCOMMAND,
    ACL_FAULT_AFTER_ALL_KEYS,
    ACL_FAULT_AFTER_ALL_CHANNELS,
    ACL_FAULT_DATABASE_RANGE,
    ACL_FAULT_NO_SUCH_PASSWORD,
    ACL_FAULT_HASH,
    ACL_FAULT_PARENTHESIS,
    ACL_FAULT_TOO_LARGE,
};

/* All zero is -@all. */
struct acl_commands {
    bool begins_with_all; /* +@all */
    struct buffer rules;  /* those behind it, in lower case, each behind a space */
    /* What acl_commands_compile makes of them. */
    struct command_set allowed;
    struct acl_words first_arguments; /* "select|0": of commands that are not allowed as a whole */
};

void acl_commands_fini(struct acl_commands *commands);
/* A rule that begins with + or -. It counts from the next compiling on. */
enum acl_fault acl_commands_apply(struct acl_commands *commands, const struct command_table *table,
                                  struct bytes rule);
/* Also drops the rules that later ones replace. */
void acl_commands_compile(struct acl_commands *commands, const struct command_table *table);
bool acl_commands_are_all(const struct acl_commands *commands);
bool acl_commands_allow_argument(const struct acl_commands *commands,
                                 const struct command_entry *entry, struct bytes argument);

/* Can it stand in a line of rules? No white space, no zero byte. */
bool acl_is_one_word(struct bytes text);

#endif
