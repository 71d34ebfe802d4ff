{{- if (.Values.loadTest).enabled }}
{{- $test := .Values.loadTest }}
{{- $release := include "hubbub.chart.name" . }}
{{- $name := printf "%s-load" ($release | trunc 40 | trimSuffix "-") }}
{{- $scheme := ternary "https" "http" (not (empty .Values.service.tlsSecret)) }}
# Workers and Prometheus find the coordinator through this service.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "hubbub.chart.labels" . | nindent 4 }}
    hubbub/for: load
spec:
  clusterIP: None
  selector:
    {{- include "hubbub.chart.loadSelector" . | nindent 4 }}
    app.kubernetes.io/component: coordinator
  ports: [{name: workers, port: 7100}, {name: metrics, port: 9290}]
{{- with $test.scenarioToml }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "hubbub.chart.labels" $ | nindent 4 }}
data:
  scenario.toml: {{ quote . }}
{{- end }}
{{- range $role, $pods := dict "coordinator" 1 "worker" $test.workers }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # A job cannot be changed, so each revision replaces it.
  name: {{ $name }}-{{ $role }}-{{ $.Release.Revision }}
  labels: {{- include "hubbub.chart.labels" $ | nindent 4 }}
spec:
  completions: {{ $pods }}
  parallelism: {{ $pods }}
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- include "hubbub.chart.loadSelector" $ | nindent 8 }}
        app.kubernetes.io/component: {{ $role }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{- include "hubbub.chart.nobody" $ | nindent 8 }}
      {{- include "hubbub.chart.placement" $ | nindent 6 }}
      affinity:
        {{- with ($.Values.affinity).nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        # A generator on a node's machine competes with it for CPU.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "hubbub.chart.selector" $ | nindent 20 }}
      containers:
        - name: {{ $role }}
          image: {{ include "hubbub.chart.image" $ }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          securityContext: {{- include "hubbub.chart.confined" $ | nindent 12 }}
          resources: {{- toYaml $test.resources | nindent 12 }}
          env:
            - name: HUBBUB_BENCH_KEY
              valueFrom:
                secretKeyRef: {name: {{ required "loadTest.secret is required" $test.secret | quote }}, key: worker-key}
          command: [hubbub-bench]
          {{- if eq $role "worker" }}
          args: [worker, "--coordinator={{ $name }}:7100", --wait=1h]
          {{- else }}
          args:
            - run
            - {{ ternary $test.scenario "/etc/hubbub-bench/scenario.toml" (empty $test.scenarioToml) | quote }}
            - --node={{ $test.url | default (printf "%s://%s:%v" $scheme $release $.Values.service.port) }}
            - --admin={{ $release }}-nodes:9090
            - --api-key-file=/run/hubbub-bench/api-key
            - --workers=0
            - --join={{ $test.workers }}
            {{- if not (regexMatch "(^| )--listen[= ]" (join " " $test.args)) }}
            - --listen=0.0.0.0:7100
            {{- end }}
            {{- if not (regexMatch "(^| )--metrics[= ]" (join " " $test.args)) }}
            - --metrics=0.0.0.0:9290
            {{- end }}
            {{- range $test.args }}
            - {{ quote . }}
            {{- end }}
          volumeMounts:
            - {name: secret, mountPath: /run/hubbub-bench, readOnly: true}
            {{- if $test.scenarioToml }}
            - {name: scenario, mountPath: /etc/hubbub-bench, readOnly: true}
            {{- end }}
            {{- if $test.reportClaim }}
            - {name: reports, mountPath: /reports}
            {{- end }}
      # Time to remove the test data.
      terminationGracePeriodSeconds: 600
      volumes:
        - {name: secret, secret: {secretName: {{ quote $test.secret }}}}
        {{- if $test.scenarioToml }}
        - {name: scenario, configMap: {name: {{ $name }}}}
        {{- end }}
        {{- with $test.reportClaim }}
        - {name: reports, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
          {{- end }}
{{- end }}
{{- end }}
