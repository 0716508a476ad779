/* Tests how many node failures a cluster is reported to survive, and the sentence that explains it,
 * for common shapes and placements of nodes. */
#include "base/bytes.h"
#include "lib/unit.h"
#include "node/bus/survival.h"
#include <string.h>

#define NODES_MAX 16

static struct survival survival;
static unsigned replicas_min, sync_copies;

/* Judges which failures a cluster survives. `words` describes the cluster, with one word per node;
 * a node's id is its index.
 *
 * A word's characters are, in order: the index of the node's primary, or '-'; 'v' for a voter, or
 * '.'; its host (L: loopback); its zone, or '.'. A last character may follow: '!' if the node is
 * down, '?' if it cannot save, 'd' if it has a disk error, or 'n' if its replica refuses
 * failovers. */
static const char *judge(const char *words, bool is_classic)
{
    static char texts[NODES_MAX][3][2];
    struct survival_node nodes[NODES_MAX];
    size_t count = 0;
    for (const char *word = words; *word != '\0'; count++) {
        ck_assert_uint_lt(count, NODES_MAX);
        texts[count][0][0] = (char)('0' + count);
        texts[count][1][0] = word[2];
        texts[count][2][0] = (char)(word[3] == '.' ? '\0' : word[3]);
        nodes[count] = (struct survival_node){
            .name = { .id = texts[count][0], .host = texts[count][1], .port = 1 },
            .zone = texts[count][2],
            .is_voter = word[1] == 'v',
            .is_up = word[4] != '!',
            .cannot_save = word[4] == '?',
            .has_disk_error = word[4] == 'd',
            .has_no_failover_replica = word[4] == 'n',
            .owner = word[0] == '-' ? -1 : word[0] - '0',
        };
        if (word[2] == 'L') nodes[count].name.host = "127.0.0.2";
        word += strcspn(word, " ");
        word += *word == ' ';
    }
    struct survival_facts facts = { nodes,      count,      replicas_min, sync_copies,
                                    is_classic, is_classic, false };
    survival_judge(&facts, &survival);
    return survival.clause;
}

static const struct {
    const char *nodes;
    unsigned losses;
    const char *clause;
} in_consensus[] = {
    { "0va. 0vb. 0vc.", 1, "survives the loss of any one node" },
    { "0va. 0vb. -vc.", 1, "survives the loss of any one node" },
    { "0va. 0vb. 0vc. 3vd. 3ve. 3.f.", 2, "survives the loss of any 2 nodes at once" },
    /* This cluster survives the loss of only one node. Its five voters would keep a quorum after
     * losing two nodes, but those two could be a whole shard. */
    { "0va. 0vb. 2vc. 2vd. 4ve. 4.f.", 1, "survives the loss of any one node" },
    { "0va. 0vb. 2vb. 2vc. 4vc. 4.a.", 1, "survives the loss of any one host" },
    { "0vL. 0vb. 2vb. 2vc. 4vc. 4.L.", 1, "survives the loss of any one node" },
    { "0va. 0vb. 0vc. 3va. 3vb. 3.c.", 2,
      "survives the loss of any 2 nodes at once, or of any one host" },
    { "0vax 0vby -vcz", 1, "survives the loss of any one node, or of any one zone" },
    { "0vax 0vby -vc.", 1, "survives the loss of any one node" },
    { "0va. 0vb. 0vb.", 1,
      "survives the loss of any one node, but not of host b, which holds 2 of the 3 voters" },
    { "0vax 0vby 0vcx", 1,
      "survives the loss of any one node, but not of zone x, which holds 2 of the 3 voters" },
    { "0vax 0.bx 2vcy 2vdz", 1,
      "survives the loss of any one node, but not of zone x, which holds every usable copy of "
      "primary 0" },
    /* One of five voters is already down, so the cluster would lose its majority if host a, which
     * runs two other voters, failed. */
    { "0va. 0va. 0vb. 0vc. 0vd.!", 1,
      "survives the loss of any one node, but not of host a, which holds 2 of the 5 voters" },
    { "0va. 0.b.", 0,
      "does not survive the loss of its only voter, 0 (a:1): a failover needs three nodes, of "
      "which one may be a witness without data (cluster-voter-only yes)" },
    { "0va. 0vb. 0vc.!", 0,
      "does not survive the loss of another voter: this node reaches 2 of the 3, and a failover "
      "needs 2" },
    { "0va. 0vb. -vc.?", 0,
      "does not survive the loss of a voter: 2 (c:1) cannot save its files, and so cannot vote" },
    { "0va.? 0vb. 0vc. 0vd. 0ve.", 1, "survives the loss of any one node" },
    { "0va. 0vb.! 0vc.!", 0,
      "cannot fail over: this node reaches 1 of the 3 voters, and 2 are needed" },
    { "0va. 0vb. 2vc.", 0,
      "does not survive the loss of node 2 (c:1): its shard has no other node that could take "
      "over" },
    { "0va. 1vb. 2vc.", 0,
      "does not survive the loss of node 0 (a:1): its shard has no other node that could take "
      "over (3 shards have none)" },
    { "0va. 0vb. 2.c.! -vd.", 0, "has lost primary 2 (c:1), and no replica can take over" },
    { "-va. -vb. -vc.", 0, "cannot fail over yet: this node knows no primary with slots" },
};

