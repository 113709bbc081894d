{{- $account := .Values.serviceAccount | default dict }}
{{- if $account.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "themis.account" . | quote }}
  labels: {{- include "themis.labels" . | nindent 4 }}
  annotations: {{ toJson ($account.annotations | default dict) }}
{{- end }}
