/* The files among which a backup is looked for: those of a directory or of a tar archive.
 *
 * Paths are relative, with '/' between their parts. The chunks of a stream are not listed, so the
 * memory does not grow with them. */
#ifndef EIR_TOOLS_BACKUP_LISTING_H
#define EIR_TOOLS_BACKUP_LISTING_H

#include "base/disk.h"
#include "tools/backup/archive.h"

#define LISTING_FILES_MAX 100000

/* The file name suffixes of compressed files. The first is empty, for files that are not
 * compressed. */
extern const char *const listing_suffixes[5];

struct listed_file {
    char *path;         /* owned; the file's path, including any compression suffix */
    struct bytes plain; /* the path without its compression suffix */
    size_t ordinal;     /* for a file in an archive: how many archive entries precede it */
    bool is_regular;    /* for an entry of a tar archive: whether it is a regular file */
    /* The file's content, if it is a manifest or another index file inside an archive. */
    struct buffer text;
    enum err text_err;
    bool may_have_keys; /* in an archive: the file may hold keys, as a snapshot does */
    bool is_entered;    /* this file is a directory, and its entries are listed too */
};

/* The list of the files in a directory or tar archive. A zeroed struct is an empty list. */
struct backup_listing {
    const char *directory;     /* the listed directory's path; borrowed; NULL for an archive */
    struct listed_file *files; /* owned; an array of the `count` files found */
    size_t count;
    /* The paths that are left out of `files`: hidden files, and other forms of a listed file, such
     * as a compressed copy. Each path ends with a zero byte. */
    struct buffer unlisted;
    size_t size; /* total bytes of the stored paths and file contents */
    bool is_full;
};

void listing_fini(struct backup_listing *listing);
/* Lists a directory and its sub-directories. If the directory has a file that lists a backup's
 * parts, such as a manifest, only sub-directories named by a date are entered. With `is_flat`, no
 * sub-directory is entered. */
NODISCARD enum err listing_read_directory(struct backup_listing *listing, struct disk *disk,
                                          const char *directory, bool is_flat);
/* Adds a file to the listing, and returns its entry. Returns NULL if the listing is full. */
struct listed_file *listing_add(struct backup_listing *listing, struct bytes path);
/* Adds a member of an archive to the listing, unless it is ignored. Also reads its content if it is
 * a file that lists a backup's parts, such as a manifest. */
void listing_add_member(struct backup_listing *listing, const struct archive_member *member,
                        size_t ordinal, struct byte_source *content);
/* Sorts the files by their paths without the compression suffix, and keeps one file for each such
 * path: the uncompressed and latest version. */
void listing_sort(struct backup_listing *listing);
/* Finds the file in a sorted listing whose `plain` is `directory` plus `name`, or returns NULL. */
const struct listed_file *listing_find(const struct backup_listing *listing, struct bytes directory,
                                       const char *name);
/* Opens a file of a listed directory. Returns ERR_INVALID if the file is a link. */
NODISCARD enum err listing_open(const struct backup_listing *listing, const char *path,
                                struct file **file);
/* Returns true if the file begins like a snapshot or an archive, or cannot be read. */
bool listing_may_have_keys(const struct backup_listing *listing, const struct listed_file *file);
/* Appends the decompressed content of a file that lists a backup's parts, such as a manifest. */
NODISCARD enum err listing_read_text(const struct backup_listing *listing,
                                     const struct listed_file *file, struct buffer *into);
/* Appends the decompressed content of an archive's current member. */
NODISCARD enum err listing_read_content(struct byte_source *content, struct buffer *into);

/* ---- paths ---- */

/* Returns the path without a leading "./" or "/", and without a trailing "/". */
struct bytes member_path_trim(const char *path);
struct bytes member_path_plain(struct bytes path);
struct bytes member_path_name(struct bytes path);
/* Returns the directory of a path with its trailing '/', or nothing if the path has none. */
struct bytes member_path_directory(struct bytes path);
bool member_path_ends_with(struct bytes path, const char *ending);
/* A listing ignores hidden files, such as macOS's "._" files, and backups still being written. */
bool member_path_is_ignored(struct bytes path);
/* Does the path name an index: a manifest, a stream's header, or nodes.json? The path must not have
 * a compression suffix. */
bool member_path_is_index(struct bytes path);
bool member_path_is_snapshot(struct bytes path);

#endif
