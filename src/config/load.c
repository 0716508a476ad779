/* Reading a configuration: file, standard input and command line as one text, line by line.
 *
 * Later lines override earlier ones, `save` lines add up. An included file is read where its line
 * stands. Words that carry security are never skipped: what we cannot honour of them is refused. */
#include "base/ensure.h"
#include "base/memory.h"
#include "base/text.h"
#include "config/internal.h"
#include "config/redis.h"

#define CONFIG_TEXT_MAX   (16 * MIB) /* a file; real ones have some 100 KB */
#define INCLUDE_DEPTH_MAX 16
#define INCLUDE_COUNT_MAX 1000 /* in all: files that include each other twice double each time */

/* A line that may still turn out to be harmless, or not, by what comes behind it. */
struct open_line {
    int64_t number;
    bool is_argument;
    char *text;   /* owned */
    char *reason; /* owned; why it is not harmless */
    const struct config_row *row;
};

struct parser {
    struct config *config;
    struct disk *disk; /* NULL: nothing can be included */
    struct config_error *error;
    bool *named; /* owned; by row: a line named it already */
    int depth;   /* of includes */
    int included;
    struct open_line *opens; /* owned; judged at the end */
    size_t open_count;
    enum config_origin origin;  /* of the line at hand, unless it is included */
    size_t file_size;           /* what stands behind it in the text came with the command line */
    size_t options_offset;      /* where the --options begin, behind standard input */
    bool is_argument;           /* the line at hand is one of them, unless it is included */
    bool has_had_password;      /* by any line so far */
    bool has_password_argument; /* an argument has set requirepass, or included a file that did */
    struct bytes line;          /* at hand */
    int64_t number;
};

/* The report goes into logs: of a line that holds a password only the first word is repeated. */
static void line_show(struct bytes line, struct buffer *into)
{
    struct bytes name = bytes_of(line.data, 0);
    while (name.size < line.size && config_is_plain(bytes_of(line.data + name.size, 1)))
        name.size++;
    size_t word_size = name.size;
    name = config_name_in(name);
    const struct config_row *row = config_row_find(name);
    if (row == NULL) row = config_redis_row_find(name);
    bool is_secret = row != NULL ? row->flags & CONFIG_SECRET : bytes_is_word(name, "user");
    buffer_append(into, is_secret ? bytes_of(line.data, MIN(name.size + 1, word_size)) : line);
    if (is_secret && name.size < line.size) buffer_append_text(into, " " CONFIG_REDACTED);
}

static bool refuse(struct parser *parser, const char *reason)
{
    parser->error->kind = CONFIG_ERROR_LINE;
    parser->error->line = parser->number;
    parser->error->is_argument = parser->is_argument && parser->depth == 0;
    line_show(parser->line, &parser->error->text);
    buffer_append_text(&parser->error->reason, reason);
    return false;
}

static bool refuse_directive(struct parser *parser)
{
    return refuse(parser, CONFIG_BAD_DIRECTIVE);
}

static void name_ignore(void *context, const char *name)
{
}

static bool refuse_file(struct config_error *error, struct disk *disk, const char *name,
                        enum err err)
{
    const char *reason = text_file_error(err);
    if (disk_list(disk, name, name_ignore, NULL) == ERR_NONE)
        reason = "Is a directory. (A container runtime creates one if the file to mount does not "
                 "exist.)";
    error->kind = CONFIG_ERROR_FILE;
    buffer_printf(&error->reason, "Fatal error, can't open config file '%s': %s", name, reason);
    return false;
}

/* ---- lines that are options ---- */

/* The line at hand is judged when all are read. */
static void open_add(struct parser *parser, const struct config_row *row, struct bytes reason)
{
    parser->opens =
        memory_realloc(parser->opens, (parser->open_count + 1) * sizeof(*parser->opens));
    bool is_argument = parser->is_argument && parser->depth == 0;
    parser->opens[parser->open_count++] = (struct open_line){ .number = parser->number,
                                                              .is_argument = is_argument,
                                                              .text = bytes_copy_text(parser->line),
                                                              .reason = bytes_copy_text(reason),
                                                              .row = row };
}

