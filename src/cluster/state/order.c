/* Building the cluster core's replies to operators' commands. */
#include "cluster/state/order.h"

#include "base/ensure.h"

#include <stdarg.h>
#include <stdio.h>

static void answer_set(struct cluster_answer *answer, bool is_error, const char *format,
                       va_list arguments) __attribute__((format(printf, 3, 0)));

static void answer_set(struct cluster_answer *answer, bool is_error, const char *format,
                       va_list arguments)
{
    answer->is_error = is_error;
    answer->is_pending = false;
    int length = vsnprintf(answer->text, sizeof(answer->text), format, arguments);
    ensure(length > 0);
}

void order_refuse(struct cluster_answer *answer, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    answer_set(answer, true, format, arguments);
    va_end(arguments);
}

void order_confirm(struct cluster_answer *answer, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    answer_set(answer, false, format, arguments);
    va_end(arguments);
}
