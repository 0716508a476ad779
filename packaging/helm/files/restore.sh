#!/bin/sh
# The hook after an installation: restores BACKUP, or the newest backup in that directory. eir-cli refuses a
# cluster that has keys.

[ -e "$BACKUP" ] || fail "$BACKUP does not exist."
# The names are times, so the last is the newest.
for manifest in "$BACKUP"/*/backup.manifest; do
    if [ -f "$manifest" ]; then BACKUP=${manifest%/*}; fi
done

host=${PODS%% *}.$DOMAIN
echo "Waiting for the cluster to form"
for pod in $PODS; do
    until info "$pod.$DOMAIN" | grep -q '^cluster_state:ok'; do sleep 1; done
done
until info "$host" | grep -q '^eir_shape_state:ok'; do sleep 1; done

echo "Restoring $BACKUP"
cli --cluster restore "$host:6379" "$BACKUP"
