/* Printing a JSON text. */
#include "tools/common/json.h"

#include <stdio.h>

void json_print(const struct json *json)
{
    printf("%.*s\n", (int)json->text.size, json->text.data);
    fflush(stdout);
}
