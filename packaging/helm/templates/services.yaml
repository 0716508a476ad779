# The seed. It lists pods that are not ready too: one of them may be a member with data, and new nodes must
# not form a second cluster beside it.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "eir.name" . }}-nodes
  labels:
    {{- include "eir.labels" . | nindent 4 }}
    app.kubernetes.io/component: node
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
  name: {{ include "eir.name" . }}
  labels: {{- include "eir.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "eir.nodeSelector" . | nindent 4 }}
    eir/role: data
  ports:
    - {name: client, port: 6379, targetPort: {{ ternary "primary" "client" (eq .Values.mode "standalone") }}}
