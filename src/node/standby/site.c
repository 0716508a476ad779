/* Prints, parses and compares what the nodes of two sites tell each other. */
#include "node/standby/site.h"

#include "base/number.h"
#include "base/release.h"
#include "resp/read.h"
#include <inttypes.h>
#include <stdio.h>

#define NO_EIR "the other address does not lead to a cluster of Eir"

static void print_text(const char *name, struct bytes text, struct buffer *into)
{
    if (text.size > 0) buffer_printf(into, "%s:%.*s\n", name, (int)text.size, text.data);
}

void site_print(const struct site *site, struct buffer *into)
{
    const struct active_data *data = &site->data;
    buffer_printf(into, "release:%" PRIu64 "\nnode:%.40s\npair:", site->release, site->node.hex);
    pair_print(&site->pair, into);
    buffer_printf(into, "\ntime:%" PRId64 "\nslots:%" PRIu64 "\nmemory:%" PRIu64 "\n",
                  site->wall_ms, data->heartbeat.slots, site->used_bytes);
    buffer_printf(into, "repl-id:%.40s\nformer-id:%.40s\nformer-end:%" PRId64 "\n", data->id,
                  data->former_id, data->former_end);
    buffer_printf(into, "origin:%u\nloaded:%" PRId64 "\naccepts-loss:%d\n", data->origin,
                  data->loaded_offset, site->accepts_loss);
    if (site->is_unsettled) buffer_append_text(into, "unsettled:1\n");
    buffer_printf(into, "id-time:%" PRId64 "\n", data->id_wall_ms);
    char text[PAIR_HEARTBEAT_TEXT_MAX];
    print_text("heartbeat", pair_heartbeat_print(&data->heartbeat, text), into);
    print_text("databases", site->databases, into);
    print_text("unfit", site->unfit, into);
    print_text("map", site->slot_map, into);
}

static void parse_id(struct bytes text, char id[REPL_ID_SIZE])
{
    if (text.size == REPL_ID_SIZE) memcpy(id, text.data, REPL_ID_SIZE);
}

static bool parse_data(struct bytes text, struct active_data *data)
{
    parse_id(bytes_find_line(text, BYTES("repl-id:")), data->id);
    parse_id(bytes_find_line(text, BYTES("former-id:")), data->former_id);
    (void)number_parse(bytes_find_line(text, BYTES("former-end:")), &data->former_end);
    (void)number_parse(bytes_find_line(text, BYTES("id-time:")), &data->id_wall_ms);
    uint64_t origin;
    data->origin = DATA_FROM_FILES; /* an unknown origin promises nothing */
    if (number_parse_unsigned(bytes_find_line(text, BYTES("origin:")), &origin) && origin > 0 &&
        origin < DATA_ORIGIN_COUNT &&
        number_parse(bytes_find_line(text, BYTES("loaded:")), &data->loaded_offset))
        data->origin = (enum data_origin)origin;
    data->heartbeat = pair_heartbeat_parse(bytes_find_line(text, BYTES("heartbeat:")));
    return number_parse_unsigned(bytes_find_line(text, BYTES("slots:")), &data->heartbeat.slots);
}

static bool parse(struct bytes text, struct site *site)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] != '\n' && (text.data[i] < ' ' || text.data[i] > '~')) return false;
    *site = (struct site){ .databases = bytes_find_line(text, BYTES("databases:")),
                           .unfit = bytes_find_line(text, BYTES("unfit:")),
                           .slot_map = bytes_find_line(text, BYTES("map:")) };
    site->accepts_loss = bytes_equal(bytes_find_line(text, BYTES("accepts-loss:")), BYTES("1"));
    /* Only for 0.6: it tells no number, and is the first release that tells the origin. */
    if (bytes_find_line(text, BYTES("origin:")).size > 0) site->release = 6;
    (void)number_parse_unsigned(bytes_find_line(text, BYTES("release:")), &site->release);
    site->is_unsettled = bytes_find_line(text, BYTES("unsettled:")).size > 0;
    struct bytes pair = bytes_find_line(text, BYTES("pair:"));
    return node_id_parse(bytes_find_line(text, BYTES("node:")), &site->node) &&
           (pair.size == 0 || pair_parse(pair, &site->pair)) &&
           number_parse(bytes_find_line(text, BYTES("time:")), &site->wall_ms) &&
           site->wall_ms >= 0 && site->wall_ms <= PAIR_TIME_MAX && parse_data(text, &site->data) &&
           number_parse_unsigned(bytes_find_line(text, BYTES("memory:")), &site->used_bytes);
}