/* A later line of the option overrides it. There is at most one for each row. */
static void open_remove(struct parser *parser, const struct config_row *row)
{
    for (size_t i = 0; i < parser->open_count; i++) {
        if (parser->opens[i].row != row) continue;
        memory_free(parser->opens[i].text);
        memory_free(parser->opens[i].reason);
        parser->opens[i] = parser->opens[--parser->open_count];
        return;
    }
}

/* Reads valid words once more, without the usable range, for config_print_as_given. */
static void keep_as_given(struct parser *parser, const struct config_row *row,
                          const struct bytes *words, size_t count)
{
    if (row->least == row->most || row->flags & CONFIG_NOT_AS_GIVEN) return;
    struct config *config = parser->config;
    if (config->as_given == NULL) config->as_given = config_create();
    struct config_row wide = *row;
    wide.least = wide.most = 0;
    struct buffer reason = { 0 };
    bool is_read = row->kind->read(&wide, words, count, parser->named[config_row_index(row)],
                                   config_field(config->as_given, row), &reason);
    ensure(is_read);
    buffer_fini(&reason);
}

static bool option_read(struct parser *parser, const struct config_row *row,
                        const struct bytes *words, size_t count)
{
    bool *named = &parser->named[config_row_index(row)];
    struct config_line inner = { 0 };
    if (row->kind->takes_many && count == 1 && words[0].size > 0) {
        if (!config_line_init(&inner, words[0])) return refuse(parser, "wrong number of arguments");
        words = inner.words;
        count = inner.count;
    }
    struct buffer reason = { 0 };
    bool is_read =
        row->kind->read(row, words, count, *named, config_field(parser->config, row), &reason);
    if (!is_read) {
        buffer_append_byte(&reason, '\0');
        refuse(parser, reason.data);
    } else {
        config_warn_of_adjusted(parser->config, row, buffer_bytes(&reason));
        keep_as_given(parser, row, words, count);
    }
    buffer_fini(&reason);
    config_line_fini(&inner);
    *named = true;
    if (row->kind == &config_any_bytes)
        ((struct config_secret *)config_field(parser->config, row))->is_from_elsewhere =
            parser->depth > 0;
    if (row->offset == offsetof(struct config, requirepass)) {
        parser->has_password_argument = parser->is_argument;
        parser->has_had_password |= parser->config->requirepass.size > 0;
    }
    if (row->offset == offsetof(struct config, cluster_secret_required))
        parser->config->names_secret_required = true;
    if (row->offset == offsetof(struct config, http.port)) parser->config->http.names_port = true;
    open_remove(parser, row);
    if (is_read && row->flags & CONFIG_NEVER && !config_is_default(parser->config, row))
        open_add(parser, row, bytes_text(row->unused));
    return is_read;
}

/* The same, where the value may be one that only Redis has. */
static bool option_translate(struct parser *parser, const struct config_row *row,
                             const struct bytes *words, size_t count)
{
    struct config_translation translation;
    if (!config_translation_init(&translation, row, words, count))
        return option_read(parser, row, words, count);
    struct bytes value = buffer_bytes(&translation.value);
    bool is_read = option_read(parser, row, &value, 1);
    if (is_read && translation.refusal.size > 0)
        open_add(parser, row, buffer_bytes(&translation.refusal));
    else if (is_read && translation.unused.size > 0)
        config_warn_of_ignored(parser->config, bytes_text(row->name), BYTES_EMPTY, false,
                               buffer_bytes(&translation.unused));
    config_translation_fini(&translation);
    return is_read;
}

/* `words` begin with the option's name. */
static bool redis_option_read(struct parser *parser, const struct config_row *row,
                              const struct bytes *words, size_t count)
{
    bool is_never = row->flags & CONFIG_NEVER;
    open_remove(parser, row);
    if (is_never && count > 1 && (count > 2 || !bytes_is_word(words[1], row->preset))) {
        open_add(parser, row, bytes_text(row->unused));
        return true;
    }
    struct buffer reason = { 0 };
    bool is_read = config_redis_value_check(row, words + 1, count - 1, &reason);
    if (is_read && is_never) {
        config_warn_of_ignored(parser->config, words[0], BYTES_EMPTY, true,
                               BYTES("Eir lacks it, and behaves as Redis does with this value"));
    } else if (is_read) {
        struct bytes shown = row->flags & CONFIG_SECRET ? BYTES_EMPTY : words[1];
        config_warn_of_ignored(parser->config, words[0], shown, true, bytes_text(row->unused));
    } else {
        buffer_append_byte(&reason, '\0');
        refuse(parser, reason.data);
    }
    buffer_fini(&reason);
    return is_read;
}

