#!/bin/bash
# Runs the two commands of the README on the last commit, in a bare Debian that has only git:
#   tests/packaging/readme.sh SUITE [ARGUMENT OF tools/test]...
#
# With arguments, it then runs tools/test again with those. Needs root; ends with status 77 where it cannot run.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../tools/prepare"

skip() {
    echo "The README is not tried: $*"
    exit 77
}

# Tests make namespaces and mounts of their own, which Linux refuses under chroot. So the system becomes
# the real root directory.
enter() { # system, arguments of tools/test
    mount --bind "$1" "$1"
    cd "$1"
    mount -t proc proc proc
    mount --rbind /dev dev
    mount --rbind /sys sys
    # The system has this machine's network, for apt. So its tests lock their ports where the others do.
    mkdir -p /tmp/eirtest-ports-0 tmp/eirtest-ports-0 host
    mount --bind /tmp/eirtest-ports-0 tmp/eirtest-ports-0
    pivot_root . host
    hash -r
    umount --lazy /host
    # shellcheck disable=SC2016 # for the shell in there
    env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin bash -ec '
        apt-get update -qq
        DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends git > /dev/null
        cd /eir
        time tools/demo
        time tools/test
        [ $# = 0 ] || time tools/test "$@"' bash "${@:2}" < /dev/null
}

suite=${1:?usage: tests/packaging/readme.sh SUITE}
[ "$(id -u)" = 0 ] || skip "it needs root"
[ -e "$root/.git" ] || skip "there is no history here"
unshare --mount --pid --fork true 2> /dev/null || skip "this root may not make namespaces"
base=$(debian_base "$suite") || skip "a bare system of $suite is missing"
system=$(mktemp -d "${TMPDIR:-/tmp}/eir-system.XXXXXX")
trap 'rm -rf --one-file-system "$system"' EXIT
tar -xf "$base" -C "$system"
# Debian's installer writes this file, and so does every container runtime. No package of Debian 12 does.
printf '127.0.0.1 localhost\n::1 localhost\n' > "$system/etc/hosts"
git clone --quiet "$root" "$system/eir"
# All that it starts ends with it.
unshare --mount --pid --fork --kill-child bash -ec "$(declare -f enter); enter \"\$@\"" bash "$system" "${@:2}"
