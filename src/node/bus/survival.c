/* Judges whether the cluster would survive the loss of a node, host or zone. It does if a majority
 * of the voters and one copy of each shard remain.
 *
 * Hosts are told apart only by their addresses, but containers on one machine have different
 * addresses. So a warning about the loss of a host is always allowed, while survival is promised
 * only where each address has several nodes. Zones are declared by the operator, so for them both
 * verdicts are given. */
#include "node/bus/survival.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define NODE_FORMAT     "%.40s (%s:%u)"
#define NODE_TEXT(node) (node)->name.id, (node)->name.host, (node)->name.port

#define WITNESS "a witness without data (cluster-voter-only yes)"
#define PRICE   "at the price that all writes stop while most voters, replicas included, are down"

#define MAY_REFUSE "; a shard may then refuse "

/* A failure domain is a set of nodes that fail together. */
enum domain { DOMAIN_HOST, DOMAIN_ZONE, DOMAIN_COUNT };

/* The running nodes that could serve the slots of one primary. */
struct shard_copies {
    unsigned count;
    const struct survival_node *first;
    /* For hosts and for zones: whether the nodes that could serve the shard are in more than
     * one. */
    bool is_spread[DOMAIN_COUNT];
};

struct survival_judgement {
    const struct survival_facts *facts;
    struct survival *survival;
    /* Owned; for each primary, by its index, the running nodes that could serve its slots. */
    struct shard_copies *copies;
    int spare_voters; /* how many more voters can vote than a majority needs */
    /* A reachable voter that cannot save its state to disk, or NULL. */
    const struct survival_node *unsaved_voter;
    /* A running node that holds a shard's data and has a disk error, or NULL. */
    const struct survival_node *failing_copy;
    unsigned fewest_copies;
    /* The first of the primaries whose data are held by the fewest nodes, or NULL. */
    const struct survival_node *weakest;
    unsigned weakest_count;
    /* For hosts and for zones: whether that location is unknown for some running node that votes or
     * holds a shard's data. */
    bool is_unknown[DOMAIN_COUNT];
};

__attribute__((format(printf, 2, 3))) static void say(struct survival_judgement *judgement,
                                                      const char *format, ...)
{
    char *clause = judgement->survival->clause;
    size_t size = strlen(clause);
    va_list list;
    va_start(list, format);
    (void)vsnprintf(clause + size, sizeof(judgement->survival->clause) - size, format, list);
    va_end(list);
}

static const char *domain_of(const struct survival_node *node, enum domain domain)
{
    return domain == DOMAIN_HOST ? node->name.host : node->zone;
}

static bool can_vote(const struct survival_node *node)
{
    return node->is_voter && node->is_up && !node->cannot_save;
}

static void count_node(struct survival_judgement *judgement, const struct survival_node *node)
{
    judgement->survival->voters += node->is_voter;
    if (!node->is_up || (!node->is_voter && node->owner < 0)) return;
    judgement->survival->voters_reachable += node->is_voter;
    judgement->spare_voters += can_vote(node);
    if (node->is_voter && node->cannot_save) judgement->unsaved_voter = node;
    for (enum domain domain = 0; domain < DOMAIN_COUNT; domain++)
        judgement->is_unknown[domain] |= domain_of(node, domain)[0] == '\0';
    if (node->owner < 0) return;
    ensure((size_t)node->owner < judgement->facts->count);
    struct shard_copies *copies = &judgement->copies[node->owner];
    if (copies->count++ == 0) copies->first = node;
    if (node->has_disk_error) judgement->failing_copy = node;
    for (enum domain domain = 0; domain < DOMAIN_COUNT; domain++)
        copies->is_spread[domain] |=
            strcmp(domain_of(node, domain), domain_of(copies->first, domain)) != 0;
}

static void count_all(struct survival_judgement *judgement)
{
    const struct survival_facts *facts = judgement->facts;
    const struct survival *survival = judgement->survival;
    for (size_t i = 0; i < facts->count; i++) count_node(judgement, &facts->nodes[i]);
    judgement->spare_voters -= (int)(survival->voters / 2 + 1);
    judgement->fewest_copies = UINT_MAX;
    for (size_t i = 0; i < facts->count; i++) {
        const struct survival_node *node = &facts->nodes[i];
        unsigned count = judgement->copies[i].count;
        if (node->owner != (ptrdiff_t)i || count > judgement->fewest_copies) continue;
        if (count < judgement->fewest_copies) {
            judgement->fewest_copies = count;
            judgement->weakest = node;
            judgement->weakest_count = 0;
        }
        judgement->weakest_count++;
    }
}

