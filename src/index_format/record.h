/* The stored form of a search index: its database, its aliases and the arguments of FT.CREATE.
 *
 * A snapshot has one record for each index, as the auxiliary field eir-index. The replication
 * stream and the AOF carry one as `PING eir-index:TEXT` (base/data_ping.h). A record says all about
 * its index, so it may be applied twice. Its text is a row of netstrings:
 *
 *     4:load,1:0,1:1,5:alias,4:name,2:ON,4:HASH,...
 *     verb   db  count of aliases, and those; the arguments, from the name on */
#ifndef EIR_INDEX_FORMAT_RECORD_H
#define EIR_INDEX_FORMAT_RECORD_H

#include "base/buffer.h"
#include "base/data_ping.h"

enum index_verb {
    INDEX_SET,  /* a client has made or changed the index */
    INDEX_LOAD, /* the index is older than the record, so SKIPINITIALSCAN does not apply */
    INDEX_DROP, /* the name is the only argument */
    /* Another program has an index that no FT.CREATE gives. The arguments are its name and the
     * reason. Eir makes such a record when it reads a file, and never stores one. */
    INDEX_UNFIT,
};

/* The reason to give for a text that index_record_parse refuses. */
#define INDEX_RECORD_UNREADABLE "its record is damaged, or is of a later release"

struct index_record {
    enum index_verb verb;
    uint32_t db;
    const struct bytes *aliases;
    size_t alias_count;
    const struct bytes *argv; /* begins with the name */
    size_t argc;
    struct bytes *parts; /* owned after index_record_parse; the two arrays above lie in it */
};

void index_record_write(const struct index_record *record, struct buffer *into);
/* The record borrows from `text`. False: the text is malformed, and there is nothing to free. */
bool index_record_parse(struct bytes text, struct index_record *record);
void index_record_fini(struct index_record *record);
/* Appends the quoted name and the database, which together identify the index. */
void index_record_describe(const struct index_record *record, struct buffer *into);

/* A list of records is handed around as bytes, in which each text is one netstring. */
void index_records_add(struct buffer *list, struct bytes text);
/* Takes the first text off the list. False: none is left. */
bool index_records_next(struct bytes *list, struct bytes *text);

#endif
