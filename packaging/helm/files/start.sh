#!/bin/sh
# Starts a node, with the options that differ from pod to pod. The arguments are further options.
set -eu
umask 0077

# Prints the passwords in a file, without byte order marks, carriage returns and blank lines.
passwords() {
    tr '\r' '\n' < "$1" | sed "s/^$(printf '\357\273\277')//" | grep '[^[:space:]]'
}

for key in password cluster-secret; do
    if [ "${HAS_PASSWORD:-yes}" = yes ] && ! passwords "/secrets/auth/$key" > /dev/null; then
        echo "The key $key of the Secret is empty" >&2
        exit 1
    fi
done

# Each line is a password of the default user, so that clients can change theirs one by one. Nodes log in
# at each other by the cluster secret.
{
    printf 'user default on'
    if [ "${HAS_PASSWORD:-yes}" = yes ]; then
        passwords /secrets/auth/password | while IFS= read -r password; do
            printf ' #%s' "$(printf %s "$password" | sha256sum | cut -d ' ' -f 1)"
        done
    else
        printf ' nopass'
    fi
    echo ' ~* &* +@all'
    if [ -d /secrets/users ]; then cat /secrets/users/users.acl; fi
} > /run/eir/users.acl

# The password goes into a file, because every process of the host can read a command line.
if [ -d /secrets/standby ]; then
    passwords /secrets/standby/password | sed 's/["\\]/\\&/g; s/.*/standby-auth "&"/; q' > /run/eir/standby.conf
    set -- "$@" --include /run/eir/standby.conf
fi

# A scale-in has emptied and reset this node, which would therefore stay out of the cluster. The pod is
# wanted again, so it starts as a new node.
if grep -qs '^vars .* eir-membership removed' /data/node/nodes.conf; then
    echo "This volume's node was removed from the cluster. Moving its files to /data/removed"
    rm -rf /data/removed
    mv /data/node /data/removed
fi
mkdir -p /data/node

exec eir-server "$CONFIG" \
    --cluster-member-name "$POD_NAME" \
    --cluster-announce-hostname "$POD_NAME.$DOMAIN" \
    --cluster-announce-ip "$POD_IP" \
    --availability-zone "${ZONE:-$NODE_NAME}" \
    --maxmemory $((MEMORY_LIMIT * MAXMEMORY_PERCENT / 100)) \
    "$@"
