# Three nodes that form a cluster by themselves, for those who do not use Helm. Copy this file, set "image" in the copy, and
# create the Secret as docs/kubernetes.md says.
#
# "make manifest" generates this file from the chart. Checksum of both: db7b29a50c70e36f
---
# Source: redraft/templates/disruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redraft
  labels:
    app.kubernetes.io/name: redraft
    app.kubernetes.io/instance: "redraft"
spec:
  # A data group has three members, however many nodes there are.
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: redraft

---
# Source: redraft/templates/services.yaml
# The name by which the nodes find each other. It has to show pods that are not ready: none is ready before the cluster exists.
apiVersion: v1
kind: Service
metadata:
  name: redraft-nodes
  labels:
    app.kubernetes.io/name: redraft
    app.kubernetes.io/instance: "redraft"
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: redraft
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
# Source: redraft/templates/services.yaml
# The name for clients. It shows the nodes that are ready, and each of them serves reads and writes.
apiVersion: v1
kind: Service
metadata:
  name: redraft
  labels:
    app.kubernetes.io/name: redraft
    app.kubernetes.io/instance: "redraft"
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: redraft
  sessionAffinity: ClientIP
  ports:
    - name: redis
      port: 6379
      targetPort: redis

---
# Source: redraft/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redraft
  labels:
    app.kubernetes.io/name: redraft
    app.kubernetes.io/instance: "redraft"
  annotations:
    redraft/bootstrap-expect: "3"
    redraft/settings: "27fbfde9fff1406f"
spec:
  serviceName: redraft-nodes
  # At the first start this must be the number of --bootstrap-expect. Later it may be higher.
  replicas: 3
  # No pod gets ready alone, so none may wait for another.
  podManagementPolicy: Parallel
  # From Kubernetes 1.37 on, a rollout replaces all pods at once that have been ready for less than this time.
  minReadySeconds: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: redraft
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: redraft
        app.kubernetes.io/name: redraft
    spec:
      automountServiceAccountToken: false
      # The wait until the node is safe to stop, and 30 seconds for the shutdown.
      terminationGracePeriodSeconds: 86430
      enableServiceLinks: false
      securityContext:
        fsGroup: 65534
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65534
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: redraft
              topologyKey: kubernetes.io/hostname
            weight: 100
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/name: redraft
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: redraft
          image: "redraft:latest"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          args:
            - /etc/redraft/secret.conf
            - --bootstrap-expect=3
            - --join=redraft-nodes:6379
            # With the name of the pod as its id, a node that has lost its volume is the same member as before.
            - --node-id=$(POD_NAME)
            - --announce-host=$(POD_NAME).redraft-nodes.$(POD_NAMESPACE).svc
            # All IPv4 addresses, and all IPv6 addresses if the pod has IPv6.
            - --bind=* -::*
            - --http-port=9121
            - --availability-zone=$(POD_ZONE)
            - --machine-name=$(MACHINE_NAME)
            # After SIGTERM, a node keeps running until every group has a majority without it.
            - --shutdown-safe-timeout=86400
            # Replicated parameters, such as maxmemory, count only when the cluster is created. Later, change them with CONFIG SET.
            - "--maxmemory=700mb"
            - "--redis-version=8.6"
            - "--replace-timeout=300000"
            - "--replica-role=master"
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
            - name: REDISCLI_AUTH
              valueFrom:
                secretKeyRef:
                  name: "redraft"
                  key: password
                  optional: true
            # An emptyDir for their temporary files would hinder "kubectl drain" and the cluster autoscaler.
            - name: TMPDIR
              value: /data
          ports:
            - name: redis
              containerPort: 6379
            - name: cluster
              containerPort: 16379
            - name: http
              containerPort: 9121
          # /healthz answers from the start of the process, also while the node loads its data or waits for the others.
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
              scheme: HTTP
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A node that hangs is of no use to the majority, so it gets no time to wait.
            terminationGracePeriodSeconds: 5
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
              scheme: HTTP
            periodSeconds: 2
            # /readyz answers within half a second. Until the probe has failed, the Service sends clients to a node that hangs.
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secret
              mountPath: /etc/redraft
              readOnly: true
      volumes:
        - name: secret
          secret:
            secretName: "redraft"
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
