{{- if dig "rollout" "automatic" true .Values.AsMap }}
{{- $name := printf "%s-rollout" .Release.Name }}
{{- $pods := list }}
{{- range $at := until (int .Values.nodes) }}
{{- $pods = append $pods (printf "%s-%d" $.Release.Name $at) }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "themis.rolloutLabels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- include "themis.rolloutLabels" . | nindent 4 }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ .Release.Name | quote }}] }
  - { apiGroups: [''], resources: [pods], verbs: [get, delete], resourceNames: {{ toJson $pods }} }
  - { apiGroups: [''], resources: [pods/eviction], verbs: [create], resourceNames: {{ toJson $pods }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "themis.rolloutLabels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }
---
# The program is part of the chart, so that it runs in the image of the previous release, too.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "themis.rolloutLabels" . | nindent 4 }}
data: {{- (.Files.Glob "rollout/*").AsConfig | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "themis.rolloutLabels" . | nindent 4 }}
spec:
  replicas: 1
  strategy: { type: Recreate }
  revisionHistoryLimit: 0
  # No deadline: a rollout waits as long as a node is down.
  progressDeadlineSeconds: 2147483647
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      labels: {{- include "themis.rolloutLabels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      {{- include "themis.podDefaults" . | nindent 6 }}
      {{- with (.Values.affinity | default dict).nodeAffinity }}
      affinity: { nodeAffinity: {{ toJson . }} }
      {{- end }}
      containers:
        - name: rollout
          image: {{ .Values.image | quote }}
          command:
            - node
            - /rollout/main.mjs
            - {{ .Release.Namespace | quote }}
            - {{ .Release.Name | quote }}
            - {{ include "themis.checksum" . | quote }}
          ports:
            - { name: http, containerPort: 9101 }
          readinessProbe:
            httpGet: { path: /, port: http }
            periodSeconds: 2
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { cpu: 500m, memory: 128Mi }
          securityContext: {{- include "themis.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - { name: rollout, mountPath: /rollout, readOnly: true }
      volumes:
        - name: rollout
          configMap: { name: {{ $name }} }
{{- end }}
