/* What the files of the backup reader share:
 *
 *   parts.c      reads the parts
 *   reader.c     opens the input, and lists it
 *   skipped.c    accounts for the files that are no part
 *   locate.c     finds the backup in the listing, and its parts
 *   messages.c   keeps the failure and the warnings */
#ifndef EIR_TOOLS_BACKUP_INTERNAL_H
#define EIR_TOOLS_BACKUP_INTERNAL_H

#include "tools/backup/reader.h"

/* Both backup_reader_fail functions record the failure, and return false. */
bool backup_reader_fail(struct backup_reader *reader, enum err err, const char *culprit,
                        const char *format, ...) __attribute__((format(printf, 4, 5)));
bool backup_reader_fail_err(struct backup_reader *reader, enum err err, const char *culprit);
void backup_reader_warn(struct backup_reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Reads the current member of the archive, which has this name, as a manifest. */
bool backup_reader_parse_member(struct backup_reader *reader, const char *name,
                                struct backup_manifest *manifest);

/* Finds the backup in the sorted list of files, and sets the reader's `index`, `manifest`, `parts`
 * and `root`. */
bool backup_locate(struct backup_reader *reader);
/* After backup_locate, warns of skipped files, and fails if one may hold keys of the backup. */
bool backup_check_skipped(struct backup_reader *reader);
/* Adds a snapshot file to the backup, as a part that may hold keys of any slot. */
bool backup_locate_add_file(struct backup_reader *reader, const struct listed_file *file);
/* Parses a backup's manifest. Tolerates what an editor or a copy in text mode may have added: a
 * byte-order mark, other line ends, and empty lines. */
bool backup_locate_parse(struct backup_reader *reader, const char *name, struct bytes text,
                         struct backup_manifest *manifest);

#endif
