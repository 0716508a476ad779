{{- if .Values.backup.schedule }}
{{- $name := include "eir.name" . }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "eir.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata:
      labels: {{- include "eir.labelsWith" (list . (.Values.jobs).labels) | nindent 8 }}
      annotations: {{- include "eir.merge" (list (.Values.jobs).annotations) | nindent 8 }}
    spec:
      {{- $env := dict "DIRECTORY" (printf "/backup/%s" $name) "KEEP" (int .Values.backup.keep) }}
      {{- include "eir.job" (dict "root" . "name" "backup" "env" $env "retries" 2 "hasClaim" true) | nindent 6 }}
{{- end }}
