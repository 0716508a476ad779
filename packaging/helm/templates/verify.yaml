{{- if .Values.persistence.enabled }}
{{- $seconds := int .Values.scaling.timeoutSeconds | min 60 }}
{{- include "eir.hook" (dict "root" . "name" "verify" "events" "post-install,post-upgrade,post-rollback" "weight" 0
  "env" (dict "TIMEOUT_SECONDS" $seconds) "retries" 0 "seconds" 900) }}
{{- end }}
