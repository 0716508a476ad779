/* The directory of a local cluster. It holds cluster.json, a sub-directory node-N for each node,
 * and the sub-directory tls.
 *
 * The user may choose a directory that holds other files, which must never be deleted. So the tool
 * records a sub-directory's name only if it is unused, records it before creating the
 * sub-directory, and removes only what it has recorded. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/directory.h"
#include "os/disk.h"
#include "os/owner.h"
#include "os/process.h"
#include "os/terminal.h"

#define STATE_NAME     "cluster.json"
#define LOG_BYTES_MAX  (256 * MIB)
#define NODES_CONF_MAX (16 * MIB)

char *store_absolute(const char *path)
{
    char here[4096];
    while (bytes_starts_with(bytes_text(path), BYTES("./")) && path[2] != '/') path += 2;
    size_t size = strcmp(path, ".") == 0 ? 0 : strlen(path);
    while (size > 1 && path[size - 1] == '/') size--;
    if (path[0] == '/' || process_working_directory(here, sizeof(here)))
        return word_format("%.*s", (int)MAX(size, (size_t)1), path[0] != '\0' ? path : ".");
    return word_format("%s%s%.*s", here, size > 0 && here[1] != '\0' ? "/" : "", (int)size, path);
}

char *store_path(const struct local *local, const char *name)
{
    return word_format("%s/%s", local->directory, name);
}

char *store_node_path(const struct local *local, int index)
{
    return word_format("%s/node-%d", local->directory, index);
}

enum err store_try_lock(struct local *local, time_ms timeout_ms)
{
    if (local->lock >= 0) return ERR_NONE;
    for (time_ms deadline_ms = clock_now_ms() + timeout_ms;; process_wait(LOCAL_POLL_US)) {
        enum err err = directory_lock(local->directory, &local->lock);
        if (err != ERR_LOCKED || clock_now_ms() >= deadline_ms) return err;
    }
}

bool store_lock(struct local *local)
{
    time_ms deadline_ms = clock_now_ms() + local->options.timeout_ms;
    enum err err;
    do {
        err = store_try_lock(local, 100);
    } while (err == ERR_LOCKED && clock_now_ms() < deadline_ms && !terminal_is_interrupted());
    if (!err || err == ERR_NOT_FOUND) return true;
    return local_fail(local, "cannot lock %s: %s", local->directory, err_text(err));
}

void store_unlock(struct local *local)
{
    directory_unlock(local->lock);
    local->lock = -1;
}

/* Forgets the recorded pids after a reboot, when pid and start time may match another process, and
 * in a copy of the cluster's directory, where they name the original's nodes. */
static void forget_foreign_processes(struct local *local)
{
    struct local_state *state = &local->state;
    int64_t boot_id = (int64_t)process_boot_id();
    char *first_node = store_node_path(local, 0);
    bool is_copy = state->first_node != NULL && directory_is_other(state->first_node, first_node);
    memory_free(first_node);
    if (is_copy || (state->boot_id != 0 && boot_id != 0 && state->boot_id != boot_id)) {
        for (size_t i = 0; i < state->node_count; i++) state->nodes[i].process.pid = 0;
        state->supervisor.pid = 0;
    }
    state->boot_id = boot_id;
}

bool store_load(struct local *local)
{
    struct buffer text = { 0 };
    char *path = store_path(local, STATE_NAME);
    local_state_fini(&local->state);
    /* The tool must run as the owner of cluster.json, because the file names a program to run. Root
     * switches to that user, since `docker exec` runs as root even if the nodes belong to another
     * user. */
    enum err err = owner_read_as(path, LOCAL_STATE_SIZE_MAX, &text);
    if (!err && !local_state_parse(buffer_bytes(&text), &local->state)) err = ERR_INVALID;
    if (!err)
        forget_foreign_processes(local);
    else if (err == ERR_INVALID || err == ERR_TOO_LARGE)
        local_fail(local, "%s was not made by this tool; choose another --dir", path);
    else if (err == ERR_PERMISSION)
        local_fail(local, "%s belongs to another user", path);
    else if (err != ERR_NOT_FOUND)
        local_fail(local, "cannot read %s: %s", path, err_text(err));
    buffer_fini(&text);
    memory_free(path);
    return !err || err == ERR_NOT_FOUND;
}

