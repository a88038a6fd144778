# docs/kubernetes.md explains the chart. values.schema.json rejects values that are not listed here.

image:
  # There is no public image. Build one with "make image", and push it to your registry.
  repository: redraft
  tag: latest
  pullPolicy: IfNotPresent
# For example: [{name: my-registry}]
imagePullSecrets: []

# The name of the Kubernetes objects. If empty, the release name is used, with "-redraft" appended unless it already contains "redraft".
fullnameOverride: ""

# The number of nodes, at least 3.
replicas: 3
# How many empty nodes create a new cluster. If the volumes are empty, this must equal replicas. Changing it restarts the pods.
# With 0, a new installation uses the value of replicas, and an upgrade keeps the current number.
bootstrapExpect: 0

auth:
  # The password for clients and for the Sentinel port. If empty, the chart keeps the current password, or generates one at installation.
  password: ""
  # To change the password, put the old password here. This confirms that you have sent CONFIG SET requirepass.
  previousPassword: ""
  # Your own Secret, instead of the chart's. Its secret.conf key must set cluster-secret, requirepass and sentinel-password.
  # Its optional password key is used by commands that you run with kubectl exec.
  existingSecret: ""

tls:
  # TLS on all ports. Decide before you install: nodes with and without TLS cannot talk to each other.
  enabled: false
  # A Secret with the keys tls.crt, tls.key and ca.crt. The certificate must be valid for both serverAuth and clientAuth.
  existingSecret: ""
  # Whether clients need a certificate.
  authClients: true

sentinel:
  enabled: true
  masterName: mymaster

# Parameters from docs/configuration.md. They are passed as flags, so don't put secrets here. A list repeats the flag.
# Replicated parameters apply only when the cluster is created. After that, change them with CONFIG SET.
config:
  redis-version: "8.6"
  # The Service routes to any node, and some libraries never write to a node that reports itself as a replica.
  replica-role: master
  replace-timeout: 300000

# maxmemory is 70 % of the memory limit, unless config sets it. Without a memory request, Kubernetes reserves the full limit.
resources:
  requests:
    cpu: 500m
  limits:
    memory: 1Gi

# Kubernetes does not let an upgrade change these.
persistence:
  size: 10Gi
  # Leave empty to use the default storage class.
  storageClass: ""

# The Service for clients.
service:
  type: ClusterIP
  annotations: {}

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  # The labels that your Prometheus uses to select ServiceMonitors.
  labels: {}

# How long a terminating pod waits for every group to have a majority without it. After that, it is stopped anyway.
stopWaitSeconds: 300

# Two nodes on one machine fail together. "required" prevents that, while "preferred" also works on a single machine.
podAntiAffinity: preferred

# These are passed to the pods unchanged.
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
