{{/* The domain of the pods' names, which resolves in every namespace. */}}
{{- define "themis.domain" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "themis.founders" -}}
{{- range $at := until 3 }}{{ if $at }},{{ end }}{{ $.Release.Name }}-{{ $at }}.{{ include "themis.domain" $ }}:7101{{ end }}
{{- end }}

{{/* The value `labels`, each on a new line. No selector uses them, so they may change. */}}
{{- define "themis.givenLabels" -}}
{{- range $key, $value := .Values.labels }}
{{ quote $key }}: {{ quote $value }}
{{- end }}
{{- end }}

{{- define "themis.labels" -}}
app: {{ .Release.Name | quote }}
app.kubernetes.io/name: themis
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- include "themis.givenLabels" . }}
{{- end }}

{{/* The bytes of a quantity such as 2Gi, 2G or 512MiB; 0 for an unknown unit. */}}
{{- define "themis.bytes" -}}
{{- $text := toString . | trimSuffix "B" }}
{{- $unit := regexFind "[A-Za-z]*$" $text }}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- mulf (trimSuffix $unit $text) (get $units $unit | default 0) }}
{{- end }}

{{/* Not `app: <release>`: the service and the disruption budget select by that label. */}}
{{- define "themis.rolloutLabels" -}}
app: {{ .Release.Name }}-rollout
app.kubernetes.io/name: themis-rollout
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- include "themis.givenLabels" . }}
{{- end }}

{{/* Pairs the StatefulSet with the rollout pod of the same revision. */}}
{{- define "themis.checksum" -}}
{{ list .Values .Chart.Version (.Files.Glob "rollout/*").AsConfig | toJson | sha256sum }}
{{- end }}

{{/* The service account of the nodes; empty for the namespace's default. */}}
{{- define "themis.account" -}}
{{- $account := .Values.serviceAccount | default dict }}
{{- $account.name | default (ternary .Release.Name "" (eq true ($account.create | default false))) }}
{{- end }}

{{- define "themis.podDefaults" -}}
# Variables of services would begin with THEMIS_, as settings do.
enableServiceLinks: false
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext:
  runAsNonRoot: true
  runAsUser: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- end }}

{{- define "themis.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: { drop: [ALL] }
{{- end }}

{{/* The value `affinity`, with the rule of `spread.machines` added. */}}
{{- define "themis.affinity" -}}
{{- $affinity := deepCopy (.Values.affinity | default dict) }}
{{- if .Values.spread.machines }}
{{- $key := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $selector := dict "matchLabels" (dict "app" .Release.Name) }}
{{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- $anti := $affinity.podAntiAffinity | default dict }}
{{- $_ := set $anti $key (append (get $anti $key | default list) $apart) }}
{{- $_ := set $affinity "podAntiAffinity" $anti }}
{{- end }}
{{- toJson $affinity }}
{{- end }}

{{/* Shared by the node's container and the init container `hold`, so that commands work in both. */}}
{{- define "themis.container" -}}
{{- $archive := .Values.archive -}}
image: {{ .Values.image | quote }}
env:
  - name: POD_NAME
    valueFrom:
      fieldRef: { fieldPath: metadata.name }
  # Kubernetes copies this label from the machine: by default since 1.35.
  - name: THEMIS_ZONE
    valueFrom:
      fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
  # For commands in the pod.
  - { name: THEMIS_ENDPOINTS, value: '127.0.0.1:7101' }
  - { name: THEMIS_CERTS, value: /certs/client }
  {{- with $archive.url }}
  - { name: ARCHIVE, value: {{ quote . }} }
  {{- end }}
  - { name: DIR, value: /data/node }
  {{- range .Values.env }}
  - {{ toJson . }}
  {{- end }}
{{- if or $archive.credentialsSecret .Values.envFrom }}
envFrom:
  {{- with $archive.credentialsSecret }}
  - secretRef: { name: {{ quote . }} }
  {{- end }}
  {{- range .Values.envFrom }}
  - {{ toJson . }}
  {{- end }}
{{- end }}
resources: {{ toJson .Values.resources }}
securityContext: {{- include "themis.containerSecurity" . | nindent 2 }}
volumeMounts:
  - { name: data, mountPath: /data }
  - { name: tmp, mountPath: /tmp }
  - { name: node, mountPath: /certs/node, readOnly: true }
  - { name: client, mountPath: /certs/client, readOnly: true }
  - { name: hold, mountPath: /hold, readOnly: true }
  {{- if $archive.keySecret }}
  - { name: archive, mountPath: /archive, readOnly: true }
  {{- end }}
  {{- range .Values.volumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}
