/* Translates the configuration into the options of the state machines (cores), and does the slow
 * work of applying a CONFIG SET. */
#ifndef EIR_NODE_CORE_OPTIONS_H
#define EIR_NODE_CORE_OPTIONS_H

#include "base/bytes.h"

struct cluster_options;
struct cluster_seed;
struct config;
struct engine_settings;
struct node;
struct primary_options;
struct session;

/* The maximum number of kinds of change that the shell applies for one CONFIG SET. struct
 * config_change holds the CONFIG SET while it waits for the shell. */
#define CONFIG_CHANGE_PARTS 6
struct config_change {
    struct config *before; /* owned: the options before the change; NULL: no CONFIG SET waits */
    uint32_t areas;
    uint64_t session_id; /* the client that waits for CONFIG SET's reply; 0: none */
    /* For each kind of change that the shell applies, the option that CONFIG SET's error names if
     * that change fails; or NULL. */
    const char *blamed[CONFIG_CHANGE_PARTS];
};

void options_engine(const struct node *node, struct engine_settings *settings);
/* Passes the options for the key sampling of HOTKEYS to the engine. */
void options_sample_keys(struct node *node);
/* Returns the rules for storing values, as the node's options set them. The field `hash_key` is
 * left unset. */
struct value_rules options_value_rules(const struct node *node);
void options_primary(const struct node *node, struct primary_options *options);
/* Fills in the cluster core's options. `seeds` must hold config->cluster_seeds.count entries. */
void options_cluster(const struct node *node, struct cluster_options *options,
                     struct cluster_seed *seeds);
/* After CONFIG SET: passes the new values to the cores and the services. */
void options_apply(struct node *node, uint32_t areas);
/* A CONFIG SET that changes the listeners or the working directory is passed to the shell, which
 * owns them. If the shell fails, the whole CONFIG SET is undone. options_await_shell takes
 * ownership of the old configuration `before`, and makes `session` wait for the reply. */
bool options_need_shell(uint32_t areas);
void options_await_shell(struct node *node, struct session *session, uint32_t areas,
                         struct config *before, const struct bytes *pairs, size_t pair_count);
/* Asks the shell, by NODE_APPLY, to apply the options of the pending CONFIG SET. */
void options_send_to_shell(struct node *node);
void options_applied(struct node *node, uint32_t failed_area);
/* Lets a CONFIG SET of `appendonly` wait for the answer of the AOF's thread. */
void options_await_aof(struct node *node, struct session *session, uint32_t areas,
                       struct config *before);
void options_aof_switched(struct node *node, bool is_done);
void options_forget_change(struct node *node);
/* Whether clients must authenticate, because the default user has a password or is disabled. */
bool options_has_password(const struct node *node);
/* Applies script-memory-limit and maxmemory-scripts. */
void options_limit_scripts(struct node *node);

#endif
