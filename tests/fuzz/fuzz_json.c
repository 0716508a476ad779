/* Fuzzes the JSON parser, paths and commands. Each line of the input is a command, with tabs
 * between its words, or else a text for the parser alone.
 *
 * A primary runs the commands on a small and a large document, and a replica applies what the
 * primary propagates. The replica's documents are rebuilt from their DUMP payloads each time, so
 * that their text is stored in different pieces. Both nodes must keep the same canonical text, and
 * a lookup must find every value at its place in that text. */
#include "commands/commands.h"
#include "persist/dump.h"
#include "types/json/document.h"
#include "unit/engine/world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define WORDS_MAX           12
#define COMMANDS_FUZZED_MAX 12
#define SIZE_FUZZED_MAX     (64 * KIB)

static const char *const keys[] = { "s", "l" };

static void check_canonical(struct bytes text)
{
    struct buffer again = { 0 };
    unsigned depth;
    ensure(json_parse(text, JSON_DEPTH_MAX, &again, &depth) == JSON_OK);
    ensure(bytes_equal(buffer_bytes(&again), text));
    buffer_fini(&again);
}

static void check_parser(struct bytes input)
{
    struct buffer text = { 0 };
    unsigned depth;
    enum json_fault fault = json_parse(input, 20, &text, &depth);
    if (!fault) check_canonical(buffer_bytes(&text));
    if (fault == JSON_BAD_TEXT) ensure(json_fault_offset(input) <= input.size);
    ensure(text.size <= input.size);
    buffer_fini(&text);
}

static void check_value(const struct json_value *value, struct bytes whole)
{
    const char *start = whole.data + value->offset;
    ensure(json_skip(start, whole.data + whole.size) == start + value->size);
    ensure(memcmp(start - value->name_size, value->text - value->name_size,
                  value->name_size + (value->node != NULL ? 1 : value->size)) == 0);
    if (value->node == NULL) return;
    struct json_cursor cursor;
    struct json_value child, found;
    size_t index = 0;
    for (json_cursor_init(&cursor, value, 0); json_cursor_next(&cursor, &child); index++) {
        ensure(child.name_size > 0 ? json_member(value, json_value_name(&child), &found)
                                   : json_element(value, index, &found));
        ensure(found.offset == child.offset);
        check_value(&child, whole);
    }
    ensure(index == json_count(value));
}

static struct entry *find(struct world *world, const char *name)
{
    struct key key = keyspace_key(world->keyspace, 0, bytes_text(name));
    return keyspace_peek(world->keyspace, &(struct access){ 0 }, &key);
}

/* Appends the JSON text of both test documents to `into`. */
static void print_documents(struct world *world, struct buffer *into)
{
    for (size_t i = 0; i < COUNT_OF(keys); i++) {
        const struct entry *entry = find(world, keys[i]);
        buffer_append_byte(into, ' ');
        if (entry == NULL) continue;
        size_t start = into->size;
        struct json_value root = json_root(entry_value(entry));
        json_value_print(&root, into);
        check_canonical(bytes_from(buffer_bytes(into), start));
        check_value(&root, bytes_from(buffer_bytes(into), start));
    }
}

static void rebuild(struct world *world, const char *name)
{
    struct buffer payload = { 0 };
    struct key key = keyspace_key(world->keyspace, 0, bytes_text(name));
    if (find(world, name) == NULL) return;
    ensure(!dump_write(find(world, name), false, &payload));
    ensure(!dump_restore(world->keyspace, &(struct access){ 0 }, &key, buffer_bytes(&payload),
                         PUT_PLAIN, NULL));
    buffer_fini(&payload);
}

struct pair {
    struct world *primary, *replica;
    struct session *stream;
    struct buffer texts; /* the JSON text of the primary's documents */
};

