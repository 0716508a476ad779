{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "eir.name" . | quote }}
  labels: {{- include "eir.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "eir.nodeSelector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 16379}]
      from:
        - podSelector:
            matchLabels: {{- include "eir.nodeSelector" . | nindent 14 }}
    - ports: [{port: 6379}{{ if or (eq .Values.mode "standalone") (include "eir.proxyPort" .) }}, {port: 6380}{{ end }}]
      {{- with .Values.networkPolicy.clients }}
      from:
        # Replication and the release's jobs use the client port too.
        - podSelector:
            matchLabels: {{- include "eir.releaseSelector" $ | nindent 14 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with .Values.networkPolicy.standby }}
    - ports: [{port: 6379}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    - ports: [{port: 9121}]
      {{- with .Values.networkPolicy.metrics }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
