{{/*
A value that chart 0.1 lacked may be absent, because `helm upgrade --reuse-values` ignores new defaults. So the
templates read such values in parentheses, and repeat their defaults.
*/}}

{{/* Tells the clusters of one release apart. As a dependency with an alias, the chart has that name. */}}
{{- define "eir.appName" -}}
{{- $name := .Chart.Name | lower | replace "_" "-" }}
{{- if and (ne $name "eir") (not .Values.nameOverride) }}
{{- /* Chart 0.1 ignored its alias, and a cluster keeps its name. */}}
{{- range (include "eir.runningSets" . | fromJson).items }}
{{- $labels := .metadata.labels }}
{{- if regexMatch (printf "^%s-[0-9]+[.]" $.Chart.Name) (get $labels "helm.sh/chart") }}
{{- $name = get $labels "app.kubernetes.io/name" }}
{{- end }}
{{- end }}
{{- end }}
{{- .Values.nameOverride | default $name }}
{{- end }}

{{/* At most 40 characters: with "-witness" and a revision's hash it must fit a label of 63. */}}
{{- define "eir.name" -}}
{{- $app := include "eir.appName" . -}}
{{- $isNamed := and (eq $app "eir") (contains "eir" .Release.Name) -}}
{{- $name := .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-%s" .Release.Name $app) $isNamed) -}}
{{- if gt (len $name) 40 }}{{ fail (printf "the name %s has more than 40 characters" $name) }}{{ end -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) }}{{ fail (printf "%s is no name for a Service" $name) }}{{ end -}}
{{- $name -}}
{{- end }}

{{/* What no upgrade may change. */}}
{{- define "eir.fixed" -}}
mode={{ .Values.mode }} persistence={{ .Values.persistence.enabled }} tls={{ not (empty .Values.tls.secret) }}
{{- if eq (include "eir.dataPods" .) "1" }} pods=1{{ end }}
{{- if not (include "eir.hasAuth" .) }} auth=false{{ end }}
{{- end }}

{{/* Takes a value that is true by default. Not empty unless it is false. */}}
{{- define "eir.isOn" -}}
{{ if ne (toString .) "false" }}yes{{ end }}
{{- end }}

{{- define "eir.hasAuth" -}}
{{ include "eir.isOn" .Values.auth.enabled }}
{{- end }}

{{/* The Service's port that leads to proxy-port. Empty if there is none. */}}
{{- define "eir.proxyPort" -}}
{{ if (.Values.proxy).enabled }}{{ .Values.proxy.port | default 6380 }}{{ end }}
{{- end }}

{{/* The bytes of a quantity. Kubernetes returns 1.5Gi as 1536Mi. */}}
{{- define "eir.bytes" -}}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15
  "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 }}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[a-zA-Z]*$" .)) | int64 }}
{{- end }}

