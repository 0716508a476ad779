/* Events: copying one, and filling its facts into the sentence of its kind. */
#include "base/event.h"

#include "base/buffer.h"
#include "base/digest.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "base/text.h"

static const struct {
    enum log_level level;
    const char *sentence;
} rows[EVENT_KIND_COUNT] = {
#define EVENT(kind, level, sentence) [kind] = { LOG_LEVEL_##level, sentence },
#include "base/event_table.def"
#undef EVENT
};

enum log_level event_level(enum event_kind kind)
{
    ensure(kind < EVENT_KIND_COUNT);
    return rows[kind].level;
}

void event_slots_add(struct event_slots *slots, unsigned first, unsigned last)
{
    ensure(first <= last);
    ensure(last < SLOT_COUNT);
    slots->count += (uint16_t)(last - first + 1);
    if (slots->range_count == EVENT_RANGES_MAX) return;
    slots->ranges[slots->range_count].first = (uint16_t)first;
    slots->ranges[slots->range_count++].last = (uint16_t)last;
}

/* ---- copies ------------------------------------------------------------------------------- */

static struct bytes bytes_or_empty(const char *text)
{
    return bytes_text(text != NULL ? text : "");
}

static struct bytes id_of(const struct event_node *node)
{
    return node->id != NULL && node->id[0] != 0 ? bytes_of(node->id, EVENT_ID_SIZE) : BYTES("");
}

struct event *event_copy(const struct event *event)
{
    enum { ID, HOST, OTHER_ID, OTHER_HOST, CAUSE, NAME, OTHER_NAME, QUOTE, USER, TEXT_COUNT };
    struct bytes texts[TEXT_COUNT] = {
        [ID] = id_of(&event->node),
        [HOST] = bytes_or_empty(event->node.host),
        [OTHER_ID] = id_of(&event->other),
        [OTHER_HOST] = bytes_or_empty(event->other.host),
        [CAUSE] = bytes_or_empty(event->cause),
        [NAME] = event->name,
        [OTHER_NAME] = event->other_name,
        [QUOTE] = event->quote,
        [USER] = event->user,
    };
    ensure(event->kind < EVENT_KIND_COUNT);
    size_t size = sizeof(*event);
    for (size_t i = 0; i < TEXT_COUNT; i++) {
        texts[i].size = MIN(texts[i].size, (size_t)EVENT_TEXT_MAX);
        size += texts[i].size + 1;
    }
    struct event *copy = memory_alloc(size);
    char *at = (char *)(copy + 1);
    for (size_t i = 0; i < TEXT_COUNT; i++) {
        if (texts[i].size > 0) memcpy(at, texts[i].data, texts[i].size);
        at[texts[i].size] = 0;
        texts[i].data = at;
        at += texts[i].size + 1;
    }
    *copy = *event;
    copy->node.id = texts[ID].data;
    copy->node.host = texts[HOST].data;
    copy->other.id = texts[OTHER_ID].data;
    copy->other.host = texts[OTHER_HOST].data;
    copy->cause = texts[CAUSE].data;
    copy->name = texts[NAME];
    copy->other_name = texts[OTHER_NAME];
    copy->quote = texts[QUOTE];
    copy->user = texts[USER];
    return copy;
}

/* ---- sentences ---------------------------------------------------------------------------- */

struct event_line {
    struct buffer text;
    /* The last number printed in the event's message. It decides whether the placeholder {s} prints
     * a plural ending. */
    int64_t last_number;
};

/* Detects the control characters of ASCII and of Latin-1, because a terminal obeys both. */
static bool is_control(struct bytes character)
{
    const unsigned char *at = (const unsigned char *)character.data;
    return at[0] < ' ' || at[0] == 0x7f || (at[0] == 0xc2 && at[1] < 0xa0);
}

bool event_text_is_plain(struct bytes text)
{
    while (text.size > 0) {
        struct bytes character = bytes_of(text.data, text_character_size(text));
        if (character.size == 0 || is_control(character)) return false;
        text = bytes_from(text, character.size);
    }
    return true;
}

/* Escapes control characters: an event's texts may come from a client or from another node, and
 * must not forge a line of the log. */
static void print_text(struct event_line *line, struct bytes text)
{
    while (text.size > 0) {
        struct bytes character = bytes_of(text.data, text_character_size(text));
        if (character.size > 0 && !is_control(character))
            buffer_append(&line->text, character);
        else {
            buffer_printf(&line->text, "\\x%02x", (unsigned char)text.data[0]);
            character.size = 1;
        }
        text = bytes_from(text, character.size);
    }
}

