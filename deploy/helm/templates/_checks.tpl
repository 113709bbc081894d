{{/* Refuses values that cannot work. */}}
{{- define "themis.checkValues" -}}
{{- $name := .Release.Name }}
{{- $archive := .Values.archive }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$" $name) }}
{{- fail "the release name must begin with a letter, and have no dot and 52 characters at most" }}
{{- end }}
{{- if and $archive.url (not (or $archive.credentialsSecret (include "themis.account" .) .Values.env .Values.envFrom)) }}
{{- fail "archive.url needs credentials: archive.credentialsSecret, serviceAccount, env or envFrom" }}
{{- end }}
{{- if and (not $archive.url) (or $archive.credentialsSecret $archive.keySecret) }}
{{- fail "archive.credentialsSecret and archive.keySecret need archive.url" }}
{{- end }}
{{- if and (not $archive.url) (eq ($archive.restore | default "never") "if-missing") }}
{{- fail "archive.restore needs archive.url" }}
{{- end }}
{{- range list "app" "app.kubernetes.io/name" "app.kubernetes.io/instance" }}
{{- if hasKey ($.Values.labels | default dict) . }}
{{- fail (printf "labels has %s, which the chart sets itself" .) }}
{{- end }}
{{- end }}
{{- $policy := .Values.networkPolicy | default dict }}
{{- if and (not $policy.enabled) (or $policy.clients $policy.monitoring) }}
{{- fail "networkPolicy.clients and networkPolicy.monitoring need networkPolicy.enabled" }}
{{- end }}
{{- $replicas := .Values.replicas | default 3 | int }}
{{- if lt (int .Values.nodes) $replicas }}
{{- fail "nodes must be at least replicas" }}
{{- end }}
{{- $memory := include "themis.bytes" .Values.memoryBytes | float64 }}
{{- if or (lt $memory 301989888.0) (gt $memory 274877906944.0) }}
{{- fail "memoryBytes must be between 288MiB and 256GiB" }}
{{- end }}
{{- $limit := include "themis.bytes" (dig "limits" "memory" 0 (.Values.resources | default dict)) | float64 }}
{{- if and (gt $limit 0.0) (lt $limit (mulf $memory 2)) }}
{{- fail "resources.limits.memory must be at least twice memoryBytes" }}
{{- end }}
{{- $account := .Values.serviceAccount | default dict }}
{{- if and $account.annotations (not $account.create) }}
{{- fail "serviceAccount.annotations needs serviceAccount.create" }}
{{- end }}
{{- range .Values.hold }}
{{- if not (and (regexMatch (printf "^%s-[0-9]+$" $name) .) (lt (trimPrefix (print $name "-") . | atoi) (int $.Values.nodes))) }}
{{- fail (printf "hold names %s, which is no pod of this release" .) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Refuses changes that the installed release cannot take. `helm template` sees no release. */}}
{{- define "themis.checkChanges" -}}
{{- $name := .Release.Name }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $size := (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
{{- if ne (include "themis.bytes" $size) (include "themis.bytes" $.Values.storage.size) }}
{{- fail (printf "storage.size is %s and cannot change in place: grow the claims, run 'kubectl delete statefulset %s --cascade=orphan', and upgrade again" $size $name) }}
{{- end }}
{{- range $at := untilStep (int $.Values.nodes) (int .spec.replicas) 1 }}
{{- $pod := printf "%s-%d" $name $at }}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace $pod) }}
{{- if and (eq .type "Ready") (eq .status "True") }}
{{- fail (printf "%s still serves: take its node out by 'themis cluster leave' before you lower nodes" $pod) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
