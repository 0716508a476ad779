{{/* A hook's Job. Takes what eir.job takes, `events` and `weight`. */}}
{{- define "eir.hook" -}}
{{- $jobs := .root.Values.jobs | default dict -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "eir.name" .root }}-{{ .name }}
  labels: {{- include "eir.labelsWith" (list .root $jobs.labels) | nindent 4 }}
  {{- /* A failed job stays, for its log. */}}
  {{- $own := dict "helm.sh/hook" .events "helm.sh/hook-weight" (toString .weight)
    "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
  annotations: {{- include "eir.merge" (list $own $jobs.annotations) | nindent 4 }}
spec: {{- include "eir.job" . | nindent 2 }}
{{- end }}

{{/*
The spec of a Job that runs files/NAME.sh. Takes root, name, env and retries; hasClaim to mount the backups,
config for a file /etc/eir-pod/eir.conf, and seconds for an earlier deadline.
The script is part of the Job, because a hook runs before the release's ConfigMap is updated.
With `steps`, three scripts run in its place, each only if the one before has succeeded. They share the directory
/transfer, and the second runs in backup.remote.image.
*/}}
{{- define "eir.job" -}}
{{- $root := .root -}}
{{- $jobs := $root.Values.jobs | default dict -}}
{{- $deadline := $jobs.activeDeadlineSeconds | default 21600 -}}
backoffLimit: {{ .retries }}
activeDeadlineSeconds: {{ min $deadline (.seconds | default $deadline) }}
template:
  metadata:
    {{- $own := set (include "eir.releaseSelector" $root | fromYaml) "app.kubernetes.io/component" .name }}
    labels: {{- include "eir.merge" (list $own $jobs.podLabels $root.Values.commonLabels) | nindent 6 }}
    {{- $own = ternary (dict "eir/config" .config) dict (hasKey . "config") }}
    annotations: {{- include "eir.merge" (list $own $jobs.podAnnotations) | nindent 6 }}
  spec:
    restartPolicy: Never
    # The shell, as the first process, ignores SIGTERM. A hook that is replaced must not go on beside the next.
    terminationGracePeriodSeconds: 1
    {{- include "eir.pod" $root | nindent 4 }}
    {{- /* An account that the release creates may not exist yet. */}}
    {{- if not (and (hasPrefix "pre-" (.events | default "")) ($root.Values.serviceAccount).create) }}
    {{- with include "eir.serviceAccount" $root }}
    serviceAccountName: {{ quote . }}
    {{- end }}
    {{- end }}
    {{- with .steps }}
    initContainers:
      {{- include "eir.jobContainer" (list $ (first .)) | nindent 6 }}
      {{- include "eir.remoteContainer" (list $ (index . 1)) | nindent 6 }}
    {{- end }}
    containers:
      {{- include "eir.jobContainer" (list . (last (.steps | default (list .name)))) | nindent 6 }}
    volumes:
      {{- /* A hook may run before the Secrets exist, if the same sync or a later step creates them. */}}
      {{- range include "eir.secretVolumes" (list $root "password") | fromYamlArray }}
      {{- if not (or $.hasClaim $.steps) }}{{ $_ := set .secret "optional" true }}{{ end }}
      - {{ toJson . }}
      {{- end }}
      {{- if .hasClaim }}
      - name: backup
        persistentVolumeClaim:
          claimName: {{ quote $root.Values.backup.claim }}
      {{- end }}
      {{- if .steps }}
      - {name: transfer, emptyDir: {}}
      - {name: tmp, emptyDir: {}}
      {{- range $root.Values.backup.remote.volumes }}
      - {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- if .config }}
      {{- include "eir.revisionVolume" . | nindent 6 }}
      - {name: empty, emptyDir: {}}
      {{- end }}
{{- end }}

{{/* A container of Eir's image. Takes what eir.job takes, and the name of a script. */}}
{{- define "eir.jobContainer" -}}
{{- $script := last . -}}
{{- with first . -}}
{{- $root := .root -}}
- name: {{ base $script }}
  {{- include "eir.container" $root | nindent 2 }}
  command:
    - sh
    - -c
    - |
      {{- $root.Files.Get "files/cli.sh" | nindent 6 }}
      {{- $root.Files.Get (printf "files/%s.sh" $script) | nindent 6 }}
  env:
    - {name: DOMAIN, value: {{ include "eir.domain" $root | quote }}}
    - {name: PODS, value: {{ include "eir.pods" $root | quote }}}
    {{- range $name, $value := .env }}
    - {name: {{ $name }}, value: {{ quote $value }}}
    {{- end }}
  resources: {{- toYaml $root.Values.jobResources | nindent 4 }}
  volumeMounts:
    {{- include "eir.secretMounts" $root | nindent 4 }}
    {{- if .hasClaim }}
    - {name: backup, mountPath: /backup}
    {{- end }}
    {{- if .steps }}
    - {name: transfer, mountPath: /transfer}
    {{- end }}
    {{- if .config }}
    - {name: revision, mountPath: /etc/eir-pod, readOnly: true}
    {{- /* Empty in place of a node's directories, where an option may put a file such as the log. */}}
    {{- $paths := list "/data" "/data/node" "/run/eir" }}
    {{- range $root.Values.extraVolumeMounts }}{{ $paths = append $paths .mountPath }}{{ end }}
    {{- range uniq $paths }}
    - {name: empty, mountPath: {{ quote . }}}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}

{{/* The container of backup.remote.image, which gets none of the release's Secrets. Takes the same. */}}
{{- define "eir.remoteContainer" -}}
{{- $job := first . -}}
{{- $name := base (last .) -}}
{{- $remote := $job.root.Values.backup.remote -}}
{{- $env := dict "COMMAND" (get $remote $name) "HOME" "/tmp" -}}
{{- with $job.env.NAME }}{{ $_ := set $env "NAME" . }}{{ end -}}
{{- range $remote.env }}{{ $_ := unset $env .name }}{{ end -}}
{{- $usual := include "eir.container" $job.root | fromYaml -}}
- name: {{ $name }}
  image: {{ quote $remote.image }}
  {{- omit $usual "image" "imagePullPolicy" | toYaml | nindent 2 }}
  command:
    - sh
    - -c
    - |
      {{- $job.root.Files.Get (printf "files/%s.sh" (last .)) | nindent 6 }}
  env:
    {{- /* Kubernetes would replace $$ and $(NAME) before the shell sees them. */}}
    {{- range $key, $value := $env }}
    - {name: {{ $key }}, value: {{ replace "$" "$$" $value | quote }}}
    {{- end }}
    {{- range $remote.env }}
    - {{ toJson . }}
    {{- end }}
  {{- with $remote.envFrom }}
  envFrom: {{ toJson . }}
  {{- end }}
  resources: {{- toYaml $job.root.Values.jobResources | nindent 4 }}
  volumeMounts:
    - {name: transfer, mountPath: /transfer, readOnly: {{ eq $name "upload" }}}
    - {name: tmp, mountPath: /tmp}
    {{- range $remote.volumeMounts }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
