# The seed. It lists pods that are not ready too: one of them may be a member with data, and new nodes must
# not form a second cluster beside it.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "eir.name" . }}-nodes
  labels: {{- include "eir.labelsWith" (list . (dict "app.kubernetes.io/component" "node")) | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "eir.nodeSelector" . | nindent 4 }}
  ports:
    - {name: client, port: 6379, targetPort: client}
    - {name: bus, port: 16379, targetPort: bus}
    - {name: metrics, port: 9121, targetPort: metrics}
---
# For clients. In standalone mode every pod relays to the primary, so the Service need not know the roles.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "eir.name" . | quote }}
  {{- $service := .Values.service | default dict }}
  labels: {{- include "eir.labelsWith" (list . $service.labels) | nindent 4 }}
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
    {{- include "eir.nodeSelector" . | nindent 4 }}
    eir/role: data
  ports:
    - name: client
      port: {{ $service.port | default 6379 }}
      targetPort: {{ ternary "primary" "client" (eq .Values.mode "standalone") }}
      {{- with $service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
    {{- with include "eir.proxyPort" . }}
    # By name, so that a rollout that turns it on sends clients only to the pods that have the port.
    - name: proxy
      port: {{ . }}
      targetPort: proxy
      {{- with $.Values.proxy.nodePort }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