{{/* The headless Service, and the domain of the pods' names. */}}
{{- define "eir.domain" -}}
{{ include "eir.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "eir.dataPods" -}}
{{ mul .Values.shards (add1 .Values.replicas) }}
{{- end }}

{{/* Not empty if there is one. Two nodes alone do not survive the loss of their only voter. */}}
{{- define "eir.hasWitness" -}}
{{ if eq (include "eir.dataPods" .) "2" }}yes{{ end }}
{{- end }}

{{/* The names of all nodes' pods, separated by spaces. */}}
{{- define "eir.pods" -}}
{{- $name := include "eir.name" . -}}
{{- range until (include "eir.dataPods" . | int) }}{{ if . }} {{ end }}{{ $name }}-{{ . }}{{ end -}}
{{- if include "eir.hasWitness" . }} {{ $name }}-witness-0{{ end -}}
{{- end }}

{{- define "eir.releaseSelector" -}}
app.kubernetes.io/name: {{ include "eir.appName" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Data pods and the witness, but not the pods of jobs. */}}
{{- define "eir.nodeSelector" -}}
{{ include "eir.releaseSelector" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* Takes the root and further maps of labels. The chart's own labels win, then the maps in their order. */}}
{{- define "eir.labelsWith" -}}
{{- $root := first . }}
{{- $labels := include "eir.releaseSelector" $root | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/managed-by" $root.Release.Service }}
{{- $_ = set $labels "helm.sh/chart" (printf "%s-%s" $root.Chart.Name $root.Chart.Version | replace "+" "_") }}
{{- include "eir.merge" (concat (list $labels) (rest .) (list $root.Values.commonLabels)) }}
{{- end }}

{{- define "eir.labels" -}}
{{ include "eir.labelsWith" (list .) }}
{{- end }}

{{/* Takes maps, of which any may be absent. The first that has a key wins. */}}
{{- define "eir.merge" -}}
{{- $all := dict }}
{{- range reverse . }}{{ range $key, $value := . }}{{ $_ := set $all $key $value }}{{ end }}{{ end }}
{{- toYaml $all }}
{{- end }}

{{/* Empty for the namespace's default. */}}
{{- define "eir.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ .name | default (ternary (include "eir.name" $) "" (not (not .create))) }}{{ end }}
{{- end }}

{{/*
tools/publish notes the default image in Chart.yaml, and not in values.yaml. `helm upgrade --reuse-values` would
keep the old chart's tag there, and a default of image.registry would be put before the user's own repository.
*/}}
{{- define "eir.publishedImage" -}}
{{ get (.Chart.Annotations | toJson | fromJson | default dict) "eir/image" }}
{{- end }}

{{- define "eir.image" -}}
{{- $image := .Values.image }}
{{- $registry := (.Values.global).imageRegistry | default $image.registry }}
{{- $repository := $image.repository }}
{{- /* A repository that begins with a host is complete. Chart 0.1 had no other way to name a registry. */}}
{{- if and (not $image.registry) (regexMatch "^(localhost|[^/]*[.:][^/]*)/" $repository) }}{{ $registry = "" }}{{ end }}
{{- if not $repository }}
{{- $published := splitn "/" 2 (include "eir.publishedImage" .) }}
{{- $registry = $registry | default $published._0 }}
{{- $repository = $published._1 }}
{{- end }}
{{- with $registry }}{{ trimSuffix "/" . }}/{{ end }}{{ $repository }}
{{- with $image.tag | default (ternary .Chart.AppVersion "" (empty $image.digest)) }}:{{ . }}{{ end }}
{{- with $image.digest }}@{{ . }}{{ end }}
{{- end }}

{{/* What all pods have in their spec. */}}
{{- define "eir.pod" -}}
automountServiceAccountToken: {{ (.Values.serviceAccount).automountServiceAccountToken | default false }}
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with concat .Values.image.pullSecrets ((.Values.global).imagePullSecrets | default list) }}
imagePullSecrets:
  {{- range . }}
  - name: {{ if kindIs "map" . }}{{ quote .name }}{{ else }}{{ quote . }}{{ end }}
  {{- end }}
{{- end }}
{{- range $key := list "priorityClassName" "nodeSelector" "tolerations" }}
{{- with index $.Values $key }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* What all containers have. */}}
{{- define "eir.container" -}}
image: {{ include "eir.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* Whole directories, because Kubernetes does not update a file that is mounted by subPath. */}}
{{- define "eir.secretMounts" -}}
{{- if include "eir.hasAuth" . }}
- {name: auth, mountPath: /secrets/auth, readOnly: true}
{{- end }}
{{- if .Values.tls.secret }}
- {name: tls, mountPath: /secrets/tls, readOnly: true}
{{- end }}
{{- end }}

{{/* The key that holds each of the Secrets' files, as JSON. A name begins with that of the file's volume. */}}
{{- define "eir.secretKeys" -}}
{{- $auth := .Values.auth.keys | default dict }}
{{- $tls := .Values.tls.keys | default dict }}
{{- $keys := dict "auth/password" $auth.password "auth/cluster-secret" $auth.clusterSecret
  "users/users.acl" $auth.users "tls/tls.crt" $tls.cert "tls/tls.key" $tls.key "tls/ca.crt" $tls.ca
  "standby/password" ((.Values.standby).keys).password "options/secret.conf" "" }}
{{- range $file, $key := $keys }}{{ $_ := set $keys $file ($key | default (base $file)) }}{{ end }}
{{- toJson $keys }}
{{- end }}

{{/* Takes the root, a volume's name, a Secret and its files. A pod does not start while a file's key is missing. */}}
{{- define "eir.secretVolume" -}}
{{- $keys := include "eir.secretKeys" (first .) | fromJson -}}
- name: {{ index . 1 }}
  secret:
    secretName: {{ index . 2 | quote }}
    defaultMode: 288 # 0440
    items:
      {{- range slice . 3 }}
      - {key: {{ get $keys (printf "%s/%s" (index $ 1) .) | quote }}, path: {{ . }}}
      {{- end }}
{{- end }}

{{/* The Secret with the password and the cluster secret: the user's, or that of credentials.yaml. */}}
{{- define "eir.authSecret" -}}
{{ .Values.auth.secret | default (printf "%s-generated-auth" (include "eir.name" .)) }}
{{- end }}

{{/* Takes the root and the files of auth.secret. */}}
{{- define "eir.secretVolumes" -}}
{{- $root := first . }}
{{- if include "eir.hasAuth" $root }}
{{ include "eir.secretVolume" (concat (list $root "auth" (include "eir.authSecret" $root)) (rest .)) }}
{{- end }}
{{- with $root.Values.tls.secret }}
{{ include "eir.secretVolume" (list $root "tls" . "tls.crt" "tls.key" "ca.crt") }}
{{- end }}
{{- end }}

{{/* eir.conf from the pod's own annotation. A ConfigMap would be shared by the pods of all revisions. */}}
{{- define "eir.revisionVolume" -}}
- name: revision
  downwardAPI:
    items:
      - {path: eir.conf, fieldRef: {fieldPath: "metadata.annotations['eir/config']"}}
{{- end }}
