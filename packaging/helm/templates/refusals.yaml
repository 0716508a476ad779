{{- /* Refuses values that the schema cannot judge, or could not explain. Renders nothing. */ -}}
{{- if not (or .Values.image.repository (include "eir.publishedImage" .)) }}
{{- fail "set image.repository: only the chart from the registry has a default" }}
{{- end }}
{{- if not (or .Values.image.tag .Values.image.digest .Chart.AppVersion) }}
{{- fail "set image.tag: only the chart of a release has a default" }}
{{- end }}
{{- if and (eq .Values.mode "standalone") (ne (int .Values.shards) 1) }}
{{- fail "mode standalone has one shard: set shards to 1" }}
{{- end }}
{{- with include "eir.proxyPort" . }}
{{- if eq $.Values.mode "standalone" }}
{{- fail "proxy.enabled needs mode cluster: in mode standalone the Service takes any client already" }}
{{- end }}
{{- if eq (include "eir.dataPods" $) "1" }}
{{- fail "proxy.enabled needs more than one pod: for a single one, use mode standalone" }}
{{- end }}
{{- if eq (int .) (int (($.Values.service).port | default 6379)) }}
{{- fail "proxy.port must differ from service.port" }}
{{- end }}
{{- if and $.Values.proxy.nodePort (eq (($.Values.service).type | default "ClusterIP") "ClusterIP") }}
{{- fail "proxy.nodePort needs service.type NodePort or LoadBalancer" }}
{{- end }}
{{- end }}
{{- with (.Values.proxy).announce }}
{{- if not (include "eir.proxyPort" $) }}{{ fail "proxy.announce needs proxy.enabled" }}{{ end }}
{{- if gt (regexFind "[0-9]+$" . | int) 65535 }}{{ fail "the port of proxy.announce must be at most 65535" }}{{ end }}
{{- end }}
{{- if and (not (include "eir.hasAuth" .)) (ne (include "eir.dataPods" .) "1") }}
{{- fail "auth.enabled=false is for a single pod: set shards to 1 and replicas to 0" }}
{{- end }}
{{- $remote := .Values.backup.remote | default dict }}
{{- if and .Values.backup.schedule (not (or .Values.backup.claim $remote.upload)) }}
{{- fail "the backups of backup.schedule need backup.claim or backup.remote.upload" }}
{{- end }}
{{- if and .Values.restore.from (not .Values.backup.claim) }}
{{- fail "restore.from needs backup.claim: for remote storage, set restore.fromRemote" }}
{{- end }}
{{- if and .Values.restore.from .Values.restore.fromRemote }}
{{- fail "set only one of restore.from and restore.fromRemote" }}
{{- end }}
{{- if and .Values.restore.fromRemote (not $remote.download) }}
{{- fail "restore.fromRemote needs backup.remote.download" }}
{{- end }}
{{- if ne (empty $remote.image) (empty (or $remote.upload $remote.download)) }}
{{- fail "set backup.remote.image together with backup.remote.upload or backup.remote.download" }}
{{- end }}
{{- /* The container of backup.remote must not get the cluster's credentials, also not by mistake. */}}
{{- $remoteSecrets := list }}
{{- $remoteVolumes := list }}
{{- range $remote.envFrom }}{{ $remoteSecrets = append $remoteSecrets (.secretRef).name }}{{ end }}
{{- range $remote.env }}
{{- $remoteSecrets = append $remoteSecrets ((.valueFrom).secretKeyRef).name }}
{{- if has .name (list "COMMAND" "FILE" "NAME") }}{{ fail (printf "backup.remote.env: the chart sets %s" .name) }}{{ end }}
{{- end }}
{{- range $remote.volumes }}
{{- if has .name (concat $remoteVolumes (list "auth" "tls" "backup" "transfer" "tmp")) }}
{{- fail (printf "backup.remote.volumes: the name %s is taken" .name) }}
{{- end }}
{{- $remoteVolumes = append $remoteVolumes .name }}
{{- $remoteSecrets = append $remoteSecrets (.secret).secretName }}
{{- range (.projected).sources }}{{ $remoteSecrets = append $remoteSecrets (.secret).name }}{{ end }}
{{- end }}
{{- range compact (list (include "eir.authSecret" .) .Values.auth.usersSecret .Values.tls.secret (.Values.standby).secret) }}
{{- if has . $remoteSecrets }}
{{- fail (printf "backup.remote must not use %s, which has the cluster's credentials: give it a Secret of its own" .) }}
{{- end }}
{{- end }}
{{- range $remote.volumeMounts }}
{{- if not (has .name $remoteVolumes) }}
{{- fail (printf "backup.remote.volumeMounts: %s is not among backup.remote.volumes" .name) }}
{{- end }}
{{- if has (clean .mountPath) (list "/transfer" "/tmp") }}
{{- fail (printf "backup.remote.volumeMounts: the path %s is taken" .mountPath) }}
{{- end }}
{{- end }}
{{- if and .Values.tls.authClients (not .Values.tls.secret) }}
{{- fail "tls.authClients needs tls.secret" }}
{{- end }}
{{- with .Values.standby }}
{{- if and .secret .password }}{{ fail "set only one of standby.secret and standby.password" }}{{ end }}
{{- if and (eq (toString .tls) "true") (not $.Values.tls.secret) }}{{ fail "standby.tls needs tls.secret" }}{{ end }}
{{- if and (.service).enabled (eq (include "eir.dataPods" $) "1") }}
{{- fail "standby.service needs more than one pod: a single one cannot be in a pair" }}
{{- end }}
{{- if and (.service).nodePort (eq (toString (.service).type) "ClusterIP") }}
{{- fail "standby.service.nodePort needs the type NodePort or LoadBalancer" }}
{{- end }}
{{- end }}
{{- if kindIs "float64" .Values.image.tag }}
{{- fail "put image.tag in quotes: YAML does not keep the digits of a number" }}
{{- end }}
{{- /* YAML reads 0770 as 504. As digits, no such number lets even the owner use the socket. */}}
{{- $mode := get .Values.config "unixsocketperm" }}
{{- if and $mode (not (kindIs "string" $mode)) (lt (int $mode) 600) }}
{{- fail "put config.unixsocketperm in quotes: YAML does not keep the digits of an octal number" }}
{{- end }}
{{- if and (.Values.service).nodePort (eq ((.Values.service).type | default "ClusterIP") "ClusterIP") }}
{{- fail "service.nodePort needs service.type NodePort or LoadBalancer" }}
{{- end }}
{{- $volumes := list }}
{{- range (include "eir.nodePod" (dict "root" . "role" "data" "resources" .Values.resources) | fromYaml).spec.volumes }}
{{- if has .name $volumes }}{{ fail (printf "extraVolumes: the name %s is taken" .name) }}{{ end }}
{{- $volumes = append $volumes .name }}
{{- end }}
{{- range list "port" "tls-port" "primary-port" "http-port" "cluster-port" "dir" "daemonize" "maxmemory"
  "requirepass" "primaryauth" "masterauth" "aclfile" "user" "role" "availability-zone" "cluster-enabled"
  "cluster-client-mode" "cluster-consensus" "cluster-config-file" "cluster-seeds" "cluster-shards"
  "cluster-replicas-per-shard" "cluster-name" "cluster-member-name" "cluster-voter-only" "cluster-announce-ip"
  "cluster-announce-hostname" "cluster-secret" "cluster-secret-file" "cluster-secret-required"
  "cluster-announce-port" "cluster-announce-tls-port" "cluster-announce-bus-port" "bind" "http-bind" "include"
  "replicaof" "slaveof" "rename-command" "appendonly" "tls-cluster" "tls-replication" "tls-auth-clients"
  "tls-cert-file" "tls-key-file" "tls-ca-cert-file" "proxy-port" "proxy-split-databases" "proxy-announce"
  "cluster-pinned-databases" "standby-user" "standby-auth" "standby-tls" }}
{{- if hasKey $.Values.config . }}
{{- fail (printf "config.%s cannot be set: the chart depends on its own value" .) }}
{{- end }}
{{- end }}
{{- /* Helm would apply the new configuration before Kubernetes refuses the rest, if it does. */}}
{{- $running := lookup "v1" "ConfigMap" .Release.Namespace (include "eir.name" .) }}
{{- $installed := dig "metadata" "annotations" "eir/fixed" "" $running }}
{{- if and $installed (ne $installed (include "eir.fixed" .)) }}
{{- fail (printf "the release was installed with %s, which cannot be changed: restore a backup into a new release" $installed) }}
{{- end }}
{{- /* Kubernetes would refuse another claim only after the hook has scaled, and accept another name. */}}
{{- $name := include "eir.name" . }}
{{- range (include "eir.runningSets" . | fromJson).items }}
{{- $isWitness := eq (get .spec.selector.matchLabels "eir/role") "witness" }}
{{- $hasName := eq .metadata.name (ternary (printf "%s-witness" $name) $name $isWitness) }}
{{- $hasSelector := eq (get .spec.selector.matchLabels "app.kubernetes.io/name") (include "eir.appName" $) }}
{{- $isOfChart := regexMatch (printf "^%s-[0-9]+[.]" $.Chart.Name) (get .metadata.labels "helm.sh/chart") }}
{{- if and $isOfChart (not (and $hasName $hasSelector)) }}
{{- fail (printf "nameOverride and fullnameOverride cannot be changed: the data are in %s" .metadata.name) }}
{{- end }}
{{- range ternary (.spec.volumeClaimTemplates | default list) list $hasName }}
{{- $wanted := $.Values.persistence }}
{{- $size := ternary $.Values.witness.size $wanted.size $isWitness }}
{{- $was := list (include "eir.bytes" .spec.resources.requests.storage) (.spec.storageClassName | default "")
  (.metadata.labels | default dict) (.metadata.annotations | default dict) }}
{{- $is := list (include "eir.bytes" $size) (trimPrefix "-" $wanted.storageClass)
  ($wanted.labels | default dict) ($wanted.annotations | default dict) }}
{{- if ne (toJson $was) (toJson $is) }}
{{- fail (printf "the size (%s), class, labels and annotations of the claims cannot be changed by an upgrade alone: see \"Grow the volumes\" in docs/kubernetes.md" .spec.resources.requests.storage) }}
{{- end }}
{{- end }}
{{- end }}
