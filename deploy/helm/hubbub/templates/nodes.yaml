{{- $name := include "hubbub.name" . }}
{{- $several := eq .Values.store.backend "cql" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "hubbub.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ .Values.replicaCount }}
  {{- end }}
  # After a full stop, no pod is ready until a majority has started.
  podManagementPolicy: Parallel
  # Lets slots return to a restarted pod before the next one stops.
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "hubbub.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "hubbub.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "hubbub.toml" . | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      # Service links would set HUBBUB_PORT and other variables that are not configuration keys.
      enableServiceLinks: false
      securityContext: {{- include "hubbub.nobody" . | nindent 8 }}
      terminationGracePeriodSeconds: {{ add .Values.stop.pauseSeconds .Values.stop.drainSeconds .Values.stop.storeSeconds 5 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "hubbub.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: hubbub
          image: {{ include "hubbub.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {{- include "hubbub.confined" . | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: HUBBUB_CONFIG, value: /run/hubbub/config/hubbub.toml}
            # A subdirectory, because the volume's root may not be empty.
            - {name: HUBBUB_NODE_DATA_DIR, value: /data/hubbub}
            - {name: HUBBUB_NODE_DRAIN_MS, value: "{{ mul .Values.stop.drainSeconds 1000 }}"}
            - {name: HUBBUB_LISTEN_ADMIN, value: "0.0.0.0:9090"}
            {{- include "hubbub.store" . | trim | nindent 12 }}
            {{- if $several }}
            - {name: HUBBUB_CLUSTER_LISTEN, value: "0.0.0.0:7000"}
            # The pod's DNS name is stable; its IP address is not.
            - {name: HUBBUB_CLUSTER_ADVERTISE, value: "$(POD_NAME).{{ $name }}-nodes.{{ .Release.Namespace }}.svc:7000"}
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
          volumeMounts:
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
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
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
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
