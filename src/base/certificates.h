/* Summary of the loaded TLS certificates: plain data that os/ fills in and INFO prints. */
#ifndef EIR_BASE_CERTIFICATES_H
#define EIR_BASE_CERTIFICATES_H

#include "base/units.h"

enum certificate_use {
    CERTIFICATE_SERVER,
    CERTIFICATE_CLIENT, /* the separate certificate for outgoing connections, if any */
    CERTIFICATE_CA,     /* the trusted certificate that expires first */
    CERTIFICATE_USE_COUNT
};

struct certificate {
    /* The serial number in hex; RFC 5280 allows 20 bytes. Empty if there is no such certificate. */
    char serial[48];
    int64_t begins_s; /* the Unix time from which the certificate is valid */
    int64_t ends_s;
};

struct certificates {
    struct certificate of[CERTIFICATE_USE_COUNT];
    uint64_t reloads;  /* how many times changed certificate files were reloaded successfully */
    char refusal[320]; /* why the current files were rejected; empty: they are loaded */
};

#endif
