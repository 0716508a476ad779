/* What an operator must be told: options that are set and mean nothing here (yet), and a server
 * that is within reach of other machines. */
#include "base/memory.h"
#include "config/internal.h"

#define KEPT_COUNT_MAX 1000 /* Redis and its modules have about a hundred options to ignore */

static void keep(struct config_words *kept, struct buffer *message)
{
    if (kept->count < KEPT_COUNT_MAX) {
        kept->items = memory_realloc(kept->items, (kept->count + 1) * sizeof(*kept->items));
        kept->items[kept->count++] = bytes_copy_text(buffer_bytes(message));
    }
    buffer_fini(message);
}

static void visit_kept(const struct config_words *kept, config_warning_visit visit, void *context)
{
    for (size_t i = 0; i < kept->count; i++) visit(context, true, kept->items[i]);
}

static void row_warn(const struct config *config, const struct config_row *row,
                     config_warning_visit visit, void *context)
{
    struct buffer message = { 0 };
    bool is_grave = (row->flags & CONFIG_GRAVE) != 0;
    buffer_printf(&message, "Option %s", row->name);
    if (!(row->flags & CONFIG_SECRET)) {
        buffer_append_byte(&message, ' ');
        config_write(config, row, &message);
    }
    buffer_printf(&message, " is accepted but has no effect%s: %s",
                  is_grave ? ", do not rely on it" : "", row->unused);
    buffer_append_byte(&message, '\0');
    visit(context, is_grave, message.data);
    buffer_fini(&message);
}

void config_warn_of_ignored(struct config *config, struct bytes name, struct bytes value,
                            bool is_whole, struct bytes reason)
{
    struct buffer message = { 0 };
    buffer_printf(&message, "Option %.*s ", (int)MIN(name.size, 128), name.data);
    if (value.size > 0) {
        buffer_append_quoted(&message, bytes_of(value.data, MIN(value.size, 256)));
        buffer_append_byte(&message, ' ');
    }
    /* Valkey names the options of a module "module.option". */
    buffer_printf(&message, "of %s is accepted but %s: ",
                  bytes_index_of(name, '.') >= 0 ? "a module" : "Redis",
                  is_whole ? "has no effect" : "applies only in part");
    buffer_append(&message, reason);
    keep(&config->ignored, &message);
}

void config_warn_of_adjusted(struct config *config, const struct config_row *row, struct bytes note)
{
    if (note.size == 0) return;
    struct buffer message = { 0 };
    buffer_printf(&message, "Option %s: ", row->name);
    buffer_append(&message, note);
    keep(&config->adjusted, &message);
}

static bool is_loopback(const char *address)
{
    if (address[0] == '-') address++;
    return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0 ||
           strcmp(address, "localhost") == 0;
}

bool config_is_exposed(const struct config *config)
{
    if (config->protected_mode || config->port == 0) return false;
    for (size_t i = 0; i < config->bind.count; i++)
        if (!is_loopback(config->bind.items[i])) return true;
    return false;
}

void config_warnings(const struct config *config, config_warning_visit visit, void *context)
{
    size_t count = config_row_count();
    for (size_t i = 0; i < count; i++) {
        const struct config_row *row = config_row_at(i);
        if (row->unused != NULL && !config_is_default(config, row))
            row_warn(config, row, visit, context);
    }
    visit_kept(&config->ignored, visit, context);
    visit_kept(&config->adjusted, visit, context);
    /* No refusal: a node starts with such a seed, as with any name that is not found. */
    for (size_t i = 0; i < config->cluster_seeds.count; i++)
        if (strchr(config->cluster_seeds.items[i].host, '/') != NULL)
            visit(context, true, "A seed will not be found: cluster-seeds takes host:port, no URI");
}

void config_warnings_of_change(const struct config *config, const struct config *before,
                               config_warning_visit visit, void *context)
{
    size_t count = config_row_count();
    for (size_t i = 0; i < count; i++) {
        const struct config_row *row = config_row_at(i);
        if (row->unused != NULL && !config_equal(config, before, row) &&
            !config_is_default(config, row))
            row_warn(config, row, visit, context);
    }
    visit_kept(&config->adjusted, visit, context);
}
