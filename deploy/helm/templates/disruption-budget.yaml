apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "themis.labels" . | nindent 4 }}
spec:
  # A shard has three replicas, however many nodes there are.
  maxUnavailable: 1
  selector:
    matchLabels: { app: {{ .Release.Name | quote }} }
