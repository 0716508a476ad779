#!/bin/sh
# Defines `cli`, which is eir-cli with the release's password and certificates, and what the scripts that
# follow this one ask the cluster.
set -eu

# Prints the passwords in a file, without byte order marks, carriage returns and blank lines.
passwords() {
    tr '\r' '\n' < "$1" | sed "s/^$(printf '\357\273\277')//" | grep '[^[:space:]]'
}

# With `limit` set, it ends after so many seconds.
cli() {
    if [ -d /secrets/tls ]; then
        set -- --tls --cacert /secrets/tls/ca.crt --cert /secrets/tls/tls.crt --key /secrets/tls/tls.key "$@"
    fi
    set -- eir-cli "$@"
    [ -z "${limit:-}" ] || set -- timeout "$limit" "$@"
    if [ -f /secrets/auth/password ]; then
        VALKEYCLI_AUTH=$(passwords /secrets/auth/password | head -n 1) "$@"
    else
        "$@"
    fi
}

fail() {
    echo "$*" >&2
    exit 1
}

# info HOST: its CLUSTER INFO, or the reason why there is none. -t bounds only the connecting, which a
# frozen pod still allows.
info() (
    limit=5
    cli -t 3 -h "$1" CLUSTER INFO 2>&1 | tr -d '\r' | grep . || echo "No answer"
)

field() {
    printf '%s\n' "$state" | sed -n "s/^$1://p"
}

# is_standby HOST: whether its cluster is the standby of another.
is_standby() (
    limit=5
    cli -t 3 -h "$1" INFO replication 2>&1 | grep -q '^eir_standby_role:standby'
)

wants_replicas() {
    field eir_replicas_wanted | grep -q '^[1-9]'
}

# Whether eir-cli's error says that a name does not exist, in the words of glibc or musl. A name server that
# does not answer gives another error.
is_unknown_name() {
    case $1 in
        *'Name or service not known'* | *'No address associated'* | *'Name does not resolve'*) ;;
        *) return 1 ;;
    esac
}

# Sets `host` and `state`. A node that is cut off has an old view, so one that serves is preferred. Without a
# member, `is_unsure` says whether some pod may be one. The last name is that of all pods, departing ones too.
find_member() {
    host='' is_unsure=''
    for name in $(for pod in $PODS; do echo "$pod.$DOMAIN"; done) "$DOMAIN"; do
        [ "$name" != "$DOMAIN" ] || [ -z "$host" ] || break
        answer=$(info "$name")
        case $answer in
            # A single pod has no consensus mode.
            *eir_consensus:on* | *cluster_slots_assigned:16384*cluster_known_nodes:1[!0-9]*)
                [ "$name" != "$DOMAIN" ] || { echo "Only departing pods run" && is_unsure=yes && break; }
                host=$name state=$answer
                [ "$(field cluster_state)" != ok ] || break
                ;;
            *cluster_slots_assigned:0*) echo "$name is no member of a cluster" ;;
            *cluster_state:*) echo "$name is not in consensus mode" && is_unsure=yes ;;
            *'Connection refused'*) echo "$name does not run" ;;
            *) echo "$name: $answer" && { is_unknown_name "$answer" || is_unsure=yes; } ;;
        esac
    done
    [ -n "$host" ]
}

# find_member for a hook. It is false only if no member runs: silence or an error ends the script.
find_cluster() {
    # Without credentials, whose Secrets may be created together with the pods.
    if is_unknown_name "$(timeout 5 eir-cli -t 3 -h "$DOMAIN" PING 2>&1)"; then return 1; fi
    # A NetworkPolicy may take a moment to admit a new pod, and a node to restart.
    if find_member || { sleep 5 && find_member; }; then return 0; fi
    [ -z "$is_unsure" ] ||
        fail "No member of the cluster answers. If this release changes neither shards nor replicas," \
            "repeat it with --no-hooks."
    return 1
}

# Prints "ID POD USE" for each member that is not among PODS. USE is `data` if its shard has slots, `failed`
# or `empty`; or `lost` for a replica that has failed, and so cannot leave its shard. A member whose name is
# unknown counts as departing.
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
            has_failed[$1] = $3 ~ /fail(,|$)/
        }
        END {
            for (id in name) {
                use = is_down[id] ? "failed" : "empty"
                if ((id in has_slots) || (primary[id] in has_slots)) use = "data"
                if (has_failed[id] && (primary[id] in has_slots)) use = "lost"
                print id, name[id], use
            }
        }'
}
