{{- /* "helm test" checks from another pod that the cluster is healthy, and that its Services lead to it. It changes no key. */ -}}
{{- $name := include "redraft.name" . -}}
{{- $host := printf "--host=%s.%s.svc" $name .Release.Namespace -}}
{{- $checks := dict "status" (concat (list "status" $host "--wait=2m") (include "redraft.clientFlags" . | splitList " " | compact)) -}}
{{- if not (include "redraft.isOldImage" .) -}}
  {{- /* A message goes through the Raft log, like a write. */ -}}
  {{- $_ := set $checks "write" (list "cli" $host "PUBLISH" "redraft:helm-test" "hello") -}}
  {{- if .Values.sentinel.enabled -}}
    {{- $sentinel := printf "--host=%s-sentinel.%s.svc" $name .Release.Namespace -}}
    {{- $_ := set $checks "sentinel" (list "cli" $sentinel "--port=26379" "SENTINEL" "CKQUORUM" .Values.sentinel.masterName) -}}
  {{- end -}}
{{- end -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  labels:
    {{- merge (dict "app.kubernetes.io/name" (print $name "-test")) (.Values.podLabels | default dict) | toYaml | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "redraft.podBasics" . | nindent 2 }}
  containers:
    {{- range $check, $args := $checks }}
    - name: {{ $check }}
      {{- include "redraft.containerBasics" $ | nindent 6 }}
      {{- include "redraft.toolResources" $ | nindent 6 }}
      command: {{ prepend $args "/redraft" | toJson }}
      env:
        {{- include "redraft.clientEnv" $ | nindent 8 }}
      {{- if $.Values.tls.enabled }}
      volumeMounts:
        - {name: tls, mountPath: /tls, readOnly: true}
      {{- end }}
    {{- end }}
  {{- if .Values.tls.enabled }}
  volumes:
    - name: tls
      secret: {secretName: {{ quote .Values.tls.existingSecret }}, defaultMode: 0440}
  {{- end }}
