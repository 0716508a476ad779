# docs/kubernetes.md explains these values by task.

# For `condition: eir.enabled` in a chart that depends on this one. The chart itself ignores it.
enabled: true

# The objects are named RELEASE-NAME, where NAME is nameOverride, the dependency's alias, or eir; or else
# fullnameOverride. Neither can change after the installation.
nameOverride: ""
fullnameOverride: ""
# For all objects and pods, but not for claims.
commonLabels: {}

image:
  # global.imageRegistry takes its place. That leaves a repository alone that begins with a host.
  registry: ""
  # Empty: the image that was published with this chart. A chart from an archive or the source needs a value.
  repository: ""
  # Empty: the chart's appVersion. The chart in the source has none.
  tag: ""
  # Such as sha256:0123..., beside the tag or instead of it.
  digest: ""
  pullPolicy: IfNotPresent
  # global.imagePullSecrets are added.
  pullSecrets: []

# There are shards * (1 + replicas) data pods. If that is two, a witness is added. A single pod, for
# development, cannot be scaled.
shards: 3
replicas: 1

# cluster: for cluster clients. standalone: one shard, whose primary is behind the Service, for any client.
mode: cluster

# In mode cluster: a second port of the Service, on which any client can use all shards. See docs/proxy.md.
# It also takes nodePort.
proxy:
  enabled: false
  port: 6380
  # Databases in which MGET, MSET, DEL and the like may span shards, for caches: numbers and ranges.
  # Leave out 0, which a client gets without asking.
  splitDatabases: ""
  # HOST:PORT at which clients outside Kubernetes reach this port. With it, the port serves cluster clients too.
  announce: ""
# Databases that keep all their keys on one shard, for job queues, such as "1-15". They do not depend on
# proxy.enabled. A pod does not start if one that has keys is added here or removed.
# Their keys are never evicted, except those of database 0. To choose others, set config.noeviction-databases.
pinnedDatabases: ""

auth:
  # false: no password and no Secret, for development. Only for a single pod, and fixed at the installation.
  enabled: true
  # A Secret with the keys `password` and `cluster-secret`. Each has one value on a line, or two during a rotation.
  # Empty: `helm install` generates the Secret NAME-generated-auth. `helm template` and Argo CD need a value.
  secret: ""
  # A Secret with the key `users.acl`: an ACL file that does not name the user `default`.
  usersSecret: ""
  # Other names for those keys.
  keys: {password: "", clusterSecret: "", users: ""}

tls:
  # A Secret with the keys `tls.crt`, `tls.key` and `ca.crt`. It turns on TLS for clients and between nodes,
  # and cannot be added or removed after the installation.
  secret: ""
  # Other names for those keys.
  keys: {cert: "", key: "", ca: ""}
  # Whether clients need a certificate of that CA too.
  authClients: false

# An upgrade alone can change none of these. docs/kubernetes.md tells how volumes grow.
persistence:
  # true: a store, with a volume and an AOF for each pod. false: a cache, which evicts keys and accepts their loss.
  enabled: true
  size: 8Gi
  # Empty: the default class. "-": no class, for volumes made by hand. global.storageClass is not read.
  storageClass: ""
  # Of the claims.
  labels: {}
  annotations: {}

resources:
  requests:
    cpu: 250m
  limits:
    # Required. Without a request for memory, Kubernetes reserves the limit.
    memory: 1Gi
# maxmemory, as a share of the memory limit. The rest is for buffers, snapshots and full syncs.
maxmemoryPercent: 60

# Further options of valkey.conf, such as `appendfsync: always`. A change restarts the pods one by one.
# activedefrag is on, because the pods have a memory limit.
# cluster-accept-loss is auto for a store and yes for a cache, unless it is set here.
# Passwords, such as sentinel-password, go into a Secret of the release.
# Put a password in quotes if it looks like a number or a boolean.
config: {}

