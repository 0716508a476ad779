/* Writing a snapshot in one go: all of its steps, in turns, on the caller's thread. */
#include "persist/snapshot_steps.h"

#include <stdio.h>

#define SLICE_BYTES (256 * KIB)

enum err snapshot_write(struct sink *sink, struct keyspace *keyspace,
                        const struct snapshot_options *options, struct snapshot_error *error)
{
    struct snapshot_encoder *encoder =
        snapshot_encoder_create(keyspace, options, &options->wall_ms);
    struct snapshot_writer *writer = snapshot_writer_create(sink, options);
    enum err err = ERR_NONE;
    uint64_t bytes = 0;
    error->reason[0] = '\0';
    for (bool is_read = false; !err && !is_read;) {
        is_read = snapshot_encoder_read(encoder, options->tells_each_key ? 1 : SLICE_BYTES);
        bytes += snapshot_encoder_chunks(encoder)->size;
        err = snapshot_encoder_check(encoder, error);
        if (!err) err = snapshot_writer_run(writer, snapshot_encoder_chunks(encoder), false);
        uint64_t keys = snapshot_encoder_progress(encoder).keys_done;
        if (options->progress != NULL) options->progress(options->progress_context, bytes, keys);
    }
    if (!err) err = snapshot_writer_end(writer);
    if (err && error->reason[0] == '\0')
        (void)snprintf(error->reason, sizeof(error->reason), "%s", err_text(err));
    snapshot_writer_destroy(writer);
    snapshot_encoder_destroy(encoder);
    return err;
}

enum err snapshot_save(struct disk *disk, const char *name, long process_id,
                       struct keyspace *keyspace, const struct snapshot_options *options,
                       struct snapshot_error *error)
{
    struct snapshot_file file;
    snapshot_file_init(&file, disk, name, process_id);
    enum err err = snapshot_write(&file.sink, keyspace, options, error);
    err = snapshot_file_end(&file, err, error);
    snapshot_file_fini(&file);
    return err;
}
