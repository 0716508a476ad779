#!/bin/sh
# The image's health check. A container that runs the test cluster is healthy while all slots are served.
#
# Any other command passes: the ports, passwords and certificates of a server are not known here.
set -eu

# Process 1 is the entry point at first, and stays an init process under `docker run --init`.
case ${EIR_CLUSTER:-no}:$(tr '\0' ' ' < /proc/1/cmdline) in
    *'docker-entrypoint.sh cluster '* | *'eir-cli --entrypoint '*) ;;
    [Nn][Oo]:* | [Ff]alse:* | FALSE:* | 0:*) exit ;;
esac
exec eir-cli --cluster local status --check
