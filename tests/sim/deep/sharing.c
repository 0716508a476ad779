/* Simulated administrators, who change the cluster's shared settings (sharing.h). Like the
 * simulated operator, they reach the nodes without going through the simulated network.
 *
 * Each command has a number. All administrators add ACL selectors with these numbers to the same
 * user, so that user's selectors reveal a change that was lost or applied twice. Each administrator
 * also writes its numbers to an option and a function library of its own. The number found there
 * must not be lower than the last one acknowledged. */
#include "sharing.h"

#include "cluster/shared_view.h"
#include "cluster/view.h"
#include "config/config.h"
#include "engine/acl/acl.h"
#include "look.h"
#include "node/bus/bus.h"
#include "node/core/state.h"
#include "script/scripts.h"
#include "trace.h"
#include <stdio.h>

#define ADMINISTRATORS 3
#define RECORDS_MAX    600
/* The test's commands set shared options to numbers from this one upwards. It is above all values
 * in the nodes' configuration files. */
#define FIRST_NUMBER 1000
#define THINK_MS_MAX 600
#define POLL_MS      10
#define EQUAL_MS     30000
#define USER         "tenant"

static const char *const options[ADMINISTRATORS] = {
    "acllog-max-len",
    "commandlog-slow-execution-max-len",
    "tracking-table-max-keys",
};

enum subject { OF_USER, OF_OPTION, OF_LIBRARY, SUBJECT_COUNT };
enum result { UNKNOWN, ACKNOWLEDGED, REFUSED };

struct record {
    enum subject subject;
    unsigned administrator;
    enum result result;
    /* The number of the consensus group that the answering node was in when it acknowledged this
     * change of a shared setting. */
    uint64_t group_number;
};

struct administrator {
    struct record *open; /* the change whose reply is awaited, or NULL */
    unsigned who;
    uint32_t incarnation;
    connection_number connection;
};

struct sharing {
    struct administrator all[ADMINISTRATORS];
    struct record records[RECORDS_MAX];
    unsigned count;
    uint64_t acknowledged;
    bool is_paused;
};

void sharing_create(struct deep *deep)
{
    deep->sharing = memory_alloc_zero(sizeof(*deep->sharing));
    deep->sharing->is_paused = true;
    for (unsigned i = 0; i < ADMINISTRATORS; i++)
        deep_schedule(deep, 1, DEEP_SHARING_TURN)->who = i;
}

void sharing_destroy(struct deep *deep)
{
    memory_free(deep->sharing);
}

void sharing_write_config(unsigned who, struct buffer *into)
{
    buffer_printf(into,
                  "cluster-secret sesame\ncluster-secret-required yes\n"
                  "cluster-share users functions %s %s %s\nuser of-node-%u\n",
                  options[0], options[1], options[2], who);
    for (unsigned i = 0; i < ADMINISTRATORS; i++)
        buffer_printf(into, "%s %u\n", options[i], who + 1);
}

void sharing_pause(struct deep *deep, bool is_paused)
{
    deep->sharing->is_paused = is_paused;
}

uint64_t sharing_acknowledged(const struct deep *deep)
{
    return deep->sharing->acknowledged;
}

/* --- commands --- */

static void print_command(const struct record *record, unsigned number, struct buffer *into)
{
    unsigned own = record->administrator;
    if (record->subject == OF_USER)
        buffer_printf(into, "ACL SETUSER " USER " (~%u)\r\n", number);
    else if (record->subject == OF_OPTION)
        buffer_printf(into, "CONFIG SET %s %u\r\n", options[own], number);
    else
        buffer_printf(into,
                      "FUNCTION LOAD REPLACE \"#!lua name=l%u\\nserver.register_function('f%u', "
                      "function() return %u end)\"\r\n",
                      own, own, number);
}

