{{/* The template names of releases up to 0.4.0, which parent charts may include. */}}

{{- define "hubbub.name" -}}
{{ .Release.Name | trunc 52 | trimSuffix "-" }}
{{- end }}

{{/* These read no values in those releases, so a parent may pass its own context. */}}
{{- define "hubbub.selector" }}{{ include "hubbub.chart.selector" (dict "Release" .Release "Chart" .Chart "Values" dict) }}{{ end }}
{{- define "hubbub.loadSelector" }}{{ include "hubbub.chart.loadSelector" (dict "Release" .Release "Chart" .Chart "Values" dict) }}{{ end }}
{{- define "hubbub.labels" }}{{ include "hubbub.chart.labels" (dict "Release" .Release "Chart" .Chart "Values" dict) }}{{ end }}
{{- define "hubbub.confined" }}{{ include "hubbub.chart.confined" (dict "Release" .Release "Chart" .Chart "Values" dict) }}{{ end }}
{{- define "hubbub.nobody" }}{{ include "hubbub.chart.nobody" (dict "Release" .Release "Chart" .Chart "Values" dict) }}{{ end }}

{{- define "hubbub.image" }}{{ include "hubbub.chart.image" . }}{{ end }}
{{- define "hubbub.serviceAccount" }}{{ include "hubbub.chart.serviceAccount" . }}{{ end }}
{{- define "hubbub.placement" }}{{ include "hubbub.chart.placement" . }}{{ end }}
{{- define "hubbub.env" }}{{ include "hubbub.chart.env" . }}{{ end }}
{{- define "hubbub.store" }}{{ include "hubbub.chart.store" . }}{{ end }}
{{- define "hubbub.toml" }}{{ include "hubbub.chart.toml" . }}{{ end }}
{{- define "hubbub.tomlValue" }}{{ include "hubbub.chart.tomlValue" . }}{{ end }}
{{- define "hubbub.mounts" }}{{ include "hubbub.chart.mounts" . }}{{ end }}
{{- define "hubbub.volumes" }}{{ include "hubbub.chart.volumes" . }}{{ end }}
{{- define "hubbub.claim" }}{{ include "hubbub.chart.claim" . }}{{ end }}