/* ---- hosts and zones ---- */

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Returns how many reachable voters the host or zone with most of them has. */
static unsigned find_most_voters(const struct survival_judgement *judgement, enum domain domain,
                                 const char **name)
{
    const struct survival_facts *facts = judgement->facts;
    const char **names = memory_alloc(facts->count * sizeof(*names));
    size_t count = 0;
    for (size_t i = 0; i < facts->count; i++)
        if (can_vote(&facts->nodes[i])) names[count++] = domain_of(&facts->nodes[i], domain);
    qsort(names, count, sizeof(*names), compare_texts);
    unsigned most = 0, run = 0;
    for (size_t i = 0; i < count; i++) {
        run = i > 0 && strcmp(names[i], names[i - 1]) == 0 ? run + 1 : 1;
        if (run <= most) continue;
        most = run;
        *name = names[i];
    }
    memory_free(names);
    return most;
}

/* Whether different IP addresses of nodes can be taken to mean different machines. They cannot if
 * some node has an address to itself, because it may be a container on a shared machine. Nor can
 * they if an address is a loopback address, because one machine has many of those. */
static bool addresses_are_hosts(const struct survival_facts *facts)
{
    for (size_t i = 0; i < facts->count; i++) {
        const char *host = facts->nodes[i].name.host;
        if (host[0] == '\0' || strncmp(host, "127.", 4) == 0) return false;
        size_t other = 0;
        while (other < facts->count &&
               (other == i || strcmp(facts->nodes[other].name.host, host) != 0))
            other++;
        if (other == facts->count) return false;
    }
    return true;
}

/* Adds to the report a host or zone whose loss the cluster would not survive. Returns false if
 * there is none. */
static bool say_weak_domain(struct survival_judgement *judgement, enum domain domain)
{
    const char *kind = domain == DOMAIN_HOST ? "host" : "zone";
    const char *name = "";
    unsigned most = find_most_voters(judgement, domain, &name);
    if ((int)most > judgement->spare_voters && name[0] != '\0') {
        say(judgement, ", but not of %s %.64s, which holds %u of the %u voters", kind, name, most,
            judgement->survival->voters);
        return true;
    }
    for (size_t i = 0; i < judgement->facts->count; i++) {
        const struct shard_copies *copies = &judgement->copies[i];
        if (copies->count == 0 || copies->is_spread[domain]) continue;
        name = domain_of(copies->first, domain);
        if (name[0] == '\0') continue;
        say(judgement, ", but not of %s %.64s, which holds every usable copy of primary %.40s",
            kind, name, judgement->facts->nodes[i].name.id);
        return true;
    }
    return false;
}

/* ---- the sentence ---- */

static void say_losses(struct survival_judgement *judgement)
{
    unsigned losses = judgement->survival->losses;
    if (losses == 1)
        say(judgement, "survives the loss of any one node");
    else
        say(judgement, "survives the loss of any %u nodes at once", losses);
    if (say_weak_domain(judgement, DOMAIN_HOST)) return;
    /* In classic mode, never report that the cluster survives the loss of a host. The primaries are
     * the voters there, and failovers may put a majority of them on one host. */
    if (!judgement->facts->is_classic && addresses_are_hosts(judgement->facts)) {
        /* A cluster that survives the loss of any host also survives that of one node, so drop the
         * clause about one node. */
        if (losses == 1) judgement->survival->clause[0] = '\0';
        say(judgement, "%s any one host", losses == 1 ? "survives the loss of" : ", or of");
    }
    if (say_weak_domain(judgement, DOMAIN_ZONE)) return;
    if (!judgement->is_unknown[DOMAIN_ZONE]) say(judgement, ", or of any one zone");
}

