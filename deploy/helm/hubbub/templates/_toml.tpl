{{/* Renders `config` as hubbub.toml. Helm's toToml would write whole numbers as floats, which the node refuses. */}}

{{- define "hubbub.chart.toml" -}}
{{- range $section, $keys := .Values.config }}
[{{ $section }}]
{{- range $key, $value := $keys }}
{{- if not (kindIs "invalid" $value) }}
{{ $key }} = {{ include "hubbub.chart.tomlValue" $value }}
{{- end }}
{{- end }}
{{ end }}
{{- end }}

{{- define "hubbub.chart.tomlValue" -}}
{{- $parts := list }}
{{- if kindIs "map" . }}
  {{- range $key, $value := . }}
    {{- if not (kindIs "invalid" $value) }}
      {{- $parts = append $parts (printf "%s = %s" (toJson $key) (include "hubbub.chart.tomlValue" $value)) }}
    {{- end }}
  {{- end }}
  {{- printf "{%s}" (join ", " $parts) }}
{{- else if kindIs "slice" . }}
  {{- range . }}{{ $parts = append $parts (include "hubbub.chart.tomlValue" .) }}{{ end }}
  {{- printf "[%s]" (join "," $parts) }}
{{- else }}
  {{- /* A JSON scalar is valid TOML, and fits in a YAML block, once the remaining control characters are escaped. */}}
  {{- $text := toJson . }}
  {{- range untilStep 127 160 1 }}{{ $text = replace (printf "%c" .) (printf "\\u%04x" .) $text }}{{ end }}
  {{- $text }}
{{- end }}
{{- end }}
