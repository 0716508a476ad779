#!/bin/bash
# A host with the Debian package, for the manual's tests:
#   packaged_host.sh enter HOST SCRIPT    runs the script as root there; the first call installs
#   systemctl VERB [--now] UNIT...        by a link of that name, in place of systemd
#
# It runs inside the namespaces of test_docs.py. The host gets its own /etc, /var/lib and /opt in a
# further mount namespace, and its own host name, so nothing of this machine changes. Services start
# as the package's units say: user, directories, environment and commands. Their sandbox is not
# applied.
set -eo pipefail

install_package() { # directory of the host
    mkdir -p "$1"/{etc/default,lib,opt/bin,opt/run,opt/debian}
    cp -a /etc/alternatives /etc/ld.so.cache "$1/etc"
    cp -L /etc/hosts "$1/etc"
    printf '%s\n' root:x:0:0::/root:/bin/sh eir:x:999:999::/var/lib/eir:/bin/false > "$1/etc/passwd"
    printf '%s\n' root:x:0: eir:x:999: > "$1/etc/group"
    mkdir "$1/etc/pam.d"
    printf '%s required pam_permit.so\n' auth account session > "$1/etc/pam.d/runuser"
    install -d -o 999 -g 999 -m 0750 "$1/etc/eir" "$1/lib/eir"
    cp "$(dirname "$0")"/../../../packaging/debian/* "$1/opt/debian"
    env -u MAKEFLAGS make -s -C "$1/opt" -f debian/rules execute_after_dh_auto_install
    cp "$0" "$1/opt/bin/systemctl"
    # Copies, since the user eir may not be able to reach the build directory.
    cp "$(command -v eir-server)" "$(command -v eir-cli)" "$1/opt/bin"
    chmod 755 "$1"/opt/bin/*
}

enter() { # host, script
    local host=$STATE/$1.root
    umask 022
    [ -d "$host" ] || install_package "$host"
    # shellcheck disable=SC2016
    exec nsenter --net="/run/netns/$1" unshare --mount --uts bash -ec '
        hostname "$3"
        cd "$1"
        mount --bind opt /opt; mount --bind lib /var/lib; mount --bind etc /etc
        cd /
        PATH=/opt/bin:/usr/sbin:/usr/bin:/sbin:/bin exec bash -eo pipefail -c "$2"' \
        - "$host" "$2" "$1"
}

setting() { # unit, key
    local name=$1 instance=
    case $1 in *@*) name=${1%@*}@ instance=${1#*@} ;; esac
    sed -n "s/%i/$instance/g; s#/usr/bin/#/opt/bin/#; s/^$2=//p" "/opt/debian/eir.$name.service"
}

start() ( # unit
    user=$(setting "$1" User)
    install -d -o "$user" -g "$user" -m "$(setting "$1" StateDirectoryMode)" \
        "/var/lib/$(setting "$1" StateDirectory)"
    directory=$(setting "$1" WorkingDirectory)
    cd "${directory:-/}"
    umask "$(setting "$1" UMask)"
    unset VALKEYCLI_AUTH
    file=$(setting "$1" EnvironmentFile)
    set -a
    eval "$(setting "$1" Environment)"
    # shellcheck disable=SC1090
    if [ -f "${file#-}" ]; then . "${file#-}"; fi
    as_user="setpriv --reuid=$user --regid=$user --clear-groups"
    before=$(setting "$1" ExecStartPre)
    eval "$as_user ${before:-true}"
    command="exec $as_user $(setting "$1" ExecStart)"
    [ "$(setting "$1" Type)" = notify ] || eval "$command"
    # The service holds this lock until it has ended.
    exec 9> "/opt/run/$1.lock"
    flock -n 9
    eval "$command" >> "/opt/run/$1.log" 2>&1 &
    echo $! > "/opt/run/$1.pid"
)

stop() { # unit
    kill "$(cat "/opt/run/$1.pid")"
    flock -w 120 "/opt/run/$1.lock" true
}

verb=$1
shift
[ "$verb" != enter ] || enter "$@"
if [ "$verb $1" = "enable --now" ]; then
    verb=start
    shift
fi
for unit; do
    case $verb:$unit in
    start:*.timer) test -f "/opt/debian/eir.$unit" ;;
    start:*) start "$unit" ;;
    restart:*)
        stop "$unit"
        start "$unit"
        ;;
    *) echo "This systemctl cannot $verb" >&2 && exit 1 ;;
    esac
done
