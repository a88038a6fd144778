{{/* The arguments of a node, as items of a list. */}}
{{- define "redraft.args" -}}
{{- $name := include "redraft.name" . -}}
{{- $config := .Values.config | default dict -}}
- /etc/redraft/secret.conf
- --bootstrap-expect={{ include "redraft.bootstrapExpect" . }}
- --join={{ $name }}-nodes:6379
# With the name of the pod as its id, a node that has lost its volume is the same member as before.
- --node-id=$(POD_NAME)
- --announce-host=$(POD_NAME).{{ $name }}-nodes.$(POD_NAMESPACE).svc
# All IPv4 addresses, and all IPv6 addresses if the pod has IPv6.
- --bind=* -::*
- --http-port=9121
{{- if not (hasKey $config "availability-zone") }}
- --availability-zone=$(POD_ZONE)
{{- end }}
{{- if not (include "redraft.isOldImage" .) }}
  {{- if not (hasKey $config "machine-name") }}
- --machine-name=$(MACHINE_NAME)
  {{- end }}
# After SIGTERM, a node keeps running until every group has a majority without it.
- --shutdown-safe-timeout={{ int .Values.stopWaitSeconds }}
{{- end }}
{{- if .Values.sentinel.enabled }}
- --sentinel-port=26379
- --sentinel-master-name={{ .Values.sentinel.masterName }}
{{- end }}
{{- if .Values.tls.enabled }}
- --port=0
- --tls-port=6379
- --tls-cert-file=/tls/tls.crt
- --tls-key-file=/tls/tls.key
- --tls-ca-cert-file=/tls/ca.crt
- --tls-auth-clients={{ ternary "yes" "no" .Values.tls.authClients }}
- --tls-cluster=yes
- --tls-replication=yes
- --http-tls=yes
  {{- if not (or (hasKey $config "tls-auto-reload-interval") (include "redraft.isOldImage" .)) }}
- --tls-auto-reload-interval=60
  {{- end }}
{{- end }}
# Replicated parameters, such as maxmemory, count only when the cluster is created. Later, change them with CONFIG SET.
{{ include "redraft.configFlags" . | trim }}
{{- end -}}

{{/* The parameters that follow from the values backup and restore, as a map. An empty value stands for the default. */}}
{{- define "redraft.backupParameters" -}}
  {{- $backup := .Values.backup | default dict -}}
  {{- $restore := .Values.restore | default dict -}}
  {{- if and $restore.fromBucket (not (or $backup.url (hasKey (.Values.config | default dict) "backup-url"))) -}}
    {{- fail "restore.fromBucket needs backup.url" -}}
  {{- else if and $restore.fromBucket $restore.file -}}
    {{- fail "set restore.fromBucket or restore.file, not both" -}}
  {{- else if and (or $restore.time $restore.branch) (not $restore.fromBucket) -}}
    {{- fail "restore.time and restore.branch need restore.fromBucket" -}}
  {{- end -}}
  {{- dict "backup-url" $backup.url "backup-recipients" (join " " $backup.recipients)
    "backup-restore" $restore.fromBucket "backup-restore-time" $restore.time "backup-restore-branch" $restore.branch
    "restore" $restore.file "backup-identity" (empty $restore.identitySecret | ternary "" "/identity/key.txt") | toYaml -}}
{{- end -}}

{{/* 70 % of the memory limit, as a value of maxmemory. */}}
{{- define "redraft.maxmemory" -}}
  {{- $units := dict "M" 1e6 "G" 1e9 "T" 1e12 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
  {{- $limit := .Values.resources.limits.memory -}}
  {{- $unit := regexFind "[MGT]i?" $limit -}}
  {{- div (mulf (trimSuffix $unit $limit) (get $units $unit) 0.7) $units.Mi -}}mb
{{- end -}}

{{/* The flags for the values config, backup and restore, as items of a list. */}}
{{- define "redraft.configFlags" -}}
  {{- $reserved := concat
    (list "dir" "bind" "port" "raft-port" "cluster-port" "http-port" "sentinel-port" "sentinel-master-name" "daemonize")
    (list "node-id" "announce-host" "join" "replicaof" "bootstrap-expect" "requirepass" "sentinel-password" "cluster-secret")
    (list "slaveof" "replica" "cluster-secret-file" "maintenance" "shutdown-safe-timeout")
    (list "tls-port" "tls-cert-file" "tls-key-file" "tls-ca-cert-file" "tls-auth-clients" "tls-cluster" "tls-replication" "http-tls") -}}
  {{- $config := .Values.config | default dict | deepCopy -}}
  {{- range $name, $value := include "redraft.backupParameters" . | fromYaml -}}
    {{- if and $value (hasKey $config $name) -}}
      {{- fail (printf "config.%s repeats one of the values under backup or restore: remove it" $name) -}}
    {{- else if $value -}}
      {{- $_ := set $config $name $value -}}
    {{- end -}}
  {{- end -}}
  {{- if not (hasKey $config "maxmemory") -}}
    {{- $_ := set $config "maxmemory" (include "redraft.maxmemory" .) -}}
  {{- end -}}
  {{- range $name, $value := $config -}}
    {{- if has $name $reserved -}}
      {{- fail (printf "config.%s is not allowed: the chart sets this parameter; see values.yaml" $name) -}}
    {{- end -}}
    {{- range kindIs "slice" $value | ternary $value (list $value) }}
- {{ printf "--%s=%s" $name (include "redraft.flagValue" .) | quote }}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{/* The text of a value. YAML reads yes as true, Helm prints 1000000 as 1e+06, and Kubernetes expands $(NAME) unless the $ is doubled. */}}
{{- define "redraft.flagValue" -}}
  {{- if kindIs "bool" . -}}
    {{- ternary "yes" "no" . -}}
  {{- else if kindIs "string" . -}}
    {{- replace "$" "$$" . -}}
  {{- else -}}
    {{- toJson . -}}
  {{- end -}}
{{- end -}}
