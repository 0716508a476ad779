/* The values of the options of the HTTP port: a part of `struct config`. */
#ifndef EIR_CONFIG_VALUES_HTTP_H
#define EIR_CONFIG_VALUES_HTTP_H

#include "config/types.h"

enum config_http_status { CONFIG_STATUS_AUTO, CONFIG_STATUS_PUBLIC, CONFIG_STATUS_NO };

struct config_http {
    struct config_words bind;
    int64_t port;
    bool names_port; /* http-port was given at startup; otherwise `port` is the build's preset */
    enum config_http_status status;
};

#endif
