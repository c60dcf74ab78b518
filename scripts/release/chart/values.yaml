# Default values of the remit chart. See docs/operations/kubernetes.md.

# Number of nodes: 1, 3 or 5. When helm upgrade changes it, nodes join or leave the cluster automatically.
replicas: 3

# Number of disposable replicas, which serve reads and have no vote or volume. With auto, Helm leaves the number to kubectl scale or a
# HorizontalPodAutoscaler. With null, their StatefulSet does not exist.
readReplicas: null

image:
  repository: ghcr.io/remit-io/remit
  tag: "" # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Name of an existing Secret with root-key, gossip-key, ca.pem and ca-key.pem. If empty, the first install generates one.
# Required with Argo CD and helm template.
existingSecret: ""

# Name of an existing, mutable Secret whose gossip-key replaces the one above. On a running cluster, start with a copy of the
# current key: see "Rotate the gossip key" in docs/operations/kubernetes.md.
gossipKeySecret: ""

# Get node certificates from cert-manager, with an issuer dedicated to this cluster. The Secret then needs no ca.pem or ca-key.pem.
certManager:
  issuerRef: {} # for example {kind: Issuer, name: remit}

# Additional host names and IP addresses for the certificates, such as that of a load balancer.
hosts: []

# Each node has its own volume. Choose a storage class with low fsync latency.
storage:
  size: 10Gi
  className: "" # if empty, the default storage class

# Set the memory limit to twice the largest data set that you expect, plus 100 MiB.
resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}

# Flags of remit serve, without the leading dashes.
settings:
  max-connection-age: 10m # rebalances clients onto new nodes; with readReplicas, this default becomes 45s

# Continuous backups. Set publicKeys, and either url or volume.
backup:
  url: "" # s3://BUCKET/PREFIX
  volume: {} # one that all nodes can write at once, for example {persistentVolumeClaim: {claimName: remit-backups}}
  publicKeys: [] # from remit backup keygen
  retention: "" # if empty, 14d
  credentialsSecret: "" # an existing Secret whose keys become environment variables, such as AWS_ACCESS_KEY_ID

# Recovery after a majority of the voters has lost its volumes. Follow "Recover from lost quorum" in docs/operations/kubernetes.md.
recovery:
  enabled: false # stops all nodes, and inspects their volumes
  from: "" # the pod whose volume the cluster continues with, for example remit-1
  hold: true # serve no checks until remit recover revocations and remit release; with false, revoked access is allowed at once

# The nodes' service account, for access to the bucket without static credentials. remit does not call the Kubernetes API.
serviceAccount:
  create: false
  name: "" # if empty, the release's name with create, and otherwise the namespace's default account
  annotations: {} # for example {eks.amazonaws.com/role-arn: "arn:aws:iam::111122223333:role/remit"}

# Additional volumes and mounts for the nodes, such as a ConfigMap with a file that a setting refers to.
extraVolumes: []
extraVolumeMounts: []

# The Service that clients connect to.
service:
  type: ClusterIP
  annotations: {}

# Restrict the Raft and gossip ports to the nodes. Requires a network plugin that enforces NetworkPolicy.
networkPolicy:
  enabled: true

# Create a ServiceMonitor and alerting rules for the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {} # for example {release: prometheus}, if your Prometheus selects by label

# Relays of remit sync, which follow a mapping in PostgreSQL. Run remit deploy, and create the API key first.
# They share image, imagePullSecrets, nodeSelector, tolerations and priorityClassName with the nodes.
relay:
  enabled: false
  replicas: 2 # for availability
  databaseSecret: {name: "", key: url} # an existing Secret with the PostgreSQL URL
  keySecret: {name: "", key: key} # an existing Secret with a project key that has the admin role editor
  settings: {} # flags of remit sync, without the leading dashes
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}
  extraVolumes: [] # for example the database's CA, which the URL names in sslrootcert
  extraVolumeMounts: []
  podAnnotations: {}
  podLabels: {}

# DNS domain of the Kubernetes cluster. Set it only if pods cannot resolve names such as remit.default.svc.
clusterDomain: ""
fullnameOverride: "" # replaces the release name in object names; cannot change after the install
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {} # pods are already spread across machines and zones
priorityClassName: ""
