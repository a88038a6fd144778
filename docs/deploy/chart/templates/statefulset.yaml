{{- $name := include "redraft.name" . -}}
{{- $expect := include "redraft.bootstrapExpect" . -}}
{{- $tls := .Values.tls -}}
{{- $account := .Values.serviceAccount | default dict -}}
{{- $backup := .Values.backup | default dict -}}
{{- $identity := (.Values.restore | default dict).identitySecret -}}
{{- $ownTemp := false -}}
{{- range .Values.extraVolumeMounts -}}
  {{- $ownTemp = or $ownTemp (eq (clean .mountPath) "/tmp") -}}
{{- end -}}
{{- range .Values.extraEnv -}}
  {{- $ownTemp = or $ownTemp (eq .name "TMPDIR") -}}
{{- end -}}
{{- $settings := list $expect .Values.auth.existingSecret (omit .Values "replicas" "bootstrapExpect" "auth") | toJson | sha256sum | trunc 16 -}}
{{- if ne $tls.enabled (not (empty $tls.existingSecret)) -}}
  {{- fail "TLS needs both tls.enabled and tls.existingSecret" -}}
{{- end -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
  {{- if ne $tls.enabled (has "--tls-cluster=yes" (first .spec.template.spec.containers).args) -}}
    {{- fail "an upgrade cannot switch TLS, because old and new pods could not talk: uninstall the release, and install it again" -}}
  {{- end -}}
  {{- /* Kubernetes stops all surplus pods at once, and together with a pod that it updates. */ -}}
  {{- $surplus := sub .spec.replicas $.Values.replicas -}}
  {{- if gt $surplus 1 -}}
    {{- fail "shrink by one pod at a time, or the cluster may lose its majority" -}}
  {{- else if and (eq $surplus 1) (ne $settings (dig "metadata" "annotations" "redraft/settings" $settings .)) -}}
    {{- fail (printf "shrinking must restart no other pod: first upgrade with bootstrapExpect=%s and your other changes" $expect) -}}
  {{- end -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "redraft.labels" . | nindent 4 }}
  annotations:
    redraft/bootstrap-expect: {{ quote $expect }}
    redraft/settings: {{ quote $settings }}
spec:
  serviceName: {{ $name }}-nodes
  # At the first start this must be the number of --bootstrap-expect. Later it may be higher.
  replicas: {{ .Values.replicas }}
  # No pod gets ready alone, so none may wait for another.
  podManagementPolicy: Parallel
  # From Kubernetes 1.37 on, a rollout replaces all pods at once that have been ready for less than this time.
  minReadySeconds: 0
  selector:
    matchLabels:
      {{- include "redraft.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "redraft.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      {{- with $account.name | default (empty $account.create | ternary "" $name) }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      # The wait until the node is safe to stop, and 30 seconds for the shutdown.
      terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds 30 }}
      {{- include "redraft.podBasics" . | nindent 6 }}
      {{- include "redraft.placement" . | nindent 6 }}
      {{- with .Values.extraInitContainers }}
      initContainers:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: redraft
          {{- include "redraft.containerBasics" . | nindent 10 }}
          args:
            {{- include "redraft.args" . | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # Kubernetes 1.35 and later copy this label from the machine to the pod.
            - name: POD_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: MACHINE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            # The annotation takes effect when the container restarts, and ends with the pod.
            - name: REDRAFT_MAINTENANCE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['redraft/maintenance']
            # For subcommands that run in the pod.
            {{- include "redraft.clientEnv" . | nindent 12 }}
            {{- if not $ownTemp }}
            # An emptyDir for their temporary files would hinder "kubectl drain" and the cluster autoscaler.
            - name: TMPDIR
              value: /data
            {{- end }}
            {{- with $backup.endpoint }}
            - name: AWS_ENDPOINT_URL_S3
              value: {{ quote . }}
            {{- end }}
            {{- with $backup.region }}
            - name: AWS_REGION
              value: {{ quote . }}
            {{- end }}
            {{- with .Values.extraEnv }}
              {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- if or $backup.existingSecret .Values.extraEnvFrom }}
          envFrom:
            {{- with $backup.existingSecret }}
            - secretRef:
                name: {{ quote . }}
            {{- end }}
            {{- with .Values.extraEnvFrom }}
              {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- end }}
          ports:
            - name: redis
              containerPort: 6379
            - name: cluster
              containerPort: 16379
            - name: http
              containerPort: 9121
            {{- if .Values.sentinel.enabled }}
            - name: sentinel
              containerPort: 26379
            {{- end }}
          {{- if include "redraft.isOldImage" . }}
          # This image has no shutdown-safe-timeout. The hook cannot tell when waiting is pointless, so it waits five minutes at most.
          lifecycle:
            preStop:
              exec:
                {{- $flags := include "redraft.clientFlags" . | replace " " ", " }}
                command: [/redraft, ping, --safe-to-stop, --wait={{ min .Values.stopWaitSeconds 300 }}s{{ $flags }}]
          {{- end }}
          # /healthz answers from the start of the process, also while the node loads its data or waits for the others.
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
              scheme: {{ ternary "HTTPS" "HTTP" $tls.enabled }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A node that hangs is of no use to the majority, so it gets no time to wait.
            terminationGracePeriodSeconds: 5
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
              scheme: {{ ternary "HTTPS" "HTTP" $tls.enabled }}
            periodSeconds: 2
            # /readyz answers within half a second. Until the probe has failed, the Service sends clients to a node that hangs.
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secret
              mountPath: /etc/redraft
              readOnly: true
            {{- if $tls.enabled }}
            - name: tls
              mountPath: /tls
              readOnly: true
            {{- end }}
            {{- if $identity }}
            - name: redraft-identity
              mountPath: /identity
              readOnly: true
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
              {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: secret
          secret:
            secretName: {{ include "redraft.secretName" . | quote }}
            defaultMode: 0440
        {{- if $tls.enabled }}
        - name: tls
          secret:
            secretName: {{ $tls.existingSecret | quote }}
            defaultMode: 0440
        {{- end }}
        {{- with $identity }}
        - name: redraft-identity
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
            optional: true
        {{- end }}
        {{- with .Values.extraVolumes }}
          {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
