{{- /*
Before version 1.37, Kubernetes does not replace a broken pod until it is that pod's turn, which may never come. So an upgrade that finds a
pod that is not ready brings a Job along, which deletes such pods. The next upgrade removes the Job and its permissions.

The Job is not a hook, because Helm runs hooks either before it changes the StatefulSet, or after it has waited for the pods.
*/ -}}
{{- $name := include "redraft.name" . -}}
{{- $status := dig "status" dict (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) -}}
{{- $wanted := and (dig "unblockRollout" true .Values.AsMap) (not (include "redraft.isOldImage" .)) -}}
{{- if and $wanted (lt (int $status.readyReplicas) (int $status.replicas)) -}}
{{- $account := print $name "-rollout" -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account }}
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $account }}
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get]
    resourceNames: [{{ $name }}]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, delete]
    resourceNames:
      {{- range until (int .Values.replicas) }}
      - {{ $name }}-{{ . }}
      {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $account }}
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $account }}}
subjects:
  - {kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ trunc 48 $name | trimSuffix "-" }}-rollout-{{ .Release.Revision }}
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
spec:
  backoffLimit: 2
  template:
    metadata:
      # Another name than that of the nodes keeps the pod out of their Services.
      labels:
        {{- merge (dict "app.kubernetes.io/name" $account) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ $account }}
      restartPolicy: Never
      {{- include "redraft.podBasics" . | nindent 6 }}
      containers:
        - name: unblock-rollout
          {{- include "redraft.containerBasics" . | nindent 10 }}
          {{- include "redraft.toolResources" . | nindent 10 }}
          command: [/redraft, unblock-rollout, {{ $name }}]
{{- end }}
