{{- if .Values.serviceMonitor.enabled -}}
{{- $name := include "redraft.name" . -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- merge dict .Values.serviceMonitor.labels (include "redraft.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "redraft.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      {{- if .Values.tls.enabled }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc
        ca:
          secret:
            name: {{ .Values.tls.existingSecret | quote }}
            key: ca.crt
      {{- end }}
      relabelings:
        - targetLabel: job
          replacement: {{ include "redraft.prometheusJob" . }}
        # The address of a pod changes with each restart.
        - targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
{{- end }}
