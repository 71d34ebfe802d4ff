{{- if and (dig "files" "dir" "" (.Values.config | default dict)) (or .Values.autoscaling.enabled (gt (int .Values.replicaCount) 1)) }}
{{- fail "config.files.dir would give each pod its own files; set config.files.s3_bucket instead" }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "hubbub.name" . }}
  labels: {{- include "hubbub.labels" . | nindent 4 }}
data:
  hubbub.toml: |
    {{- include "hubbub.toml" . | trim | nindent 4 }}
