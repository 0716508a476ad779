{{- $name := include "eir.name" . }}
{{- $sets := list (dict "role" "data" "name" $name "pods" (include "eir.dataPods" .)
  "resources" .Values.resources "size" .Values.persistence.size) }}
{{- if include "eir.hasWitness" . }}
{{- $sets = append $sets (dict "role" "witness" "name" (printf "%s-witness" $name) "pods" 1
  "resources" .Values.witness.resources "size" .Values.witness.size) }}
{{- end }}
{{- range $set := $sets }}
{{- with $ }}
{{- $pod := include "eir.nodePod" (dict "root" . "role" $set.role "resources" $set.resources) }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $set.name | quote }}
  labels: {{- include "eir.labels" . | nindent 4 }}
  annotations:
    checksum/pod: {{ sha256sum $pod | quote }}
spec:
  replicas: {{ $set.pods }}
  serviceName: {{ $name }}-nodes
  # Forming and recovering need several nodes at once. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  # Without `rollingUpdate`, Kubernetes recreates a pod below the rollout with its former revision.
  updateStrategy: {type: RollingUpdate}
  # The pods pace a rollout themselves, in files/stop.sh. With the policy Parallel, Kubernetes before 1.34 ignores
  # this field, and from 1.37 it deletes all old pods at once that have been ready for a shorter time.
  minReadySeconds: 0
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "eir.nodeSelector" . | nindent 6 }}
      eir/role: {{ $set.role }}
  template: {{- $pod | nindent 4 }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- range $key := list "labels" "annotations" }}
        {{- with get $.Values.persistence $key }}
        {{ $key }}: {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ trimPrefix "-" . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $set.size }}
  {{- end }}
{{- end }}
{{- end }}
