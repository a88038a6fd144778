{{/* After "helm upgrade --reuse-values", the values that an older chart did not have are missing. The templates allow for that. */}}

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

{{/* A text as one word of a configuration file. Each byte is written as \xNN, so that none has a meaning there. */}}
{{- define "redraft.configWord" -}}
"{{ regexReplaceAll ".." (printf "%x" .) `\x${0}` }}"
{{- end -}}

{{- define "redraft.image" -}}
  {{- $image := .Values.image -}}
  {{- print $image.repository (empty $image.digest | ternary (print ":" $image.tag) (print "@" $image.digest)) | quote -}}
{{- end -}}

{{/* Not empty if the tag names a version before 0.3, which lacks some flags and subcommands. */}}
{{- define "redraft.isOldImage" -}}
  {{- if not .Values.image.digest -}}
    {{- regexFind `^v?0\.[12](\.|$)` .Values.image.tag -}}
  {{- end -}}
{{- end -}}

{{/* The flags with which a subcommand of an old image reaches its node. Each has a space in front. Later images read REDRAFT_TLS_DIR. */}}
{{- define "redraft.clientFlags" -}}
  {{- if and .Values.tls.enabled (include "redraft.isOldImage" .) }} --tls --cacert=/tls/ca.crt --cert=/tls/tls.crt --key=/tls/tls.key{{ end -}}
{{- end -}}

{{/* The job label of this release's metrics. The alerts and the dashboard need a name that begins with "redraft". */}}
{{- define "redraft.prometheusJob" -}}
redraft/{{ .Release.Namespace }}/{{ include "redraft.name" . }}
{{- end -}}
