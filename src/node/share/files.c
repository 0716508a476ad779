/* What this node's configuration files say about the shared settings, and the changes that it
 * proposes without a client's command: the first values in a new group, and a new value that most
 * members' files now have (cluster/consensus/shared_files.h). */
#include "node/core/events.h"
#include "node/share/internal.h"

void own_files_init(struct node *node)
{
    struct own_files *files = &share_of(node)->files;
    files->config = config_copy(node->config);
    files->config->as_given = node->config->as_given;
    node->config->as_given = NULL;
    shared_users_collect(node, &files->users);
    if (!shared_items_fit(&files->users)) shared_items_fini(&files->users);
}

void own_files_fini(struct own_files *files)
{
    config_destroy(files->config);
    shared_items_fini(&files->users);
    buffer_fini(&files->note);
}

void share_on_config_written(struct node *node)
{
    if (node->cluster == NULL) return;
    struct share *share = share_of(node);
    config_destroy(share->files.config);
    share->files.config = config_copy(node->config);
    share->files.is_config_written = share->is_due = true;
    share->is_current = false;
    if (node->config->aclfile[0] == '\0') share_on_users_written(node);
}

/* --- digests --- */

static uint32_t digest_of_users(const struct shared_items *items)
{
    struct buffer text = { 0 };
    SHARED_EACH(items, SHARED_USER, item)
    {
        buffer_append(&text, item->value);
        buffer_append_byte(&text, '\n');
    }
    uint32_t digest = shared_digest(buffer_bytes(&text));
    buffer_fini(&text);
    return digest;
}

/* Fills `entry` with the digest of a setting as this node's files give it. Returns false for a
 * setting that no file holds. The digest of an unedited file must stay the same across Eir
 * releases, or the file would count as changed after an upgrade, and undo a later CONFIG SET. */
static bool entry_of(const struct own_files *files, struct bytes setting, struct note_entry *entry)
{
    if (bytes_equal(setting, BYTES(SHARED_USERS))) {
        *entry = (struct note_entry){ setting, digest_of_users(&files->users),
                                      files->are_users_written };
        return files->users.count > 0;
    }
    struct buffer value = { 0 };
    bool is_option = config_print_as_given(files->config, setting, &value);
    *entry = (struct note_entry){ setting, shared_digest(buffer_bytes(&value)),
                                  files->is_config_written };
    buffer_fini(&value);
    return is_option;
}

static uint32_t digest_in_effect(const struct shared_items *items, struct bytes setting)
{
    if (bytes_equal(setting, BYTES(SHARED_USERS))) return digest_of_users(items);
    const struct shared_item *item = shared_items_find(items, SHARED_OPTION, setting);
    if (item != NULL) return shared_digest(item->value);
    const struct config_row *row = config_row_find(setting);
    return row != NULL ? shared_digest(bytes_text(row->preset)) : 0;
}

/* Returns the space-separated names of the shared settings that members' configuration files can
 * change: the option cluster-share, and each setting that it lists. */
static struct buffer settings_of(const struct shared_items *items)
{
    struct buffer names = { 0 };
    buffer_append_text(&names, SHARED_LIST);
    if (shared_list(items).size > 0) buffer_append_byte(&names, ' ');
    buffer_append(&names, shared_list(items));
    return names;
}

/* --- the note --- */

static void compare(struct node *node, const struct shared_items *items, struct bytes setting)
{
    const char *remedy = "a command changes it, or most members' files change alike";
    struct note_entry entry;
    if (!entry_of(&share_of(node)->files, setting, &entry)) return;
    const struct shared_guarantee *guarantee = shared_guarantee_find(setting);
    if ((guarantee != NULL && guarantee->ignores_files) ||
        sync_option_is_weaker(share_of(node)->files.config, items, setting))
        remedy = SHARE_BY_COMMAND;
    const struct shared_item *item = shared_items_find(items, SHARED_OPTION, setting);
    bool is_same_if_adjusted =
        item != NULL && shared_option_has_value(share_of(node)->files.config, setting, item->value);
    if (entry.digest != digest_in_effect(items, setting) && !is_same_if_adjusted)
        node_emit(node, EVENT_SHARED_FILE_DIFFERS, .name = setting, .cause = remedy);
}

