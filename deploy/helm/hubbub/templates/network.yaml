{{- if .Values.networkPolicy.enabled }}
# The client port is public, the cluster port is open to peers, and the unauthenticated admin port only to `metricsFrom` and a load test.
# Kubelet probes are always allowed.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "hubbub.chart.name" . }}
  labels: {{- include "hubbub.chart.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "hubbub.chart.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: http}]
    - ports: [{port: nodes}]
      from:
        - podSelector:
            matchLabels: {{- include "hubbub.chart.selector" . | nindent 14 }}
    {{- if (.Values.loadTest).enabled }}
    - ports: [{port: admin}]
      from:
        - podSelector:
            matchLabels:
              {{- include "hubbub.chart.loadSelector" . | nindent 14 }}
              app.kubernetes.io/component: coordinator
    {{- end }}
    {{- with .Values.networkPolicy.metricsFrom }}
    - ports: [{port: admin}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
