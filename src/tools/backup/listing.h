/* The files among which a backup is looked for: those of a directory or of a tar archive.
 *
 * Paths are relative, with '/' between their parts. The chunks of a stream are not listed, so the
 * memory does not grow with them. */
#ifndef EIR_TOOLS_BACKUP_LISTING_H
#define EIR_TOOLS_BACKUP_LISTING_H

#include "base/disk.h"
#include "tools/backup/archive.h"

#define LISTING_FILES_MAX 100000

/* The endings of compressed files. The first is empty. */
extern const char *const listing_suffixes[5];

struct listed_file {
    char *path;         /* owned */
    struct bytes plain; /* the path without one of listing_suffixes */
    size_t ordinal;     /* in an archive: how many members precede it */
    bool is_regular;    /* likewise in an archive */
    struct buffer text; /* likewise: the content of an index */
    enum err text_err;
    bool may_have_keys; /* in an archive: by its content */
    bool is_entered;    /* it is a directory, and its entries are listed too */
};

/* All zero is an empty listing. */
struct backup_listing {
    const char *directory;     /* borrowed; NULL for an archive */
    struct listed_file *files; /* owned */
    size_t count;
    /* The paths of hidden files, and of second forms of a file. Each ends with a zero byte. */
    struct buffer unlisted;
    size_t size; /* of all paths and texts */
    bool is_full;
};

void listing_fini(struct backup_listing *listing);
/* The entries of a directory, and those further down. Beside an index only dated directories are
 * entered, and with `is_flat` none. */
NODISCARD enum err listing_read_directory(struct backup_listing *listing, struct disk *disk,
                                          const char *directory, bool is_flat);
/* Returns NULL if the listing is full. */
struct listed_file *listing_add(struct backup_listing *listing, struct bytes path);
/* Adds a member of an archive, unless it is ignored, and reads it if it is an index. */
void listing_add_member(struct backup_listing *listing, const struct archive_member *member,
                        size_t ordinal, struct byte_source *content);
/* Sorts by `plain`. Of files that share it, one stays: the uncompressed one, and the latest. */
void listing_sort(struct backup_listing *listing);
/* In a sorted listing: the file whose `plain` is the two together. NULL: none. */
const struct listed_file *listing_find(const struct backup_listing *listing, struct bytes directory,
                                       const char *name);
/* Opens a file of a directory, and never through a link: ERR_INVALID. */
NODISCARD enum err listing_open(const struct backup_listing *listing, const char *path,
                                struct file **file);
/* Does it begin as a snapshot or an archive does, or can that not be seen? */
bool listing_may_have_keys(const struct backup_listing *listing, const struct listed_file *file);
/* Appends the decompressed content of an index. */
NODISCARD enum err listing_read_text(const struct backup_listing *listing,
                                     const struct listed_file *file, struct buffer *into);
/* The same, of an archive's current member. */
NODISCARD enum err listing_read_content(struct byte_source *content, struct buffer *into);

/* ---- paths ---- */

/* Without a leading "./" or "/", and a trailing "/". */
struct bytes member_path_trim(const char *path);
struct bytes member_path_plain(struct bytes path);
struct bytes member_path_name(struct bytes path);
/* Empty, or with its trailing '/'. */
struct bytes member_path_directory(struct bytes path);
bool member_path_ends_with(struct bytes path, const char *ending);
/* Hidden files, such as the "._" files of macOS, and backups that are still being written. */
bool member_path_is_ignored(struct bytes path);
/* Of a plain path: a manifest, a stream's header, or nodes.json. */
bool member_path_is_index(struct bytes path);
bool member_path_is_snapshot(struct bytes path);

#endif
