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
{{ include "eir.service" (dict "root" . "name" (include "eir.name" .) "values" .Values.service
  "target" (ternary "primary" "client" (eq .Values.mode "standalone"))) }}
    {{- with include "eir.proxyPort" . }}
    # By name, so that a rollout that turns it on sends clients only to the pods that have the port.
    - name: proxy
      port: {{ . }}
      targetPort: proxy
      {{- with $.Values.proxy.nodePort }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
{{- if ((.Values.standby).service).enabled }}
---
# For the other site of a pair. Every pod passes a link on to the primary of its shard.
{{ include "eir.service" (dict "root" . "name" (printf "%s-site" (include "eir.name" .)) "target" "client"
  "values" (merge dict .Values.standby.service (dict "type" "LoadBalancer"))) }}
{{- end }}
