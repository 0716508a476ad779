/* Where log lines go: a file or standard output, in the format that the configuration asks for. */
#ifndef EIR_SERVER_LOG_FILE_H
#define EIR_SERVER_LOG_FILE_H

#include "config/config.h"
#include "node/node.h"

struct log_file;

/* From now on log_notice() and its siblings write as `config` says. What is needed of it is
 * copied. */
struct log_file *log_file_open(const struct config *config);
/* The node whose role the lines show; NULL: none yet, or no more. */
void log_file_set_node(struct log_file *log_file, const struct node *node);
/* Empty: standard output. Valid as long as the log is open. */
const char *log_file_path(const struct log_file *log_file);
struct os_spare *log_file_spare(struct log_file *log_file); /* for os_append_line */
/* The start went well: its warnings need not be told anywhere else. */
void log_file_end_start(struct log_file *log_file);
/* The start has failed: whoever sits at the terminal reads there what the log was told of it. */
void log_file_tell_start(const struct log_file *log_file);
void log_file_close(struct log_file *log_file);

#endif
