#!/bin/sh
# The hook before an upgrade or a rollback: gives the cluster the shape SHARDS and REPLICAS, and succeeds only
# if the members that are not among PODS hold nothing. It compares with the running cluster, not with the
# previous values: the hook of a rollback was rendered before those existed.

field() {
    printf '%s\n' "$state" | sed -n "s/^$1://p"
}

# Sets `host` and `state`. A node that is cut off has an old view, so one that serves is preferred.
find_member() {
    host=
    for pod in $PODS; do
        answer=$(info "$pod.$DOMAIN")
        case $answer in
            *eir_consensus:on*) host=$pod.$DOMAIN state=$answer ;;
            *cluster_state:*) echo "$pod is no member of a cluster" && continue ;;
            *) echo "$pod: $answer" && continue ;;
        esac
        [ "$(field cluster_state)" != ok ] || return 0
    done
    [ -n "$host" ]
}

# Prints "ID POD USE" for each member that is not among PODS. USE is `data` if its shard has slots, `failed`
# or `empty`. A member whose name is unknown counts as departing.
departing() {
    nodes=$(cli -e -h "$host" CLUSTER NODES) || return 1
    printf '%s\n' "$nodes" | awk -v pods=" $PODS " '
        NF < 8 || $3 ~ /handshake/ { next }
        NF > 8 { has_slots[$1] = 1 }
        {
            split($2, address, ",")
            pod = address[2]
            sub(/\..*/, "", pod)
            if (pod == "") pod = "unknown"
            if (index(pods, " " pod " ")) next
            name[$1] = pod; primary[$1] = $4; is_down[$1] = $3 ~ /fail/ || $8 != "connected"
        }
        END {
            for (id in name) {
                use = is_down[id] ? "failed" : "empty"
                if ((id in has_slots) || (primary[id] in has_slots)) use = "data"
                print id, name[id], use
            }
        }'
}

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
            empty) cli --cluster del-node "$host:6379" "$id" < /dev/null || fail "Cannot remove $pod." ;;
        esac
    done
}

# A NetworkPolicy may take a moment to admit a new pod.
find_member || { sleep 5 && find_member; } ||
    fail "No member of the cluster answers. If this release changes neither shards nor replicas," \
        "repeat it with --no-hooks."
old_shards=$(field eir_shards_wanted)
old_replicas=$(field eir_replicas_wanted)
readmit
members=$(departing) || fail "$host does not list the members."
members=$(printf '%s\n' "$members" | awk '$3 != "failed"')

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
