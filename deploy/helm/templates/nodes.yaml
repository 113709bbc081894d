{{- $name := .Release.Name }}
{{- $archive := .Values.archive }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$" $name) }}
{{- fail "the release name must begin with a letter, and have no dot and 52 characters at most" }}
{{- end }}
{{- if and $archive.url (not $archive.credentialsSecret) }}
{{- fail "archive.url needs archive.credentialsSecret" }}
{{- end }}
{{- if and (not $archive.url) (or $archive.credentialsSecret $archive.keySecret) }}
{{- fail "archive.credentialsSecret and archive.keySecret need archive.url" }}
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
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name | quote }}
  labels: {{- include "themis.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name | quote }}
  replicas: {{ .Values.nodes }}
  # A cluster is founded by nodes that run at the same time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: {{ $name | quote }} }
  template:
    metadata:
      labels: {{- include "themis.labels" . | nindent 8 }}
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '9101'
    spec:
      # Longer than --drain-seconds.
      terminationGracePeriodSeconds: 60
      # Variables of services would begin with THEMIS_, as settings do.
      enableServiceLinks: false
      automountServiceAccountToken: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      {{- if .Values.spread.machines }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: {{ $name | quote }} }
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: { app: {{ $name | quote }} }
      containers:
        - name: themis
          image: {{ .Values.image | quote }}
          args:
            - node
            - --dir=/data/node
            - --forget-settings
            - --listen=0.0.0.0:7101
            - --advertise=$(POD_NAME).{{ include "themis.domain" . }}:7101
            - --peers={{ include "themis.founders" . }}
            - --shards={{ .Values.shards }}
            {{- if ne $replicas 3 }}
            - --replicas={{ $replicas }}
            {{- end }}
            - --memory-bytes={{ .Values.memoryBytes }}
            - --certs=/certs/node
            - --http=0.0.0.0:9101
            - --log=json
            {{- with $archive.url }}
            - {{ printf "--archive=%s" . | quote }}
            {{- end }}
            {{- if $archive.keySecret }}
            - --archive-key-file=/archive/key
            {{- end }}
            {{- range .Values.flags }}
            - {{ quote . }}
            {{- end }}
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
          {{- with $archive.credentialsSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            - { name: grpc, containerPort: 7101 }
            - { name: http, containerPort: 9101 }
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /livez, port: http }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            timeoutSeconds: 2
            periodSeconds: 2
            # An election or a split leaves a shard without a leader for a moment, at every node.
            failureThreshold: 2
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            - { name: node, mountPath: /certs/node, readOnly: true }
            - { name: client, mountPath: /certs/client, readOnly: true }
            {{- if $archive.keySecret }}
            - { name: archive, mountPath: /archive, readOnly: true }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- range $holder := list "node" "client" }}
        - name: {{ $holder }}
          projected:
            defaultMode: 0440
            sources:
              - secret: { name: {{ $name }}-{{ $holder }} }
              {{- with $.Values.certificates.accessConfigMap }}
              - configMap: { name: {{ quote . }} }
              {{- end }}
        {{- end }}
        {{- with $archive.keySecret }}
        - name: archive
          projected:
            defaultMode: 0440
            sources:
              - secret: { name: {{ quote . }} }
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size | quote }} }
