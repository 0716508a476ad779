/* The AOF lock. Its file is not removed on unlock, because two processes could then lock two
 * different files of the same name. */
#include "persist/aof/lock.h"

#include "base/number.h"
#include <stdio.h>

static void read_holder(struct disk *disk, const char *path, char *holder)
{
    struct buffer text = { 0 };
    int64_t process_id;
    if (!disk_read_whole(disk, path, NUMBER_TEXT_MAX, &text) && text.size > 0 &&
        number_parse(bytes_trim(buffer_bytes(&text)), &process_id))
        snprintf(holder, AOF_HOLDER_SIZE, "process %lld", (long long)process_id);
    buffer_fini(&text);
}

enum err aof_lock(const struct aof_location *location, long process_id, struct file **lock,
                  char *holder)
{
    snprintf(holder, AOF_HOLDER_SIZE, "another process");
    enum err err = disk_make_directory(location->disk, location->directory);
    if (err && err != ERR_EXISTS) return err;

    struct aof_path path = aof_hidden_path(location, "lock");
    err = disk_lock(location->disk, path.text, lock);
    if (err == ERR_LOCKED) read_holder(location->disk, path.text, holder);
    if (err) return err;

    /* Write the process id into the lock file. A failure, as on a full disk, is ignored: the lock
     * holds without the id. */
    char text[NUMBER_TEXT_MAX];
    snprintf(text, sizeof(text), "%ld\n", process_id);
    (void)(file_truncate(*lock, 0) || file_append(*lock, bytes_text(text)));
    return ERR_NONE;
}

enum err aof_lock_renew(const struct aof_location *location, long process_id, struct file **lock,
                        char *holder)
{
    struct aof_path path = aof_hidden_path(location, "lock");
    struct file *file = NULL;
    enum err err = disk_open(location->disk, path.text, DISK_READ, &file);
    file_close(file);
    if (err != ERR_NOT_FOUND && file_has_name(*lock, path.text)) return ERR_NONE;
    err = aof_lock(location, process_id, &file, holder);
    if (err) return err;
    file_close(*lock);
    *lock = file;
    return disk_sync_name(location->disk, location->directory);
}
