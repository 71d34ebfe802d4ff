{{- $name := include "hubbub.chart.name" . }}
{{- $installation := .Values.serviceMonitor.installation | default (printf "%s/%s" .Release.Namespace (include "hubbub.chart.instance" .)) }}
{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- include "hubbub.chart.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "hubbub.chart.selector" . | nindent 6 }}
      hubbub/for: nodes
  # Alerts and dashboards select the job `hubbub`.
  jobLabel: app.kubernetes.io/name
  endpoints:
    - port: admin
      interval: {{ .Values.serviceMonitor.interval }}
      relabelings:
        - {action: replace, targetLabel: installation, replacement: {{ quote $installation }}}
        # A pod's address changes with every restart, and its name does not.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- if (.Values.loadTest).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}-load
  labels:
    {{- include "hubbub.chart.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "hubbub.chart.selector" . | nindent 6 }}
      hubbub/for: load
  endpoints:
    - port: metrics
      interval: {{ .Values.serviceMonitor.interval }}
      relabelings:
        - {action: replace, targetLabel: installation, replacement: {{ quote $installation }}}
        - {action: replace, targetLabel: instance, replacement: load}
        # Under the job `hubbub`, the coordinator would count as a node.
        - {action: replace, targetLabel: job, replacement: hubbub-bench}
{{- end }}
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels:
    {{- include "hubbub.chart.labels" . | nindent 4 }}
    {{- with .Values.prometheusRule.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  groups:
    {{- if .Values.serviceMonitor.enabled }}
    # Makes HubbubNoNodes fire even if no pod of this release has ever been scraped.
    - name: hubbub-installation
      rules:
        - record: hubbub:installation:expected
          expr: vector(1)
          labels: {installation: {{ quote $installation }}}
    {{- end }}
    {{- $runbooks := .Values.prometheusRule.runbookUrl | default "docs/runbooks" | trimSuffix "/" }}
    {{- range $path, $text := .Files.Glob "rules/*.yml" }}
    {{- range (fromYaml (toString $text)).groups }}
    {{- range .rules }}
    {{- if .alert }}{{ $_ := set .annotations "runbook_url" (printf "%s/%s.md" $runbooks .alert) }}{{ end }}
    {{- end }}
    # Group names must be unique within one PrometheusRule.
    - name: {{ .name }}-{{ base $path | trimSuffix ".yml" }}
      rules: {{- toYaml .rules | nindent 8 }}
    {{- end }}
    {{- end }}
{{- end }}
{{- if (.Values.grafanaDashboards).enabled }}
{{- range $path, $text := .Files.Glob "dashboards/*.json" }}
{{- $json := toString $text }}
{{- with $.Values.prometheusRule.runbookUrl }}
  {{- $alert := "${__data.fields.alertname}" }}
  {{- $json = replace (print "http://127.0.0.1:9095/consoles/runbooks.html#" $alert) (printf "%s/%s.md" (trimSuffix "/" .) $alert) $json }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard-{{ base $path | trimSuffix ".json" }}
  namespace: {{ $.Values.grafanaDashboards.namespace | default $.Release.Namespace | quote }}
  labels:
    {{- include "hubbub.chart.labels" $ | nindent 4 }}
    {{- toYaml ($.Values.grafanaDashboards.labels | default (dict "grafana_dashboard" "1")) | nindent 4 }}
  {{- with $.Values.grafanaDashboards.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  # The sidecar writes the files of all applications into one directory.
  hubbub-{{ base $path }}: {{ quote $json }}
{{- end }}
{{- end }}
