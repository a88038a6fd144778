# docs/kubernetes.md explains the chart. values.schema.json refuses values that are not listed here.

image:
  # There is no public image. Build one with "make image", and push it to your registry.
  repository: redraft
  tag: latest
  pullPolicy: IfNotPresent
# For example: [{name: my-registry}]
imagePullSecrets: []

# The name of the objects. Empty for that of the release, with "-redraft" added unless it has that word.
fullnameOverride: ""

# The number of nodes, at least 3.
replicas: 3
# How many empty nodes create a new cluster. With empty volumes it must equal replicas. A change restarts the pods.
# With 0, an installation takes replicas, and an upgrade keeps the present number.
bootstrapExpect: 0

auth:
  # The password for clients and for the Sentinel port. Empty to keep the present one, or to generate the first one.
  password: ""
  # To change the password, name the old one here. That confirms that you have sent CONFIG SET requirepass.
  previousPassword: ""
  # A Secret of your own in place of the chart's. Its key secret.conf has the lines cluster-secret, requirepass and sentinel-password.
  # Its optional key password is for commands that you run with kubectl exec.
  existingSecret: ""

tls:
  # TLS on all ports. Choose before the first start: nodes with and without TLS cannot talk to each other.
  enabled: false
  # A Secret with the keys tls.crt, tls.key and ca.crt. The certificate must be valid for servers and for clients.
  existingSecret: ""
  # Whether clients need a certificate.
  authClients: true

sentinel:
  enabled: true
  masterName: mymaster

# Parameters of docs/configuration.md. They become flags, so put no secrets here. A list repeats the flag.
# Replicated parameters count only when the cluster is created. Later, change them with CONFIG SET.
config:
  redis-version: "8.6"
  # The Service leads to any node, and some libraries never write to one that calls itself a replica.
  replica-role: master
  replace-timeout: 300000

# Unless config has maxmemory, that is 70 % of the memory limit. Without a request for memory, Kubernetes reserves the limit.
resources:
  requests:
    cpu: 500m
  limits:
    memory: 1Gi

# Kubernetes does not let an upgrade change these.
persistence:
  size: 10Gi
  # Empty for the default class.
  storageClass: ""

# The Service for clients.
service:
  type: ClusterIP
  annotations: {}

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  # The labels by which your Prometheus selects ServiceMonitors.
  labels: {}

# How long a pod that is to end waits until every group has a majority without it. Then it is stopped anyway.
stopWaitSeconds: 300

# Two nodes on one machine fail together. "required" forbids that, and "preferred" also works on a single machine.
podAntiAffinity: preferred

# These go into the pods as they are.
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65534
  runAsGroup: 65534
  fsGroup: 65534
  seccompProfile:
    type: RuntimeDefault
# For example, a volume for backup-dir.
extraVolumes: []
extraVolumeMounts: []
