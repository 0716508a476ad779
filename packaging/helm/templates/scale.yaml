{{- $env := dict "SHARDS" (int .Values.shards) "REPLICAS" (int .Values.replicas)
  "WITNESS" (printf "%s-witness-0" (include "eir.name" .)) "TIMEOUT_SECONDS" (int .Values.scaling.timeoutSeconds) }}
{{- include "eir.hook" (dict "root" . "name" "scale" "events" "pre-upgrade,pre-rollback" "weight" 0
  "env" $env "retries" 0) }}
