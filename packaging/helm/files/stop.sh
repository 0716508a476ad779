#!/bin/sh
# Runs before a node gets SIGTERM, and delays that. The argument is how many seconds it may wait for a replica.

is_last_copy() {
    # shellcheck disable=SC2034 # for field
    state=$(info localhost)
    [ "$(field cluster_state)" = ok ] && wants_replicas &&
        cli -t 3 -h localhost CLUSTER NODES | awk '$3 ~ /myself/ && NF > 8' | grep -q . &&
        ! cli -t 3 -h localhost INFO replication | grep -q state=online
}

# A rollout does not wait for a pod with a lower number that is down, and no hook sees `kubectl rollout restart`.
deadline=$(($(date +%s) + $1))
while [ "$(date +%s)" -lt "$deadline" ] && is_last_copy; do sleep 1; done

# kube-proxy learns of the deletion only now, and until then sends new connections here.
sleep 5
