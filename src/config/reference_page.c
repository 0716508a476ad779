/* Prints the option tables as Markdown: a section for each table, and a heading for each option, so
 * that it can be linked to. tools/reference puts the page's introduction before them. */
#include "config/reference_page.h"

#include "config/internal.h"

/* Appends plain text from an option's row, escaping the characters that are special in Markdown. */
static void text_append(const char *text, struct buffer *into)
{
    for (; *text != 0; text++) {
        if (strchr("\\*<[`", *text) != NULL) buffer_append_byte(into, '\\');
        buffer_append_byte(into, *text);
    }
}

static void numbers_append(const struct config_row *row, struct buffer *into)
{
    bool is_pulled_in = row->least < row->most;
    long long least = is_pulled_in ? row->least : row->min;
    long long most = is_pulled_in ? row->most : row->max;
    buffer_append_text(into, row->flags & CONFIG_ZERO_IS_OFF ? " Range: 0, or" : " Range:");
    if (row->kind == &config_octal)
        buffer_printf(into, " %llo to %llo, in octal", least, most);
    else if (least == INT64_MIN)
        buffer_append_text(into, " any integer");
    else if (most == INT64_MAX)
        buffer_printf(into, " %lld or more", least);
    else
        buffer_printf(into, " %lld to %lld", least, most);
    if (row->kind != &config_int && row->kind != &config_octal) buffer_append_text(into, " bytes");
    if (row->kind == &config_memory_or_percent) buffer_append_text(into, ", or a percentage");
    buffer_append_byte(into, '.');
    if (is_pulled_in) buffer_append_text(into, " Others are refused, or adjusted with a warning.");
}

static void range_append(const struct config_row *row, struct buffer *into)
{
    const struct config_kind *kind = row->kind;
    if (kind == &config_bool) {
        buffer_append_text(into, " Values: `yes`, `no`.");
    } else if (kind == &config_enum) {
        buffer_append_text(into, " Values:");
        for (const struct config_word *word = row->words; word->name != NULL; word++)
            buffer_printf(into, " `%s`%c", word->name, word[1].name == NULL ? '.' : ',');
    } else if (kind == &config_int || kind == &config_octal || kind == &config_memory ||
               kind == &config_memory_signed || kind == &config_memory_or_percent) {
        numbers_append(row, into);
    }
}

static void facts_append(const struct config *config, const struct config_row *row,
                         struct buffer *into)
{
    buffer_append_text(into, "Default: `");
    if (row->shown != NULL)
        buffer_append_text(into, row->shown);
    else
        config_write(config, row, into);
    buffer_append_text(into, "`.");
    range_append(row, into);
    if (row->flags & CONFIG_IMMUTABLE)
        buffer_append_text(into, " CONFIG SET: no.");
    else if (row->flags & CONFIG_PROTECTED)
        buffer_append_text(into, " CONFIG SET: if `enable-protected-configs` allows it.");
    else
        buffer_append_text(into, " CONFIG SET: yes.");
    if (row->alias != NULL) buffer_printf(into, " Alias: `%s`.", row->alias);
    if (row->flags & CONFIG_OURS) buffer_append_text(into, " **Eir's own.**");
}

static void row_append(const struct config *config, const struct config_row *row,
                       struct buffer *into)
{
    buffer_printf(into, "\n### `%s`\n\n", row->name);
    text_append(row->text, into);
    if (row->more != NULL) {
        buffer_append_byte(into, ' ');
        text_append(row->more, into);
    }
    if (row->flags & CONFIG_NEVER) {
        buffer_append_text(into, " **Not supported:** the server starts only with the default.");
    } else if (row->unused != NULL) {
        buffer_append_text(into, " **No effect:** ");
        text_append(row->unused, into);
        buffer_append_byte(into, '.');
    }
    buffer_append_text(into, "\n\n");
    facts_append(config, row, into);
    buffer_append_byte(into, '\n');
}

void config_reference_page(struct buffer *into)
{
    struct config *config = config_create();
    for (size_t i = 0; i < CONFIG_TABLE_COUNT; i++) {
        const struct config_table *table = config_tables[i];
        if (table->title == NULL) continue;
        buffer_printf(into, "\n## %s\n", table->title);
        if (table->intro != NULL) {
            buffer_append_byte(into, '\n');
            text_append(table->intro, into);
            buffer_append_byte(into, '\n');
        }
        for (size_t j = 0; j < table->count; j++) row_append(config, &table->rows[j], into);
    }
    config_destroy(config);
}
