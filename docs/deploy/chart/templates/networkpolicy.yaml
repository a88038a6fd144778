{{- $policy := .Values.networkPolicy | default dict -}}
{{- if $policy.enabled -}}
{{- $name := include "redraft.name" . -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "redraft.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The nodes use all ports of each other.
    - from:
        - podSelector:
            matchLabels:
              {{- include "redraft.selector" . | nindent 14 }}
    - ports:
        - port: 6379
        {{- if .Values.sentinel.enabled }}
        - port: 26379
        {{- end }}
      {{- with $policy.clients }}
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: {{ $name }}-test
        {{- toYaml . | nindent 8 }}
      {{- end }}
    # The kubelet's probes are exempt from policies.
    - ports:
        - port: 9121
      {{- with $policy.monitoring }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
