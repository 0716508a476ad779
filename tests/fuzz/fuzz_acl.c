/* Fuzzes ACL files and rules: any accepted input is saved as a file that loads again and grants the
 * same permissions.
 *
 * The input is read as a file, and again as the arguments of ACL SETUSER, one per line. */
#include "base/ensure.h"
#include "commands/commands.h"
#include "engine/acl/acl.h"
#include "keyspace/keyspace.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint64_t no_ticks(void)
{
    return 0;
}

/* Only the engine's command table is used, so one engine serves all inputs. */
static struct engine *the_engine(void)
{
    static struct engine *engine;
    if (engine != NULL) return engine;
    struct keyspace *keyspace = keyspace_create(&(struct keyspace_options){ .database_count = 4 });
    engine = engine_create(&(struct engine_options){ .keyspace = keyspace, .ticks = no_ticks });
    commands_register(engine);
    return engine;
}

static void expect_same_permissions(const struct acl_user *a, const struct acl_user *b)
{
    ensure(b != NULL);
    ensure(a->is_on == b->is_on && a->takes_any_password == b->takes_any_password);
    ensure(bytes_equal(buffer_bytes(&a->passwords.text), buffer_bytes(&b->passwords.text)));
    ensure(a->selector_count == b->selector_count && a->granted_count == b->granted_count);
    const struct command_table *table = acl_terms_of(the_engine()).table;
    const struct bytes words[] = { BYTES("k"),    BYTES("a"), BYTES("app:1"), BYTES("2"),
                                   BYTES("odd)"), BYTES("b"), BYTES("db"),    BYTES("1") };
    for (uint32_t i = 0; i < table->count; i++) {
        struct acl_request request = { table->entries[i], words + i % 4, 5, i % 3 };
        ensure(acl_check(the_engine(), a, &request).reason ==
               acl_check(the_engine(), b, &request).reason);
    }
}

static void check_saving(const struct acl_users *users, struct acl_terms terms)
{
    struct buffer text = { 0 }, errors = { 0 };
    struct acl_users again = { 0 };
    acl_users_print(users, &text);
    /* Read the saved ACL file back with the opposite acl-pubsub-default, which must not change its
     * meaning. */
    terms.opens_channels = !terms.opens_channels;
    ensure(acl_users_read(&again, &terms, "saved", buffer_bytes(&text), &errors));
    ensure(acl_users_count(&again) == acl_users_count(users));
    const struct acl_user **sorted = acl_users_sorted(users);
    for (size_t i = 0; sorted[i] != NULL; i++)
        expect_same_permissions(sorted[i], acl_users_find(&again, bytes_text(sorted[i]->name)));
    memory_free(sorted);
    acl_users_fini(&again);
    buffer_fini(&text);
}

static void check_file(struct bytes text, struct acl_terms terms)
{
    struct acl_users users = { 0 };
    struct buffer errors = { 0 };
    struct acl_words redis_rules = { 0 };
    terms.redis_rules = &redis_rules;
    bool is_read = acl_users_read(&users, &terms, "file", text, &errors);
    terms.redis_rules = NULL; /* a file that Eir saves has no rules that only Redis knows */
    for (size_t i = 0; i < redis_rules.text.size; i++) ensure(redis_rules.text.data[i] > ' ');
    acl_words_fini(&redis_rules);
    ensure(is_read == (errors.size == 0));
    for (size_t i = 0; i < errors.size; i++) ensure((unsigned char)errors.data[i] >= ' ');
    check_saving(&users, terms);
    acl_users_fini(&users);
    buffer_fini(&errors);
}

/* Applies the rules in calls of up to three. A rejected call must change nothing. */
static void check_rules(struct bytes text, struct acl_terms terms)
{
    struct acl_users users = { 0 };
    for (int calls = 0; text.data != NULL && calls < 100; calls++) {
        struct bytes words[3];
        struct acl_rules rules = { words, 0 };
        while (rules.count < COUNT_OF(words) && bytes_next_part(&text, '\n', &words[rules.count]))
            rules.count++;
        struct acl_error error;
        struct acl_user *user =
            acl_user_create(BYTES("u"), acl_users_find(&users, BYTES("u")), rules, &terms, &error);
        ensure((user == NULL) == (error.fault != ACL_FAULT_NONE));
        buffer_fini(&error.rule);
        if (user == NULL) continue;
        acl_users_fini(&users);
        acl_users_put(&users, user);
    }
    check_saving(&users, terms);
    acl_users_fini(&users);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct acl_terms terms = acl_terms_of(the_engine());
    terms.opens_channels = size % 4 == 0;
    check_file(bytes_of(data, size), terms);
    check_rules(bytes_of(data, size), terms);
    return 0;
}
