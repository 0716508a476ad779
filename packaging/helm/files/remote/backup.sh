#!/bin/sh
# The first step of a backup to remote storage: leaves a checked backup in /transfer, as one tar file with a new
# name. With DIRECTORY, the backup also stays in the claim, which keeps the newest KEEP.
#
# The backup must not silence the alert before it is uploaded, so record.sh sets its time.

back_up() {
    cli --cluster backup "$host:6379" "$@" --cluster-no-record
}

host=''
for pod in $PODS; do
    if info "$pod.$DOMAIN" | grep -q '^cluster_state:ok'; then
        host=$pod.$DOMAIN
        break
    fi
done
[ -n "$host" ] || fail "No node serves. ${PODS%% *} says: $(info "${PODS%% *}.$DOMAIN" | head -n 1)"
if is_standby "$host"; then
    echo "A standby takes no backups" | tee /transfer/skipped
    exit 0
fi

# The id tells apart two clusters of one name whose Jobs start in the same second.
id=$(od -A n -N 4 -t x1 /dev/urandom | tr -d ' \n')
file=/transfer/$PREFIX-$(date -u +%Y-%m-%dT%H%M%SZ)-$id.tar
if [ -z "${DIRECTORY:-}" ]; then
    back_up - > "$file"
else
    has_failed=''
    if ! result=$(back_up "$DIRECTORY" --cluster-keep "$KEEP" --json); then
        # If only the removal of older backups has failed, the new one is uploaded, and then record.sh fails the Job.
        printf '%s\n' "$result" | grep -q '"complete": *true' || fail "$result"
        has_failed=yes
    fi
    # The claim has a new backup now, and the Job is retried only after status 1.
    trap '[ $? = 0 ] || exit 2' EXIT
    [ -z "$has_failed" ] || printf '%s\n' "$result" > /transfer/failure
    tar -c -f "$file" -C "$(printf '%s\n' "$result" | sed -n 's/.*"path": *"\([^"]*\)".*/\1/p')" .
fi
eir-cli --cluster verify "$file"
