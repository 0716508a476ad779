/* Generates valkey.conf from the option tables: each option's description and default.
 *
 * The committed file must equal this output (a test compares them), so that an option is described
 * in one place. Text about a whole section is in that section's table; general text is in
 * `head`. */
#include "config/internal.h"

#define COLUMNS 80

/* The opening text of the generated valkey.conf, which is printed verbatim. */
static const char head[] =
    "# Configuration of eir-server\n"
    "\n"
    "# This file lists every option with its default. To change one, remove the \"# \"\n"
    "# in front of it and edit the value. Pass the file as the server's first\n"
    "# argument; options on the command line override it:\n"
    "\n"
    "#     eir-server ./valkey.conf --port 7000\n"
    "#     echo 'port 7000' | eir-server ./valkey.conf -\n"
    "\n"
    "# A line holds an option's name and values, separated by spaces. Quote a value\n"
    "# that contains spaces: \"...\" supports the escapes \\n"
    " \\r \\t \\b \\a \\xHH \\\" and\n"
    "# \\\\, and '...' only \\'. A comment is a line that begins with #; it cannot\n"
    "# follow a value. Later lines override earlier ones. The server does not start\n"
    "# if a name is unknown.\n"
    "\n"
    "# Sizes may have a unit: 1k is 1000 bytes and 1kb is 1024 bytes; likewise m, mb,\n"
    "# g and gb. Units are case-insensitive.\n"
    "\n"
    "# The format is that of Valkey 9.1, so an existing valkey.conf works. Options\n"
    "# that have no effect in Eir are marked below; setting one logs a notice.\n"
    "\n"
    "######################## INCLUDES AND RENAMED COMMANDS ########################\n"
    "\n"
    "# Includes another file at this point; a glob pattern includes all matches, in\n"
    "# order. CONFIG REWRITE changes only this file, never an included one. Put lines\n"
    "# that should override an included file after the include.\n"
    "#\n"
    "# include /path/to/other.conf\n"
    "# include /path/to/fragments/*.conf\n"
    "\n"
    "# Renames a command, or disables it if the new name is empty. A primary and its\n"
    "# replicas must use the same names.\n"
    "#\n"
    "# rename-command CONFIG \"\"\n";

static void title_append(const char *title, struct buffer *into)
{
    static const char line[] = "########################################";
    /* A title line is one column narrower than the text, and has a space on each side of the
     * title. */
    int room = COLUMNS - 3 - (int)strlen(title);
    buffer_printf(into, "\n%.*s %s %.*s\n", room / 2, line, title, room - room / 2, line);
}

/* Appends `text` as a comment, wrapped at COLUMNS. */
static void paragraph_append(struct bytes text, struct buffer *into)
{
    size_t column = 1;
    buffer_append_byte(into, '#');
    while (text.size > 0) {
        ptrdiff_t space = bytes_index_of(text, ' ');
        struct bytes word = space < 0 ? text : bytes_of(text.data, (size_t)space);
        text = bytes_from(text, MIN(word.size + 1, text.size));
        if (column + 1 + word.size > COLUMNS) {
            buffer_append_text(into, "\n#");
            column = 1;
        }
        buffer_append_byte(into, ' ');
        buffer_append(into, word);
        column += 1 + word.size;
    }
    buffer_append_byte(into, '\n');
}

static void describe(const struct config_row *row, struct buffer *prose)
{
    static const struct {
        enum config_flag flag;
        const char *sentence;
    } notes[] = {
        { CONFIG_OURS, "Valkey does not have this option." },
        { CONFIG_PROTECTED, "Can be changed at run time only if enable-protected-configs allows "
                            "it." },
        { CONFIG_IMMUTABLE, "Cannot be changed at run time." },
    };
    buffer_append_text(prose, row->text);
    if (row->more != NULL) buffer_printf(prose, " %s", row->more);
    if (row->alias != NULL) buffer_printf(prose, " Alias: %s.", row->alias);
    for (size_t i = 0; i < COUNT_OF(notes); i++)
        if (row->flags & notes[i].flag) buffer_printf(prose, " %s", notes[i].sentence);
}

static void name_choices(const struct config_row *row, struct buffer *prose)
{
    buffer_append_text(prose, "One of: ");
    for (const struct config_word *word = row->words; word->name != NULL; word++)
        buffer_printf(prose, "%s%s", word->name, word[1].name == NULL ? "." : ", ");
}

static void row_append(const struct config *config, const struct config_row *row,
                       struct buffer *into)
{
    struct buffer prose = { 0 };
    describe(row, &prose);
    buffer_append_byte(into, '\n');
    paragraph_append(buffer_bytes(&prose), into);
    if (row->kind == &config_enum) {
        buffer_clear(&prose);
        name_choices(row, &prose);
        paragraph_append(buffer_bytes(&prose), into);
    }
    if (row->unused != NULL) {
        buffer_clear(&prose);
        if (row->flags & CONFIG_NEVER)
            buffer_append_text(&prose,
                               "Not supported yet: the server starts only with the default.");
        else
            buffer_printf(&prose, "Accepted, but has no effect: %s.", row->unused);
        paragraph_append(buffer_bytes(&prose), into);
    }
    buffer_fini(&prose);
    buffer_printf(into, "#\n# %s ", row->name);
    if (row->shown != NULL)
        buffer_append_text(into, row->shown);
    else
        config_write(config, row, into);
    buffer_append_byte(into, '\n');
}

void config_reference(struct buffer *into)
{
    struct config *config = config_create();
    buffer_append_text(into, head);
    for (size_t i = 0; i < CONFIG_TABLE_COUNT; i++) {
        const struct config_table *table = config_tables[i];
        if (table->title == NULL) continue;
        title_append(table->title, into);
        if (table->intro != NULL) {
            buffer_append_byte(into, '\n');
            paragraph_append(bytes_text(table->intro), into);
        }
        for (size_t j = 0; j < table->count; j++) row_append(config, &table->rows[j], into);
    }
    config_destroy(config);
}
