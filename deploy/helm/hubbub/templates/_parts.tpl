{{/*
What several objects have in common. Template names are shared with a parent chart, whose definitions win. The prefix `hubbub.chart`
keeps these apart from the helpers of a parent that is also called hubbub.
*/}}

{{/* The release's name, unless it is overridden. */}}
{{- define "hubbub.chart.instance" -}}
{{ .Values.fullnameOverride | default (list .Release.Name .Values.nameOverride | compact | join "-") | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "hubbub.name" -}}
{{ .Release.Name | trunc 52 | trimSuffix "-" }}
{{- end }}

{{/* A parent may have installed the chart with its own `hubbub.name`, and another name would leave the volumes behind. */}}
{{- define "hubbub.chart.name" -}}
{{- if or .Values.fullnameOverride .Values.nameOverride }}
{{- include "hubbub.chart.instance" . | trunc 52 | trimSuffix "-" }}
{{- else }}
{{- include "hubbub.name" . }}
{{- end }}
{{- end }}

{{/* Not empty while no node may run. */}}
{{- define "hubbub.chart.isOffline" -}}
{{ if or (.Values.restore).from (.Values.maintenance).enabled }}true{{ end }}
{{- end }}

{{/* A job cannot be changed, so each revision replaces it. */}}
{{- define "hubbub.chart.maintenanceJob" -}}
{{ include "hubbub.chart.name" . | trunc 44 | trimSuffix "-" }}-maintenance-{{ .Release.Revision }}
{{- end }}

{{/* Not empty if nodes read their replica count. The value is absent after an upgrade with --reuse-values. */}}
{{- define "hubbub.chart.readsScale" -}}
{{ if and (eq .Values.store.backend "cql") (ne (toString .Values.retireOnScaleIn) "false") }}true{{ end }}
{{- end }}

{{- define "hubbub.chart.selector" -}}
app.kubernetes.io/name: hubbub
app.kubernetes.io/instance: {{ include "hubbub.chart.instance" . }}
{{- end }}

{{- define "hubbub.chart.loadSelector" -}}
app.kubernetes.io/name: hubbub-load
app.kubernetes.io/instance: {{ include "hubbub.chart.instance" . }}
{{- end }}

{{- define "hubbub.chart.labels" -}}
{{ include "hubbub.chart.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "hubbub.chart.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "hubbub.chart.confined" -}}
{{- with .Values.securityContext }}{{ toYaml . }}{{ else -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
{{- end }}

{{- define "hubbub.chart.nobody" -}}
{{- with .Values.podSecurityContext }}{{ toYaml . }}{{ else -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
fsGroupChangePolicy: OnRootMismatch
seccompProfile: {type: RuntimeDefault}
{{- end }}
{{- end }}

{{/* Empty for the namespace's default account. */}}
{{- define "hubbub.chart.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ if .name }}{{ .name }}{{ else if .create }}{{ include "hubbub.chart.name" $ }}{{ end }}{{ end }}
{{- end }}

{{/* The machines that may run the image. */}}
{{- define "hubbub.chart.placement" -}}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ toYaml (dict $key $value) }}
{{- end }}
{{- end }}
{{- end }}
