apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "eir.name" . | quote }}
  labels: {{- include "eir.labels" . | nindent 4 }}
  annotations:
    eir/fixed: {{ include "eir.fixed" . | quote }}
data:
  shape.conf: |
    cluster-shards {{ int .Values.shards }}
    cluster-replicas-per-shard {{ int .Values.replicas }}
  start: |
    {{- .Files.Get "files/start.sh" | nindent 4 }}
  stop: |
    {{- .Files.Get "files/cli.sh" | nindent 4 }}
    MIN_READY_SECONDS={{ ternary .Values.minReadySeconds 30 (hasKey .Values "minReadySeconds") | int }}
    {{- .Files.Get "files/stop.sh" | nindent 4 }}
  cli: |
    {{- .Files.Get "files/cli.sh" | nindent 4 }}
    cli "$@"