bool store_save(struct local *local)
{
    struct buffer text = { 0 };
    struct disk *disk = os_disk_create();
    char *path = store_path(local, STATE_NAME);
    local_state_print(&local->state, local->directory, &text);
    /* cluster.json is private, because an option in it may be a password. */
    enum err err = text.size > LOCAL_STATE_SIZE_MAX
                       ? ERR_TOO_LARGE
                       : disk_replace_private(disk, path, buffer_bytes(&text));
    if (err) local_fail(local, "cannot write %s: %s", path, err_text(err));
    memory_free(path);
    os_disk_destroy(disk);
    buffer_fini(&text);
    return !err;
}

static struct word_list list_paths(const struct local *local, size_t first, size_t count,
                                   bool with_tls)
{
    struct word_list paths = { 0 };
    for (size_t i = first; i < first + count; i++)
        words_adopt(&paths, store_node_path(local, (int)i));
    if (with_tls) words_adopt(&paths, store_path(local, "tls"));
    return paths;
}

bool store_check_unused(struct local *local, size_t first, size_t count, bool with_tls)
{
    struct word_list paths = list_paths(local, first, count, with_tls);
    bool is_unused = true;
    for (size_t i = 0; i < paths.count && is_unused; i++)
        if (directory_has_entry(paths.items[i]))
            is_unused = local_fail(
                local, "%s was not made by this tool; remove it, or choose another --dir",
                paths.items[i]);
    words_fini(&paths);
    return is_unused;
}

bool store_node_has(const struct local *local, int index, const char *name)
{
    char *path = word_format("%s/node-%d/%s", local->directory, index, name);
    bool has = directory_has_entry(path);
    memory_free(path);
    return has;
}

bool store_add_nodes(struct local *local, size_t count)
{
    struct word_list paths = list_paths(local, local->state.node_count, count, false);
    for (size_t i = 0; i < count; i++) local_state_add_node(&local->state);
    bool is_good = store_save(local);
    for (size_t i = 0; i < paths.count && is_good; i++) {
        enum err err = directory_create_private(paths.items[i]);
        if (err) is_good = local_fail(local, "cannot create %s: %s", paths.items[i], err_text(err));
    }
    words_fini(&paths);
    return is_good;
}

/* Removes the directories in `paths`, but leaves a symbolic link that has replaced one of them.
 * With `ends_with_file` the last path is a file, and is removed in any case. */
static bool remove_paths(struct local *local, struct word_list paths, bool ends_with_file)
{
    enum err err = ERR_NONE;
    for (size_t i = 0; i < paths.count && !err; i++) {
        const char *path = paths.items[i];
        if ((ends_with_file && i + 1 == paths.count) || directory_is_real(path))
            err = directory_remove_tree(path);
        else if (directory_has_entry(path))
            local_say(local, "%s is not the directory that was made there, and stays.\n", path);
        if (err) local_fail(local, "cannot remove %s: %s", path, err_text(err));
    }
    words_fini(&paths);
    return !err;
}

bool store_remove_nodes(struct local *local)
{
    if (!remove_paths(local, list_paths(local, 0, local->state.node_count, false), false))
        return false;
    local->state.node_count = 0;
    return true;
}

bool store_remove(struct local *local)
{
    struct word_list paths = list_paths(local, 0, local->state.node_count, local->state.has_tls);
    /* The state file is removed last, so that a failed removal can be retried. */
    words_adopt(&paths, store_path(local, STATE_NAME));
    if (!remove_paths(local, paths, true)) return false;
    local_state_fini(&local->state);
    return true;
}

void store_remove_directory(const struct local *local)
{
    enum err err = directory_remove(local->directory);
    /* A failed removal is ignored: the directory may hold other files, or be a link or a mount
     * point. */
    (void)err;
}

