/* Making a definition from FT.CREATE and FT.ALTER.
 *
 * A client's words are read into a draft, which is written in the stored form, and the definition
 * is read from that form. So whatever a client can define is known to load again, and all texts of
 * a definition lie in the one block of its arguments. */
#include "search/definition.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "search/aggregate/expression.h"
#include "search/schema.h"
#include "types/json/path.h"

static void path_destroy(struct json_path *path)
{
    if (path != NULL) json_path_fini(path);
    memory_free(path);
}

/* The field of an option need not be a path: files of RediSearch may name one that JSON lacks. */
static struct json_path *option_path_create(const struct search_definition *definition,
                                            struct bytes text)
{
    if (!definition->is_json || text.size == 0) return NULL;
    struct json_path *path = memory_alloc_zero(sizeof(*path));
    if (json_path_init(path, text, JSON_SYNTAX_CURRENT) == JSON_OK) return path;
    path_destroy(path);
    return NULL;
}

static bool add_operand(void *context, struct bytes name, uint32_t *slot)
{
    struct search_definition *definition = context;
    struct search_filter *filter = &definition->filter;
    size_t at = *slot = filter->operand_count++;
    if ((at & (at + 1)) == 0)
        filter->operands =
            memory_realloc(filter->operands, (2 * at + 1) * sizeof(*filter->operands));

    ptrdiff_t index = search_definition_find_field(definition, name);
    struct search_field *own = NULL;
    if (index < 0 && !bytes_equal(name, BYTES("__key"))) {
        own = memory_alloc_zero(sizeof(*own) + name.size);
        own->identifier = bytes_of(memcpy(own + 1, name.data, name.size), name.size);
        own->path = option_path_create(definition, own->identifier);
    }
    filter->operands[at] =
        (struct filter_operand){ index < 0 ? own : &definition->fields[index], own };
    return true;
}

static bool parse_filter(struct search_definition *definition, struct search_error *error)
{
    if (definition->filter.text.size == 0) return true;
    struct expression_scope scope = { add_operand, definition, .error = error };
    definition->filter.expression = expression_create(definition->filter.text, &scope);
    return definition->filter.expression != NULL;
}

static void filter_fini(struct search_filter *filter)
{
    for (size_t i = 0; i < filter->operand_count; i++) {
        struct search_field *own = filter->operands[i].own_field;
        if (own != NULL) path_destroy(own->path);
        memory_free(own);
    }
    memory_free(filter->operands);
    expression_destroy(filter->expression);
}

static void definition_fini(struct search_definition *definition)
{
    filter_fini(&definition->filter);
    for (size_t i = 0; i < definition->field_count; i++) path_destroy(definition->fields[i].path);
    path_destroy(definition->score_path);
    path_destroy(definition->language_path);
    words_language_destroy(definition->language);
    memory_free(definition->fields);
    memory_free(definition->by_name);
    memory_free(definition->prefixes);
    memory_free(definition->arguments);
    memory_free(definition->texts);
}

void search_definition_destroy(struct search_definition *definition)
{
    if (definition == NULL) return;
    definition_fini(definition);
    memory_free(definition);
}

static bool check_size(const struct bytes *argv, size_t argc, struct search_error *error)
{
    /* The count is bounded too, since empty arguments cost time. */
    if (argc <= SEARCH_DEFINITION_SIZE_MAX &&
        arguments_total_size(argv, argc) <= SEARCH_DEFINITION_SIZE_MAX)
        return true;
    return search_fail(error, "Definition is limited to %zu bytes",
                       (size_t)SEARCH_DEFINITION_SIZE_MAX);
}

static bool read_stored(struct search_definition *into, const struct search_definition *stored,
                        struct search_error *error)
{
    struct arguments arguments = { .argv = stored->arguments,
                                   .count = stored->argument_count,
                                   .first_number = 1,
                                   .error = error };
    return schema_read(into, &arguments);
}

static bool has_same_fields(const struct search_definition *a, const struct search_definition *b)
{
    if (a->field_count != b->field_count) return false;
    for (size_t i = 0; i < a->field_count; i++) {
        const struct search_field *left = &a->fields[i], *right = &b->fields[i];
        if (left->flags != right->flags || !bytes_equal(left->identifier, right->identifier))
            return false;
    }
    return true;
}

/* LangGraph's RedisStore finds, overwrites and deletes an item by the words of its namespace, which
 * it declares as TEXT. Folding those would give one user the items of another. Its users cannot
 * change the definition, so it is known by its fields. */
static bool is_langgraph_store(const struct search_definition *definition)
{
    static const struct {
        const char *path;
        enum search_field_type type;
    } marks[] = { { "$.prefix", FIELD_TEXT },
                  { "$.key", FIELD_TAG },
                  { "$.created_at", FIELD_NUMERIC },
                  { "$.updated_at", FIELD_NUMERIC } };
    size_t text_count = 0;
    unsigned found = 0;
    for (size_t i = 0; i < definition->field_count; i++) {
        const struct search_field *field = &definition->fields[i];
        text_count += field->type == FIELD_TEXT;
        for (size_t mark = 0; mark < COUNT_OF(marks); mark++) {
            if (field->type == marks[mark].type &&
                bytes_equal(field->identifier, bytes_text(marks[mark].path)))
                found |= 1u << mark;
        }
    }
    return definition->is_json && text_count == 1 && found == (1u << COUNT_OF(marks)) - 1;
}

