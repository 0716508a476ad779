#!/bin/sh
# The first step of a restore from remote storage: waits for the cluster, and writes /transfer/restored if the
# other steps have nothing to do. Argo CD runs the hook after every sync, and there may be no claim to note a restore
# in, so with REPEATS=yes this reads the restore mark, which each shard keeps with its data. Under Helm an open mark
# is that of an earlier installation on the same volumes, and must not pass for this restore.

echo "Waiting for the cluster to form"
until find_member > /dev/null; do sleep 1; done

# Prints "ROLE STAGE", such as "master open".
stage_of() (
    # shellcheck disable=SC2034 # cli.sh reads it
    limit=5
    cli -t 3 -h "$1" INFO 2>&1 | tr -d '\r' |
        awk -F : '$1 == "role" { role = $2 } $1 == "eir_restore_mark" { stage = $2 }
                  END { print role, stage; exit role == "" }'
)

stages=''
for pod in $PODS; do
    echo "Waiting for $pod"
    until stage=$(stage_of "$pod.$DOMAIN"); do sleep 1; done
    stages="$stages $stage"
done
case $stages in
    # A restore was interrupted, perhaps after it had opened some shards. Repeating it finishes it.
    *'master load'*) touch /transfer/interrupted ;;
    *open*) [ "$REPEATS" = no ] || touch /transfer/restored ;;
esac
