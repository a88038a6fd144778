# Values for TestChartProductionValues.
image: {repository: registry.example/redraft, digest: "sha256:0000000000000000000000000000000000000000000000000000000000000000"}
backup: {url: "s3://my-bucket/prod", endpoint: "https://192.0.2.9:9000", region: eu-1, existingSecret: s3}
restore: {fromBucket: if-present, time: "2026-12-17T10:00:00Z", identitySecret: key}
serviceAccount: {create: true, annotations: {role: backups}}
serviceMonitor: {enabled: true}
prometheusRule: {enabled: true, labels: {release: prometheus}}
networkPolicy:
  enabled: true
  clients: [{podSelector: {matchLabels: {app: shop}}}]
  monitoring: [{podSelector: {matchLabels: {app: prometheus}}}]
zoneSpread: required
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]}
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: {topologyKey: rack}}]
extraEnv: [{name: GOGC, value: "50"}]
extraEnvFrom: [{configMapRef: {name: proxy}}]
extraInitContainers: [{name: prepare, image: tools}]
extraVolumes: [{name: scratch, emptyDir: {}}]
extraVolumeMounts: [{name: scratch, mountPath: /tmp/}]
