{{- $name := include "redraft.name" . -}}
{{- $expect := include "redraft.bootstrapExpect" . -}}
{{- $tls := .Values.tls -}}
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
  minReadySeconds: 5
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
      enableServiceLinks: false
      # The wait of preStop, and 30 seconds for the shutdown.
      terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds 30 }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- range list "imagePullSecrets" "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
        {{- if get $.Values . }}
          {{- pick $.Values . | toYaml | nindent 6 }}
        {{- end }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "redraft.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "redraft.selector" . | nindent 20 }}
          {{- end }}
      containers:
        - name: redraft
          image: {{ printf "%s:%s" .Values.image.repository .Values.image.tag | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - /etc/redraft/secret.conf
            - --bootstrap-expect={{ $expect }}
            - --join={{ $name }}-nodes:6379
            # With the name of the pod as its id, a node that has lost its volume is the same member as before.
            - --node-id=$(POD_NAME)
            - --announce-host=$(POD_NAME).{{ $name }}-nodes.$(POD_NAMESPACE).svc
            # All IPv4 addresses, and all IPv6 addresses if the pod has IPv6.
            - --bind=* -::*
            - --http-port=9121
            {{- if .Values.sentinel.enabled }}
            - --sentinel-port=26379
            - --sentinel-master-name={{ .Values.sentinel.masterName }}
            {{- end }}
            {{- if $tls.enabled }}
            - --port=0
            - --tls-port=6379
            - --tls-cert-file=/tls/tls.crt
            - --tls-key-file=/tls/tls.key
            - --tls-ca-cert-file=/tls/ca.crt
            - --tls-auth-clients={{ ternary "yes" "no" $tls.authClients }}
            - --tls-cluster=yes
            - --tls-replication=yes
            - --http-tls=yes
            {{- if not (hasKey (.Values.config | default dict) "tls-auto-reload-interval") }}
            - --tls-auto-reload-interval=60
            {{- end }}
            {{- end }}
            # Replicated parameters, such as maxmemory, count only when the cluster is created. Later, change them with CONFIG SET.
            {{- include "redraft.configFlags" . | trim | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # For subcommands that run in the pod.
            - name: REDISCLI_AUTH
              valueFrom:
                secretKeyRef:
                  name: {{ include "redraft.secretName" . | quote }}
                  key: password
                  optional: true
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
          # A pod that is to end keeps running until every group has a majority without it. After the wait it is stopped anyway.
          lifecycle:
            preStop:
              exec:
                {{- $flags := include "redraft.clientFlags" . | replace " " ", " }}
                command: [/redraft, ping, --safe-to-stop, --wait={{ int .Values.stopWaitSeconds }}s{{ $flags }}]
          # /healthz answers from the start of the process, also while the node loads its data or waits for the others.
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
              scheme: {{ ternary "HTTPS" "HTTP" $tls.enabled }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
              scheme: {{ ternary "HTTPS" "HTTP" $tls.enabled }}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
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
