# docs/kubernetes.md explains the chart. values.schema.json rejects values that are not listed here.

image:
  # There is no public image. Build one with "make image", and push it to your registry.
  repository: redraft
  tag: latest
  # Pins the image, as in sha256:0123…. The tag is then ignored.
  digest: ""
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

# Continuous backups to an S3-compatible bucket; see docs/kubernetes-backups.md.
backup:
  # For example s3://my-bucket/prod. Each cluster needs its own prefix. Leave empty to turn backups off.
  url: ""
  # For a store other than Amazon S3.
  endpoint: ""
  region: ""
  # A Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Leave empty if the service account has a role.
  existingSecret: ""
  # The public age keys with which backups are encrypted.
  recipients: []

# What a new cluster starts with. These values have no effect unless all volumes are empty.
restore:
  # true restores the archive at backup.url. "if-present" does the same, but also accepts an empty prefix.
  fromBucket: false
  # For fromBucket: a time such as 2026-12-17T10:00:00Z instead of the latest state, and the branch if the history has forked.
  time: ""
  branch: ""
  # An RDB file of Redis, Valkey or redraft: its s3:// URL, or its path in a volume that all pods mount.
  file: ""
  # For encrypted backups: a Secret with the private age key in key.txt. You can delete the Secret after the restore.
  identitySecret: ""

sentinel:
  enabled: true
  masterName: mymaster

# Parameters from docs/configuration.md. They are passed as flags, so don't put secrets here. A list repeats the flag.
# Replicated parameters apply only when the cluster is created. After that, change them with CONFIG SET.
config:
  redis-version: "8.6"
  # The Service routes to any node, and some libraries never write to a node that reports itself as a replica.
  # Set this to slave if Sentinel clients read from replicas, because some of them reject a replica that reports itself as a master.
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

# The alerts of docs/alerts.md, for this release only. Needs serviceMonitor.enabled.
prometheusRule:
  enabled: false
  # The labels that your Prometheus uses to select PrometheusRules.
  labels: {}

# Closes the cluster port to everything but the nodes. Needs a network plugin that enforces policies.
networkPolicy:
  enabled: false
  # Who may use the client and Sentinel ports, for example [{podSelector: {matchLabels: {app: shop}}}]. Empty means anyone.
  clients: []
  # Who may use the HTTP port, which serves the metrics. Empty means anyone.
  monitoring: []

# The nodes do not use the Kubernetes API. A service account can give them a role in your cloud, for the bucket.
serviceAccount:
  create: false
  # If empty, a new account is named like the other objects. Without create, the pods then use the namespace's default account.
  name: ""
  annotations: {}

# How long a terminating pod keeps running while the cluster needs it for a majority. After that, it is stopped anyway.
stopWaitSeconds: 86400

# If a pod is not ready during "helm upgrade", a Job replaces it first. Set this to false if you may not create Roles.
unblockRollout: true

# Two nodes on one machine, or in one zone, fail together. "required" prevents that, while "preferred" also works on a single machine.
podAntiAffinity: preferred
# "required" keeps the number of pods per zone even, and needs zone labels on the machines. topologySpreadConstraints replaces this rule.
zoneSpread: preferred
# Merged with the rule from podAntiAffinity.
affinity: {}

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
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
extraEnv: []
extraEnvFrom: []
extraInitContainers: []
# For example, a volume for backup-dir.
extraVolumes: []
extraVolumeMounts: []
