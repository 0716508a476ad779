#!/bin/sh
# The image's health check. A server is healthy while its /ready says so, and the test cluster while all
# its slots are served. A container that runs any other command passes.
set -eu

# Process 1 may also be a shell that will start the server, or the init process of `docker run --init`.
server='(eir|valkey|redis)-server'
entry='docker-entrypoint.sh'
before='(-c +|-- +|[;&|] *|exec +)((then|else|do|env|nice) +|[^ ]+=[^ ]* +)*'
start="$before([^ ]*/)?(($entry +)?${server}[ ;]|$entry +(-|[^ ]*[.]conf))"
if grep -qsxE "$server|docker-entrypoi" /proc/[0-9]*/comm ||
    tr '\0\n' ' ;' < /proc/1/cmdline |
    grep -qE "($entry cluster|eir-cli --entrypoint) |$start"; then
    exec eir-cli --ready
fi
case ${EIR_CLUSTER:-no} in
    [Nn][Oo] | [Ff]alse | FALSE | 0) ;;
    *) exec eir-cli --ready ;;
esac
