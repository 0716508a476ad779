#!/bin/sh
# The hook before an upgrade or a rollback: gives the cluster the shape SHARDS and REPLICAS, and succeeds only
# if the members that are not among PODS hold nothing. It compares with the running cluster, not with the
# previous values: the hook of a rollback was rendered before those existed.
# shellcheck disable=SC2154 # cli.sh sets host

# The pods stay as they are, so the shape should too.
refuse() {
    echo "Going back to $old_shards shards with $old_replicas replicas each"
    cli -h "$host" CLUSTER SCALE SHARDS "$old_shards" REPLICAS "$old_replicas" || true
    fail "$*"
}

# An earlier run has removed these pods' nodes, but its release did not go on to delete them.
readmit() {
    address=$(cli -h "$host" CLUSTER NODES | awk '$3 ~ /myself/ { sub(/:[0-9]+@.*/, "", $2); print $2 }')
    for pod in $PODS; do
        if info "$pod.$DOMAIN" | grep -q 'This node was reset'; then
            echo "Adding $pod to the cluster again"
            cli -h "$pod.$DOMAIN" CLUSTER MEET "$address" 6379 || true
        fi
    done
}

scale_in() {
    cli --cluster scale "$host:6379" "$SHARDS" "$REPLICAS" --cluster-timeout $((TIMEOUT_SECONDS * 1000)) ||
        refuse "The cluster has not reached the new shape, so no pod is removed."
    members=$(departing) || refuse "$host does not list the members."
    used=$(printf '%s\n' "$members" | awk '$3 == "data" { printf " %s", $2 }')
    [ -z "$used" ] || refuse "These pods would be removed, but hold data:$used"
}

# Otherwise they would be listed as failed for ten minutes. That is left to happen to a node that is down: if
# it were forgotten without being reset, its volume could never join again.
remove_empty() {
    members=$(departing) || fail "$host does not list the members."
    printf '%s\n' "$members" | while read -r id pod use; do
        case $use in
            data) fail "$pod would be removed, but holds data." ;;
            failed) echo "$pod is empty and down. The cluster removes it after ten minutes." ;;
            lost) echo "$pod is down, and the shape is reached without it. It is removed after ten minutes." ;;
            empty) cli --cluster del-node "$host:6379" "$id" < /dev/null || fail "Cannot remove $pod." ;;
        esac
    done
}

# Argo CD runs this hook before its first sync too, and a rollback may be what lets the pods start again.
if ! find_cluster; then
    echo "No cluster runs, so there is nothing to scale"
    exit 0
fi
case $(field cluster_known_nodes):$PODS in
    1:*' '*) fail "A single pod cannot grow. Restore a backup into a new release." ;;
    1:*) echo "The release stays a single pod" && exit 0 ;;
    *' '*) ;;
    *) fail "A cluster cannot shrink to a single pod. Restore a backup into a new release." ;;
esac
old_shards=$(field eir_shards_wanted)
old_replicas=$(field eir_replicas_wanted)
readmit
members=$(departing) || fail "$host does not list the members."
members=$(printf '%s\n' "$members" | awk '$3 != "failed"')

# A standby has the active cluster's shards, so SHARDS only decides how many pods it has for them.
if is_standby "$host"; then
    [ "$SHARDS" -ge "$old_shards" ] || [ -z "$members" ] ||
        fail "This standby needs its pods for $old_shards shards. Scale the active cluster in first."
    SHARDS=$old_shards
fi

# An upgrade that keeps the shape may be the repair of a cluster that is down, so it needs no quorum.
if [ "$old_shards $old_replicas" = "$SHARDS $REPLICAS" ] && [ -z "$members" ]; then
    echo "The shape stays at $SHARDS shards with $REPLICAS replicas each"
    exit 0
fi

if printf '%s\n' "$members" | grep -v " $WITNESS " | grep -q .; then
    scale_in
else
    # The new pods start after this hook, and the cluster then fills them by itself.
    echo "Scaling to $SHARDS shards with $REPLICAS replicas each"
    cli -e -h "$host" CLUSTER SCALE SHARDS "$SHARDS" REPLICAS "$REPLICAS"
fi
remove_empty
