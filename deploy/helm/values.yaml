# Built from deploy/Dockerfile.
image: themis:0.6.0

# The first three found the cluster, and the others join it.
# Before you lower this, take the last nodes out by `themis cluster leave`.
nodes: 3

# Shards at the founding; `themis shard split` makes more.
shards: 4

# Copies of each shard at the founding: 3, or 5 to survive a failure while a pod restarts.
# `themis cluster replicas` changes it later.
replicas: 3

storage:
  # deploy/README.md says how to grow it.
  size: 20Gi
  # Empty: the default class.
  className: ''

# Sizes the buffers and caches of a node: 288MiB or more. The limit below must be at least twice this.
memoryBytes: 512MiB

resources:
  requests: { cpu: '1', memory: 512Mi }
  limits: { memory: 2Gi }

spread:
  # No two nodes share a machine.
  machines: true
  # Nodes are spread evenly over the zones of the machines. "required" leaves a pod pending instead.
  zones: preferred

certificates:
  # An issuer of cert-manager that writes ca.crt, such as { name: company-ca, kind: ClusterIssuer }.
  # Without one, make the secrets <release>-node and <release>-client yourself.
  issuer: {}
  # A ConfigMap with the files `revoked` or `identities`.
  accessConfigMap: ''
  # A ConfigMap with all trusted CAs, such as a Bundle of trust-manager. It replaces ca.crt of the secrets.
  caBundle:
    configMap: ''
    key: ca.crt

archive:
  # s3://bucket/prefix; empty: no archive.
  url: ''
  # A secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and, if needed, AWS_ENDPOINT_URL.
  credentialsSecret: ''
  # A secret whose entry `key` encrypts the archive.
  keySecret: ''
  # if-missing: a cluster that has lost all volumes restores itself. never: it waits for `themis restore`.
  restore: never

networkPolicy:
  # Admits only the chart's own pods and the peers below to the nodes. Egress stays open.
  enabled: false
  # Peers for port 7101, in the form of Kubernetes, such as [{ podSelector: { matchLabels: { app: web } } }].
  clients: []
  # Peers for port 9101: metrics and the admin API.
  monitoring: []

# More flags of `themis node`. A pod has 60 s to stop, so keep --drain-seconds below 50.
flags: []

rollout:
  # A pod <release>-rollout replaces outdated pods whenever the quorum allows it. It needs a Role.
  # With false, a change reaches a pod when you delete that pod.
  automatic: true

# Pods that wait before their node starts, such as [db-0], for `themis cluster recover`.
# A running pod is held once you delete it.
hold: []

serviceAccount:
  # Empty: the release's name with `create`, and otherwise the namespace's default account.
  name: ''
  create: false
  # With `create`, such as the role of a cloud for the archive.
  annotations: {}

# Added to the pods of the nodes, in the form of Kubernetes.
env: []
envFrom: []
volumes: []
volumeMounts: []
podAnnotations: {}
affinity: {}

# For all pods of the chart. Its other objects get the labels, too.
labels: {}
priorityClassName: ''
nodeSelector: {}
tolerations: []
imagePullSecrets: []
