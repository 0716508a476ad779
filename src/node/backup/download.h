/* Downloads: the snapshots of backups, each read piece by piece by the client that opened it. */
#ifndef EIR_NODE_BACKUP_DOWNLOAD_H
#define EIR_NODE_BACKUP_DOWNLOAD_H

#include "node/core/service.h"

struct call;
struct slot_set;

bool backup_download_exists(const struct node *node);
bool backup_download_uses_connection(const struct node *node, connection_number connection);
bool backup_download_has_room(const struct node *node);
/* Opens a snapshot of `slots` for the connection to download, replacing any snapshot that it had
 * open. Nothing is encoded or read until backup_download_allow is called. */
void backup_download_open(struct node *node, connection_number connection,
                          const struct slot_set *slots);
/* backup_download_allow and backup_download_drop do nothing if the connection has no download. */
void backup_download_allow(struct node *node, connection_number connection);
void backup_download_drop(struct node *node, connection_number connection);
/* Answers, now or later, with the number of keys encoded so far and the next bytes of the RDB file;
 * after its end, with no bytes. */
void backup_download_read(struct node *node, struct call *call);

extern const struct service backup_download_service;

#endif
