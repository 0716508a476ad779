/* The values of the options of the link to the other site: a part of `struct config`. */
#ifndef EIR_CONFIG_VALUES_STANDBY_H
#define EIR_CONFIG_VALUES_STANDBY_H

#include "config/types.h"

struct config_standby {
    char *user;
    struct config_secret auth;
    bool tls;
};

#endif
