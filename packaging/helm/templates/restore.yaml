{{- if .Values.restore.from }}
{{- $env := dict "BACKUP" (printf "/backup/%s" .Values.restore.from) "RESTORED" "/backup/.restored" }}
{{- include "eir.hook" (dict "root" . "name" "restore" "events" "post-install" "weight" 1
  "env" $env "retries" 2 "hasClaim" true) }}
{{- else if .Values.restore.fromRemote }}
{{- /* A lookup returns a list only where Helm itself installs, and runs this hook once. Argo CD repeats it. */}}
{{- $repeats := empty (lookup "apps/v1" "StatefulSet" .Release.Namespace "") }}
{{- include "eir.hook" (dict "root" . "name" "restore" "events" "post-install" "weight" 1
  "env" (dict "NAME" .Values.restore.fromRemote "REPEATS" (ternary "yes" "no" $repeats)) "retries" 2
  "steps" (list "remote/wait" "remote/download" "remote/restore")) }}
{{- end }}