static void replay(struct pair *pair, struct bytes command)
{
    struct request_parser parser = { 0 };
    struct request request;
    request_init(&request);
    const struct request_limits limits = { .bulk_size_max = (int64_t)command.size };
    ensure(request_parse(&parser, command, &limits, &request) == REQUEST_READY);
    engine_execute(pair->replica->engine, pair->stream, request.argv, request.argc);
    request_parser_fini(&parser);
    request_fini(&request);
}

static void run(struct pair *pair, const struct bytes *argv, uint32_t argc)
{
    struct world *primary = pair->primary;
    struct buffer ours = { 0 }, theirs = { 0 };
    resp_write_command(&ours, argc, argv);
    world_feed(primary, primary->me, buffer_bytes(&ours));
    output_consume(&primary->me->output, primary->me->output.size);
    ours.size = 0;
    print_documents(primary, &ours);
    if (engine_propagation_count(primary->engine) == 0) {
        ensure(bytes_equal(buffer_bytes(&ours), buffer_bytes(&pair->texts)));
    } else {
        for (size_t i = 0; i < engine_propagation_count(primary->engine); i++)
            replay(pair, engine_propagation_at(primary->engine, i).command);
        ensure(engine_counters(pair->replica->engine)->error_replies == 0);
        print_documents(pair->replica, &theirs);
        ensure(bytes_equal(buffer_bytes(&ours), buffer_bytes(&theirs)));
        rebuild(pair->replica, "l");
    }
    engine_propagation_clear(primary->engine);
    buffer_fini(&pair->texts);
    buffer_fini(&theirs);
    pair->texts = ours;
}

static void fill(struct pair *pair)
{
    struct bytes small = BYTES("{\"a\":[1,2.5,\"x\",[true],{\"a\":null}],\"o\":{\"a\":{\"a\":0}}}");
    struct buffer large = { 0 };
    buffer_printf(&large, "{\"a\":[%.*s,[", (int)small.size, small.data);
    for (int i = 0; i < 40; i++) buffer_printf(&large, "{\"a\":%d,\"b\":\"%0100d\"},", i, i);
    buffer_append_text(&large, "0],[1]],\"o\":{");
    for (int i = 0; i < 40; i++) buffer_printf(&large, "\"m%d\":[\"%0100d\"],", i, i);
    buffer_append_text(&large, "\"a\":true}}");
    struct bytes argv[] = { BYTES("JSON.MSET"), BYTES("s"), BYTES("$"),          small,
                            BYTES("l"),         BYTES("$"), buffer_bytes(&large) };
    run(pair, argv, COUNT_OF(argv));
    buffer_fini(&large);
}

static void run_line(struct pair *pair, struct bytes line)
{
    struct bytes argv[WORDS_MAX];
    uint32_t argc = 0;
    check_parser(line);
    while (argc < WORDS_MAX && bytes_next_part(&line, '\t', &argv[argc])) argc++;
    if (argc > 1 && bytes_starts_with(argv[0], BYTES("JSON."))) run(pair, argv, argc);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pair pair = { .primary = world_create(), .replica = world_create() };
    struct value_rules rules = value_rules_preset;
    rules.json_size_max = SIZE_FUZZED_MAX;
    keyspace_set_value_rules(pair.primary->keyspace, &rules);
    engine_settings(pair.primary->engine)->peers_have_json_module = size % 2 == 1;
    commands_register(pair.primary->engine);
    commands_register(pair.replica->engine);
    pair.stream = world_session_of(pair.replica, SESSION_PRIMARY);
    engine_begin(pair.replica->engine, pair.replica->clock);
    fill(&pair);
    struct bytes input = bytes_of(data, size), line;
    check_parser(input);
    for (int i = 0; size > 0 && i < COMMANDS_FUZZED_MAX && bytes_next_part(&input, '\n', &line);
         i++)
        run_line(&pair, line);
    buffer_fini(&pair.texts);
    world_destroy(pair.primary);
    world_destroy(pair.replica);
    ensure(json_totals_read().count == 0);
    ensure(json_totals_read().memory == 0);
    return 0;
}
