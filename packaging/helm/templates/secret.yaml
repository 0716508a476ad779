{{- with include "eir.secretConfig" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "eir.name" $ }}-secret-options
  labels: {{- include "eir.labels" $ | nindent 4 }}
data:
  secret.conf: {{ print (trimPrefix "\n" .) "\n" | b64enc | quote }}
{{- end }}