# What a shard's copies and the voters are spread over: node, or zone. zone needs the label
# topology.kubernetes.io/zone on the pods; a pod without it falls back to its node.
failureDomain: node
# Whether a pod stays pending rather than make the spread over nodes and zones uneven.
strictSpread: false
# These replace the chart's own constraints. One without a labelSelector gets that of the release's nodes.
topologySpreadConstraints: []

# The pace of a rollout or a drain: a deleted pod serves on until all others have run for so long, because CoreDNS
# may give out their former addresses for 30 seconds. It waits at most half of terminationGracePeriodSeconds.
minReadySeconds: 30

# What the hook before an upgrade refuses.
checks:
  # Values of `config` that the new image does not accept.
  config: true
  # A rollout that would delete a shard's last copy.
  lastCopy: true

# The Service for clients. It also takes clusterIP, nodePort, externalTrafficPolicy, loadBalancerClass,
# loadBalancerIP, loadBalancerSourceRanges and sessionAffinity.
service:
  type: ClusterIP
  port: 6379
  labels: {}
  annotations: {}

# The link between an active cluster and its standby at another site. Both sites need it. See docs/standby.md.
standby:
  # The login at the other site. Empty: the user `default`.
  user: ""
  # A Secret with the key `password`; or else the password itself.
  secret: ""
  password: ""
  # Another name for that key.
  keys: {password: ""}
  # Whether the other site expects TLS: true, false, or auto for "if this one does". It needs tls.secret.
  tls: auto
  # This site's address for the other one. It takes the same values as `service`.
  service:
    enabled: false
    type: LoadBalancer
    port: 6379

serviceAccount:
  create: false
  # Empty: the StatefulSet's name if the account is created, and otherwise the namespace's default.
  name: ""
  annotations: {}
  automountServiceAccountToken: false

scaling:
  # How long the hook waits while the cluster takes no step, before it fails the release.
  timeoutSeconds: 60

backup:
  # An existing PersistentVolumeClaim. Backups go into the directory that has the StatefulSet's name.
  claim: ""
  # In cron's format; empty for no CronJob.
  schedule: ""
  # How many backups stay in the claim. The chart removes none from remote storage.
  keep: 7
  # Remote storage, such as S3, instead of the claim or beside it. docs/kubernetes.md has an example for rclone.
  remote:
    # An image with sh and a client of the storage. It runs with podSecurityContext and jobResources, and can
    # write only to /tmp, which is its HOME.
    image: ""
    # Shell commands that copy the file $FILE to the storage as $NAME, and back. They must fail if the copy does.
    upload: ""
    download: ""
    # For that container alone, as Kubernetes defines them.
    env: []
    envFrom: []
    volumes: []
    volumeMounts: []

restore:
  # A path in backup.claim that `helm install` restores: a backup, or a directory of them for its newest.
  from: ""
  # Or the name of a backup in remote storage, for backup.remote.download.
  fromRemote: ""

networkPolicy:
  enabled: true
  # Who may reach the client ports, and the port of the metrics, as NetworkPolicy peers. Empty: anybody.
  clients: []
  metrics: []
  # The other site of a pair, which is admitted beside `clients`.
  standby: []

serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}
  # A Secret with the keys `username` and `password`, with which Prometheus gets the names of search indexes.
  # They travel without TLS, so give that user of auth.usersSecret only `%R~* +ft._list`.
  loginSecret: ""

# The project's alert rules, for the targets of this release's ServiceMonitor.
prometheusRule:
  enabled: false
  labels: {}

witness:
  size: 1Gi
  resources:
    requests:
      cpu: 50m
    limits:
      memory: 128Mi

# The hooks and the backups.
jobs:
  labels: {}
  annotations: {}
  podLabels: {}
  podAnnotations: {}
  # A Job that has run for so long fails. It must suffice for a scale-in, a backup and a restore.
  activeDeadlineSeconds: 21600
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

# A node hands its slots to a replica and saves its data before it exits. If it has its shard's last copy,
# it first waits for a replica, for up to half of this time.
terminationGracePeriodSeconds: 300
clusterDomain: cluster.local
podAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}

# For the nodes' pods, as Kubernetes defines them.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []
