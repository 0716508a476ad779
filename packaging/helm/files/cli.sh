#!/bin/sh
# Defines `cli`: eir-cli with the release's password and certificates. The other scripts follow this one.
set -eu

cli() {
    if [ -d /secrets/tls ]; then
        set -- --tls --cacert /secrets/tls/ca.crt --cert /secrets/tls/tls.crt --key /secrets/tls/tls.key "$@"
    fi
    VALKEYCLI_AUTH=$(grep -m 1 . /secrets/auth/password) eir-cli "$@"
}

fail() {
    echo "$*" >&2
    exit 1
}

# info HOST: its CLUSTER INFO, or the reason why there is none.
info() {
    cli -t 3 -h "$1" CLUSTER INFO 2>&1 | tr -d '\r'
}
