# docs/kubernetes.md explains these values by task.

image:
  # Required. No registry has the image yet: build packaging/container/Containerfile, and push it to yours.
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# There are shards * (1 + replicas) data pods. If that is two, a witness is added.
shards: 3
replicas: 1

# cluster: for cluster clients. standalone: one shard, whose primary is behind the Service, for any client.
mode: cluster

auth:
  # Required: a Secret with the keys `password` and `cluster-secret`. Each has one value on a line, or two
  # during a rotation.
  secret: ""
  # A Secret with the key `users.acl`: an ACL file that does not name the user `default`.
  usersSecret: ""

tls:
  # A Secret with the keys `tls.crt`, `tls.key` and `ca.crt`. It turns on TLS for clients and between nodes,
  # and cannot be added or removed after the installation.
  secret: ""
  # Whether clients need a certificate of that CA too.
  authClients: false

# None of these can change after the installation.
persistence:
  # true: a store, with a volume and an AOF for each pod. false: a cache, which evicts keys and accepts their loss.
  enabled: true
  size: 8Gi
  # Empty: the default class.
  storageClass: ""

resources:
  requests:
    cpu: 250m
  limits:
    # Required. Without a request for memory, Kubernetes reserves the limit.
    memory: 1Gi
# maxmemory, as a share of the memory limit. The rest is for buffers, snapshots and full syncs.
maxmemoryPercent: 60

# Further options of valkey.conf, such as `appendfsync: always`. A change restarts the pods one by one.
# cluster-accept-loss is auto for a store and yes for a cache, unless it is set here.
# Passwords, such as sentinel-password, go into a Secret of the release.
config: {}

# What a shard's copies and the voters are spread over: node, or zone. zone needs the label
# topology.kubernetes.io/zone on the pods; a pod without it falls back to its node.
failureDomain: node
# Whether a pod stays pending rather than make the spread over nodes and zones uneven.
strictSpread: false

scaling:
  # How long the hook waits while the cluster takes no step, before it fails the release.
  timeoutSeconds: 60

backup:
  # An existing PersistentVolumeClaim. Backups go into the directory that has the StatefulSet's name.
  claim: ""
  # In cron's format; empty for no CronJob.
  schedule: ""
  keep: 7

restore:
  # A path in backup.claim that `helm install` restores: a backup, or a directory of them for its newest.
  from: ""

networkPolicy:
  enabled: true
  # Who may reach the client ports, and the port of the metrics, as NetworkPolicy peers. Empty: anybody.
  clients: []
  metrics: []

serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}

witness:
  size: 1Gi
  resources:
    requests:
      cpu: 50m
    limits:
      memory: 128Mi

# Of the pods for scaling, backup and restore.
jobResources:
  requests:
    cpu: 50m
  limits:
    memory: 256Mi

# On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# A node hands its slots to a replica and saves its data before it exits.
terminationGracePeriodSeconds: 300
clusterDomain: cluster.local
podAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
