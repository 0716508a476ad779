/* The URL paths of the status page's files. The files refer to each other by relative URLs, so that
 * a reverse proxy may serve them under a prefix. */
#include "admin/status/files.h"

#include "base/units.h"

static const struct status_file files[] = {
    { "/", "text/html; charset=utf-8", &embedded_index_html },
    { "/icon.svg", "image/svg+xml", &embedded_icon_svg },
    { "/status.css", "text/css; charset=utf-8", &embedded_status_css },
    { "/status.js", "text/javascript; charset=utf-8", &embedded_status_js },
};

const struct status_file *status_file_find(struct bytes path)
{
    for (size_t i = 0; i < COUNT_OF(files); i++)
        if (bytes_equal(path, bytes_text(files[i].path))) return &files[i];
    return NULL;
}
