/* Tests of the options' usable ranges: a file and CONFIG SET clamp an accepted value in the same
 * way. */
#include "config/config.h"

#include "base/number.h"

static void collect(void *context, bool is_grave, const char *message)
{
    if (strstr(message, "usable range") != NULL) buffer_printf(context, "%s\n", message);
}

static struct config *from_file(const char *name, const char *value, struct buffer *warnings)
{
    struct config *config = config_create();
    struct config_error error;
    config_error_init(&error);
    struct buffer line = { 0 };
    buffer_printf(&line, "%s %s", name, value);
    ck_assert_msg(config_parse(config, NULL, buffer_bytes(&line), &error), "%s %s", name, value);
    config_warnings(config, collect, warnings);
    buffer_fini(&line);
    config_error_fini(&error);
    return config;
}

static void set(struct config *config, const char *name, const char *value, struct buffer *warnings)
{
    struct bytes pair[] = { bytes_text(name), bytes_text(value) };
    struct config_set_result result;
    struct buffer error = { 0 };
    ck_assert_msg(config_set(config, pair, 1, true, &result, &error), "%s %s", name, value);
    config_warnings_of_change(config, result.before, collect, warnings);
    config_destroy(result.before);
}

static void expect_usable(const char *name, const char *value, const char *usable)
{
    struct buffer warnings[2] = { 0 };
    struct config *configs[] = { from_file(name, value, &warnings[0]), config_create() };
    set(configs[1], name, value, &warnings[1]);
    for (size_t i = 0; i < COUNT_OF(configs); i++) {
        struct buffer text = { 0 };
        ck_assert(config_print(configs[i], bytes_text(name), &text));
        buffer_append_byte(&text, '\0');
        ck_assert_msg(strncmp(text.data, usable, strlen(usable)) == 0 &&
                          strchr(" ", text.data[strlen(usable)]) != NULL,
                      "%s %s is %s", name, value, text.data);
        ck_assert_int_eq(warnings[i].size > 0, strcmp(value, usable) != 0);
        buffer_clear(&warnings[i]);
        set(configs[i], "timeout", "1", &warnings[i]);
        ck_assert_uint_eq(warnings[i].size, 0);
        buffer_fini(&text);
        buffer_fini(&warnings[i]);
        config_destroy(configs[i]);
    }
}

static void expect_number(const struct config_row *row, int64_t value, int64_t usable)
{
    char texts[2][NUMBER_TEXT_MAX + 1] = { 0 };
    number_print(value, texts[0]);
    number_print(usable, texts[1]);
    expect_usable(row->name, texts[0], texts[1]);
}

TEST(every_usable_range_pulls_in_both_ends_with_a_warning)
{
    size_t count = 0;
    for (size_t i = 0; i < config_row_count(); i++) {
        const struct config_row *row = config_row_at(i);
        if (row->most == 0 || strcmp(config_row_type(row), "numeric") != 0) continue;
        bool is_off = row->flags & CONFIG_ZERO_IS_OFF;
        if (is_off) expect_number(row, 0, 0);
        expect_number(row, is_off ? 1 : row->min, row->least);
        expect_number(row, row->least, row->least);
        expect_number(row, row->most, row->most);
        expect_number(row, row->max, row->most);
        count++;
    }
    ck_assert_uint_ge(count, 7);
}

TEST(seconds_inside_a_list_are_pulled_in)
{
    expect_usable("save", "60 1 9223372036854775807 0", "60 1 1000000000000000 0");
    expect_usable("client-output-buffer-limit", "normal 0 1 9223372036854775807",
                  "normal 0 1 1000000000000000");
}

TEST(only_the_databases_in_use_must_fit_the_memory)
{
    struct buffer warnings = { 0 };
    struct config *config = from_file("cluster-databases", "100000000", &warnings);
    struct config_error error;
    config_error_init(&error);
    ck_assert(config_fits_memory(config, GIB, &error));
    config->cluster_enabled = true;
    ck_assert(config_fits_memory(config, 0, &error));
    ck_assert(config_fits_memory(config, 8 * (size_t)GIB, &error));
    ck_assert(!config_fits_memory(config, GIB, &error));
    ck_assert(bytes_starts_with(buffer_bytes(&error.reason),
                                BYTES("cluster-databases 100000000 needs 7629 MiB of memory")));
    config_error_fini(&error);
    config_destroy(config);
}