/* A working directory that is not there is found out here, where the line is known. */
static bool directory_check(struct parser *parser)
{
    if (parser->disk == NULL) return true;
    enum err err = disk_list(parser->disk, parser->config->dir, name_ignore, NULL);
    if (!err) return true;
    return refuse(parser, err == ERR_NOT_FOUND ? "No such file or directory" : err_text(err));
}

/* ---- lines that are no options ---- */

static bool rename_read(struct parser *parser, const struct bytes *words, size_t count)
{
    if (count != 2 || words[0].size == 0) return refuse_directive(parser);
    if (bytes_index_of(words[0], '\0') >= 0 || bytes_index_of(words[1], '\0') >= 0)
        return refuse(parser, "argument must not contain a zero byte");
    struct config_renames *renames = &parser->config->renames;
    renames->items = memory_realloc(renames->items, (renames->count + 1) * sizeof(*renames->items));
    renames->items[renames->count++] = (struct config_rename){ .from = bytes_copy_text(words[0]),
                                                               .to = bytes_copy_text(words[1]),
                                                               .line = parser->number };
    return true;
}

static bool user_read(struct parser *parser, const struct bytes *words, size_t count)
{
    if (count == 0) return refuse_directive(parser);
    struct config_user user = { .words = words, .count = count, .line = parser->number };
    user.origin = parser->depth > 0 ? CONFIG_FROM_INCLUDE : parser->origin;
    config_users_add(&parser->config->users, user);
    return true;
}

static bool role_read(struct parser *parser, const struct bytes *words, size_t count)
{
    struct config_users *users = &parser->config->users;
    if (!user_read(parser, words, count)) return false;
    users->items[users->count - 1].is_role = true;
    return true;
}

static bool words_read(struct parser *parser, const struct bytes *words, size_t count);

/* RediSearch 2 takes its options as arguments of `loadmodule`, and not all of them have values. */
static void search_arguments_read(struct config_search *search, const struct bytes *words,
                                  size_t count)
{
    if (search->default_dialect == 0) search->default_dialect = 1;
    for (size_t at = 1; at + 1 < count; at++) {
        struct bytes value = words[at + 1];
        bool is_dialect = value.size == 1 && value.data[0] >= '1' && value.data[0] <= '4';
        if (is_dialect && bytes_is_word(words[at], "default_dialect"))
            search->default_dialect = value.data[0] - '0';
    }
}

/* Older releases of RedisBloom take their defaults as arguments of `loadmodule`. */
static bool bloom_arguments_read(struct parser *parser, const struct bytes *words, size_t count)
{
    for (size_t at = 1; at + 1 < count; at += 2) {
        struct bytes line[] = { BYTES_EMPTY, words[at + 1] };
        if (bytes_is_word(words[at], "error_rate")) line[0] = BYTES("bf-error-rate");
        if (bytes_is_word(words[at], "initial_size")) line[0] = BYTES("bf-initial-size");
        if (line[0].size > 0 && !words_read(parser, line, COUNT_OF(line))) return false;
    }
    return true;
}

static bool module_read(struct parser *parser, const struct bytes *words, size_t count)
{
    if (count == 0) return refuse_directive(parser);
    const char *unused = config_redis_module_unused(words[0]);
    if (unused == NULL)
        return refuse(parser, "loadmodule is not supported: this server has no modules");
    bool is_redisearch = config_is_redisearch(words[0]);
    if (is_redisearch) search_arguments_read(&parser->config->search, words, count);
    enum config_bloom_module bloom = config_bloom_module_of(words[0]);
    if (bloom == CONFIG_BLOOM_VALKEY) parser->config->bloom.module = bloom;
    if (bloom == CONFIG_BLOOM_VALKEY && count == 1) return true;
    config_warn_of_ignored(parser->config, BYTES("loadmodule"), words[0],
                           bloom == CONFIG_BLOOM_NONE && !is_redisearch, bytes_text(unused));
    return bloom != CONFIG_BLOOM_REDIS || bloom_arguments_read(parser, words, count);
}

