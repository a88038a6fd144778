{{/* Where the nodes may run, as fields of a pod's spec. */}}
{{- define "redraft.placement" -}}
  {{- $selector := dict "matchLabels" (include "redraft.selector" . | fromYaml) -}}
  {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector -}}
  {{- $apart := dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term)) -}}
  {{- if eq .Values.podAntiAffinity "required" -}}
    {{- $apart = dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term) -}}
  {{- end -}}
  {{- $affinity := .Values.affinity | default dict | deepCopy -}}
  {{- range $kind, $terms := $affinity.podAntiAffinity -}}
    {{- $_ := concat (get $apart $kind | default list) $terms | set $apart $kind -}}
  {{- end -}}
  {{- $_ := set $affinity "podAntiAffinity" $apart -}}
  {{- $otherwise := eq (.Values.zoneSpread | default "preferred") "required" | ternary "DoNotSchedule" "ScheduleAnyway" -}}
  {{- $zones := dict "topologyKey" "topology.kubernetes.io/zone" "maxSkew" 1 "whenUnsatisfiable" $otherwise "labelSelector" $selector -}}
  {{- dict "affinity" $affinity "topologySpreadConstraints" (.Values.topologySpreadConstraints | default (list $zones)) | toYaml -}}
{{- end -}}

{{/* The fields of a pod's spec that the nodes share with the chart's short-lived pods. */}}
{{- define "redraft.podBasics" -}}
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
  {{- range list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
    {{- if get $.Values . }}
      {{- pick $.Values . | toYaml | nindent 0 }}
    {{- end }}
  {{- end }}
{{- end -}}

{{/* The fields that all containers share. */}}
{{- define "redraft.containerBasics" -}}
image: {{ include "redraft.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}

{{/* The resources of a container that only runs a subcommand. */}}
{{- define "redraft.toolResources" -}}
resources:
  requests: {cpu: 10m, memory: 32Mi}
  limits: {memory: 128Mi}
{{- end -}}

{{/* The variables with which subcommands reach the nodes, as items of a list. */}}
{{- define "redraft.clientEnv" -}}
- name: REDISCLI_AUTH
  valueFrom:
    secretKeyRef:
      name: {{ include "redraft.secretName" . | quote }}
      key: password
      optional: true
{{- if .Values.tls.enabled }}
- name: REDRAFT_TLS_DIR
  value: /tls
{{- end }}
{{- end -}}
