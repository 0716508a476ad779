{{- $name := include "eir.name" . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-scale
  labels: {{- include "eir.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    # A failed job stays, for its log.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- $env := dict "SHARDS" (int .Values.shards) "REPLICAS" (int .Values.replicas)
    "WITNESS" (printf "%s-witness-0" $name) "TIMEOUT_SECONDS" (int .Values.scaling.timeoutSeconds) }}
  {{- include "eir.job" (dict "root" . "name" "scale" "env" $env "retries" 0) | nindent 2 }}
