{{/* The domain of the pods' names, which resolves in every namespace. */}}
{{- define "themis.domain" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "themis.founders" -}}
{{- range $at := until 3 }}{{ if $at }},{{ end }}{{ $.Release.Name }}-{{ $at }}.{{ include "themis.domain" $ }}:7101{{ end }}
{{- end }}

{{- define "themis.labels" -}}
app: {{ .Release.Name | quote }}
app.kubernetes.io/name: themis
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}
