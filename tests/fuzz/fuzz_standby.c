/* Fuzzes the parsers of what two sites tell each other. What is accepted must be read alike after
 * it was printed again, and a refusal must be one plain line. */
#include "base/ensure.h"
#include "node/relay/protocol.h"
#include "node/standby/site.h"
#include "repl/pair_heartbeat.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_record(struct bytes input)
{
    struct pair_record pair, again;
    if (!pair_parse(input, &pair)) return;
    struct buffer text = { 0 };
    pair_print(&pair, &text);
    ensure(bytes_index_of(buffer_bytes(&text), ' ') < 0 && text_is_plain(pair.host));
    ensure(pair_parse(buffer_bytes(&text), &again));
    ensure(again.role == pair.role && again.mark == pair.mark && again.port == pair.port);
    buffer_fini(&text);
}

static void read_slot_map(struct bytes input)
{
    static struct pair_slots map, again;
    if (!pair_slots_parse(input, &map)) return;
    struct buffer text = { 0 };
    pair_slots_print(map.shards, &text);
    ensure(pair_slots_parse(buffer_bytes(&text), &again));
    ensure(memcmp(&map, &again, sizeof(map)) == 0);
    buffer_fini(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    read_record(input);
    read_slot_map(input);

    char text[PAIR_HEARTBEAT_TEXT_MAX];
    struct pair_heartbeat heartbeat = pair_heartbeat_parse(input);
    struct pair_heartbeat again = pair_heartbeat_parse(pair_heartbeat_print(&heartbeat, text));
    ensure(pair_heartbeat_is_alike(&again, &heartbeat) && again.wall_ms == heartbeat.wall_ms);

    unsigned slot = 0;
    ensure(standby_hello_read(input, &slot) != RELAY_READ_DONE || slot < SLOT_COUNT);

    struct site site;
    char why[SITE_REASON_SIZE];
    enum site_read result = site_read(input, true, &site, why);
    if (result == SITE_REFUSED) ensure(strpbrk(why, "\r\n\033") == NULL);
    if (result != SITE_READ) return 0;
    read_slot_map(site.slot_map);
    struct lineage own = { .offset = 9, .heartbeat = site.data.heartbeat };
    struct standby_copy facts = { true, .mark = own.heartbeat.mark, .own = &own,
                                  .written_offset = 9, .active = &site.data };
    enum copy_verdict verdict = copy_decide(&facts);
    ensure(!copy_is_kept(verdict) || copy_why_kept(verdict) != NULL);
    ensure(site_read(bytes_of(data, size - 1), true, &site, why) == SITE_INCOMPLETE);
    return 0;
}
