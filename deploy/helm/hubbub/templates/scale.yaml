{{- if include "hubbub.chart.readsScale" . }}
{{- $name := include "hubbub.chart.name" . }}
# A stopping node reads the replica count, to tell scaling in from a restart.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-scale
  labels: {{- include "hubbub.chart.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [{{ quote $name }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-scale
  labels: {{- include "hubbub.chart.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-scale}
subjects:
  - kind: ServiceAccount
    name: {{ include "hubbub.chart.serviceAccount" . | default "default" | quote }}
    namespace: {{ quote .Release.Namespace }}
{{- end }}
