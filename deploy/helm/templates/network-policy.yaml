{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- $name := .Release.Name }}
# Limits only who calls the nodes. Kubernetes always admits the kubelet's probes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name | quote }}
  labels: {{- include "themis.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: { app: {{ $name | quote }} }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ protocol: TCP, port: 7101 }]
      from:
        - podSelector: { matchLabels: { app: {{ $name | quote }} } }
        {{- range $policy.clients }}
        - {{ toJson . }}
        {{- end }}
    # Never an empty list, which would admit everybody.
    - ports: [{ protocol: TCP, port: 9101 }]
      from:
        - podSelector: { matchLabels: { app: {{ $name }}-rollout } }
        {{- range $policy.monitoring }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
