{{/* A Service over the data pods. Takes root, name, values and the target port. More ports may follow it. */}}
{{- define "eir.service" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ quote .name }}
  {{- $service := .values | default dict }}
  labels: {{- include "eir.labelsWith" (list .root $service.labels) | nindent 4 }}
  {{- with $service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- range $key := list "type" "clusterIP" "externalTrafficPolicy" "loadBalancerClass" "loadBalancerIP"
    "loadBalancerSourceRanges" "sessionAffinity" }}
  {{- with get $service $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector:
    {{- include "eir.nodeSelector" .root | nindent 4 }}
    eir/role: data
  ports:
    - name: client
      port: {{ $service.port | default 6379 }}
      targetPort: {{ .target }}
      {{- with $service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
{{- end }}
