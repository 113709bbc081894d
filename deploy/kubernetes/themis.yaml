# Three nodes of one cluster. deploy/README.md says how to apply it.
apiVersion: v1
kind: Service
metadata:
  name: themis
  labels: { app: themis }
spec:
  clusterIP: None
  # Nodes find each other before the first of them is ready.
  publishNotReadyAddresses: true
  selector: { app: themis }
  ports:
    - { name: grpc, port: 7101 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: themis
spec:
  # Two of three nodes are a majority.
  maxUnavailable: 1
  selector:
    matchLabels: { app: themis }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: themis
  labels: { app: themis }
spec:
  serviceName: themis
  replicas: 3
  # A cluster is founded by nodes that run at the same time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: themis }
  template:
    metadata:
      labels: { app: themis }
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '9101'
    spec:
      # Longer than --drain-seconds.
      terminationGracePeriodSeconds: 60
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: themis }
      containers:
        - name: themis
          image: themis:0.1.0
          args:
            - node
            - --dir=/data/node
            - --listen=0.0.0.0:7101
            - --advertise=$(POD_NAME).themis:7101
            - --peers=themis-0.themis:7101,themis-1.themis:7101,themis-2.themis:7101
            - --certs=/certs
            - --http=0.0.0.0:9101
            - --log=json
          env:
            # Young objects outlive their calls: with more room V8 copies fewer of them.
            - { name: NODE_OPTIONS, value: --max-semi-space-size=64 }
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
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
            periodSeconds: 2
            failureThreshold: 1
          resources:
            requests: { cpu: '1', memory: 1Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: certs, mountPath: /certs, readOnly: true }
      volumes:
        - name: certs
          secret: { secretName: themis-certs, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
