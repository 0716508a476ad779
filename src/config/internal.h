/* What the configuration's files share: kinds of value, tables of rows, words of a line. */
#ifndef EIR_CONFIG_INTERNAL_H
#define EIR_CONFIG_INTERNAL_H

#include "config/config.h"

/* How values of one shape are read, printed, copied and given back. `field` points into a
 * struct config; one that is all zero is valid for `read` and `fini`. */
struct config_kind {
    const char *name;
    size_t size;     /* of the field */
    bool takes_many; /* several words a line, or one that is split at its spaces */
    /* False leaves the field alone and puts into `reason` what was expected. `adds`: an earlier
     * line of the same start named this option already. With true, `reason` is empty or holds
     * the note of config_pull_in. */
    bool (*read)(const struct config_row *row, const struct bytes *words, size_t count, bool adds,
                 void *field, struct buffer *reason);
    /* As CONFIG GET shows it. */
    void (*print)(const struct config_row *row, const void *field, struct buffer *into);
    /* As a configuration line needs it, behind the name. */
    void (*write)(const struct config_row *row, const void *field, struct buffer *into);
    void (*copy)(const void *from, void *to); /* NULL: byte by byte */
    void (*fini)(void *field);                /* NULL: nothing is owned */
};

extern const struct config_kind config_bool, config_int, config_octal, config_enum, config_text,
    config_any_bytes, config_memory, config_memory_signed, config_memory_or_percent;
extern const struct config_kind config_list, config_save_list, config_output_limit_list,
    config_oom_list, config_percentile_list, config_notify_flags, config_shutdown_flags,
    config_primary, config_seed_list, config_name_list, config_database_set, config_host_and_port;

/* The most of an option in seconds: as milliseconds, and added to a time, it still fits 63 bits. */
#define CONFIG_SECONDS_MAX 1000000000000000

/* The usable number that is nearest to an accepted one. If they differ, `note` says so. */
int64_t config_pull_in(const struct config_row *row, int64_t value, struct buffer *note);
/* Keeps a warning, unless the note is empty. config_copy leaves these out, so a configuration holds
 * those of the start or of the last CONFIG SET. */
void config_warn_of_adjusted(struct config *config, const struct config_row *row,
                             struct bytes note);

bool config_memory_parse(struct bytes text, int64_t *value);
/* Puts `text` into `reason`; false. */
bool config_refuse(struct buffer *reason, const char *text);
/* Puts "argument(s) must be one of ..." into `reason`; false. */
bool config_words_refuse(const struct config_word *words, struct buffer *reason);

/* A word that needs no quotes on a line and has no second meaning in one. */
bool config_is_plain(struct bytes word);
bool config_is_pattern(struct bytes word);

/* Checks of texts. */
const char *config_check_file_name(struct bytes text);
const char *config_check_directory_name(struct bytes text);
const char *config_check_log_name(struct bytes text);
const char *config_check_nodes_file(struct bytes text);
const char *config_check_dir(struct bytes text);
const char *config_check_hostname(struct bytes text);
const char *config_check_nodename(struct bytes text);
const char *config_check_zone(struct bytes text);
const char *config_check_announced_ip(struct bytes text);
const char *config_check_ipv4(struct bytes text);
const char *config_check_ipv6(struct bytes text);
const char *config_check_ports(struct bytes text);
const char *config_check_subnets(struct bytes text);
const char *config_check_locale(struct bytes text);
const char *config_check_title(struct bytes text);
const char *config_check_cluster_name(struct bytes text);
const char *config_check_member_name(struct bytes text);

/* Checks the names in cluster-share, and puts them into their one spelling and order. */
bool config_share_normalize(struct config *config, struct buffer *reason);

/* Options of one area, and their section in valkey.conf. */
struct config_table {
    const struct config_row *rows;
    size_t count;
    const char *title; /* NULL: they are not in valkey.conf */
    const char *intro; /* what is to be said of all of them, or NULL */
};
extern const struct config_table config_table_network, config_table_tls, config_table_process,
    config_table_keyspace, config_table_commands, config_table_durability, config_table_replication,
    config_table_cluster, config_table_standalone, config_table_bloom, config_table_search,
    config_table_hidden;
#define CONFIG_TABLE_COUNT 12
extern const struct config_table *const config_tables[CONFIG_TABLE_COUNT];

#define CONFIG_FIELD(name) .offset = offsetof(struct config, name)

size_t config_row_index(const struct config_row *row);
void *config_field(struct config *config, const struct config_row *row);
const void *config_field_const(const struct config *config, const struct config_row *row);
/* Whether the row is a password from the environment or from an included file. */
bool config_is_from_elsewhere(const struct config *config, const struct config_row *row);
/* True when the value is the one that `preset` describes. */
bool config_is_default(const struct config *config, const struct config_row *row);
/* The value as a configuration line needs it. */
void config_write(const struct config *config, const struct config_row *row, struct buffer *into);
bool config_equal(const struct config *a, const struct config *b, const struct config_row *row);

/* The words of one line: quotes and escapes are resolved into one block that is owned here. */
struct config_line {
    struct buffer text;
    struct bytes *words; /* owned; they point into text */
    size_t count;
};
/* False: a quote is not closed; there is nothing to give back then. */
NODISCARD bool config_line_init(struct config_line *line, struct bytes text);
void config_line_fini(struct config_line *line);

/* One line of a text, without spaces at its ends; false at the end. Counts in `*number`. */
bool config_next_line(struct bytes text, size_t *at, int64_t *number, struct bytes *line);

/* Names of files, in order. */
struct config_names {
    char **items; /* owned, as is each name */
    size_t count;
};
/* What the path stands for; true when it is a pattern, so that a name may be absent. */
bool config_names_expand(struct config_names *names, struct disk *disk, struct bytes path);
void config_names_fini(struct config_names *names);

/* Keeps a warning for config_warnings: that of a line of Redis's, all or a part has no effect.
 * `value` is shown unless it is empty. */
void config_warn_of_ignored(struct config *config, struct bytes name, struct bytes value,
                            bool is_whole, struct bytes reason);

/* The name in a word such as port=6379 or port:, which other programs' configurations have. */
static inline struct bytes config_name_in(struct bytes word)
{
    size_t size = 0;
    while (size < word.size && word.data[size] != '=' && word.data[size] != ':') size++;
    return bytes_of(word.data, size);
}

#define CONFIG_BAD_DIRECTIVE "Bad directive or wrong number of arguments"

#define CONFIG_HEADLINE "# Generated by CONFIG REWRITE"
#define CONFIG_REDACTED "(redacted)"

/* Its words are copied. */
struct config_user *config_users_add(struct config_users *users, struct config_user line);
/* When all are read: NULL, or a line that declares its user a second time. */
const struct config_user *config_users_sort(struct config *config);
void config_user_print(const struct config_user *user, struct buffer *into);

#endif
