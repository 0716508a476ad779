/* The URL paths of the status page's files. The files refer to each other by relative URLs, so that
 * a reverse proxy may serve them under a prefix. */
#include "admin/status/files.h"

#include "base/units.h"

static const unsigned char index_html[] = {
#embed "page/index.html"
};
static const unsigned char icon_svg[] = {
#embed "page/icon.svg"
};
static const unsigned char status_css[] = {
#embed "page/status.css"
};
static const unsigned char status_js[] = {
#embed "page/status.js"
};

static const struct status_file files[] = {
    { "/", "text/html; charset=utf-8", { (const char *)index_html, sizeof(index_html) } },
    { "/icon.svg", "image/svg+xml", { (const char *)icon_svg, sizeof(icon_svg) } },
    { "/status.css", "text/css; charset=utf-8", { (const char *)status_css, sizeof(status_css) } },
    { "/status.js",
      "text/javascript; charset=utf-8",
      { (const char *)status_js, sizeof(status_js) } },
};

const struct status_file *status_file_find(struct bytes path)
{
    for (size_t i = 0; i < COUNT_OF(files); i++)
        if (bytes_equal(path, bytes_text(files[i].path))) return &files[i];
    return NULL;
}
