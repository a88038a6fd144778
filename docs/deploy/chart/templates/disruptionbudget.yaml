apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "redraft.name" . }}
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
spec:
  # A data group has three members, however many nodes there are.
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "redraft.selector" . | nindent 6 }}
