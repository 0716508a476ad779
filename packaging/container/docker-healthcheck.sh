#!/bin/sh
# The image's health check. A container that runs `cluster` is healthy while all slots are served.
#
# Any other command passes: the ports, passwords and certificates of a server are not known here.
set -eu

# Process 1 is the entry point at first, and stays an init process under `docker run --init`.
case $(tr '\0' ' ' < /proc/1/cmdline) in
    *'docker-entrypoint.sh cluster '* | *' --cluster local up --foreground --option bind='*)
        exec eir-cli --cluster local status --check
        ;;
esac
