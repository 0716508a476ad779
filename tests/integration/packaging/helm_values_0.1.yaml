# The defaults of chart 0.1, which `helm upgrade --reuse-values` puts in the place of the present ones.
image:
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []
shards: 3
replicas: 1
mode: cluster
auth:
  secret: ""
  usersSecret: ""
tls:
  secret: ""
  authClients: false
persistence:
  enabled: true
  size: 8Gi
  storageClass: ""
resources:
  requests:
    cpu: 250m
  limits:
    memory: 1Gi
maxmemoryPercent: 60
config: {}
failureDomain: node
strictSpread: false
scaling:
  timeoutSeconds: 60
backup:
  claim: ""
  schedule: ""
  keep: 7
restore:
  from: ""
networkPolicy:
  enabled: true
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
jobResources:
  requests:
    cpu: 50m
  limits:
    memory: 256Mi
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
terminationGracePeriodSeconds: 300
clusterDomain: cluster.local
podAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
