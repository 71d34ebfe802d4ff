{{- if and (eq .Values.store.backend "cql") (not (.Values.maintenance).enabled) }}
{{- /* The value is absent after an upgrade with --reuse-values. */}}
{{- $isHook := ne (toString .Values.store.cql.migrateInHook) "false" }}
{{- $name := include "hubbub.chart.name" . }}
{{- if and (not $isHook) (.Values.restore).from }}
  {{- fail "restore.from needs the tables before its job starts; set store.cql.migrateInHook=true" }}
{{- end }}
# Applies schema migrations, without which nodes of this version do not start.
apiVersion: batch/v1
kind: Job
metadata:
  {{- if $isHook }}
  name: {{ $name }}-tables
  {{- else }}
  # A job cannot be changed, so each revision replaces it.
  name: {{ $name | trunc 49 | trimSuffix "-" }}-tables-{{ .Release.Revision }}
  {{- end }}
  labels: {{- include "hubbub.chart.labels" . | nindent 4 }}
  {{- if $isHook }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
  {{- end }}
spec:
  # Outside a hook, the database may still be starting.
  backoffLimit: {{ ternary 5 15 $isHook }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: hubbub-tables
        app.kubernetes.io/instance: {{ include "hubbub.chart.instance" . }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{- include "hubbub.chart.nobody" . | nindent 8 }}
      {{- include "hubbub.chart.placement" . | nindent 6 }}
      {{- with (.Values.affinity).nodeAffinity }}
      # Pod anti-affinity is left out: during an upgrade, every machine may already run a node.
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      containers:
        - name: tables
          image: {{ include "hubbub.chart.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [schema, migrate, --replication, "{{ .Values.store.cql.replication }}"]
          securityContext: {{- include "hubbub.chart.confined" . | nindent 12 }}
          env: {{- include "hubbub.chart.store" . | nindent 12 }}
          {{- with .Values.store.cql.secret }}
          volumeMounts:
            - {name: cql, mountPath: /run/hubbub/cql, readOnly: true}
      volumes:
        - {name: cql, secret: {secretName: {{ . }}}}
          {{- end }}
{{- end }}
