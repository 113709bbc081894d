# Read by the init container `hold`. A change restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-hold
  labels: {{- include "themis.labels" . | nindent 4 }}
{{- with .Values.hold }}
data:
  {{- range . }}
  {{ . }}: held
  {{- end }}
{{- end }}
