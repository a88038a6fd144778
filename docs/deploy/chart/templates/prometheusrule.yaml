{{- $rule := .Values.prometheusRule | default dict -}}
{{- if $rule.enabled -}}
{{- if not .Values.serviceMonitor.enabled -}}
  {{- fail "prometheusRule.enabled needs serviceMonitor.enabled, which gives the metrics their job label" -}}
{{- end -}}

{{- /* Each metric is restricted to this release's job. Otherwise every release would raise the alerts of all the others. */ -}}
{{- $job := printf `job="%s"` (include "redraft.prometheusJob" .) -}}
{{- $alerts := .Files.Get "alerts.yml" | fromYaml -}}
{{- range $alerts.groups -}}
  {{- range .rules -}}
    {{- $expr := replace `up{job=~"redraft.*"}` "up" .expr -}}
    {{- $expr = regexReplaceAll `\b(up|(redraft|process)_\w+)\b` $expr (print "${1}{" $job "}") -}}
    {{- $_ := replace "}{" "," $expr | set . "expr" -}}
  {{- end -}}
{{- end -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "redraft.name" . }}
  labels:
    {{- merge dict ($rule.labels | default dict) (include "redraft.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  {{- toYaml $alerts | nindent 2 }}
{{- end }}
