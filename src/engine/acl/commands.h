/* ACL command rules (+get, -@write, +config|get), and the bitmap that they compile to. */
#ifndef EIR_ENGINE_ACL_COMMANDS_H
#define EIR_ENGINE_ACL_COMMANDS_H

#include "engine/acl/words.h"
#include "engine/table.h"

/* Why a rule of any kind is invalid; acl_fault_text has the messages. */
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
    ACL_FAULT_NO_SUCH_ROLE,
    ACL_FAULT_NOT_FOR_ROLES,
    ACL_FAULT_NO_REQUIREPASS,
};

/* The command rules of an ACL selector. A zeroed struct means -@all. */
struct acl_commands {
    bool begins_with_all; /* the rules begin with +@all instead of -@all */
    struct buffer rules;  /* the rules after @all, in lower case, each preceded by a space */
    /* The commands that the ACL rules allow, as computed by acl_commands_compile. */
    struct command_set allowed;
    /* Commands that are allowed only with a certain first argument, such as "select|0". */
    struct acl_words first_arguments;
};

void acl_commands_fini(struct acl_commands *commands);
/* Adds a rule that begins with + or -. It takes effect with the next acl_commands_compile. */
enum acl_fault acl_commands_apply(struct acl_commands *commands, const struct command_table *table,
                                  struct bytes rule);
/* Compiles the command rules into a bitmap, and drops the rules that later ones override. */
void acl_commands_compile(struct acl_commands *commands, const struct command_table *table);
bool acl_commands_are_all(const struct acl_commands *commands);
bool acl_commands_allow_argument(const struct acl_commands *commands,
                                 const struct command_entry *entry, struct bytes argument);

/* True if the text has no white space and no zero byte, so that it fits in a line of rules. */
bool acl_is_one_word(struct bytes text);

#endif