static bool sentinel_read(struct parser *parser, const struct bytes *words, size_t count)
{
    return refuse(parser, "sentinel directive while not in sentinel mode");
}

/* Options that lost their meaning in Valkey too, and are still found in files. */
static bool retired_read(struct parser *parser, const struct bytes *words, size_t count)
{
    return count == 1 || refuse_directive(parser);
}

static bool include_read(struct parser *parser, const struct bytes *words, size_t count);

static const struct {
    const char *name;
    bool (*read)(struct parser *parser, const struct bytes *words, size_t count);
} directives[] = {
    { "include", include_read },
    { "rename-command", rename_read },
    { "user", user_read },
    { "role", role_read },
    { "loadmodule", module_read },
    { "sentinel", sentinel_read },
    { "dynamic-hz", retired_read },
    { "events-per-io-thread", retired_read },
    { "io-threads-do-reads", retired_read },
    { "list-max-ziplist-entries", retired_read },
    { "list-max-ziplist-value", retired_read },
    { "lua-replicate-commands", retired_read },
    { "sanitize-dump-payload", retired_read },
};

static bool words_read(struct parser *parser, const struct bytes *words, size_t count)
{
    const struct config_row *row = config_row_find(words[0]);
    if (row != NULL) {
        bool is_read = option_translate(parser, row, words + 1, count - 1);
        bool is_dir = row->offset == offsetof(struct config, dir);
        return is_read && (!is_dir || directory_check(parser));
    }
    for (size_t i = 0; i < COUNT_OF(directives); i++)
        if (bytes_is_word(words[0], directives[i].name))
            return directives[i].read(parser, words + 1, count - 1);
    row = config_redis_row_find(words[0]);
    return row != NULL ? redis_option_read(parser, row, words, count) : refuse_directive(parser);
}

static void origin_follow(struct parser *parser, size_t offset)
{
    parser->is_argument = offset >= parser->options_offset;
    if (offset >= parser->file_size)
        parser->origin = CONFIG_FROM_ARGUMENTS;
    else if (bytes_equal(parser->line, BYTES(CONFIG_HEADLINE)))
        parser->origin = CONFIG_FROM_REWRITE;
}

static bool text_read(struct parser *parser, struct bytes text)
{
    if (text_is_utf16(text)) {
        parser->error->kind = CONFIG_ERROR_WHOLE;
        return config_refuse(&parser->error->reason, "The configuration " TEXT_IS_UTF16);
    }
    size_t at = 0;
    parser->number = 0;
    while (config_next_line(text, &at, &parser->number, &parser->line)) {
        if (parser->depth == 0) origin_follow(parser, (size_t)(parser->line.data - text.data));
        if (parser->line.size == 0 || parser->line.data[0] == '#') continue;
        struct config_line line;
        if (!config_line_init(&line, parser->line))
            return refuse(parser, "Unbalanced quotes in configuration line");
        bool is_read = line.count == 0 || words_read(parser, line.words, line.count);
        config_line_fini(&line);
        if (!is_read) return false;
    }
    return true;
}

/* ---- include ---- */

static bool file_read_whole(struct parser *parser, const char *name, bool may_be_absent)
{
    struct buffer text = { 0 };
    enum err err = disk_read_whole(parser->disk, name, CONFIG_TEXT_MAX, &text);
    bool is_read;
    if (err == ERR_NOT_FOUND && may_be_absent) {
        is_read = true;
    } else if (err) {
        is_read = refuse_file(parser->error, parser->disk, name, err);
    } else {
        struct bytes line = parser->line;
        int64_t number = parser->number;
        parser->depth++;
        is_read = text_read(parser, buffer_bytes(&text));
        parser->depth--;
        parser->line = line;
        parser->number = number;
    }
    buffer_fini(&text);
    return is_read;
}

