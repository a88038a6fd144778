{{/* The name of the objects. A StatefulSet with more than 52 characters cannot create pods. */}}
{{- define "redraft.name" -}}
  {{- $name := .Release.Name -}}
  {{- if not (contains "redraft" $name) -}}
    {{- $name = print $name "-redraft" -}}
  {{- end -}}
  {{- $name = .Values.fullnameOverride | default $name -}}
  {{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) -}}
    {{- fail (printf "%q cannot name the objects: set fullnameOverride to a letter and up to 51 more of a-z, 0-9 and -" $name) -}}
  {{- end -}}
  {{- if not (kindIs "string" (print "name: " $name | fromYaml).name) -}}
    {{- fail (printf "%q cannot name the objects, because YAML does not read it as a text" $name) -}}
  {{- end -}}
  {{- $name -}}
{{- end -}}

{{/* The label that selects the pods of this release. It must never change: Kubernetes refuses a new selector for a StatefulSet. */}}
{{- define "redraft.selector" -}}
app.kubernetes.io/name: {{ include "redraft.name" . }}
{{- end -}}

{{- define "redraft.labels" -}}
{{ include "redraft.selector" . }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "redraft.secretName" -}}
  {{- .Values.auth.existingSecret | default (include "redraft.name" .) -}}
{{- end -}}

{{/* The value of bootstrap-expect. An annotation of the StatefulSet has the present one. */}}
{{- define "redraft.bootstrapExpect" -}}
  {{- if gt (int .Values.bootstrapExpect) (int .Values.replicas) -}}
    {{- fail "bootstrapExpect must not be higher than replicas" -}}
  {{- end -}}
  {{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "redraft.name" .) -}}
  {{- $present := dig "metadata" "annotations" "redraft/bootstrap-expect" .Values.replicas $set -}}
  {{- int .Values.bootstrapExpect | default (min $present .Values.replicas) -}}
{{- end -}}

{{/* 70 % of the memory limit, as a value of maxmemory. */}}
{{- define "redraft.maxmemory" -}}
  {{- $units := dict "M" 1e6 "G" 1e9 "T" 1e12 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
  {{- $limit := .Values.resources.limits.memory -}}
  {{- $unit := regexFind "[MGT]i?" $limit -}}
  {{- div (mulf (trimSuffix $unit $limit) (get $units $unit) 0.7) $units.Mi -}}mb
{{- end -}}

{{/* A text as one word of a configuration file. Each byte is written as \xNN, so that none has a meaning there. */}}
{{- define "redraft.configWord" -}}
"{{ regexReplaceAll ".." (printf "%x" .) `\x${0}` }}"
{{- end -}}

{{/* The flags with which a subcommand in a pod reaches its node. Each has a space in front. */}}
{{- define "redraft.clientFlags" -}}
  {{- if .Values.tls.enabled }} --tls --cacert=/tls/ca.crt --cert=/tls/tls.crt --key=/tls/tls.key{{ end -}}
{{- end -}}

{{/* The flags for the value config, as items of a list. */}}
{{- define "redraft.configFlags" -}}
  {{- $reserved := concat
    (list "dir" "bind" "port" "raft-port" "cluster-port" "http-port" "sentinel-port" "sentinel-master-name" "daemonize")
    (list "node-id" "announce-host" "join" "replicaof" "bootstrap-expect" "requirepass" "sentinel-password" "cluster-secret")
    (list "slaveof" "replica" "cluster-secret-file")
    (list "tls-port" "tls-cert-file" "tls-key-file" "tls-ca-cert-file" "tls-auth-clients" "tls-cluster" "tls-replication" "http-tls") -}}
  {{- $config := .Values.config | default dict | deepCopy -}}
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
