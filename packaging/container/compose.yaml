# A cluster of three primaries and three replicas, which forms itself:
#
#   docker build -t eir -f packaging/container/Containerfile .
#   docker compose -f packaging/container/compose.yaml up --detach --wait
#   docker compose -f packaging/container/compose.yaml exec node-1 docker-entrypoint.sh valkey-cli -c
#
# Clients in the same network connect to node-1:6379 or any other node. Each node serves /metrics, /live
# and /ready on port 9121. No port is published on the host: compose.host.yaml does that. For a password,
# export EIR_PASSWORD; the entry point then gives it to valkey-cli too.
#
# The file .env names the project. For a second cluster, export another COMPOSE_PROJECT_NAME.

x-node: &node
  image: eir
  environment: [EIR_PASSWORD]
  # The options of all nodes. Each service's command is appended. In a network that two projects share, a
  # seed may be the other project's node, and only the cluster's name tells them apart.
  entrypoint: >
    docker-entrypoint.sh valkey-server --cluster-enabled yes --cluster-name ${COMPOSE_PROJECT_NAME:-eir}
    --cluster-seeds node-1:6379 node-2:6379 node-3:6379 node-4:6379 node-5:6379 node-6:6379
    --cluster-shards 3 --cluster-replicas-per-shard 1 --cluster-rebalance yes
  # Makes `up --wait` return once the cluster serves, and its replicas are in sync. A node that only waits
  # for the others is ready too, but says in a second line why it does not serve.
  healthcheck:
    test: eir-cli --ready | tail -n 1 | grep -x ready
    interval: 2s
    timeout: 5s
    retries: 15
    start_period: 10m
  restart: unless-stopped
  # The server saves its data before it exits.
  stop_grace_period: 5m

# Each node needs its own volume, which holds its data and its node id. A node that has lost its volume
# takes its old place by its name.
services:
  node-1: { <<: *node, command: --cluster-member-name node-1, volumes: ["data-1:/data"] }
  node-2: { <<: *node, command: --cluster-member-name node-2, volumes: ["data-2:/data"] }
  node-3: { <<: *node, command: --cluster-member-name node-3, volumes: ["data-3:/data"] }
  node-4: { <<: *node, command: --cluster-member-name node-4, volumes: ["data-4:/data"] }
  node-5: { <<: *node, command: --cluster-member-name node-5, volumes: ["data-5:/data"] }
  node-6: { <<: *node, command: --cluster-member-name node-6, volumes: ["data-6:/data"] }

volumes: { data-1: , data-2: , data-3: , data-4: , data-5: , data-6: }
