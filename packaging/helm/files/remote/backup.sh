#!/bin/sh
# The first step of a backup to remote storage: leaves a checked backup in /transfer, as one tar file with a new
# name. With DIRECTORY, the backup also stays in the claim, which keeps the newest KEEP.
#
# eir-cli ends a backup with CLUSTER BACKUP-DONE, which silences the alert although nothing is uploaded yet. So it
# runs as a user who lacks that command, and record.sh sends it. The user is not in the pods' ACL file, because a
# change of that file restarts them, and deletes shared users that it lacks.

random_hex() {
    od -A n -N "$1" -t x1 /dev/urandom | tr -d ' \n'
}

id=$(random_hex 4)
user=eir-backup-$id
password=$(random_hex 16)

back_up() {
    cli --user "$user" --pass "$password" --no-auth-warning --cluster backup "$host:6379" "$@"
}

host='' answering=''
for pod in $PODS; do
    case $(info "$pod.$DOMAIN") in
        *cluster_state:ok*) host=${host:-$pod.$DOMAIN} ;;
        *cluster_state:*) ;;
        *) continue ;;
    esac
    answering="$answering $pod"
done
[ -n "$host" ] || fail "No node serves. ${PODS%% *} says: $(info "${PODS%% *}.$DOMAIN" | head -n 1)"

# A pod that fails here may be a replica, which the backup can do without.
acl() (
    # shellcheck disable=SC2034 # cli.sh reads it
    limit=5
    for pod in $answering; do
        cli -e -t 3 -h "$pod.$DOMAIN" ACL "$@" > /dev/null || echo "ACL $1 has failed on $pod" >&2
    done
)

trap 'acl DELUSER "$user"' EXIT
acl SETUSER "$user" on "#$(printf %s "$password" | sha256sum | cut -d ' ' -f 1)" \
    +sync +replconf +info '+function|list' '+cluster|nodes' '+cluster|info' \
    '+cluster|backup-hold' '+cluster|backup-release' '+cluster|backup-read'

# The id tells apart two clusters of one name whose Jobs start in the same second.
file=/transfer/$PREFIX-$(date -u +%Y-%m-%dT%H%M%SZ)-$id.tar
if [ -z "${DIRECTORY:-}" ]; then
    back_up - > "$file"
else
    result=$(back_up "$DIRECTORY" --cluster-keep "$KEEP" --json) || fail "$result"
    tar -c -f "$file" -C "$(printf '%s\n' "$result" | sed -n 's/.*"path": *"\([^"]*\)".*/\1/p')" .
fi
eir-cli --cluster verify "$file"
