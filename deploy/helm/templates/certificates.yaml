{{- with .Values.certificates.issuer }}
{{- $_ := required "certificates.issuer needs a name" .name }}
{{- $name := $.Release.Name }}
{{- $cluster := printf "%s.%s" $name $.Release.Namespace }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-node
  labels: {{- include "themis.labels" $ | nindent 4 }}
spec:
  secretName: {{ $name }}-node
  issuerRef: {{ toJson . }}
  commonName: themis node
  privateKey: { algorithm: ECDSA, rotationPolicy: Always }
  usages: [digital signature, server auth, client auth]
  # For HTTPS clients of the admin API. Nodes and connect() compare no host names.
  dnsNames: ['*.{{ include "themis.domain" $ }}', {{ include "themis.domain" $ | quote }}]
  # Nodes get their numbers as they join, so all share one certificate.
  uris:
    {{- range $at := until 64 }}
    - urn:themis:node:{{ $cluster }}:{{ add1 $at }}
    {{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-client
  labels: {{- include "themis.labels" $ | nindent 4 }}
spec:
  secretName: {{ $name }}-client
  issuerRef: {{ toJson . }}
  commonName: themis operator
  privateKey: { algorithm: ECDSA, rotationPolicy: Always }
  usages: [digital signature, client auth]
  uris:
    - urn:themis:client:{{ $cluster }}:operator
    - urn:themis:role:read
    - urn:themis:role:write
    - urn:themis:role:admin
{{- end }}
