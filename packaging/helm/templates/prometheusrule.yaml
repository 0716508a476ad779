{{- if (.Values.prometheusRule).enabled }}
{{- $name := include "eir.name" . }}
{{- /* The rules watch every cluster. Restricted to this one, several releases raise each alert once. */}}
{{- $own := printf `label_replace(label_replace(vector(1), "namespace", %q, "", ""), "job", "%s-nodes", "", "")`
  .Release.Namespace $name }}
{{- $spec := .Files.Get "files/alerts.yml" | fromYaml }}
{{- /* EirBackupTooOld is silent until there has been a backup, so it would miss uploads that have never worked. */}}
{{- if and .Values.backup.schedule (.Values.backup.remote).upload }}
{{- $rule := dict "alert" "EirBackupMissing" "for" "26h" "labels" (dict "severity" "warning")
  "expr" (print "max by (cluster, namespace, job) (eir_last_backup_timestamp_seconds) == 0\n"
    `unless on (cluster, namespace, job) eir_standby_role{role="standby"}`)
  "annotations" (dict "summary" "No backup of {{ $labels.job }} has reached the remote storage"
    "runbook_url" "file:///usr/share/doc/eir/docs/kubernetes.md#back-up-to-remote-storage") }}
{{- $_ := set $spec "groups" (append $spec.groups (dict "name" "eir-remote-backups" "rules" (list $rule))) }}
{{- end }}
{{- range $spec.groups }}
{{- range .rules }}
{{- $_ := set . "expr" (printf "(\n%s\n) and on (namespace, job) %s" (trim .expr) $own) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name | quote }}
  labels: {{- include "eir.labelsWith" (list . .Values.prometheusRule.labels) | nindent 4 }}
spec: {{- toYaml $spec | nindent 2 }}
{{- end }}
