# Values that differ from the defaults, for TestChartValues.
image: {repository: registry.example/redraft, tag: "1.0", pullPolicy: Always}
imagePullSecrets: [{name: registry}]
fullnameOverride: cache
replicas: 5
auth: {existingSecret: own}
tls: {enabled: true, existingSecret: certificate, authClients: false}
sentinel: {masterName: orders}
config:
  snapshot-entries: 20000000
  latency-tracking: no
  availability-zone: $(POD_NAME)
  save: [900 1, 60 1000]
  backup-dir: /backups/daily
  replica-role: null
resources: {limits: {memory: 2.5Gi}}
persistence: {size: 50Gi, storageClass: fast}
service: {type: LoadBalancer, annotations: {team: shop}}
serviceMonitor: {enabled: true, interval: 1m, labels: {release: prometheus}}
stopWaitSeconds: 900
podAntiAffinity: required
podLabels: {team: shop, app.kubernetes.io/name: must-not-win}
podAnnotations: {team: shop}
nodeSelector: {disk: ssd}
tolerations: [{key: databases, operator: Exists}]
topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}]
priorityClassName: high
podSecurityContext: {runAsUser: 1000660000}
extraVolumes: [{name: backups, persistentVolumeClaim: {claimName: backups}}]
extraVolumeMounts: [{name: backups, mountPath: /backups}]