TEST_LOOP(consensus_mode_counts_voters_and_copies, 0, COUNT_OF(in_consensus))
{
    ck_assert_str_eq(judge(in_consensus[_i].nodes, false), in_consensus[_i].clause);
    ck_assert_uint_eq(survival.losses, in_consensus[_i].losses);
}

TEST(a_loss_that_leaves_too_few_replicas_for_writes_is_named)
{
    replicas_min = 1;
    ck_assert_str_eq(judge("0va. 0vb. 0vc.", false), "survives the loss of any one node");
    replicas_min = 2;
    ck_assert_str_eq(judge("0va. 0vb. 0vc.", false),
                     "survives the loss of any one node; a shard may then refuse writes, because "
                     "min-replicas-to-write is 2");
    replicas_min = 0;
}

TEST(a_loss_that_leaves_too_few_synchronous_copies_is_named)
{
    sync_copies = 2;
    ck_assert_str_eq(judge("0va. 0vb. 0vc.", false), "survives the loss of any one node");
    sync_copies = 3;
    ck_assert_str_eq(judge("0va. 0vb. 0vc.", false),
                     "survives the loss of any one node; a shard may then refuse synchronous "
                     "commands, because cluster-sync-copies is 3");
    sync_copies = 0;
}

TEST(a_successor_with_a_disk_error_is_named)
{
    ck_assert_str_eq(judge("0va. 0vb. -vc.d", false), "survives the loss of any one node");
    ck_assert_str_eq(judge("0va. 0vb.d -vc.", false),
                     "survives the loss of any one node; a shard may then refuse writes, because "
                     "node 1 cannot write its files");
}

TEST(the_option_that_leaves_a_shard_without_a_successor_is_named)
{
    ck_assert_str_eq(judge("0va.n 0vb. -vc.", false), "survives the loss of any one node");
    ck_assert_str_eq(judge("0va.n -vb. -vc.", false),
                     "does not survive the loss of node 0 (a:1): its shard has no other node that "
                     "could take over; a replica has the flag nofailover (see "
                     "cluster-replica-no-failover)");
}

#define PRICE "at the price that all writes stop while most voters, replicas included, are down"

TEST(classic_mode_says_what_it_lacks_and_what_consensus_costs)
{
    ck_assert_str_eq(judge("0va. 0.b. 0.c.", true),
                     "does not survive the loss of a primary: in classic mode a failover needs "
                     "three primaries with slots; with cluster-consensus yes three nodes suffice, "
                     "of which one may be a witness without data (cluster-voter-only yes), " PRICE);
    ck_assert_uint_eq(survival.losses, 0);
    ck_assert_str_eq(judge("0va. 0.b. 2vb. 2.c. 4vc. 4.a.", true),
                     "survives the loss of any one node; in classic mode only primaries vote and a "
                     "partial partition can give a shard two writers, which cluster-consensus yes "
                     "changes, " PRICE);
    ck_assert_uint_eq(survival.losses, 1);
}
