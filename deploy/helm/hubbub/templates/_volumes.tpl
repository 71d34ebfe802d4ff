{{/* The volumes of a node, which its jobs share. */}}

{{- define "hubbub.chart.mounts" -}}
- {name: data, mountPath: /data}
- {name: config, mountPath: /run/hubbub/config, readOnly: true}
{{- if .Values.store.cql.secret }}
- {name: cql, mountPath: /run/hubbub/cql, readOnly: true}
{{- end }}
{{- range $server, $settings := .Values.calls }}
{{- if $settings.secret }}
- {name: {{ $server }}, mountPath: /run/hubbub/{{ $server }}, readOnly: true}
{{- end }}
{{- end }}
{{- if .Values.redis.secret }}
- {name: redis, mountPath: /run/hubbub/redis, readOnly: true}
{{- end }}
{{- if .Values.service.tlsSecret }}
- {name: tls, mountPath: /run/hubbub/tls, readOnly: true}
{{- end }}
{{- if include "hubbub.chart.readsScale" . }}
- {name: kubernetes, mountPath: /run/hubbub/kubernetes, readOnly: true}
{{- end }}
{{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end }}

{{/* All but `data`. */}}
{{- define "hubbub.chart.volumes" -}}
- name: config
  configMap: {name: {{ include "hubbub.chart.name" . }}}
{{- with .Values.store.cql.secret }}
- {name: cql, secret: {secretName: {{ . }}}}
{{- end }}
{{- range $server, $settings := .Values.calls }}
{{- if $settings.secret }}
- {name: {{ $server }}, secret: {secretName: {{ $settings.secret }}}}
{{- end }}
{{- end }}
{{- with .Values.redis.secret }}
- {name: redis, secret: {secretName: {{ . }}}}
{{- end }}
{{- with .Values.service.tlsSecret }}
- {name: tls, secret: {secretName: {{ . }}}}
{{- end }}
{{- if include "hubbub.chart.readsScale" . }}
- name: kubernetes
  projected:
    sources: [{serviceAccountToken: {path: token}}, {configMap: {name: kube-root-ca.crt}}]
{{- end }}
{{- with .Values.extraVolumes }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end }}

{{- define "hubbub.chart.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.persistence.storageClass }}
storageClassName: {{ . }}
{{- end }}
resources: {requests: {storage: {{ .Values.persistence.size }}}}
{{- end }}

{{/* The size in the installed claim template, which Kubernetes does not let an upgrade change. Empty for a new installation. */}}
{{- define "hubbub.chart.installedSize" -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "hubbub.chart.name" .) }}
{{- range dig "spec" "volumeClaimTemplates" list $installed }}{{ .spec.resources.requests.storage }}{{ end }}
{{- end }}
