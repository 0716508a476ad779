#!/bin/sh
# The container's entry point: docker-entrypoint.sh [COMMAND] [ARGUMENT]...
#
# The arguments, name and path of this script match Valkey's image, because users' scripts end by
# calling it. It uses exec, so that signals from the container runtime reach the server.
set -eu

user=valkey
# The server reads this file, if it exists, unless its command names another.
export EIR_CONFIG_FILE="${EIR_CONFIG_FILE-/usr/local/etc/valkey/valkey.conf}"

warn() {
    echo "docker-entrypoint.sh: $*" >&2
}

# Run the server if there are no arguments, or the first one is an option or a configuration file.
case ${1-} in
    '' | -* | *.conf) set -- valkey-server "$@" ;;
esac

case ${1##*/} in
    valkey-server | redis-server | eir-server) is_server=yes ;;
    *) is_server=no ;;
esac

# A question needs no data, so it leaves the working directory alone.
case $is_server:${2-} in
    yes:-v | yes:--version | yes:-h | yes:--help) exec "$@" ;;
esac

# The word `cluster`, or EIR_CLUSTER in place of a server, runs a whole cluster for tests. eir-cli reads
# the variables, as it does in the slim image.
is_cluster=no
case $is_server:${EIR_CLUSTER:-no} in
    no:*) [ "$1" != cluster ] || is_cluster=yes ;;
    yes:[Nn][Oo] | yes:[Ff]alse | yes:FALSE | yes:0)
        [ -z "${EIR_CLUSTER_PASSWORD-}" ] || warn "EIR_CLUSTER_PASSWORD is ignored without EIR_CLUSTER=yes"
        unset EIR_CLUSTER_PASSWORD # or eir-cli would warn again
        ;;
    *) is_cluster=yes is_server=no ;;
esac

# The container ends with the server, which therefore must ignore `daemonize yes`.
[ $is_server = no ] || export EIR_FOREGROUND=yes EIR_READY_SOCKET="${EIR_READY_SOCKET:-eir}"

# Make data files private to the server's user, unless the container was given its own umask.
if [ "$(umask)" = 0022 ]; then umask 0077; fi

# eir-cli reads the password's file, gives the password to valkey-cli too, and runs the command that follows.
with_password=
[ -z "${EIR_PASSWORD-}${EIR_PASSWORD_FILE-}" ] || with_password="eir-cli --entrypoint"

# shellcheck disable=SC2086
[ $is_server = yes ] || [ $is_cluster = yes ] || exec $with_password "$@"

# The working directory is given to the server's user, but not for a dry run, and not if it is / or holds
# somebody's project.
may_take_over=yes
[ "$(pwd)" != / ] || may_take_over=no
for word in "$@"; do [ "$word" != --check-config ] || may_take_over=no; done
for path in .git ./*/.git; do [ ! -e "$path" ] || may_take_over=no; done

# Disable globbing: the unquoted variables below are only split at spaces.
set -f

# Every program run here delays the server's start, so the usual case runs as few as possible.
as_user="setpriv --reuid=$user --regid=$user --clear-groups --"
may_write=no
if [ "$(id -u)" != 0 ]; then
    as_user=
elif $as_user test -w . 2> /dev/null; then
    may_write=yes
elif ! $as_user true 2> /dev/null; then
    # Changing the user fails without capabilities, or in a user namespace that lacks this user. Root
    # has no special privileges then, so it may run the server.
    warn "cannot switch to the user $user; continuing as root"
    as_user=
fi

# Files in a volume may belong to another user. Change links themselves (-h), because their targets may
# be outside the volume.
if [ -n "$as_user" ] && [ $may_take_over = yes ] &&
    ! find . ! -user "$user" -exec chown -h "$user" {} + 2> /dev/null; then
    warn "cannot change the owner of some files in $(pwd) to $user"
fi

# Only warn: a cache without persistence needs no writable directory.
if [ $may_write = no ] && ! $as_user test -w .; then
    warn "$(pwd) is not writable for ${as_user:+the user $user, }uid $($as_user id -u):" \
        "the server cannot save there"
fi

# The password's file is read before the user changes, because only root may be allowed to.
# shellcheck disable=SC2086
[ "$is_cluster$with_password" = no ] || exec ${as_user:+$with_password $as_user} eir-cli --entrypoint "$@"

# The flags are not evaluated: a $ in a password is kept, and the server itself parses ''.
# shellcheck disable=SC2086
exec $as_user "$@" ${VALKEY_EXTRA_FLAGS-}
