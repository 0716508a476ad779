/* Where a backup is written: to a directory, or as a tar stream to standard output.
 *
 * Every function prints its own errors. After one, the writer stays failed. */
#ifndef EIR_TOOLS_CLUSTER_BACKUP_WRITER_H
#define EIR_TOOLS_CLUSTER_BACKUP_WRITER_H

#include "tools/cluster/backup_replace.h"

struct backup_writer {
    struct console *console; /* borrowed; where messages are printed */
    const char *root;        /* borrowed: the target directory; NULL: the backup is a stream */
    bool is_dated;
    bool has_failed;
    bool is_refused;   /* the writer failed so as not to overwrite existing files */
    struct disk *disk; /* owned; the disk to which the backup's files are written */
    int lock;
    char *staging; /* owned; the sub-directory that holds the backup while it is being written */
    char *path;    /* owned; the path that the backup will have when it is complete */

    /* Borrowed; the manifest of the backup being written, or NULL before writing begins. */
    struct backup_manifest *manifest;
    struct part_output *outputs; /* the output state of each file of the backup; owned */
    size_t output_count;
    /* If the backup is a stream: the archive's bytes that are not written yet. */
    struct buffer archive;
};

/* Starts a backup in the directory `root`, which is created and locked, or on standard output if
 * `root` is "-". Call backup_writer_close even after a failure. */
bool backup_writer_open(struct backup_writer *writer, struct console *console, const char *root,
                        bool is_dated);
/* Closes the writer, and discards any backup files that it has not committed. */
void backup_writer_close(struct backup_writer *writer);
/* Whether backup_writer_commit would replace the files of an earlier backup. */
bool backup_writer_replaces(const struct backup_writer *writer);

/* Begins a backup. The manifest lists all parts; the writer fills in their sizes and checksums. A
 * backup to a directory may be begun again, which discards what was written; a backup to a stream
 * may not. Fails if a commit would harm existing files (backup_replace.h). That check needs
 * `users`, the content of the part with the ACL users. */
bool backup_writer_begin(struct backup_writer *writer, struct backup_manifest *manifest,
                         struct bytes users);
bool backup_writer_append(struct backup_writer *writer, size_t part_index, struct bytes bytes);
/* Makes the backup durable and moves it to its final location. Without a manifest the backup is
 * marked incomplete. */
bool backup_writer_commit(struct backup_writer *writer, bool has_manifest);

#endif
