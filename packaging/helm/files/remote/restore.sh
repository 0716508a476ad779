#!/bin/sh
# The last step of a restore from remote storage. eir-cli checks the whole file before it changes anything, and
# refuses a cluster that has keys.
# shellcheck disable=SC2154 # cli.sh sets host

if [ -e /transfer/restored ]; then
    echo "This cluster was restored before"
    exit 0
fi

for pod in $PODS; do
    until info "$pod.$DOMAIN" | grep -q '^cluster_state:ok'; do sleep 1; done
done
until find_member > /dev/null; do sleep 1; done
# A closed primary reports its shape as changing, until a restore has opened it.
if [ ! -e /transfer/interrupted ]; then
    until info "$host" | grep -q -x -e eir_shape_state:ok -e cluster_known_nodes:1; do sleep 1; done
fi

echo "Restoring $NAME"
cli --cluster restore "$host:6379" /transfer/backup.tar