static struct search_definition *create_from(const struct search_definition *draft,
                                             struct search_error *error)
{
    struct search_definition *definition = memory_alloc_zero(sizeof(*definition));
    schema_write(draft, definition);
    bool is_valid = check_size(definition->arguments, definition->argument_count, error);
    /* Only a field called AS, among others that are called like types, can be misread. */
    if (is_valid &&
        (!read_stored(definition, definition, error) || !has_same_fields(draft, definition)))
        is_valid = search_fail(error, "Field `AS` cannot be told from the keyword here");
    if (!is_valid || !parse_filter(definition, error)) {
        search_definition_destroy(definition);
        return NULL;
    }
    definition->score_path = option_path_create(definition, definition->score_field);
    definition->language_path = option_path_create(definition, definition->language_field);
    definition->words.has_names = is_langgraph_store(definition);
    definition->language = words_language_create(&definition->words);
    return definition;
}

struct search_definition *search_definition_create(const struct bytes *argv, size_t argc,
                                                   struct search_error *error)
{
    if (!check_size(argv, argc, error)) return NULL;
    struct arguments arguments = { .argv = argv, .count = argc, .first_number = 1, .error = error };
    struct search_definition draft = { 0 };
    struct search_definition *created =
        schema_read(&draft, &arguments) ? create_from(&draft, error) : NULL;
    definition_fini(&draft);
    return created;
}

static bool read_schema_add(struct arguments *arguments)
{
    /* An altered index is built anew, so it cannot keep old documents without the new fields. */
    if (arguments_accept(arguments, "SKIPINITIALSCAN"))
        return arguments_refuse(arguments, "SKIPINITIALSCAN");
    if (arguments_accept(arguments, "SCHEMA") && arguments_accept(arguments, "ADD")) return true;
    return arguments_fail(arguments, "Unknown action passed to ALTER: SCHEMA ADD must follow");
}

struct search_definition *search_definition_alter(const struct search_definition *definition,
                                                  const struct bytes *argv, size_t argc,
                                                  struct search_error *error)
{
    struct arguments arguments = { .argv = argv, .count = argc, .first_number = 2, .error = error };
    if (!check_size(argv, argc, error) || !read_schema_add(&arguments)) return NULL;

    struct search_definition draft = { 0 };
    bool is_read = read_stored(&draft, definition, error) && schema_read_fields(&draft, &arguments);
    draft.skips_initial_scan = false;
    struct search_definition *altered = is_read ? create_from(&draft, error) : NULL;
    definition_fini(&draft);
    return altered;
}

const struct bytes *search_definition_arguments(const struct search_definition *definition,
                                                size_t *count)
{
    *count = definition->argument_count;
    return definition->arguments;
}

bool search_definition_covers(const struct search_definition *definition, struct bytes key)
{
    for (size_t i = 0; i < definition->prefix_count; i++) {
        if (bytes_starts_with(key, definition->prefixes[i])) return true;
    }
    return false;
}

int32_t search_slot_of_tag(struct bytes text)
{
    const char *open = text.size > 0 ? memchr(text.data, '{', text.size) : NULL;
    if (open == NULL) return -1;
    const char *close = memchr(open, '}', (size_t)(text.data + text.size - open));
    return close != NULL && close > open + 1 ? key_slot(text) : -1;
}

/* All keys that begin with a prefix have its slot, if the prefix has a whole hash tag. */
int32_t search_definition_slot(const struct search_definition *definition)
{
    ensure(definition->prefix_count > 0);
    int32_t slot = search_slot_of_tag(definition->prefixes[0]);
    for (size_t i = 1; i < definition->prefix_count && slot >= 0; i++)
        if (search_slot_of_tag(definition->prefixes[i]) != slot) return -1;
    return slot;
}

ptrdiff_t search_definition_find_field(const struct search_definition *definition,
                                       struct bytes name)
{
    bool is_there;
    size_t place = schema_place_of(definition, name, &is_there);
    return is_there ? definition->by_name[place] : -1;
}

bool search_definition_extends(const struct search_definition *longer,
                               const struct search_definition *shorter)
{
    if (longer->field_count <= shorter->field_count || shorter->skips_initial_scan ||
        longer->argument_count <= shorter->argument_count ||
        longer->words.has_names != shorter->words.has_names)
        return false;
    /* FILTER reads a name in another way once that is a field. */
    for (uint32_t i = 0; i < shorter->filter.operand_count; i++)
        if ((longer->filter.operands[i].own_field == NULL) !=
            (shorter->filter.operands[i].own_field == NULL))
            return false;
    /* The first further argument must be a field, and no option of the last one. */
    return bytes_equal(longer->arguments[shorter->argument_count],
                       longer->fields[shorter->field_count].identifier);
}