static void send_command(struct deep *deep, unsigned own)
{
    struct sharing *sharing = deep->sharing;
    unsigned who = (unsigned)prng_below(&deep->prng, deep->node_count);
    struct deep_node *shell = &deep->nodes[who];
    if (!node_shell_runs(shell) || shell->membership != MEMBER) return;
    /* Skip a node that knows no others: a setting changed there would not reach the cluster. */
    if (cluster_peer_count(shell->node->cluster) == 1) return;
    struct record *record = &sharing->records[sharing->count];
    *record = (struct record){ (enum subject)prng_below(&deep->prng, SUBJECT_COUNT), own };
    struct buffer text = { 0 };
    print_command(record, FIRST_NUMBER + sharing->count++, &text);
    trace_note(deep, "a%u to n%u: %.*s", own, who, (int)text.size - 2, text.data);
    struct endpoint_names names = { .remote_ip = "127.0.0.1", .local_ip = "127.0.0.1" };
    struct node_input input = {
        .type = NODE_RECEIVED,
        .connection =
            node_accept(shell->node, CONNECTION_CLIENT, &names, node_shell_clock(deep, shell)),
        .bytes = buffer_bytes(&text),
    };
    sharing->all[own] = (struct administrator){ record, who, shell->incarnation, input.connection };
    node_shell_turn(deep, shell, &input, 1);
    buffer_fini(&text);
}

static void take_reply(struct deep *deep, struct administrator *administrator)
{
    struct deep_node *shell = &deep->nodes[administrator->who];
    struct record *record = administrator->open;
    if (shell->node == NULL || shell->incarnation != administrator->incarnation) {
        administrator->open = NULL;
        return;
    }
    const struct output *output = node_output(shell->node, administrator->connection);
    if (!node_shell_runs(shell) || (output != NULL && output->size == 0)) return;
    struct buffer reply = { 0 };
    if (output != NULL) output_copy(output, &reply);
    buffer_append_byte(&reply, '\0');
    trace_note(deep, "a%u: %.*s", record->administrator, (int)strcspn(reply.data, "\r"),
               reply.data);
    if (reply.data[0] == '-' && strstr(reply.data, " may ") == NULL) record->result = REFUSED;
    if (reply.data[0] == '+' || reply.data[0] == '$') {
        record->result = ACKNOWLEDGED;
        record->group_number = bus_group_number(shell->node);
        deep->sharing->acknowledged++;
    }
    buffer_fini(&reply);
    administrator->open = NULL;
    struct node_input input = { .type = NODE_CLOSED, .connection = administrator->connection };
    node_shell_turn(deep, shell, &input, 1);
}

void sharing_turn(struct deep *deep, unsigned own)
{
    struct sharing *sharing = deep->sharing;
    struct administrator *administrator = &sharing->all[own];
    if (administrator->open != NULL)
        take_reply(deep, administrator);
    else if (!sharing->is_paused && sharing->count < RECORDS_MAX)
        send_command(deep, own);
    time_ms in_ms =
        administrator->open != NULL ? POLL_MS : prng_between(&deep->prng, 1, THINK_MS_MAX);
    deep_schedule(deep, in_ms, DEEP_SHARING_TURN)->who = own;
}

/* --- the audit --- */

static void put_library(void *items, struct bytes name, struct bytes code)
{
    shared_items_put(items, SHARED_LIBRARY, name, code);
}

/* Prints the users, options and optionally the libraries that are in effect at the node, whatever
 * its metadata say. The text ends with a zero byte. */
static struct buffer print_node(const struct node *node, bool with_libraries)
{
    struct buffer text = { 0 };
    acl_users_print(&engine_acl(node->engine)->users, &text);
    for (unsigned i = 0; i < ADMINISTRATORS; i++) {
        buffer_printf(&text, "%s ", options[i]);
        config_print(node->config, bytes_text(options[i]), &text);
        buffer_append_byte(&text, '\n');
    }
    struct shared_items libraries = { 0 };
    if (with_libraries) scripts_visit_libraries(node->scripts, put_library, &libraries);
    SHARED_EACH(&libraries, SHARED_LIBRARY, item) buffer_append(&text, item->value);
    shared_items_fini(&libraries);
    buffer_append_byte(&text, '\0');
    return text;
}

