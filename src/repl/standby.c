/* What the primary core does for the links of a standby cluster, beyond what replicas get. */
#include "base/ensure.h"
#include "repl/internal.h"
#include "resp/reply.h"

struct standby_links primary_standby_links(const struct primary *primary)
{
    struct standby_links links = { .wall_ms = primary->standby_wall_ms };
    LIST_EACH(&primary->followers, const struct follower, follower, in_followers)
    {
        if (!follower_is_standby(follower)) continue;
        bool has_loaded = follower->safe_offset >= 0;
        *(has_loaded ? &links.is_streaming : &links.is_syncing) = true;
    }
    return links;
}

void primary_drop_standby(struct primary *primary, struct repl_effects *effects)
{
    primary->standby_wall_ms = 0;
    LIST_EACH(&primary->followers, struct follower, follower, in_followers)
    {
        if (follower_is_standby(follower)) follower_drop(primary, follower, false, effects);
    }
    ensure(primary->standby_count == 0);
}

void primary_send_heartbeat(struct primary *primary, const struct pair_heartbeat *heartbeat,
                            bool is_for_replicas, struct repl_effects *effects)
{
    primary_drop_outdated(primary, effects);
    char text[PAIR_HEARTBEAT_TEXT_MAX];
    struct bytes words[] = { BYTES("REPLCONF"), BYTES(PAIR_HEARTBEAT_WORD),
                             pair_heartbeat_print(heartbeat, text) };
    struct buffer command = { 0 };
    resp_write_command(&command, COUNT_OF(words), words);
    LIST_EACH(&primary->followers, struct follower, follower, in_followers)
    {
        if (!(follower->capabilities & CAPABILITY_HEARTBEATS)) continue;
        if (!is_for_replicas && !follower_is_standby(follower)) continue;
        if (!follower_has_whole_stream(primary, follower)) continue;
        follower_write_uncounted(follower, buffer_bytes(&command));
        repl_effect_link(effects, REPL_SEND, follower->link);
    }
    buffer_fini(&command);
}
