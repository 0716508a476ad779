/* CONFIG REWRITE: the values of now in the file that is there, comments and order kept.
 *
 * The first line of an option is replaced, further ones go; options that are not at their default
 * and have no line are added at the end. Lines that are no options (include, rename-command) stay
 * as they are. So do those of a password that came from elsewhere: a copy at the end of the file
 * would override an included file, and would outlive a variable. */
#include "base/memory.h"
#include "config/internal.h"

#define CONFIG_TEXT_MAX (16 * MIB)

static const char headline[] = CONFIG_HEADLINE;

static void row_append(const struct config *config, const struct config_row *row,
                       struct buffer *into)
{
    /* Nobody can be told to be a primary by a line: there is none then. */
    if (row->kind == &config_primary && config->replicaof.host[0] == '\0') return;
    buffer_append_text(into, row->name);
    buffer_append_byte(into, ' ');
    config_write(config, row, into);
    buffer_append_byte(into, '\n');
}

struct rewrite {
    const struct config *config;
    struct buffer *into;
    bool *written;       /* owned; by row */
    bool *written_users; /* owned; by user */
    bool has_headline;
};

/* A line that is an option of ours; false: none. */
static bool option_rewrite(struct rewrite *rewrite, const struct config_line *line)
{
    const struct config_row *row = config_row_find(line->words[0]);
    if (row == NULL) return false;
    if (row->flags & CONFIG_FAULT) return true;
    if (config_is_from_elsewhere(rewrite->config, row)) return false;
    bool *written = &rewrite->written[config_row_index(row)];
    if (!*written) row_append(rewrite->config, row, rewrite->into);
    *written = true;
    return true;
}

/* A user keeps its place, and so the comment above it; the line of one that is gone goes. */
static bool user_rewrite(struct rewrite *rewrite, const struct config_line *line)
{
    bool is_role = bytes_is_word(line->words[0], "role");
    if (line->count < 2 || !(is_role || bytes_is_word(line->words[0], "user"))) return false;
    const struct config_users *users = &rewrite->config->users;
    const struct config_user *user = config_users_find(users, line->words[1], is_role);
    if (user == NULL) return true;
    bool *written = &rewrite->written_users[user - users->items];
    if (!*written) config_user_print(user, rewrite->into);
    *written = true;
    return true;
}

static void headline_append(struct rewrite *rewrite)
{
    if (!rewrite->has_headline) buffer_printf(rewrite->into, "%s\n", headline);
    rewrite->has_headline = true;
}

static void line_rewrite(struct rewrite *rewrite, struct bytes line)
{
    struct config_line words;
    bool is_option = line.size > 0 && line.data[0] != '#';
    if (is_option && config_line_init(&words, line)) {
        bool is_done =
            words.count > 0 && (option_rewrite(rewrite, &words) || user_rewrite(rewrite, &words));
        config_line_fini(&words);
        if (is_done) return;
    }
    if (bytes_equal(line, bytes_text(headline))) rewrite->has_headline = true;
    buffer_append(rewrite->into, line);
    buffer_append_byte(rewrite->into, '\n');
}

void config_rewrite_text(const struct config *config, struct bytes old, bool writes_all,
                         struct buffer *into)
{
    size_t count = config_row_count();
    struct rewrite rewrite = { .config = config, .into = into };
    rewrite.written = memory_alloc_zero(count * sizeof(*rewrite.written));
    rewrite.written_users = memory_alloc_zero((config->users.count + 1) * sizeof(bool));
    struct bytes line;
    int64_t number = 0;
    for (size_t at = 0; config_next_line(old, &at, &number, &line);) line_rewrite(&rewrite, line);

    for (size_t i = 0; i < count; i++) {
        const struct config_row *row = config_row_at(i);
        if (rewrite.written[i] || (!writes_all && config_is_default(config, row))) continue;
        if (row->flags & CONFIG_FAULT || config_is_from_elsewhere(config, row)) continue;
        headline_append(&rewrite);
        row_append(config, row, into);
    }
    for (size_t i = 0; i < config->users.count; i++) {
        if (rewrite.written_users[i] || config->users.items[i].is_implied) continue;
        headline_append(&rewrite);
        config_user_print(&config->users.items[i], into);
    }
    memory_free(rewrite.written_users);
    memory_free(rewrite.written);
}

enum err config_rewrite(const struct config *config, struct disk *disk, bool writes_all)
{
    if (config->file[0] == '\0') return ERR_NOT_FOUND;
    struct buffer old = { 0 };
    struct buffer new = { 0 };
    enum err err = disk_read_whole(disk, config->file, CONFIG_TEXT_MAX, &old);
    if (err == ERR_NOT_FOUND) err = ERR_NONE; /* gone since the start: written anew */
    if (!err) {
        config_rewrite_text(config, buffer_bytes(&old), writes_all, &new);
        err = disk_rewrite(disk, config->file, buffer_bytes(&new));
        /* Somebody else's file in a folder of ours: it can only be replaced by one of our own. */
        if (err == ERR_PERMISSION) err = disk_replace(disk, config->file, buffer_bytes(&new));
    }
    buffer_fini(&old);
    buffer_fini(&new);
    return err;
}
