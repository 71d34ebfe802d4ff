{{- $files := ((.Values.config).files).dir }}
{{- if and $files (or .Values.autoscaling.enabled (gt (int .Values.replicaCount) 1)) }}
  {{- $isShared := false }}
  {{- range $mount := .Values.extraVolumeMounts }}
    {{- if hasPrefix (printf "%s/" (clean $mount.mountPath)) (printf "%s/" (clean $files)) }}
      {{- range $.Values.extraVolumes }}
        {{- if eq .name $mount.name }}{{ $isShared = not (empty (omit . "name" "emptyDir" "ephemeral")) }}{{ end }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if not $isShared }}
    {{- fail "config.files.dir would give each pod its own files; set config.files.s3_bucket, or mount a shared volume there with extraVolumes" }}
  {{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "hubbub.chart.name" . }}
  labels: {{- include "hubbub.chart.labels" . | nindent 4 }}
data:
  hubbub.toml: |
    {{- include "hubbub.chart.toml" . | trim | nindent 4 }}
