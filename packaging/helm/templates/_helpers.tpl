{{/* At most 40 characters: with "-witness" and a revision's hash it must fit a label of 63. */}}
{{- define "eir.name" -}}
{{- $name := ternary .Release.Name (printf "%s-eir" .Release.Name) (contains "eir" .Release.Name) -}}
{{- if gt (len $name) 40 }}{{ fail (printf "the name %s has more than 40 characters" $name) }}{{ end -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) }}{{ fail (printf "%s is no name for a Service" $name) }}{{ end -}}
{{- $name -}}
{{- end }}

{{/* What no upgrade may change. */}}
{{- define "eir.fixed" -}}
mode={{ .Values.mode }} persistence={{ .Values.persistence.enabled }} tls={{ not (empty .Values.tls.secret) }}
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
app.kubernetes.io/name: eir
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Data pods and the witness, but not the pods of jobs. */}}
{{- define "eir.nodeSelector" -}}
{{ include "eir.releaseSelector" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "eir.labels" -}}
{{ include "eir.releaseSelector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* What all pods have in their spec. */}}
{{- define "eir.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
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
image: {{ printf "%s:%s" .Values.image.repository .Values.image.tag | quote }}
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
- {name: auth, mountPath: /secrets/auth, readOnly: true}
{{- if .Values.tls.secret }}
- {name: tls, mountPath: /secrets/tls, readOnly: true}
{{- end }}
{{- end }}

{{/* Takes a volume's name, a Secret and its keys. A pod does not start while a key is missing. */}}
{{- define "eir.secretVolume" -}}
- name: {{ first . }}
  secret:
    secretName: {{ index . 1 | quote }}
    defaultMode: 288 # 0440
    items:
      {{- range slice . 2 }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
{{- end }}

{{- define "eir.tlsVolume" -}}
{{- with .Values.tls.secret }}
{{- include "eir.secretVolume" (list "tls" . "tls.crt" "tls.key" "ca.crt") }}
{{- end }}
{{- end }}

{{/*
The spec of a Job that runs files/NAME.sh. Takes root, name, env, retries, and hasClaim to mount the backups.
The script is part of the Job, because a hook runs before the release's ConfigMap is updated.
*/}}
{{- define "eir.job" -}}
{{- $root := .root -}}
backoffLimit: {{ .retries }}
template:
  metadata:
    labels:
      {{- include "eir.releaseSelector" $root | nindent 6 }}
      app.kubernetes.io/component: {{ .name }}
  spec:
    restartPolicy: Never
    # The shell, as the first process, ignores SIGTERM. A hook that is replaced must not go on beside the next.
    terminationGracePeriodSeconds: 1
    {{- include "eir.pod" $root | nindent 4 }}
    containers:
      - name: {{ .name }}
        {{- include "eir.container" $root | nindent 8 }}
        command:
          - sh
          - -c
          - |
            {{- $root.Files.Get "files/cli.sh" | nindent 12 }}
            {{- $root.Files.Get (printf "files/%s.sh" .name) | nindent 12 }}
        env:
          - {name: DOMAIN, value: {{ include "eir.domain" $root | quote }}}
          - {name: PODS, value: {{ include "eir.pods" $root | quote }}}
          {{- range $name, $value := .env }}
          - {name: {{ $name }}, value: {{ quote $value }}}
          {{- end }}
        resources: {{- toYaml $root.Values.jobResources | nindent 10 }}
        volumeMounts:
          {{- include "eir.secretMounts" $root | nindent 10 }}
          {{- if .hasClaim }}
          - {name: backup, mountPath: /backup, readOnly: {{ ne .name "backup" }}}
          {{- end }}
    volumes:
      {{- include "eir.secretVolume" (list "auth" $root.Values.auth.secret "password") | nindent 6 }}
      {{- include "eir.tlsVolume" $root | nindent 6 }}
      {{- if .hasClaim }}
      - name: backup
        persistentVolumeClaim:
          claimName: {{ quote $root.Values.backup.claim }}
      {{- end }}
{{- end }}
