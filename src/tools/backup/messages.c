/* The failure and the warnings of a backup reader, which its caller prints. */
#include "tools/backup/internal.h"

#include <stdarg.h>
#include <stdio.h>

#define MESSAGE_MAX 1024

bool backup_reader_fail(struct backup_reader *reader, enum err err, const char *culprit,
                        const char *format, ...)
{
    char why[MESSAGE_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why, sizeof(why), format, arguments);
    va_end(arguments);
    reader->err = err;
    buffer_clear(&reader->culprit);
    buffer_printf(&reader->culprit, "%s%c", culprit, '\0');
    buffer_clear(&reader->why);
    buffer_printf(&reader->why, "%s%c", why, '\0');
    return false;
}

bool backup_reader_fail_err(struct backup_reader *reader, enum err err, const char *culprit)
{
    return backup_reader_fail(reader, err, culprit, "%s",
                              err == ERR_INVALID ? "it is a link, or no regular file"
                                                 : err_text(err));
}

void backup_reader_warn(struct backup_reader *reader, const char *format, ...)
{
    char line[MESSAGE_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    buffer_printf(&reader->warnings, "%s\n", line);
}
