{{- $account := .Values.serviceAccount | default dict -}}
{{- if $account.create -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account.name | default (include "redraft.name" .) | quote }}
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
  {{- with $account.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- else if $account.annotations -}}
  {{- fail "serviceAccount.annotations needs serviceAccount.create" -}}
{{- end }}
