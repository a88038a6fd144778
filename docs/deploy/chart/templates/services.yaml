{{- $name := include "redraft.name" . -}}
# The name by which the nodes find each other. It has to show pods that are not ready: none is ready before the cluster exists.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "redraft.selector" . | nindent 4 }}
  ports:
    - name: redis
      port: 6379
      targetPort: redis
    - name: cluster
      port: 16379
      targetPort: cluster
    - name: http
      port: 9121
      targetPort: http
---
# The name for clients. It shows the nodes that are ready, and each of them serves reads and writes.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "redraft.selector" . | nindent 4 }}
  sessionAffinity: ClientIP
  ports:
    - name: redis
      port: 6379
      targetPort: redis
{{- if .Values.sentinel.enabled }}
---
# The name at which Sentinel clients ask for the leader.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-sentinel
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "redraft.selector" . | nindent 4 }}
  ports:
    - name: sentinel
      port: 26379
      targetPort: sentinel
{{- end }}
