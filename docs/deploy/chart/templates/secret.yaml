{{- $auth := .Values.auth -}}
{{- if and $auth.existingSecret $auth.password -}}
  {{- fail "set auth.password or auth.existingSecret, not both" -}}
{{- end -}}
{{- if not $auth.existingSecret -}}
{{- $name := include "redraft.name" . -}}

{{- /* A node cannot return to its cluster with other secrets. So they are generated only if nothing hints at an existing cluster. */ -}}
{{- $secret := lookup "v1" "Secret" .Release.Namespace $name -}}
{{- $password := dig "data" "password" "" $secret | b64dec -}}
{{- $clusterSecret := dig "data" "cluster-secret" "" $secret | b64dec -}}
{{- if and (or $secret .Release.IsUpgrade) (not (and $password $clusterSecret)) -}}
  {{- fail (cat "found no Secret" $name "with the keys password and cluster-secret, and new secrets would lock the nodes out:"
    "restore it, or set auth.existingSecret; for a dry run, use --dry-run=server") -}}
{{- end -}}
{{- if and $password $auth.password (not (has $password (list $auth.password $auth.previousPassword))) -}}
  {{- fail (cat "auth.password differs from the present password, and no node would start with it:"
    "send CONFIG SET requirepass first, and then set auth.previousPassword to the old one") -}}
{{- end -}}
{{- $password = coalesce $auth.password $password (randAlphaNum 32) -}}
{{- $clusterSecret = coalesce $clusterSecret (randAlphaNum 64) -}}
{{- $file := printf "cluster-secret %s\nrequirepass %s\nsentinel-password %[2]s\n"
  (include "redraft.configWord" $clusterSecret) (include "redraft.configWord" $password) -}}

apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
  annotations:
    # The volumes outlive the release, and their data need this password.
    helm.sh/resource-policy: keep
type: Opaque
data:
  password: {{ b64enc $password | quote }}
  cluster-secret: {{ b64enc $clusterSecret | quote }}
  secret.conf: {{ b64enc $file | quote }}
{{- end }}