static enum site_read refuse(struct bytes error, char why[SITE_REASON_SIZE])
{
    static const char login[] = "the other site refuses the login: check standby-user and "
                                "standby-auth";
    /* The error for an unknown command is not quoted, since it may repeat the password. */
    static const struct {
        const char *start, *reason;
    } known[] = {
        { "NOAUTH", login },
        { "WRONGPASS", login },
        { "ERR AUTH", login },
        { "NOPERM", "standby-user needs +ping +replconf +psync at the other site" },
        { "ERR syntax error", NO_EIR },
        { "ERR unknown command", NO_EIR },
    };
    const char *reason = error.size == 0 ? NO_EIR : NULL;
    for (size_t i = 0; i < COUNT_OF(known); i++)
        if (bytes_starts_with(error, bytes_text(known[i].start))) reason = known[i].reason;
    if (reason != NULL)
        (void)snprintf(why, SITE_REASON_SIZE, "%s", reason);
    else
        (void)snprintf(why, SITE_REASON_SIZE, "the other site answered: %.*s",
                       (int)MIN(error.size, (size_t)200), error.data);
    for (char *at = why; *at != '\0'; at++)
        if (*at < ' ' || *at > '~') *at = ' ';
    return SITE_REFUSED;
}

enum site_read site_read(struct bytes input, bool is_greeted, struct site *site,
                         char why[SITE_REASON_SIZE])
{
    for (int count = 0; count < 3 && input.size <= SITE_REPLY_MAX; count++) {
        struct resp_head head;
        enum resp_result result = resp_head_read(input, &head);
        if (result == RESP_MORE) return SITE_INCOMPLETE;
        if (result == RESP_BROKEN) break;
        input = bytes_from(input, head.consumed);
        if (head.type == RESP_SIMPLE) continue;
        if (head.type == RESP_ERROR) {
            /* The greeting reaches the primary too, for which it is no command. */
            bool is_expected = bytes_starts_with(head.text, BYTES("NOAUTH")) ||
                               bytes_starts_with(head.text, BYTES("ERR unknown command"));
            if (is_greeted && count == 0 && is_expected) continue;
            return refuse(head.text, why);
        }
        if (head.type != RESP_BULK || head.number < 0) break;
        size_t size = (size_t)head.number;
        if (input.size < size + 2) return SITE_INCOMPLETE;
        if (input.size == size + 2 && parse(bytes_of(input.data, size), site)) return SITE_READ;
        break;
    }
    return refuse(BYTES(""), why);
}

const char *site_why_no_partner(const struct pair_record *own, const struct pair_record *other)
{
    if (node_id_equal(&own->id, &other->id)) return NULL;
    return "the cluster at the other address is not in this pair: it may have been formed anew";
}

const char *site_why_not_copied(const struct site *own, const struct site *other)
{
    const char *why = site_why_no_partner(&own->pair, &other->pair);
    if (why != NULL) return why;
    /* Only its data are refused. Its record of the pair still counts, so that this site learns of a
     * promotion there. */
    if (other->release < RELEASE_OLDEST) return "the other site " RELEASE_REFUSAL;
    /* A recovery from a node that has missed a switch brings back an old role, and old data. */
    if (other->pair.role == PAIR_STANDBY)
        return other->pair.generation > own->pair.generation
                   ? "the other cluster is a standby too. If that lasts then promote that one"
                   : "the other cluster is a standby too. If that lasts then promote this one";
    if (!pair_is_copied(&other->pair)) return "the other cluster is not active";
    if (other->pair.generation != own->pair.generation || other->pair.mark != own->pair.mark)
        return "the clusters are at different generations";
    if (!bytes_equal(own->databases, other->databases)) return SITE_OTHER_DATABASES;
    if (other->is_unsettled) return "the active shard has no primary that serves";
    uint64_t slots = other->data.heartbeat.slots;
    if (slots == PAIR_SLOTS_MOVING) return "slots are moving in the active cluster";
    return slots != own->data.heartbeat.slots ? "the active cluster divides the slots differently"
                                              : NULL;
}