static bool include_read(struct parser *parser, const struct bytes *words, size_t count)
{
    if (count != 1 || words[0].size == 0 || bytes_index_of(words[0], '\0') >= 0)
        return refuse_directive(parser);
    if (parser->disk == NULL) return refuse(parser, "include is not possible here");
    if (parser->depth == INCLUDE_DEPTH_MAX || ++parser->included > INCLUDE_COUNT_MAX)
        return refuse(parser, "included files are nested too deeply");

    /* From the `dir` line on, names are relative to that directory, as in Valkey. */
    struct buffer path = { 0 };
    if (words[0].data[0] != '/' && parser->config->dir[0] != '\0')
        buffer_printf(&path, "%s/", parser->config->dir);
    buffer_append(&path, words[0]);
    struct config_names names = { 0 };
    bool is_pattern = config_names_expand(&names, parser->disk, buffer_bytes(&path));
    bool is_read = true;
    for (size_t i = 0; i < names.count && is_read; i++)
        is_read = file_read_whole(parser, names.items[i], is_pattern);
    config_names_fini(&names);
    buffer_fini(&path);
    return is_read;
}

/* ---- the whole ---- */

static bool users_check(struct config *config, struct config_error *error)
{
    const struct config_user *twice = config_users_sort(config);
    if (twice == NULL) return true;
    error->kind = CONFIG_ERROR_LINE;
    error->line = twice->line;
    config_user_print_redacted(twice, &error->text);
    const char *kind = config_user_keyword(twice);
    buffer_printf(&error->reason,
                  "Error in %s declaration '%.*s': Duplicate %s found. A %s can only be "
                  "defined once in config files",
                  kind, (int)twice->words[0].size, twice->words[0].data, kind, kind);
    return false;
}

static bool opens_check(struct parser *parser)
{
    if (parser->open_count == 0) return true;
    parser->line = bytes_text(parser->opens[0].text);
    parser->number = parser->opens[0].number;
    parser->is_argument = parser->opens[0].is_argument;
    return refuse(parser, parser->opens[0].reason);
}

static bool is_named(const struct parser *parser, const char *name)
{
    return parser->named[config_row_index(config_row_find(bytes_text(name)))];
}

/* Standalone client mode allows one shard, and three nodes are the fewest that fail over. */
static void shape_default(const struct parser *parser)
{
    struct config *config = parser->config;
    if (!config_hides_cluster(config) || config->cluster_seeds.count == 0) return;
    if (config->cluster_voter_only || is_named(parser, "cluster-shards")) return;
    config->cluster_shards = 1;
    if (!is_named(parser, "cluster-replicas-per-shard")) config->cluster_replicas_per_shard = 2;
}

static bool whole_check(struct config *config, struct config_error *error)
{
    const char *reason = NULL;
    if (config->cluster_enabled && config->replicaof.host[0] != '\0')
        reason = "replicaof directive not allowed in cluster mode";
    if (!config->cluster_enabled && config->cluster_shards > 0)
        reason = "cluster-shards needs cluster-enabled yes";
    if (config_hides_cluster(config) && !config->cluster_enabled)
        reason = "cluster-client-mode standalone needs cluster-enabled yes";
    if (config_hides_cluster(config) && config->cluster_shards > 1)
        reason = "cluster-client-mode standalone allows one shard: cluster-shards must be 1";
    if (config->aclfile[0] != '\0' && config->users.count > 0)
        reason = "Configuring Valkey with users defined in valkey.conf and at the same setting an "
                 "ACL file path is invalid. Move the user lines into the ACL file";
    if (reason == NULL) reason = config_why_not_announced(config);
    if (reason == NULL && config_share_normalize(config, &error->reason)) return true;
    error->kind = CONFIG_ERROR_WHOLE;
    if (reason != NULL) buffer_append_text(&error->reason, reason);
    return false;
}

/* For each database, the keyspace, its watches and a snapshot allocate this much together. */
#define DATABASE_BYTES 80

bool config_fits_memory(const struct config *config, size_t memory_total,
                        struct config_error *error)
{
    bool has_slots = config_has_slots(config);
    int64_t count = has_slots ? config->cluster_databases : config->databases;
    uint64_t needed = (uint64_t)count * DATABASE_BYTES;
    if (memory_total == 0 || needed <= memory_total) return true;
    error->kind = CONFIG_ERROR_WHOLE;
    buffer_printf(&error->reason,
                  "%s %lld needs %llu MiB of memory, and the machine or container has %zu MiB",
                  has_slots ? "cluster-databases" : "databases", (long long)count,
                  (unsigned long long)(needed / MIB), (size_t)(memory_total / MIB));
    return false;
}

/* The environment's password overrides the file, and an argument overrides both. But an empty
 * password overrides none: that is what a variable which is not set leaves in a command or file. */
