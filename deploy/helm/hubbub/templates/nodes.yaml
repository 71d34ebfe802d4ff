{{- $name := include "hubbub.chart.name" . }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $isMaintenance := (.Values.maintenance).enabled }}
{{- /* The backend that has the data. In maintenance, it changes only once a job has moved the data or given it up. */}}
{{- $holder := .Values.store.backend }}
{{- range dig "spec" "template" "spec" "containers" list $installed }}
  {{- range .env }}{{ if eq .name "HUBBUB_STORE_BACKEND" }}{{ $holder = toString .value }}{{ end }}{{ end }}
{{- end }}
{{- $configured := $holder }}
{{- $holder = dig "metadata" "annotations" "hubbub/data-in" $holder $installed }}
{{- with dig "metadata" "annotations" "hubbub/moved-by" "" $installed }}
  {{- if dig "status" "succeeded" 0 (lookup "batch/v1" "Job" $.Release.Namespace .) }}{{ $holder = $configured }}{{ end }}
{{- end }}
{{- /* A node refuses a store that lacks its data, but new pods have no data to compare, and would serve an empty installation. */}}
{{- if and (not $isMaintenance) (ne $holder .Values.store.backend) }}
  {{- fail (printf "the data is in the %s store, so store.backend=%s would hide it; restore the previous value, or move the data with `store copy` in maintenance, as docs/operate/kubernetes.md describes" $holder .Values.store.backend) }}
{{- end }}
{{- if and .Release.IsUpgrade (dig "metadata" "annotations" "hubbub/restored-by" "" $installed) }}
  {{- if not (dig "status" "succeeded" 0 (lookup "batch/v1" "Job" .Release.Namespace (print $name "-restore"))) }}
    {{- fail (printf "the job %s-restore has not succeeded, so the nodes would start without the data; wait for it, or uninstall this release and restore again" $name) }}
  {{- end }}
{{- end }}
{{- /* The autoscaler's count, or the one before maintenance. Dropping the field from a release would reset it to 1. */}}
{{- $autoscaled := 0 }}
{{- if .Values.autoscaling.enabled }}
  {{- with $installed }}
    {{- $autoscaled = .spec.replicas | default (dig "annotations" "hubbub/replicas" 0 .metadata) | int }}
  {{- end }}
{{- end }}
{{- /* Covers the API requests, and a retiring node's wait for the remaining pods. */}}
{{- $retireSeconds := ternary 0 110 (empty (include "hubbub.chart.readsScale" .)) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "hubbub.chart.labels" . | nindent 4 }}
  {{- if include "hubbub.chart.isOffline" . }}
  annotations:
    hubbub/replicas: "{{ $autoscaled | default .Values.replicaCount }}"
    hubbub/data-in: {{ $holder }}
    {{- if (.Values.restore).from }}
    hubbub/restored-by: {{ $name }}-restore
    {{- else if regexMatch "(^| )(store (copy|forget)|restore)( |$)" (join " " .Values.maintenance.args) }}
    hubbub/moved-by: {{ include "hubbub.chart.maintenanceJob" . }}
    {{- end }}
  {{- end }}
spec:
  serviceName: {{ $name }}-nodes
  {{- if include "hubbub.chart.isOffline" . }}
  replicas: 0
  {{- else if not .Values.autoscaling.enabled }}
  replicas: {{ .Values.replicaCount }}
  {{- else if $autoscaled }}
  replicas: {{ $autoscaled }}
  {{- end }}
  # After a full stop, no pod is ready until a majority has started.
  podManagementPolicy: Parallel
  # Lets slots return to a restarted pod before the next one stops.
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "hubbub.chart.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "hubbub.chart.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ include "hubbub.chart.toml" . | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- with include "hubbub.chart.serviceAccount" . }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      automountServiceAccountToken: false
      # Service links would set HUBBUB_PORT and other variables that are not configuration keys.
      enableServiceLinks: false
      securityContext: {{- include "hubbub.chart.nobody" . | nindent 8 }}
      terminationGracePeriodSeconds: {{ add .Values.stop.pauseSeconds (mul 2 .Values.stop.drainSeconds) .Values.stop.storeSeconds $retireSeconds 5 }}
      {{- include "hubbub.chart.placement" . | nindent 6 }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "hubbub.chart.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: hubbub
          image: {{ include "hubbub.chart.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {{- include "hubbub.chart.confined" . | nindent 12 }}
          env: {{- include "hubbub.chart.env" . | nindent 12 }}
          {{- with .Values.envSecret }}
          envFrom: [{secretRef: {name: {{ . | quote }}}}]
          {{- end }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: admin, containerPort: 9090}
            - {name: nodes, containerPort: 7000}
          # Crash recovery can take a minute, and a node also waits for a quorum.
          startupProbe:
            httpGet: {path: /startupz, port: admin}
            periodSeconds: 2
            failureThreshold: 150
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 5
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # Wait until the pod is removed from the endpoints.
            preStop: {sleep: {seconds: {{ .Values.stop.pauseSeconds }}}}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts: {{- include "hubbub.chart.mounts" . | nindent 12 }}
      volumes: {{- include "hubbub.chart.volumes" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      {{- $claim := include "hubbub.chart.claim" . | fromYaml }}
      {{- with include "hubbub.chart.installedSize" . }}{{ $_ := set $claim.resources.requests "storage" . }}{{ end }}
      spec: {{- toYaml $claim | nindent 8 }}
