{{/* The environment variables of a node. They override hubbub.toml. */}}
{{- define "hubbub.chart.env" -}}
{{- $extra := .Values.extraEnv | default list }}
{{- $replaced := list }}
{{- range $extra }}{{ $replaced = append $replaced .name }}{{ end }}
{{- range include "hubbub.chart.store" . | fromYamlArray }}
  {{- if has .name $replaced }}
    {{- fail (printf "%s is already set; move it from extraEnv to `store`, which the migration job also reads" .name) }}
  {{- end }}
{{- end }}
{{- $variables := list }}
{{- range include "hubbub.chart.defaultEnv" . | fromYamlArray }}
  {{- if not (has .name $replaced) }}{{ $variables = append $variables . }}{{ end }}
{{- end }}
{{- concat $variables $extra | toYaml }}
{{- end }}

{{- define "hubbub.chart.defaultEnv" -}}
{{- $name := include "hubbub.chart.name" . }}
{{- $domain := printf "%s-nodes.%s.svc" $name .Release.Namespace }}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- {name: HUBBUB_CONFIG, value: /run/hubbub/config/hubbub.toml}
# A subdirectory, because the volume's root may not be empty.
- {name: HUBBUB_NODE_DATA_DIR, value: /data/hubbub}
- {name: HUBBUB_NODE_DRAIN_MS, value: "{{ mul .Values.stop.drainSeconds 1000 }}"}
- {name: HUBBUB_LISTEN_ADMIN, value: "0.0.0.0:9090"}
{{- include "hubbub.chart.store" . }}
{{- if eq .Values.store.backend "cql" }}
- {name: HUBBUB_CLUSTER_LISTEN, value: "0.0.0.0:7000"}
# The pod's DNS name is stable; its IP address is not.
- {name: HUBBUB_CLUSTER_ADVERTISE, value: "$(POD_NAME).{{ $domain }}:7000"}
{{- end }}
{{- if include "hubbub.chart.readsScale" . }}
- name: HUBBUB_CLUSTER_SCALE_URL
  value: https://kubernetes.default.svc/apis/apps/v1/namespaces/{{ .Release.Namespace }}/statefulsets/{{ $name }}/scale
- {name: HUBBUB_CLUSTER_SCALE_HOSTS, value: "{{ $name }}-*.{{ $domain }}"}
- {name: HUBBUB_CLUSTER_SCALE_CREDENTIALS, value: /run/hubbub/kubernetes}
{{- end }}
{{- with .Values.calls }}
{{- if .turn.urls }}
- {name: HUBBUB_CALLS_TURN_URLS, value: {{ join "," .turn.urls | quote }}}
{{- end }}
{{- if .livekit.url }}
- {name: HUBBUB_CALLS_LIVEKIT_URL, value: {{ .livekit.url | quote }}}
- {name: HUBBUB_CALLS_LIVEKIT_API_URL, value: {{ .livekit.apiUrl | quote }}}
- {name: HUBBUB_CALLS_LIVEKIT_KEY, value: {{ .livekit.key | quote }}}
{{- end }}
{{- end }}
{{- range $server, $settings := .Values.calls }}
{{- if $settings.secret }}
- {name: HUBBUB_CALLS_{{ upper $server }}_SECRET_FILE, value: /run/hubbub/{{ $server }}/secret}
{{- end }}
{{- end }}
{{- with .Values.redis }}
{{- if .url }}
- {name: HUBBUB_REDIS_URL, value: {{ .url | quote }}}
{{- end }}
{{- if .secret }}
- {name: HUBBUB_REDIS_PASSWORD_FILE, value: /run/hubbub/redis/password}
{{- end }}
{{- end }}
{{- if .Values.service.tlsSecret }}
- {name: HUBBUB_LISTEN_TLS_CERT, value: /run/hubbub/tls/tls.crt}
- {name: HUBBUB_LISTEN_TLS_KEY, value: /run/hubbub/tls/tls.key}
{{- end }}
{{- end }}

{{/* The store's settings, for the nodes and the migration job. */}}
{{- define "hubbub.chart.store" -}}
{{- with .Values.store }}
- {name: HUBBUB_STORE_BACKEND, value: {{ .backend }}}
{{- if eq .backend "cql" }}
- {name: HUBBUB_CQL_CONTACT_POINTS, value: {{ join "," .cql.contactPoints | quote }}}
- {name: HUBBUB_CQL_KEYSPACE, value: {{ .cql.keyspace | quote }}}
- {name: HUBBUB_CQL_DATA_CENTER, value: {{ .cql.dataCenter | quote }}}
- {name: HUBBUB_CQL_USER, value: {{ .cql.user | quote }}}
{{- if .cql.secret }}
- {name: HUBBUB_CQL_PASSWORD_FILE, value: /run/hubbub/cql/password}
{{- end }}
{{- if .cql.tls }}
- {name: HUBBUB_CQL_TLS_CA, value: /run/hubbub/cql/ca.crt}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
