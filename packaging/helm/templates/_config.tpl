{{/* eir.conf. It leaves out the shape, so that scaling restarts no pod. */}}
{{- define "eir.config" -}}
dir /data/node
http-port 9121
aclfile /run/eir/users.acl

cluster-enabled yes
cluster-name {{ printf "%s.%s" (include "eir.name" .) .Release.Namespace | trunc 64 }}
cluster-seeds {{ include "eir.domain" . }}:6379
{{- if include "eir.hasAuth" . }}
cluster-secret-file /secrets/auth/cluster-secret
cluster-secret-required yes
{{- else }}
protected-mode no
{{- end }}
include /etc/eir/shape.conf
{{- if eq .Values.mode "standalone" }}
cluster-client-mode standalone
primary-port 6380
{{- end }}
{{ if .Values.tls.secret }}
port 0
tls-port 6379
tls-cert-file /secrets/tls/tls.crt
tls-key-file /secrets/tls/tls.key
tls-ca-cert-file /secrets/tls/ca.crt
tls-auth-clients {{ ternary "yes" "no" .Values.tls.authClients }}
tls-replication yes
tls-cluster yes
{{- with .Values.standby }}
{{- /* auto waits for a login, without which there is no link. */}}
{{- if or (eq (toString .tls) "true") (and (include "eir.isOn" .tls) (or .user .secret .password)) }}
standby-tls yes
{{- end }}
{{- end }}
# A certificate cannot name the pods' changing addresses.
cluster-preferred-endpoint-type hostname
{{- else }}
port 6379
{{- end }}

{{ include "eir.options" . }}
{{- end }}

{{/* What the hook checks: eir.conf without the files that only a node's pod has. */}}
{{- define "eir.checkedConfig" -}}
dir /data/node
http-port 9121
cluster-enabled yes
cluster-seeds {{ include "eir.domain" . }}:6379
{{- if include "eir.hasAuth" . }}
cluster-secret only-for-this-check
cluster-secret-required yes
{{- end }}
cluster-shards {{ int .Values.shards }}
cluster-replicas-per-shard {{ int .Values.replicas }}
{{- if eq .Values.mode "standalone" }}
cluster-client-mode standalone
primary-port 6380
{{- end }}
{{ include "eir.options" . }}
{{- end }}

{{- define "eir.options" -}}
save ""
activedefrag yes
{{- if .Values.persistence.enabled }}
appendonly yes
{{- else }}
maxmemory-policy allkeys-lru
cluster-accept-loss yes
{{- end }}
{{- if include "eir.proxyPort" . }}
proxy-port 6380
{{- include "eir.databases" (list "proxy-split-databases" .Values.proxy.splitDatabases) }}
{{- with .Values.proxy.announce }}
proxy-announce {{ . }}
{{- end }}
{{- end }}
{{- include "eir.databases" (list "cluster-pinned-databases" .Values.pinnedDatabases) }}
{{- if not (hasKey .Values.config "noeviction-databases") }}
{{- include "eir.databases" (list "noeviction-databases" (include "eir.queueDatabases" .)) }}
{{- end }}
{{- with (.Values.standby).user }}
standby-user {{ quote . }}
{{- end }}
{{ range $name, $value := .Values.config }}
{{- if not (include "eir.isSecretOption" $name) }}
{{- include "eir.option" (list $name $value) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The pinned databases except 0, which is left for a cache. */}}
{{- define "eir.queueDatabases" -}}
{{- $ranges := list }}
{{- range splitList "," (toString (default "" .Values.pinnedDatabases)) }}
{{- if not (regexMatch "^(0+(-0+)?)?$" .) }}{{ $ranges = append $ranges (regexReplaceAll "^0+-" . "1-") }}{{ end }}
{{- end }}
{{- join "," $ranges }}
{{- end }}

{{/* Takes an option's name and its databases, which may be absent, or the number 0. */}}
{{- define "eir.databases" -}}
{{- if not (has (toString (last .)) (list "" "<nil>")) }}{{ include "eir.option" . }}{{ end }}
{{- end }}

{{/* The options that belong in a Secret. Empty if there are none. */}}
{{- define "eir.secretConfig" -}}
{{- with (.Values.standby).password }}
standby-auth {{ quote . }}
{{- end }}
{{- range $name, $value := .Values.config }}
{{- if include "eir.isSecretOption" $name }}
{{- /* Each is one word. A value that brings its own quotes keeps them. */}}
{{- if regexMatch `^(\s|[^"'].*[\s"'])` (toString $value) }}{{ $value = quote $value }}{{ end }}
{{- include "eir.option" (list $name $value) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Not empty for an option that the server keeps out of its log. refusals.yaml refuses the other such options. */}}
{{- define "eir.isSecretOption" -}}
{{ if has . (list "sentinel-password" "tls-key-file-pass" "tls-client-key-file-pass" "primaryuser" "masteruser") }}yes{{ end }}
{{- end }}

{{/* Takes a name and a value, and begins a new line. */}}
{{- define "eir.option" -}}
{{- $name := first . }}
{{- $value := last . }}
{{- /* A number from a file is a float, which no longer tells 83 from 0123 or 0x53. One from --set is exact.
Only a password that has changed locks somebody out, so other options take the number as before. */}}
{{- $isFloat := kindIs "float64" $value }}
{{- if and (or $isFloat (kindIs "bool" $value)) (include "eir.isSecretOption" $name) }}
{{- fail (printf "put the value of %s in quotes, or use --set-string: YAML does not keep the spelling of a number or a boolean" $name) }}
{{- end }}
{{- if and $isFloat (or (ge (float64 $value) 9223372036854775808.0) (lt (float64 $value) -9223372036854775808.0)) }}
{{- fail (printf "put the value of %s in quotes: Helm does not keep the digits of so large a number" $name) }}
{{- end }}
{{- /* YAML reads yes, no and off as booleans, and Helm prints large numbers with an exponent. */}}
{{- if and (eq $name "tls-auth-clients-user") (eq (toString $value) "false") }}
{{ $name }} off
{{- else if kindIs "bool" $value }}
{{ $name }} {{ ternary "yes" "no" $value }}
{{- else if kindIs "string" $value }}
{{ $name }} {{ default "\"\"" $value }}
{{- else }}
{{ $name }} {{ int64 $value }}
{{- end }}
{{- end }}