/* Appends at most the last `size_max` bytes. Returns whether they are the whole file. */
static bool read_end(struct file *file, uint64_t size_max, struct buffer *into)
{
    uint64_t size;
    size_t got = 1;
    if (file_size(file, &size)) return true;
    for (uint64_t at = size - MIN(size, size_max); at < size && got > 0; at += got) {
        if (file_read(file, at, buffer_reserve(into, size - at), size - at, &got)) break;
        into->size += got;
    }
    return size <= size_max;
}

/* Returns the offset of a log's last `lines` lines, or 0 if it has fewer. A negative number skips
 * that many lines from the start. */
static size_t find_lines(struct bytes text, int64_t lines)
{
    size_t at = 0;
    if (lines <= 0) {
        for (; at < text.size && lines < 0; at++) lines += text.data[at] == '\n';
        return at;
    }
    for (at = text.size > 0 ? text.size - 1 : 0; at > 0; at--)
        if (text.data[at - 1] == '\n' && --lines == 0) break;
    return at;
}

void store_read_log(const struct local *local, int index, int64_t lines, struct buffer *into)
{
    struct file *file = NULL;
    struct buffer text = { 0 };
    char *path = word_format("%s/node-%d/log", local->directory, index);
    enum err err = os_disk_open_regular(path, &file);
    memory_free(path);
    if (err) return;
    size_t start = 0;
    for (size_t size = lines > 0 ? 64 * KIB : LOG_BYTES_MAX; size <= LOG_BYTES_MAX; size *= 4) {
        buffer_clear(&text);
        bool is_whole = read_end(file, size, &text);
        start = find_lines(buffer_bytes(&text), lines);
        if (is_whole || start > 0) break;
    }
    if (text.size > 0) buffer_append(into, bytes_from(buffer_bytes(&text), start));
    buffer_fini(&text);
    file_close(file);
}

void store_read_id(const struct local *local, int index, char id[MEMBER_ID_SIZE + 1])
{
    struct file *file = NULL;
    struct buffer text = { 0 };
    char *path = word_format("%s/node-%d/nodes.conf", local->directory, index);
    id[0] = '\0';
    if (!os_disk_open_regular(path, &file)) {
        (void)read_end(file, NODES_CONF_MAX, &text);
        file_close(file);
    }
    /* A line of nodes.conf begins with a node's id, address and flags. */
    for (struct bytes rest = buffer_bytes(&text), line, first, flags;
         bytes_next_part(&rest, '\n', &line);)
        if (bytes_next_part(&line, ' ', &first) && bytes_next_part(&line, ' ', &flags) &&
            bytes_next_part(&line, ' ', &flags) && bytes_starts_with(flags, BYTES("myself")))
            (void)bytes_to_text(first, id, MEMBER_ID_SIZE + 1);
    buffer_fini(&text);
    memory_free(path);
}

bool store_prepare_config(struct local *local, const char *path, bool *has_content)
{
    struct file *file = NULL;
    uint64_t size = 0;
    enum err err = os_disk_open_regular(path, &file);
    if (!err) {
        err = file_size(file, &size);
        file_close(file);
    } else if (err == ERR_NOT_FOUND) {
        struct disk *disk = os_disk_create();
        err = disk_replace_private(disk, path, BYTES_EMPTY);
        os_disk_destroy(disk);
    }
    *has_content = size > 0;
    return !err || local_fail(local, "cannot use %s: %s", path, err_text(err));
}

bool store_write_password(struct local *local, const char *directory, bool *has_password)
{
    struct buffer password = { 0 }, text = { 0 };
    *has_password = server_options_find_password(&local->state.options, &password);
    if (!*has_password) return true;
    server_option_print_password(buffer_bytes(&password), &text);
    char *path = word_format("%s/" LOCAL_PASSWORD_FILE, directory);
    struct disk *disk = os_disk_create();
    enum err err = disk_replace_private(disk, path, buffer_bytes(&text));
    if (err) local_fail(local, "cannot write %s: %s", path, err_text(err));
    os_disk_destroy(disk);
    memory_free(path);
    buffer_fini(&text);
    buffer_fini(&password);
    return !err;
}
