#!/bin/sh
# Runs before a node gets SIGTERM, and delays that. The argument is how many seconds it may wait for
# other nodes.

is_last_copy() {
    # shellcheck disable=SC2034 # for field
    state=$(info localhost)
    [ "$(field cluster_state)" = ok ] && wants_replicas &&
        cli -t 3 -h localhost CLUSTER NODES | awk '$3 ~ /myself/ && NF > 8' | grep -q . &&
        ! cli -t 3 -h localhost INFO replication | grep -q state=online
}

# Prints in how many seconds all other nodes that answer will have run for MIN_READY_SECONDS; at most $1.
seconds_until_others_have_run() (
    # shellcheck disable=SC2034 # for cli
    limit=5
    own=$(cli -t 3 -h localhost INFO server | sed -n 's/^run_id://p')
    cli -t 1 --cluster call localhost:6379 INFO server | awk -F : -v own="$own" -v wanted="$MIN_READY_SECONDS" -v most="$1" '
        $1 == "run_id" { is_other = $2 != own }
        $1 == "uptime_in_seconds" && is_other && wanted - $2 > left { left = wanted - $2 }
        END { if (left > most + 0) left = most; print left + 0 }'
)

deadline=$(($(date +%s) + $1))

# Clients may still have the former address of a pod that has just returned, and so depend on this one.
left=$(seconds_until_others_have_run "$1")
[ "$left" -le 0 ] || sleep "$left"

# A rollout does not wait for a pod with a lower number that is down, and no hook sees `kubectl rollout restart`.
while [ "$(date +%s)" -lt "$deadline" ] && is_last_copy; do sleep 1; done

# kube-proxy learns of the deletion only now, and until then sends new connections here.
sleep 5
