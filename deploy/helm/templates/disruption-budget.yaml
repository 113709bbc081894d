apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "themis.labels" . | nindent 4 }}
spec:
  # Three replicas can spare one pod. Five keep their second for a failure meanwhile.
  maxUnavailable: 1
  selector:
    matchLabels: { app: {{ .Release.Name | quote }} }
