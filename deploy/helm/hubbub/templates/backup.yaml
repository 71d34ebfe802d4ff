{{- if and (.Values.backup).to (not (include "hubbub.chart.isOffline" .)) }}
{{- $name := include "hubbub.chart.name" . }}
# Asks the first node for a backup through the admin socket on its volume. It has the node's settings for the case that an
# embedded store is stopped, when the command writes the backup itself.
apiVersion: batch/v1
kind: CronJob
metadata:
  # The name of a CronJob has at most 52 characters.
  name: {{ $name | trunc 45 | trimSuffix "-" }}-backup
  labels: {{- include "hubbub.chart.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | default "0 3 * * *" | quote }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A hung or unschedulable backup would otherwise block all later ones.
      activeDeadlineSeconds: 82800
      template:
        metadata:
          labels:
            app.kubernetes.io/name: hubbub-backup
            app.kubernetes.io/instance: {{ include "hubbub.chart.instance" . }}
        spec:
          restartPolicy: Never
          {{- with include "hubbub.chart.serviceAccount" . }}
          serviceAccountName: {{ . | quote }}
          {{- end }}
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: {{- include "hubbub.chart.nobody" . | nindent 12 }}
          {{- include "hubbub.chart.placement" . | nindent 10 }}
          # Both the socket and a ReadWriteOnce volume work only on the node's machine.
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels: {statefulset.kubernetes.io/pod-name: {{ $name }}-0}
          containers:
            - name: backup
              image: {{ include "hubbub.chart.image" . }}
              imagePullPolicy: {{ .Values.image.pullPolicy }}
              args: [backup, {{ printf "%s/$(POD_NAME)" (trimSuffix "/" .Values.backup.to) | quote }}]
              securityContext: {{- include "hubbub.chart.confined" . | nindent 16 }}
              env: {{- include "hubbub.chart.env" . | nindent 16 }}
              {{- with .Values.envSecret }}
              envFrom: [{secretRef: {name: {{ . | quote }}}}]
              {{- end }}
              resources:
                requests: {cpu: 10m, memory: 64Mi}
              volumeMounts: {{- include "hubbub.chart.mounts" . | nindent 16 }}
          volumes:
            - {name: data, persistentVolumeClaim: {claimName: data-{{ $name }}-0}}
            {{- include "hubbub.chart.volumes" . | nindent 12 }}
{{- end }}