/* Whether any option in shared_guarantees is in use: this node's value is not the default, or the
 * cluster has a shared value. A cluster with only the defaults does not record what its members'
 * configuration files say, because each such record costs a consensus commit. */
static bool are_guarantees_used(const struct config *config, const struct shared_items *items)
{
    for (size_t i = 0; i < shared_guarantee_count; i++) {
        struct bytes name = bytes_text(shared_guarantees[i].name);
        struct bytes preset = bytes_text(shared_guarantees[i].preset);
        if (shared_guarantees[i].ignores_files) continue;
        if (!shared_option_has_value(config, name, preset) ||
            shared_items_find(items, SHARED_OPTION, name) != NULL)
            return true;
    }
    return false;
}

void own_files_review(struct node *node, const struct shared_items *items)
{
    struct own_files *files = &share_of(node)->files;
    buffer_clear(&files->note);
    if (share_awaits_founder(node)) return;
    size_t first_count =
        shared_items_find(items, SHARED_OPTION, BYTES(SHARED_VOTER_PREFERENCE)) != NULL;
    bool is_used = items->count > first_count || files->config->cluster_share[0] != '\0';
    struct buffer names = settings_of(items);
    struct bytes rest = buffer_bytes(&names);
    for (struct bytes name; is_used && bytes_next_part(&rest, ' ', &name);) {
        struct note_entry entry;
        if (entry_of(files, name, &entry)) put_note_entry(&files->note, &entry);
        if (!files->is_compared) compare(node, items, name);
    }
    buffer_fini(&names);
    /* If the bus is unprotected, drop this node's note, the summary of its configuration files for
     * the other nodes. The note may hold digests of passwords. */
    if (!share_bus_is_protected(node->config)) buffer_clear(&files->note);
    /* A member's note is its record in the metadata of what its own files configure. Once any
     * member has a note, include the options of `shared_guarantees` in this node's note: if the
     * configuration file drops such an option, an earlier note that named it must be replaced. */
    bool notes_guarantees = files->note.size > 0 || shared_items_size(items, SHARED_NOTE) > 0 ||
                            are_guarantees_used(files->config, items);
    for (size_t i = 0; i < shared_guarantee_count; i++) {
        struct bytes name = bytes_text(shared_guarantees[i].name);
        struct note_entry entry;
        if (notes_guarantees && !shared_guarantees[i].ignores_files &&
            entry_of(files, name, &entry))
            put_note_entry(&files->note, &entry);
        if (!files->is_compared && !share_is_founder(node)) compare(node, items, name);
    }
    files->is_compared = true;
}

/* --- proposals --- */

/* Discards a prepared change of a shared setting if preparing it gave an error, or if the shared
 * settings would become too large. */
static void check(struct node *node, struct proposal *proposal, struct bytes setting)
{
    struct shared_items result = shared_change_apply(&proposal->change, proposal->base);
    bool fits = shared_items_fit(&result);
    shared_items_fini(&result);
    if (proposal->reply.size == 0 && fits) return;
    buffer_append_byte(&proposal->reply, '\0');
    /* Skip the error reply's code, such as "-ERR", to get the message to log. */
    const char *reason = strchr(proposal->reply.data, ' ');
    struct share *share = share_of(node);
    if (!share->is_refusal_logged)
        node_emit(node, EVENT_SHARED_REFUSED, .name = setting,
                  .cause = reason != NULL ? reason + 1 : SHARE_TOO_LARGE,
                  .is_cause_private = reason != NULL);
    share->is_refusal_logged = true;
    buffer_clear(&proposal->reply);
    shared_items_fini(&proposal->change);
}

