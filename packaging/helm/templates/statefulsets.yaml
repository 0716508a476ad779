{{- $name := include "eir.name" . }}
{{- $sets := list (dict "role" "data" "name" $name "pods" (include "eir.dataPods" .)
  "resources" .Values.resources "size" .Values.persistence.size) }}
{{- if include "eir.hasWitness" . }}
{{- $sets = append $sets (dict "role" "witness" "name" (printf "%s-witness" $name) "pods" 1
  "resources" .Values.witness.resources "size" .Values.witness.size) }}
{{- end }}
{{- $secretConfig := include "eir.secretConfig" . }}
{{- range $set := $sets }}
{{- with $ }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $set.name }}
  labels: {{- include "eir.labels" . | nindent 4 }}
spec:
  replicas: {{ $set.pods }}
  serviceName: {{ $name }}-nodes
  # Forming and recovering need several nodes at once. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "eir.nodeSelector" . | nindent 6 }}
      eir/role: {{ $set.role }}
  template:
    metadata:
      labels:
        {{- $own := include "eir.nodeSelector" . | fromYaml | merge (dict "eir/role" $set.role) }}
        {{- merge $own .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ print (include "eir.config" .) $secretConfig (.Files.Get "files/start.sh") | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "eir.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- /* A strict constraint excludes all nodes that lack its label, as nodes without zones do. */}}
        {{- range $domain, $key := dict "node" "kubernetes.io/hostname" "zone" "topology.kubernetes.io/zone" }}
        {{- $isStrict := and $.Values.strictSpread (has $domain (list "node" $.Values.failureDomain)) }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" $isStrict }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "eir.nodeSelector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: eir
          {{- include "eir.container" . | nindent 10 }}
          command: [sh, /etc/eir/start]
          {{- $args := ternary (list "--cluster-voter-only" "yes") (list) (eq $set.role "witness") }}
          {{- /* Not in eir.conf, which the pods of the former revision read too, without this mount. */}}
          {{- if $secretConfig }}
          {{- $args = concat $args (list "--include" "/secrets/options/secret.conf") }}
          {{- end }}
          {{- with $args }}
          args: {{ toJson . }}
          {{- end }}
          env:
            - {name: DOMAIN, value: {{ include "eir.domain" . | quote }}}
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- if eq .Values.failureDomain "zone" }}
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            {{- end }}
            - {name: MEMORY_LIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: "1"}}}
            - {name: MAXMEMORY_PERCENT, value: {{ int .Values.maxmemoryPercent | quote }}}
          ports:
            - {name: client, containerPort: 6379}
            {{- if eq .Values.mode "standalone" }}
            - {name: primary, containerPort: 6380}
            {{- end }}
            - {name: bus, containerPort: 16379}
            - {name: metrics, containerPort: 9121}
          livenessProbe:
            httpGet: {path: /live, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 2
          resources: {{- toYaml $set.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/eir, readOnly: true}
            - {name: run, mountPath: /run/eir}
            {{- include "eir.secretMounts" . | nindent 12 }}
            {{- if .Values.auth.usersSecret }}
            - {name: users, mountPath: /secrets/users, readOnly: true}
            {{- end }}
            {{- if $secretConfig }}
            - {name: options, mountPath: /secrets/options, readOnly: true}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ $name }}
            defaultMode: 365 # 0555
        - name: run
          emptyDir: {medium: Memory}
        {{- include "eir.secretVolume" (list "auth" .Values.auth.secret "password" "cluster-secret") | nindent 8 }}
        {{- include "eir.tlsVolume" . | nindent 8 }}
        {{- with .Values.auth.usersSecret }}
        {{- include "eir.secretVolume" (list "users" . "users.acl") | nindent 8 }}
        {{- end }}
        {{- if $secretConfig }}
        {{- include "eir.secretVolume" (list "options" (printf "%s-secret-options" $name) "secret.conf") | nindent 8 }}
        {{- end }}
  {{- if not .Values.persistence.enabled }}
        # Voters need a disk, even in a cache.
        - name: data
          emptyDir: {}
  {{- else }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $set.size }}
  {{- end }}
{{- end }}
{{- end }}
