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

{{/* The bytes of a quantity such as 2Gi, 2G or 512MiB; 0 for an unknown unit. */}}
{{- define "themis.bytes" -}}
{{- $text := toString . | trimSuffix "B" }}
{{- $unit := regexFind "[A-Za-z]*$" $text }}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- mulf (trimSuffix $unit $text) (get $units $unit | default 0) }}
{{- end }}
