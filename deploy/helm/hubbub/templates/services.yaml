{{- $name := include "hubbub.chart.name" . }}
# Client traffic. No session affinity is needed.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "hubbub.chart.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  # Preserves client addresses for the per-address limits.
  externalTrafficPolicy: Local
  {{- end }}
  selector: {{- include "hubbub.chart.selector" . | nindent 4 }}
  ports:
    - {name: http, port: {{ .Values.service.port }}, targetPort: http}
---
# Headless service for Prometheus and for peer discovery, which happens before pods are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels:
    {{- include "hubbub.chart.labels" . | nindent 4 }}
    hubbub/for: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "hubbub.chart.selector" . | nindent 4 }}
  ports:
    - {name: nodes, port: 7000, targetPort: nodes}
    - {name: admin, port: 9090, targetPort: admin}
