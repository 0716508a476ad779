# Opens the cluster of compose.yaml to clients on the host:
#
#   cd packaging/container
#   docker compose -f compose.yaml -f compose.host.yaml up --detach --wait
#
# Cluster clients connect to 127.0.0.1:7001. The nodes send all of them to the ports 7001 to 7006 of
# 127.0.0.1, so cluster clients in other containers cannot follow.
#
# Other clients use the proxy: redis://127.0.0.1:6379/1 on the host, and redis://node-1:6380/1 in a
# container. The databases 1 to 15 are pinned, so each of them behaves like one server.
# Their keys are never evicted.
services:
  node-1:
    command: >
      --cluster-member-name node-1 --proxy-port 6380 --cluster-pinned-databases 1-15 --noeviction-databases 1-15
      --cluster-announce-client-ipv4 127.0.0.1 --cluster-announce-client-port 7001
    ports: ["127.0.0.1:7001:6379", "127.0.0.1:6379:6380"]
  node-2:
    command: >
      --cluster-member-name node-2 --proxy-port 6380 --cluster-pinned-databases 1-15 --noeviction-databases 1-15
      --cluster-announce-client-ipv4 127.0.0.1 --cluster-announce-client-port 7002
    ports: ["127.0.0.1:7002:6379"]
  node-3:
    command: >
      --cluster-member-name node-3 --proxy-port 6380 --cluster-pinned-databases 1-15 --noeviction-databases 1-15
      --cluster-announce-client-ipv4 127.0.0.1 --cluster-announce-client-port 7003
    ports: ["127.0.0.1:7003:6379"]
  node-4:
    command: >
      --cluster-member-name node-4 --proxy-port 6380 --cluster-pinned-databases 1-15 --noeviction-databases 1-15
      --cluster-announce-client-ipv4 127.0.0.1 --cluster-announce-client-port 7004
    ports: ["127.0.0.1:7004:6379"]
  node-5:
    command: >
      --cluster-member-name node-5 --proxy-port 6380 --cluster-pinned-databases 1-15 --noeviction-databases 1-15
      --cluster-announce-client-ipv4 127.0.0.1 --cluster-announce-client-port 7005
    ports: ["127.0.0.1:7005:6379"]
  node-6:
    command: >
      --cluster-member-name node-6 --proxy-port 6380 --cluster-pinned-databases 1-15 --noeviction-databases 1-15
      --cluster-announce-client-ipv4 127.0.0.1 --cluster-announce-client-port 7006
    ports: ["127.0.0.1:7006:6379"]
