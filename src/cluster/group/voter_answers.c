/* A replica whose primary is absent asks the voters what they remember (tenure_watch.c), and their
 * answers become inputs of its recovery.
 *
 *   the body of GROUP_TENURE_ANSWER  | state 1 | asked 8 | { node id 40 | age 4 }... |
 *
 * The answers count only when every heard voter has given one, and those are a majority: any one of
 * them may be the only one that knows of a stop. */
#include "cluster/codec/cursor.h"
#include "cluster/group/recovery.h"

#define ASK_MS 250
/* How long a voter's answer about this shard's primary stays valid. It expires because the voter
 * may hear the primary again. */
#define ANSWER_MS 1000

/* --- the voter --- */

static void write_answer(const struct cluster *cluster, const struct shard_revision *asked,
                         struct buffer *body)
{
    struct tenure_report report = { .state = TENURE_UNKNOWN };
    PEERS_EACH(cluster, peer)
    {
        if (node_id_equal(&peer->shard_id, &asked->id) &&
            peer->group.watch.tenure == asked->revision)
            report = peer->group.watch.report;
    }
    put_number(body, report.state, 1);
    put_number(body, (uint64_t)report.asked_ms, 8);
    PEERS_EACH(cluster, peer)
    {
        if (!peer->group.watch.copy.has_missed_writes) continue;
        if (!node_id_equal(&peer->shard_id, &asked->id)) continue;
        put_id(body, &peer->id);
        put_number(body, AGE_OF_MISSED_WRITES, 4);
    }
}

/* --- the replica --- */

static void take_report(struct cursor *cursor, struct tenure_report *report)
{
    uint64_t state = take_number(cursor, 1);
    report->asked_ms = (time_ms)take_stamp_number(cursor);
    if (state >= TENURE_STATE_COUNT) cursor->failed = true;
    report->state = cursor->failed ? TENURE_UNKNOWN : (enum tenure_state)state;
}

/* Parses a voter's answer, and returns false if it is malformed. `has_missed` is set to whether
 * the voter knows that `node` has missed writes. */
static bool read_answer(struct bytes body, const struct node_id *node, struct tenure_report *report,
                        bool *has_missed)
{
    struct cursor cursor = { .left = body };
    take_report(&cursor, report);
    *has_missed = false;
    while (cursor.left.size > 0 && !cursor.failed) {
        struct node_id id;
        take_id(&cursor, &id);
        uint64_t age = take_number(&cursor, 4);
        if (!cursor.failed && node_id_equal(&id, node)) *has_missed = age != 0;
    }
    return !cursor.failed;
}

static struct shard_revision name_tenure(const struct metadata_shard *shard)
{
    return (struct shard_revision){ shard->id, shard->primary.version };
}

/* Stores a voter's answer about the absent primary, at the voter's index in the list of voters.
 * Code that reads the answer checks that the same voter still has that index. */
static void keep_answer(struct cluster *cluster, const struct peer *voter,
                        const struct shard_revision *asked, struct bytes body)
{
    const struct voter_config *config = group_config(cluster);
    struct recovery *recovery = &cluster->group->recovery;
    struct tenure_report report;
    bool has_missed;
    if (config == NULL || recovery->since_ms == 0) return;
    if (!read_answer(body, &voter->id, &report, &has_missed)) return;
    for (unsigned i = 0; i < config->count; i++) {
        struct voter_answer *answer = &recovery->answers[i];
        if (!node_id_equal(&config->voters[i].node, &voter->id)) continue;
        answer->voter = voter->id;
        answer->tenure = *asked;
        answer->heard_ms = cluster->now_ms;
        buffer_clear(&answer->body);
        buffer_append(&answer->body, body);
    }
}

static void answer(struct cluster *cluster, struct peer *asker, const struct shard_revision *asked)
{
    struct buffer body = { 0 };
    write_answer(cluster, asked, &body);
    if (asker == cluster->me) keep_answer(cluster, asker, asked, buffer_bytes(&body));
    group_send(cluster, asker,
               &(struct group_message){
                   .type = GROUP_TENURE_ANSWER, .shard = *asked, .body = buffer_bytes(&body) });
    buffer_fini(&body);
}

void voter_answers_on_message(struct cluster *cluster, struct peer *sender,
                              const struct group_message *message)
{
    if (message->type == GROUP_TENURE_ASK) {
        answer(cluster, sender, &message->shard);
        return;
    }
    keep_answer(cluster, sender, &message->shard, message->body);
    group_review_soon(cluster);
}

void voter_answers_ask(struct cluster *cluster)
{
    const struct metadata_shard *shard = group_my_active_shard(cluster);
    if (shard == NULL) return;
    struct recovery *recovery = &cluster->group->recovery;
    const struct voter_config *config = group_config(cluster);
    /* Wait for ASK_MS before first asking the voters what they remember of the shard's primary. An
     * ordinary failover ends sooner, and so asks nothing. */
    if (cluster->now_ms - MAX(recovery->since_ms, recovery->voters_asked_ms) < ASK_MS) return;
    recovery->voters_asked_ms = cluster->now_ms;
    struct group_message question = { .type = GROUP_TENURE_ASK, .shard = name_tenure(shard) };
    for (unsigned i = 0; i < config->count; i++) {
        struct peer *voter = group_find_voter(cluster, &config->voters[i]);
        if (voter == cluster->me)
            answer(cluster, voter, &question.shard);
        else if (voter != NULL && voter->is_eir)
            group_send(cluster, voter, &question);
    }
}

static bool counts(const struct cluster *cluster, const struct metadata_shard *shard,
                   unsigned place)
{
    const struct voter_answer *answer = &cluster->group->recovery.answers[place];
    return node_id_equal(&answer->voter, &group_config(cluster)->voters[place].node) &&
           node_id_equal(&answer->tenure.id, &shard->id) &&
           answer->tenure.revision == shard->primary.version &&
           cluster->now_ms - answer->heard_ms < ANSWER_MS;
}

struct voter_answers voter_answers_about(const struct cluster *cluster, const struct node_id *node)
{
    const struct metadata_shard *shard = group_my_active_shard(cluster);
    if (shard == NULL) return (struct voter_answers){ 0 };
    const struct voter_config *config = group_config(cluster);
    struct voter_answers answers = { .majority = voter_config_majority(config) };
    for (unsigned i = 0; i < config->count; i++) {
        if (!counts(cluster, shard, i)) {
            if (group_peer_is_silent(cluster, group_find_voter(cluster, &config->voters[i])))
                continue;
            return (struct voter_answers){ 0 };
        }
        bool has_missed;
        bool is_valid = read_answer(buffer_bytes(&cluster->group->recovery.answers[i].body), node,
                                    &answers.reports[answers.count++], &has_missed);
        ensure(is_valid); /* the voter's answer was validated when it arrived */
        answers.has_missed_writes |= has_missed;
    }
    return answers.count >= answers.majority ? answers : (struct voter_answers){ 0 };
}

void voter_answers_clear(struct cluster *cluster)
{
    for (unsigned i = 0; i < VOTERS_MAX; i++) {
        buffer_fini(&cluster->group->recovery.answers[i].body);
        cluster->group->recovery.answers[i] = (struct voter_answer){ 0 };
    }
}
