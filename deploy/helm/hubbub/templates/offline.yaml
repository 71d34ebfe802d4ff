{{- /* Runs one command while no node runs: a restore, or maintenance.args. */}}
{{- $name := include "hubbub.chart.name" . }}
{{- $isShared := eq .Values.store.backend "cql" }}
{{- $maintenance := .Values.maintenance | default dict }}
{{- $firstClaim := printf "data-%s-0" $name }}
{{- $job := dict }}
{{- if (.Values.restore).from }}
{{- if or $maintenance.enabled $maintenance.args }}{{ fail "restore.from cannot be combined with maintenance" }}{{ end }}
{{- $args := concat (list "restore" .Values.restore.from) (ternary (list "--to-store") list $isShared) (.Values.restore.args | default list) }}
{{- $job = dict "role" "restore" "name" (print $name "-restore") "args" $args "claim" $firstClaim }}
{{- if .Release.IsUpgrade }}{{ fail "restore.from applies only to `helm install`; to start the nodes, add --set restore.from=" }}{{ end }}
# The first node's volume, which the StatefulSet takes over. The job fails if an old one still holds data.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $firstClaim }}
  labels: {{- include "hubbub.chart.selector" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec: {{- include "hubbub.chart.claim" . | nindent 2 }}
{{- else if $maintenance.args }}
{{- if or (not $maintenance.enabled) (dig "status" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $name)) }}
  {{- fail "maintenance.args needs stopped pods; first upgrade with only maintenance.enabled=true, and wait until they are gone" }}
{{- end }}
{{- /* `store copy` reads the embedded store. */}}
{{- $claim := $maintenance.claim | default (ternary "" $firstClaim (and $isShared (not (has "copy" $maintenance.args)))) }}
{{- if and (has "forget" $maintenance.args) (not $claim) }}
  {{- fail (printf "`store forget` changes one node's volume; set maintenance.claim, such as %s" $firstClaim) }}
{{- end }}
{{- $job = dict "role" "maintenance" "name" (include "hubbub.chart.maintenanceJob" .) "args" $maintenance.args "claim" $claim }}
{{- end }}
{{- if $job }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job.name }}
  labels: {{- include "hubbub.chart.labels" . | nindent 4 }}
spec:
  # A second attempt would find the first one's data.
  backoffLimit: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/name: hubbub-{{ $job.role }}
        app.kubernetes.io/instance: {{ include "hubbub.chart.instance" . }}
    spec:
      restartPolicy: Never
      {{- with include "hubbub.chart.serviceAccount" . }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{- include "hubbub.chart.nobody" . | nindent 8 }}
      {{- include "hubbub.chart.placement" . | nindent 6 }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: {{ $job.role }}
          image: {{ include "hubbub.chart.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: {{- toYaml $job.args | nindent 12 }}
          securityContext: {{- include "hubbub.chart.confined" . | nindent 12 }}
          env: {{- include "hubbub.chart.env" . | nindent 12 }}
          {{- with .Values.envSecret }}
          envFrom: [{secretRef: {name: {{ . | quote }}}}]
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts: {{- include "hubbub.chart.mounts" . | nindent 12 }}
      volumes:
        {{- with $job.claim }}
        - {name: data, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- else }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- include "hubbub.chart.volumes" . | nindent 8 }}
{{- end }}
