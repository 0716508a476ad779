{{- /*
Without auth.secret, the first installation generates a password and a cluster secret. The Secret is a hook, and is
rendered only while it does not exist. So no upgrade, rollback or uninstallation touches it, not even after a rotation.

New credentials must never reach a cluster that has others, so every doubt is a refusal.
*/}}
{{- if and (include "eir.hasAuth" .) (not .Values.auth.secret) }}
{{- $name := include "eir.name" . }}
{{- $secret := include "eir.authSecret" . }}
{{- $namespace := .Release.Namespace }}
{{- /* Kubernetes answers with a list even if it has no items. Without Kubernetes the result is empty. */}}
{{- if not (lookup "apps/v1" "StatefulSet" $namespace "") }}
{{- fail (printf "set auth.secret to the name of a Secret with the keys password and cluster-secret: the chart generates one (%s) only if it can see Kubernetes, which `helm template` and Argo CD do not allow" $secret) }}
{{- end }}
{{- $running := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- range dig "spec" "template" "spec" "volumes" list $running }}
{{- if and (eq .name "auth") (ne .secret.secretName $secret) }}
{{- fail (printf "set auth.secret: the pods have their password from the Secret %s" .secret.secretName) }}
{{- end }}
{{- end }}
{{- if not (lookup "v1" "Secret" $namespace $secret) }}
{{- if or $running (lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-0" $name)) }}
{{- fail (printf "set auth.secret: %s has pods or volumes already, and the Secret %s does not exist" $name $secret) }}
{{- end }}
{{- $keys := include "eir.secretKeys" . | fromJson }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  labels: {{- include "eir.labels" . | nindent 4 }}
  annotations:
    # An upgrade of an application may add this chart as a dependency.
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-2"
data: {{- dict (get $keys "auth/password") (randAlphaNum 48 | b64enc)
  (get $keys "auth/cluster-secret") (randAlphaNum 48 | b64enc) | toYaml | nindent 2 }}
{{- end }}
{{- end }}
