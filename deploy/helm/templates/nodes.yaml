{{- $name := .Release.Name }}
{{- $archive := .Values.archive }}
{{- $replicas := .Values.replicas | default 3 | int }}
{{- $bundle := .Values.certificates.caBundle | default dict }}
{{- include "themis.checkValues" . }}
{{- include "themis.checkChanges" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name | quote }}
  labels: {{- include "themis.labels" . | nindent 4 }}
  annotations:
    themis/checksum: {{ include "themis.checksum" . | quote }}
spec:
  serviceName: {{ $name | quote }}
  replicas: {{ .Values.nodes }}
  # A cluster is founded by nodes that run at the same time.
  podManagementPolicy: Parallel
  # A rolling update would stop a second node while one is down. rollout.yaml replaces the pods.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  selector:
    matchLabels: { app: {{ $name | quote }} }
  template:
    metadata:
      labels: {{- include "themis.labels" . | nindent 8 }}
      {{- $own := dict "prometheus.io/scrape" "true" "prometheus.io/port" "9101" "kubectl.kubernetes.io/default-container" "themis" }}
      annotations: {{ mergeOverwrite $own (.Values.podAnnotations | default dict) | toJson }}
    spec:
      # Longer than --drain-seconds.
      terminationGracePeriodSeconds: 60
      {{- with include "themis.account" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      {{- include "themis.podDefaults" . | nindent 6 }}
      affinity: {{ include "themis.affinity" . }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: { app: {{ $name | quote }} }
      initContainers:
        # Keeps the pod up without its node while the value `hold` names it. No probe ends it.
        - name: hold
          {{- include "themis.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - trap 'exit 1' TERM; while [ -e "/hold/$POD_NAME" ]; do sleep 1; done
      containers:
        - name: themis
          {{- include "themis.container" . | nindent 10 }}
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
            {{- if eq ($archive.restore | default "never") "if-missing" }}
            - --restore=if-missing
            {{- end }}
            {{- if $archive.keySecret }}
            - --archive-key-file=/archive/key
            {{- end }}
            {{- range .Values.flags }}
            - {{ quote . }}
            {{- end }}
          ports:
            - { name: grpc, containerPort: 7101 }
            - { name: http, containerPort: 9101 }
          # /livez also answers while a new cluster waits for its restore, so no probe ends that.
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
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: hold
          configMap: { name: {{ $name }}-hold }
        {{- range $holder := list "node" "client" }}
        - name: {{ $holder }}
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: {{ $name }}-{{ $holder }}
                  {{- if $bundle.configMap }}
                  # Every file but ca.crt. A secret has only some of them.
                  optional: true
                  items:
                    {{- range list "tls.crt" "tls.key" (print $holder ".crt") (print $holder ".key") "revoked" "identities" }}
                    - { key: {{ . }}, path: {{ . }} }
                    {{- end }}
              - configMap:
                  name: {{ quote $bundle.configMap }}
                  items: [{ key: {{ $bundle.key | default "ca.crt" | quote }}, path: ca.crt }]
                  {{- end }}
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
        {{- range .Values.volumes }}
        - {{ toJson . }}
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