static void propose_first_values(struct node *node, struct proposal *proposal)
{
    const struct shared_items *base = proposal->base;
    if (!shared_items_find(base, SHARED_OPTION, BYTES(SHARED_LIST)) &&
        node->config->cluster_share[0] != '\0') {
        shared_option_propose(node, proposal, node->config, SHARED_LIST);
        check(node, proposal, BYTES(SHARED_LIST));
    }
    for (size_t i = 0; i < shared_guarantee_count; i++) {
        const struct shared_guarantee *guarantee = &shared_guarantees[i];
        struct bytes name = bytes_text(guarantee->name);
        if (share_gives_first_value(node, i) && !shared_items_find(base, SHARED_OPTION, name) &&
            !shared_option_has_value(node->config, name, bytes_text(guarantee->absent)))
            shared_option_propose(node, proposal, node->config, guarantee->name);
    }
}

static void propose_from_files(struct node *node, struct proposal *proposal,
                               const struct note_entry *entry)
{
    const struct own_files *files = &share_of(node)->files;
    size_t count_before = proposal->change.count;
    if (bytes_equal(entry->setting, BYTES(SHARED_USERS))) {
        shared_users_replace(proposal, &files->users);
        shared_option_propose(node, proposal, files->config, "requirepass");
    } else if (!sync_option_is_weaker(files->config, proposal->base, entry->setting)) {
        shared_option_propose(node, proposal, files->config, config_row_find(entry->setting)->name);
    }
    /* A cluster-sync-* option that the cluster core refuses is proposed again and again, so the
     * repeats are not logged. */
    bool is_repeated = share_is_guarantee(entry->setting) && share_of(node)->is_refusal_logged;
    share_of(node)->is_refusal_logged = is_repeated;
    check(node, proposal, entry->setting);
    shared_change_reduce(&proposal->change, proposal->base);
    if (proposal->change.count > count_before && !is_repeated)
        node_emit(node, EVENT_SHARED_FILES_AGREE, .name = entry->setting);
    shared_change_settle(&proposal->change, entry->setting, entry->digest);
}

/* Proposes new values for shared settings on which most members' configuration files agree. It
 * proposes one setting at a time, except that the two cluster-sync-* options go together. A refused
 * change of those two is retried. */
static void propose_due(struct node *node, struct proposal *proposal)
{
    bool has_sync_option = false;
    SHARED_EACH(proposal->base, SHARED_AGREED, item)
    {
        struct note_entry entry;
        if (!shared_is_due(item) || !entry_of(&share_of(node)->files, item->name, &entry)) continue;
        if (entry.digest != shared_agreed_digest(item)) continue;
        if (share_is_guarantee(item->name) ? share_is_founders_time(node)
                                           : !share_bus_is_protected(node->config))
            continue;
        bool is_sync_option = sync_option_is_one(item->name);
        if (is_sync_option
                ? !sync_options_may_follow_files(node, cluster_shared_metadata(node->cluster))
                : has_sync_option)
            continue;
        propose_from_files(node, proposal, &entry);
        if (!is_sync_option) return;
        has_sync_option = true;
    }
}

bool own_files_propose(struct node *node, struct proposal *proposal)
{
    if (share_is_founder(node)) propose_first_values(node, proposal);
    sync_options_propose_missing(node, proposal);
    if (proposal->change.count > 0) return true;
    if (share_awaits_founder(node)) return false;
    propose_due(node, proposal);
    if (proposal->change.count > 0 || share_of(node)->is_refusal_logged ||
        !share_bus_is_protected(node->config))
        return proposal->change.count > 0;
    if (share_is_in(proposal->base, SHARED_FUNCTIONS) && shared_functions_start(node, proposal))
        check(node, proposal, BYTES(SHARED_FUNCTIONS));
    return proposal->change.count > 0;
}
