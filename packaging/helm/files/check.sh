#!/bin/sh
# The first hook before an upgrade: refuses one that would harm the cluster, while nothing has changed yet.
# CONFIG is the new configuration, and this is the new image. RESTARTS and SHRINKS say what the upgrade does.
# shellcheck disable=SC2154 # cli.sh sets host

check_config() {
    # The Secret may be created only after this hook.
    if [ -n "${TLS:-}" ] && [ -s "$TLS/tls.crt" ]; then
        set -- --tls-cluster yes --tls-replication yes --tls-cert-file "$TLS/tls.crt" \
            --tls-key-file "$TLS/tls.key" --tls-ca-cert-file "$TLS/ca.crt"
    fi
    if ! eir-server "$CONFIG" "$@" --check-config; then
        fail "No pod would start with these values of config, so none is changed."
    fi
}

# Prints the pods that are the only running node of a shard.
last_copies() {
    nodes=$(cli -e -h "$host" CLUSTER NODES) || return 1
    printf '%s\n' "$nodes" | awk '
        NF > 8 { has_slots[$1] = 1 }
        NF < 8 || $3 ~ /fail|handshake/ || $8 != "connected" { next }
        {
            shard = $4 == "-" ? $1 : $4
            split($2, address, ",")
            sub(/\..*/, "", address[2])
            copies[shard]++; pod[shard] = address[2]
        }
        END { for (shard in has_slots) if (copies[shard] == 1) print pod[shard] }'
}

# A rollout goes from the last pod to the first, and waits only for those that it has passed.
check_copies() {
    wants_replicas || return 0
    # The upgrade may be the repair of a cluster that is down.
    [ "$(field cluster_state)" = ok ] || return 0
    last=$(last_copies) || fail "$host does not list the members."
    [ -n "$last" ] || return 0
    down=
    for pod in $PODS; do
        if ! info "$pod.$DOMAIN" | grep -q '^cluster_state:'; then
            down="$down $pod"
        elif [ -n "$down" ] && printf '%s\n' "$last" | grep -qx "$pod"; then
            fail "$pod has the last copy of its shard, and a rollout would not wait for:$down." \
                "Bring that back first. If only this upgrade can, set checks.lastCopy=false."
        fi
    done
}

[ -z "$CONFIG" ] || check_config
[ -n "$RESTARTS$SHRINKS" ] || exit 0
if find_cluster; then
    [ -z "$RESTARTS" ] || check_copies
elif [ -n "$SHRINKS" ]; then
    fail "No cluster runs that could empty the departing pods. Repair it with its present numbers first."
fi
