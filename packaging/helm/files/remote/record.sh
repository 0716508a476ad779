#!/bin/sh
# The last step of a backup to remote storage, reached only after the upload: sets the time of the last backup.
# A node that misses it keeps an older time, and the alert takes the newest.
# shellcheck disable=SC2034 # cli.sh reads limit

[ ! -e /transfer/skipped ] || exit 0
limit=5
for pod in $PODS; do
    cli -e -t 3 -h "$pod.$DOMAIN" CLUSTER BACKUP-DONE > /dev/null || echo "$pod has not noted the time" >&2
done
for file in /transfer/*.tar; do echo "Uploaded ${file##*/}"; done
[ ! -e /transfer/failure ] || fail "$(cat /transfer/failure)"