static void print_number(struct event_line *line, int64_t number)
{
    buffer_append_int(&line->text, number);
    line->last_number = number;
}

/* Prints an address as CLUSTER NODES and MOVED do, so that one search finds a node everywhere. */
static void print_address(struct event_line *line, const struct event_node *node)
{
    struct bytes host = bytes_or_empty(node->host);
    if (host.size == 0) {
        buffer_append_text(&line->text, "address unknown");
        return;
    }
    print_text(line, host);
    if (node->port != 0) buffer_printf(&line->text, ":%u", node->port);
}

static void print_node(struct event_line *line, const struct event_node *node)
{
    if (id_of(node).size > 0) {
        print_text(line, id_of(node));
        buffer_append_text(&line->text, " (");
        print_address(line, node);
        buffer_append_text(&line->text, ")");
    } else if (bytes_or_empty(node->host).size > 0) {
        print_address(line, node);
    } else {
        buffer_append_text(&line->text, "another node");
    }
}

static void print_user(struct event_line *line, struct bytes user)
{
    if (user.size > 0) buffer_append_text(&line->text, " as user ");
    print_text(line, user);
}

static void print_slots(struct event_line *line, const struct event_slots *slots)
{
    unsigned shown = 0;
    buffer_append_text(&line->text, slots->count == 0 ? "no slot" : "slot");
    if (slots->count != 1) buffer_append_byte(&line->text, 's');
    for (unsigned i = 0; i < slots->range_count; i++) {
        unsigned first = slots->ranges[i].first, last = slots->ranges[i].last;
        buffer_printf(&line->text, "%c%u", i == 0 ? ' ' : ',', first);
        if (last != first) buffer_printf(&line->text, "-%u", last);
        shown += last - first + 1;
    }
    if (shown < slots->count) buffer_printf(&line->text, " and %u more", slots->count - shown);
}

/* Prints the value of one placeholder in an event's message. event_table.def explains the
 * placeholders. */
static void print_placeholder(struct event_line *line, struct bytes word, const struct event *event)
{
    struct buffer *text = &line->text;
    /* clang-format off */
    if (bytes_is_word(word, "node"))              print_node(line, &event->node);
    else if (bytes_is_word(word, "id"))           print_text(line, id_of(&event->node));
    else if (bytes_is_word(word, "address"))      print_address(line, &event->node);
    else if (bytes_is_word(word, "other"))        print_node(line, &event->other);
    else if (bytes_is_word(word, "slots"))        print_slots(line, &event->slots);
    else if (bytes_is_word(word, "offset"))       print_number(line, event->offset);
    else if (bytes_is_word(word, "other_offset")) print_number(line, event->other_offset);
    else if (bytes_is_word(word, "duration_ms"))  print_number(line, event->duration_ms);
    else if (bytes_is_word(word, "count"))        print_number(line, event->count);
    else if (bytes_is_word(word, "total"))        print_number(line, event->total);
    else if (bytes_is_word(word, "cause"))        print_text(line, bytes_or_empty(event->cause));
    else if (bytes_is_word(word, "name"))         print_text(line, event->name);
    else if (bytes_is_word(word, "other_name"))   print_text(line, event->other_name);
    else if (bytes_is_word(word, "quote"))        print_text(line, event->quote);
    else if (bytes_is_word(word, "user"))         print_user(line, event->user);
    /* clang-format on */
    else if (bytes_is_word(word, "epoch"))
        buffer_printf(text, "%llu", (unsigned long long)event->epoch);
    else if (bytes_is_word(word, "cluster_id"))
        buffer_printf(text, "%016llx", (unsigned long long)event->cluster_id);
    else if (bytes_is_word(word, "Role"))
        buffer_append_text(text, event->node.is_primary ? "Primary" : "Replica");
    else if (bytes_is_word(word, "s"))
        buffer_append_text(text, line->last_number == 1 ? "" : "s");
    else
        /* An unknown placeholder in an event's text is a bug. The unit test would find it, because
         * it prints every kind of event. */
        ensure_unreachable();
}

char *event_format(const struct event *event, const char *sentence)
{
    struct event_line line = { 0 };
    for (const char *at = sentence; *at != 0; at++) {
        if (*at != '{') {
            buffer_append_byte(&line.text, *at);
            continue;
        }
        const char *end = strchr(at, '}');
        ensure(end != NULL);
        print_placeholder(&line, bytes_of(at + 1, (size_t)(end - at - 1)), event);
        at = end;
    }
    size_t size;
    return buffer_take(&line.text, &size);
}

char *event_text(const struct event *event)
{
    ensure(event->kind < EVENT_KIND_COUNT);
    return event_format(event, rows[event->kind].sentence);
}
