/* CONFIG SET: all of the pairs or none of them. */
#include "base/memory.h"
#include "config/internal.h"

static bool fail(struct buffer *error, const char *name, struct bytes reason)
{
    buffer_printf(error, "ERR CONFIG SET failed (possibly related to argument '%s') - ", name);
    buffer_append(error, reason);
    return false;
}

static const char *row_name(const struct config_row *row, struct bytes asked)
{
    bool is_alias = row->alias != NULL && bytes_is_word(asked, row->alias);
    return is_alias ? row->alias : row->name;
}

static bool fail_unknown(struct buffer *error, struct bytes name)
{
    buffer_append_text(error, "ERR Unknown option or number of arguments for CONFIG SET - '");
    for (size_t i = 0; i < name.size; i++) /* a reply is one line */
        buffer_append_byte(error, (unsigned char)name.data[i] < ' ' ? ' ' : name.data[i]);
    buffer_append_byte(error, '\'');
    return false;
}

static bool allows(enum config_who who, bool is_local)
{
    return who == CONFIG_WHO_EVERYBODY || (who == CONFIG_WHO_LOCAL && is_local);
}

/* Whether the names alone allow the change: known, not fixed, each only once. Ends at the first
 * name that is there twice, so the inner loop is bounded by the number of options. */
static bool names_check(const struct config *config, const struct bytes *pairs, size_t pair_count,
                        bool is_local, struct buffer *error)
{
    bool may_change_protected = allows(config->enable_protected_configs, is_local);
    for (size_t i = 0; i < pair_count; i++) {
        const struct config_row *row = config_row_find(pairs[2 * i]);
        if (row == NULL) return fail_unknown(error, pairs[2 * i]);
        const char *name = row_name(row, pairs[2 * i]);
        if (row->flags & CONFIG_IMMUTABLE)
            return fail(error, name, BYTES("can't set immutable config"));
        if ((row->flags & CONFIG_PROTECTED) && !may_change_protected)
            return fail(error, name, BYTES("can't set protected config"));
        if ((row->flags & CONFIG_FAULT) && !allows(config->enable_debug_command, is_local))
            return fail(error, name, BYTES("enable-debug-command does not allow it"));
        for (size_t j = 0; j < i; j++)
            if (bytes_equal_nocase(pairs[2 * j], pairs[2 * i]))
                return fail(error, name, BYTES("duplicate parameter"));
    }
    return true;
}

/* Words between single spaces: two spaces in a row enclose an empty word. */
static size_t split_at_spaces(struct bytes text, struct bytes *words)
{
    size_t count = 0;
    for (size_t at = 0; at < text.size;) {
        struct bytes rest = bytes_from(text, at);
        ptrdiff_t space = bytes_index_of(rest, ' ');
        size_t size = space < 0 ? rest.size : (size_t)space;
        words[count++] = bytes_of(rest.data, size);
        at += size + 1;
        if (space >= 0 && at == text.size) words[count++] = BYTES_EMPTY;
    }
    return count;
}

static bool value_read(struct config *draft, const struct config_row *row, struct bytes value,
                       struct buffer *reason)
{
    void *field = config_field(draft, row);
    if (!row->kind->takes_many) return row->kind->read(row, &value, 1, false, field, reason);

    struct bytes *words = memory_alloc((value.size + 1) * sizeof(*words));
    size_t count = split_at_spaces(value, words);
    bool is_read = row->kind->read(row, words, count, false, field, reason);
    memory_free(words);
    return is_read;
}

/* Sets one value in the draft. What is unused and trusted is refused: a client that reads +OK to
 * such an option would rely on it, and sees no start-up warning. */
static bool pair_apply(struct config *draft, const struct config *config, const struct bytes *pair,
                       struct buffer *error)
{
    const struct config_row *row = config_row_find(pair[0]);
    struct buffer reason = { 0 };
    bool is_set = value_read(draft, row, pair[1], &reason);
    if (is_set) {
        config_warn_of_adjusted(draft, row, buffer_bytes(&reason));
        buffer_clear(&reason);
        is_set = config_share_normalize(draft, &reason);
    }
    if (is_set && (row->flags & CONFIG_GRAVE) && row->unused != NULL &&
        !config_equal(draft, config, row)) {
        buffer_append_text(&reason, row->unused);
        is_set = false;
    }
    if (!is_set) fail(error, row_name(row, pair[0]), buffer_bytes(&reason));
    buffer_fini(&reason);
    return is_set;
}

bool config_set(struct config *config, const struct bytes *pairs, size_t pair_count, bool is_local,
                struct config_set_result *result, struct buffer *error)
{
    *result = (struct config_set_result){ 0 };
    if (!names_check(config, pairs, pair_count, is_local, error)) return false;

    struct config *draft = config_copy(config);
    for (size_t i = 0; i < pair_count; i++)
        if (!pair_apply(draft, config, pairs + 2 * i, error)) {
            config_destroy(draft);
            return false;
        }
    for (size_t i = 0; i < pair_count; i++) {
        const struct config_row *row = config_row_find(pairs[2 * i]);
        if (!config_equal(draft, config, row)) result->areas |= row->area;
        /* The same name again is how operators have a renewed certificate read. */
        result->areas |= row->area & CONFIG_AREA_TLS;
        /* A tool that sets every option again must not take away the passwords that rules gave. */
        if (row->offset == offsetof(struct config, requirepass) &&
            !config_equal(draft, config, row))
            draft->requirepass_sets++;
        /* Nor must it make CONFIG REWRITE copy a password into the file. */
        if (row->kind == &config_any_bytes && config_equal(draft, config, row))
            ((struct config_secret *)config_field(draft, row))->is_from_elsewhere =
                config_is_from_elsewhere(config, row);
    }
    config_swap(config, draft);
    result->before = draft;
    return true;
}

const char *config_set_blamed(const struct bytes *pairs, size_t pair_count, uint32_t area)
{
    for (size_t i = 0; i < pair_count; i++) {
        const struct config_row *row = config_row_find(pairs[2 * i]);
        if (row != NULL && (row->area & area)) return row_name(row, pairs[2 * i]);
    }
    return NULL;
}

void config_set_failed(const char *name, const char *reason, struct buffer *error)
{
    fail(error, name, bytes_text(reason));
}