/* A failover restores the slots, but the new primary may still refuse writes. */
static void say_refusals(struct survival_judgement *judgement)
{
    const struct survival_facts *facts = judgement->facts;
    unsigned copies_left = judgement->fewest_copies - judgement->survival->losses;
    if (copies_left <= facts->replicas_min)
        say(judgement, MAY_REFUSE "writes, because min-replicas-to-write is %u",
            facts->replicas_min);
    else if (judgement->failing_copy != NULL)
        say(judgement, MAY_REFUSE "writes, because node %.40s cannot write its files",
            judgement->failing_copy->name.id);
    else if (copies_left < facts->sync_copies)
        say(judgement, MAY_REFUSE "synchronous commands, because cluster-sync-copies is %u",
            facts->sync_copies);
}

static void say_too_few_voters(struct survival_judgement *judgement)
{
    const struct survival_facts *facts = judgement->facts;
    const struct survival *survival = judgement->survival;
    if (facts->is_classic && survival->voters < 3) {
        say(judgement, "does not survive the loss of a primary: in classic mode a failover needs "
                       "three primaries with slots");
    } else if (survival->voters == 1) {
        const struct survival_node *voter = facts->nodes;
        while (!voter->is_voter) voter++;
        say(judgement,
            "does not survive the loss of its only voter, " NODE_FORMAT
            ": a failover needs three nodes, of which one may be " WITNESS,
            NODE_TEXT(voter));
    } else {
        say(judgement,
            "does not survive the loss of another voter: this node reaches %u of the %u, and a "
            "failover needs %u",
            survival->voters_reachable, survival->voters, survival->voters / 2 + 1);
    }
}

static void say_no_loss(struct survival_judgement *judgement)
{
    const struct survival *survival = judgement->survival;
    const struct survival_node *weakest = judgement->weakest;
    if (judgement->spare_voters <= 0 && judgement->unsaved_voter != NULL) {
        say(judgement,
            "does not survive the loss of a voter: " NODE_FORMAT
            " cannot save its files, and so cannot vote",
            NODE_TEXT(judgement->unsaved_voter));
    } else if (judgement->spare_voters < 0) {
        say(judgement, "cannot fail over: this node reaches %u of the %u voters, and %u are needed",
            survival->voters_reachable, survival->voters, survival->voters / 2 + 1);
    } else if (judgement->fewest_copies == 0) {
        say(judgement, "has lost primary " NODE_FORMAT ", and no replica can take over",
            NODE_TEXT(weakest));
    } else if (judgement->spare_voters == 0) {
        say_too_few_voters(judgement);
    } else {
        const struct survival_node *last = judgement->copies[weakest->owner].first;
        say(judgement,
            "does not survive the loss of node " NODE_FORMAT
            ": its shard has no other node that could take over",
            NODE_TEXT(last));
        if (judgement->weakest_count > 1)
            say(judgement, " (%u shards have none)", judgement->weakest_count);
    }
    if (judgement->fewest_copies <= 1 && weakest->has_no_failover_replica)
        say(judgement, "; a replica has the flag nofailover (see cluster-replica-no-failover)");
}

static void say_advice(struct survival_judgement *judgement)
{
    if (judgement->survival->voters < 3)
        say(judgement,
            "; with cluster-consensus yes three nodes suffice, of which one may be " WITNESS
            ", " PRICE);
    else
        say(judgement, "; in classic mode only primaries vote and a partial partition can give a "
                       "shard two writers, which cluster-consensus yes changes, " PRICE);
}

void survival_judge(const struct survival_facts *facts, struct survival *survival)
{
    ensure(facts->count > 0);
    *survival = (struct survival){ .losses = 0 };
    struct survival_judgement judgement = {
        .facts = facts,
        .survival = survival,
        .copies = memory_alloc_zero(facts->count * sizeof(struct shard_copies)),
    };
    count_all(&judgement);
    if (judgement.weakest == NULL || survival->voters == 0) {
        say(&judgement, "cannot fail over yet: this node knows no %s",
            judgement.weakest == NULL ? "primary with slots" : "voter");
    } else if (facts->is_down_for_slots) {
        say(&judgement, "is down: not all slots have a primary");
    } else {
        if (judgement.spare_voters > 0 && judgement.fewest_copies > 1)
            survival->losses = MIN((unsigned)judgement.spare_voters, judgement.fewest_copies - 1);
        if (survival->losses > 0) {
            say_losses(&judgement);
            say_refusals(&judgement);
        } else {
            say_no_loss(&judgement);
        }
        if (facts->advises_consensus) say_advice(&judgement);
    }
    memory_free(judgement.copies);
}
