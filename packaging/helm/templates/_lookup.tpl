{{/*
The StatefulSets that this release has in Kubernetes now, as JSON: {"items": [...]}. There are none under
`helm template`, and so under Argo CD.
*/}}
{{- define "eir.runningSets" -}}
{{- $items := list }}
{{- if .Release.IsUpgrade }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $labels := .spec.selector.matchLabels | default dict }}
{{- if and (hasKey $labels "eir/role") (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) }}
{{- $items = append $items . }}
{{- end }}
{{- end }}
{{- end }}
{{- dict "items" $items | toJson }}
{{- end }}
