{{- if .Values.restore.from }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "eir.name" . }}-restore
  labels: {{- include "eir.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # It must not wait for ever, and then load old keys into a cluster that was repaired much later.
  activeDeadlineSeconds: 21600
  {{- $env := dict "BACKUP" (printf "/backup/%s" .Values.restore.from) }}
  {{- include "eir.job" (dict "root" . "name" "restore" "env" $env "retries" 2 "hasClaim" true) | nindent 2 }}
{{- end }}
