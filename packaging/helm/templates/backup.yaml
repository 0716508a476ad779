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
      {{- $job := dict "root" . "name" "backup" "env" $env "retries" 2 "hasClaim" .Values.backup.claim }}
      {{- if (.Values.backup.remote).upload }}
      {{- $_ := set $job "steps" (list "remote/backup" "remote/upload" "remote/record") }}
      {{- $_ = set $job "env" (merge (dict "PREFIX" $name) (ternary dict $env (empty $job.hasClaim))) }}
      {{- if $job.hasClaim }}
      # Each retry would push one more of the earlier backups out of the claim. Status 1 of `backup` has added none.
      podFailurePolicy:
        rules:
          - action: FailJob
            onExitCodes: {containerName: backup, operator: NotIn, values: [0, 1]}
          - action: FailJob
            onExitCodes: {containerName: upload, operator: NotIn, values: [0]}
          - action: FailJob
            onExitCodes: {containerName: record, operator: NotIn, values: [0]}
      {{- end }}
      {{- end }}
      {{- include "eir.job" $job | nindent 6 }}
{{- end }}