static bool password_take(struct parser *parser, struct bytes password)
{
    struct config_secret *secret = &parser->config->requirepass;
    if (password.size == 0 || parser->has_password_argument) {
        if (secret->size > 0 || (password.size == 0 && !parser->has_had_password)) return true;
        parser->error->kind = CONFIG_ERROR_WHOLE;
        return config_refuse(&parser->error->reason,
                             "A file, an option or the environment gives a password, "
                             "and an empty requirepass lets everybody in: remove one of them");
    }
    bool is_read = option_read(parser, config_row_find(BYTES("requirepass")), &password, 1);
    ensure(is_read);
    secret->is_from_elsewhere = true;
    return true;
}

/* All that a start reads. The file, standard input and the options are one text. */
struct sources {
    struct bytes text;
    size_t file_size, options_offset;
    struct bytes password;
};

static bool whole_read(struct config *config, struct disk *disk, struct sources sources,
                       struct config_error *error)
{
    struct parser parser = { .config = config, .disk = disk, .error = error };
    parser.origin = CONFIG_FROM_FILE;
    parser.file_size = sources.file_size;
    parser.options_offset = sources.options_offset;
    parser.named = memory_alloc_zero(config_row_count() * sizeof(*parser.named));
    bool is_read = text_read(&parser, sources.text) && password_take(&parser, sources.password) &&
                   users_check(config, error);
    if (is_read) shape_default(&parser);
    is_read = is_read && opens_check(&parser) && whole_check(config, error);
    while (parser.open_count > 0) open_remove(&parser, parser.opens[0].row);
    memory_free(parser.opens);
    memory_free(parser.named);
    return is_read;
}

bool config_parse(struct config *config, struct disk *disk, struct bytes text,
                  struct config_error *error)
{
    return whole_read(config, disk, (struct sources){ text, text.size, text.size, BYTES_EMPTY },
                      error);
}

/* The absolute form of a name: "." and ".." resolved by text alone. */
static char *absolute_path(const char *directory, const char *name)
{
    struct buffer path = { 0 };
    if (name[0] != '/') buffer_printf(&path, "%s/", directory);
    buffer_append_text(&path, name);

    struct buffer clean = { 0 };
    for (size_t at = 0; at < path.size;) {
        struct bytes rest = bytes_from(buffer_bytes(&path), at);
        ptrdiff_t end = bytes_index_of(rest, '/');
        struct bytes part = bytes_of(rest.data, end < 0 ? rest.size : (size_t)end);
        at += part.size + 1;
        if (bytes_equal(part, BYTES("..")))
            while (clean.size > 0 && clean.data[--clean.size] != '/') {}
        if (part.size == 0 || bytes_equal(part, BYTES(".")) || bytes_equal(part, BYTES("..")))
            continue;
        buffer_append_byte(&clean, '/');
        buffer_append(&clean, part);
    }
    buffer_fini(&path);
    if (clean.size == 0) buffer_append_byte(&clean, '/');
    size_t size;
    return buffer_take(&clean, &size);
}

static void text_add(struct buffer *text, struct bytes more)
{
    if (text->size > 0 && text->data[text->size - 1] != '\n') buffer_append_byte(text, '\n');
    buffer_append(text, more);
}

bool config_load(struct config *config, struct disk *disk, const char *directory,
                 const struct config_arguments *arguments, struct bytes input,
                 struct config_error *error)
{
    struct buffer text = { 0 };
    if (arguments->file != NULL) {
        memory_free(config->file);
        config->file = absolute_path(directory, arguments->file);
        enum err err = disk_read_whole(disk, config->file, CONFIG_TEXT_MAX, &text);
        if (err) {
            buffer_fini(&text);
            return refuse_file(error, disk, config->file, err);
        }
    }
    size_t file_size = text.size;
    text_add(&text, input);
    size_t options_offset = text.size;
    if (arguments->options.size > 0) {
        buffer_append_byte(&text, '\n');
        buffer_append(&text, buffer_bytes(&arguments->options));
    }
    struct sources sources = { buffer_bytes(&text), file_size, options_offset,
                               arguments->password };
    bool is_read = whole_read(config, disk, sources, error);
    buffer_fini(&text);

    char *dir = absolute_path(directory, config->dir);
    config_directory_set(config, dir);
    memory_free(dir);
    return is_read;
}
