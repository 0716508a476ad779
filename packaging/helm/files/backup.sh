#!/bin/sh
# Takes a backup into DIRECTORY, and keeps the newest KEEP.

for pod in $PODS; do
    if info "$pod.$DOMAIN" | grep -q '^cluster_state:ok'; then
        if is_standby "$pod.$DOMAIN"; then echo "A standby takes no backups" && exit 0; fi
        cli --cluster backup "$pod.$DOMAIN:6379" "$DIRECTORY" --cluster-keep "$KEEP"
        exit
    fi
done
fail "No node serves. ${PODS%% *} says: $(info "${PODS%% *}.$DOMAIN" | head -n 1)"
