apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "themis.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A node becomes ready by talking to its peers.
  publishNotReadyAddresses: true
  selector: { app: {{ .Release.Name | quote }} }
  ports:
    - { name: grpc, port: 7101 }
    - { name: http, port: 9101 }
