{{/* The template of a node's pod. Takes root, role and resources. */}}
{{- define "eir.nodePod" -}}
{{- $set := . }}
{{- with $root := .root }}
{{- $name := include "eir.name" . }}
{{- $secretConfig := include "eir.secretConfig" . -}}
metadata:
  {{- $own := include "eir.nodeSelector" . | fromYaml | merge (dict "eir/role" $set.role) }}
  labels: {{- include "eir.merge" (list $own .Values.podLabels .Values.commonLabels) | nindent 4 }}
  {{- $own = dict "eir/config" (include "eir.config" .)
    "checksum/config" (print $secretConfig (.Files.Get "files/start.sh") | sha256sum) }}
  annotations: {{- include "eir.merge" (list $own .Values.podAnnotations) | nindent 4 }}
spec:
  {{- include "eir.pod" . | nindent 2 }}
  {{- with include "eir.serviceAccount" . }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
  {{- with .Values.affinity }}
  affinity: {{- toYaml . | nindent 4 }}
  {{- end }}
  topologySpreadConstraints:
    {{- range .Values.topologySpreadConstraints }}
    {{- $selector := dict "labelSelector" (dict "matchLabels" (include "eir.nodeSelector" $root | fromYaml)) }}
    - {{ include "eir.merge" (list . $selector) | fromYaml | toJson }}
    {{- else }}
    {{- /* A strict constraint excludes all nodes that lack its label, as nodes without zones do. */}}
    {{- range $domain, $key := dict "node" "kubernetes.io/hostname" "zone" "topology.kubernetes.io/zone" }}
    {{- $isStrict := and $root.Values.strictSpread (has $domain (list "node" $root.Values.failureDomain)) }}
    - topologyKey: {{ $key }}
      maxSkew: 1
      whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" $isStrict }}
      nodeTaintsPolicy: Honor
      labelSelector:
        matchLabels: {{- include "eir.nodeSelector" $root | nindent 10 }}
    {{- end }}
    {{- end }}
  {{- with .Values.initContainers }}
  initContainers: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: eir
      {{- include "eir.container" . | nindent 6 }}
      command: [sh, /etc/eir/start]
      {{- $args := ternary (list "--cluster-voter-only" "yes") (list) (eq $set.role "witness") }}
      {{- /* Not in eir.conf, which the hook checks too, without this mount. */}}
      {{- if $secretConfig }}
      {{- $args = concat $args (list "--include" "/secrets/options/secret.conf") }}
      {{- end }}
      {{- with $args }}
      args: {{ toJson . }}
      {{- end }}
      lifecycle:
        preStop:
          exec:
            {{- /* Half the grace period is left to the node. */}}
            {{- $seconds := sub (div .Values.terminationGracePeriodSeconds 2) 5 }}
            command: [sh, /etc/eir/stop, {{ quote $seconds }}]
      env:
        - {name: CONFIG, value: /etc/eir-pod/eir.conf}
        {{- if not (include "eir.hasAuth" .) }}
        - {name: HAS_PASSWORD, value: "no"}
        {{- end }}
        - {name: DOMAIN, value: {{ include "eir.domain" . | quote }}}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        {{- if eq .Values.failureDomain "zone" }}
        - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
        {{- end }}
        - {name: MEMORY_LIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: "1"}}}
        - {name: MAXMEMORY_PERCENT, value: {{ int .Values.maxmemoryPercent | quote }}}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        - {name: client, containerPort: 6379}
        {{- if eq .Values.mode "standalone" }}
        - {name: primary, containerPort: 6380}
        {{- end }}
        {{- if include "eir.proxyPort" . }}
        - {name: proxy, containerPort: 6380}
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
      resources: {{- toYaml $set.resources | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /data}
        - {name: config, mountPath: /etc/eir, readOnly: true}
        - {name: revision, mountPath: /etc/eir-pod, readOnly: true}
        - {name: run, mountPath: /run/eir}
        {{- include "eir.secretMounts" . | nindent 8 }}
        {{- if .Values.auth.usersSecret }}
        - {name: users, mountPath: /secrets/users, readOnly: true}
        {{- end }}
        {{- if $secretConfig }}
        - {name: options, mountPath: /secrets/options, readOnly: true}
        {{- end }}
        {{- if (.Values.standby).secret }}
        - {name: standby, mountPath: /secrets/standby, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    {{- include "eir.revisionVolume" . | nindent 4 }}
    - name: config
      configMap:
        name: {{ $name | quote }}
        defaultMode: 365 # 0555
    - name: run
      emptyDir: {medium: Memory}
    {{- include "eir.secretVolumes" (list . "password" "cluster-secret") | nindent 4 }}
    {{- with .Values.auth.usersSecret }}
    {{- include "eir.secretVolume" (list $root "users" . "users.acl") | nindent 4 }}
    {{- end }}
    {{- if $secretConfig }}
    {{- include "eir.secretVolume" (list $root "options" (printf "%s-secret-options" $name) "secret.conf") | nindent 4 }}
    {{- end }}
    {{- with (.Values.standby).secret }}
    {{- include "eir.secretVolume" (list $root "standby" . "password") | nindent 4 }}
    {{- end }}
    {{- if not .Values.persistence.enabled }}
    # Voters need a disk, even in a cache.
    - name: data
      emptyDir: {}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
{{- end }}