static bool is_equal(const struct node *model, const struct node *node)
{
    if (node == NULL || !cluster_shares(node->cluster, SHARED_USERS)) return false;
    bool has_data = !node->config->cluster_voter_only;
    struct buffer its = print_node(node, has_data), expected = print_node(model, has_data);
    bool is_same = strcmp(its.data, expected.data) == 0;
    buffer_fini(&its);
    buffer_fini(&expected);
    return is_same;
}

static unsigned find_unequal(struct deep *deep)
{
    unsigned model = look_owner(deep, 0);
    if (model == DEEP_NOBODY) return 0;
    for (unsigned who = 0; who < deep->node_count; who++)
        if (deep->nodes[who].membership == MEMBER &&
            !is_equal(deep->nodes[model].node, deep->nodes[who].node))
            return who;
    return DEEP_NOBODY;
}

static bool are_idle(struct deep *deep)
{
    for (unsigned i = 0; i < ADMINISTRATORS; i++)
        if (deep->sharing->all[i].open != NULL) return false;
    return true;
}

static bool are_all_equal(struct deep *deep)
{
    return find_unequal(deep) == DEEP_NOBODY;
}

/* Each simulated administrator stores the numbers of its commands in an option and a function
 * library of its own. Finds in `text` the option or library that `record` changes, and returns the
 * number stored there, or 0 if there is none. */
static unsigned number_held(const char *text, const struct record *record)
{
    char before[64];
    if (record->subject == OF_OPTION)
        snprintf(before, sizeof(before), "%s ", options[record->administrator]);
    else
        snprintf(before, sizeof(before), "'f%u', function() return ", record->administrator);
    const char *at = strstr(text, before);
    uint64_t number = 0;
    if (at == NULL) return 0;
    at += strlen(before);
    return number_parse_unsigned(bytes_of(at, strcspn(at, " \n")), &number) ? (unsigned)number : 0;
}

/* Checks one recorded change against the shared settings in `text`. Tolerates a missing change if
 * it was made in an earlier consensus group, because a new group starts with the settings of the
 * node that founds it. */
static void check_record(struct deep *deep, const char *text, unsigned index, uint64_t group_number)
{
    const struct record *record = &deep->sharing->records[index];
    unsigned number = FIRST_NUMBER + index;
    bool is_applied, is_kept;
    if (record->subject == OF_USER) {
        char selector[32];
        snprintf(selector, sizeof(selector), "(~%u ", number);
        const char *at = strstr(text, selector);
        is_applied = is_kept = at != NULL;
        if (at != NULL && strstr(at + 1, selector) != NULL)
            deep_violate(deep, "shared twice: change %u", number);
    } else {
        is_applied = number_held(text, record) == number;
        is_kept = number_held(text, record) >= number;
    }
    if (record->result == REFUSED && is_applied)
        deep_violate(deep, "shared although refused: change %u", number);
    bool is_due = record->group_number == group_number || record->group_number == 0;
    if (record->result == ACKNOWLEDGED && !is_kept &&
        !exempt_if(EXEMPT_SHARED_IN_EARLIER_GROUP, !is_due))
        deep_violate(deep, "shared change lost: %u", number);
}

void sharing_audit(struct deep *deep)
{
    sharing_pause(deep, true);
    if (!deep_run_until(deep, are_idle, 3 * EQUAL_MS) && deep_violation(deep) == NULL)
        deep_violate(deep, "no answer: an administrator still waits");
    if (!deep->wants_consensus || deep_violation(deep) != NULL) return;
    if (!deep_run_until(deep, are_all_equal, EQUAL_MS)) {
        if (deep_violation(deep) == NULL)
            deep_violate(deep, "not shared: n%u has other settings", find_unequal(deep));
        return;
    }
    const struct node *node = deep->nodes[look_owner(deep, 0)].node;
    struct buffer text = print_node(node, true);
    for (unsigned i = 0; i < deep->sharing->count && deep_violation(deep) == NULL; i++)
        check_record(deep, text.data, i, bus_group_number(node));
    buffer_fini(&text);
}
