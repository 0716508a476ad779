#!/bin/sh
# The hook after an installation, upgrade or rollback: fails if the volumes belong to a cluster that has data
# outside PODS. Its nodes would be ready, and wait for pods that nothing starts.
# shellcheck disable=SC2154 # cli.sh sets host

deadline=$(($(date +%s) + TIMEOUT_SECONDS))
until find_member > /dev/null; do
    # Whether pods start is for --wait to judge.
    if [ "$(date +%s)" -ge "$deadline" ]; then
        echo "No cluster runs yet, so its volumes are not checked"
        exit 0
    fi
    sleep 1
done

members=$(departing) || fail "$host does not list the members."
# A member has no name until it has answered, so only one that is known to be outside PODS counts.
missing=$(printf '%s\n' "$members" | awk '$3 == "data" && $2 != "unknown" { printf " %s", $2 }')
[ -z "$missing" ] ||
    fail "The volumes belong to a cluster with data in pods that this release lacks:$missing." \
        "Upgrade it to shards=$(field eir_shards_wanted),replicas=$(field eir_replicas_wanted)," \
        "and scale from there."
echo "The release has all pods that hold data"
