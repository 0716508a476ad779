#!/bin/sh
# The hook after an installation: restores BACKUP, or the newest backup in that directory. eir-cli refuses a
# cluster that has keys. Argo CD runs this after every sync, so the ids of restored clusters are kept in RESTORED.
# shellcheck disable=SC2154 # cli.sh sets host

check_backup() {
    [ -e "$BACKUP" ] || fail "$BACKUP does not exist."
}

[ -d "$RESTORED" ] || check_backup
echo "Waiting for the cluster to form"
until find_member > /dev/null; do sleep 1; done
mark=$RESTORED/$(field eir_cluster_id)
if [ -f "$mark" ]; then
    echo "This cluster was restored before, from $(cat "$mark")"
    exit 0
fi

check_backup

for pod in $PODS; do
    until info "$pod.$DOMAIN" | grep -q '^cluster_state:ok'; do sleep 1; done
done
# After an interrupted restore the shape counts as changing, until a repetition has opened the primaries.
was_interrupted() (
    # shellcheck disable=SC2034 # cli.sh reads it
    limit=5
    for pod in $PODS; do cli -t 3 -h "$pod.$DOMAIN" INFO; done 2>&1 | grep -q '^eir_restore_mark:load'
)
until info "$host" | grep -q -x -e eir_shape_state:ok -e cluster_known_nodes:1 || was_interrupted; do sleep 1; done

echo "Restoring $BACKUP"
cli --cluster restore "$host:6379" "$BACKUP"
{ mkdir -p "$RESTORED" && echo "$BACKUP" > "$mark"; } ||
    echo "Cannot note the restore in the claim. Remove restore.from before this hook runs again."
