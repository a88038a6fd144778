# Three nodes that form a cluster by themselves. docs/containers.md explains it.
#
# Set `image` to the place to which you have pushed the image. The secret is not in this file, so that no cluster runs with a known
# one. Create it first:
#
#   printf 'cluster-secret %s\nrequirepass %s\n' $(openssl rand -hex 32) $(openssl rand -hex 16) > secret.conf
#   kubectl create secret generic redraft --from-file=secret.conf
#   kubectl apply -f docs/deploy/kubernetes.yaml

# The name by which the nodes find each other. It has to show pods that are not ready: none is ready before the cluster exists.
apiVersion: v1
kind: Service
metadata:
  name: redraft-nodes
  labels:
    app.kubernetes.io/name: redraft
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: redraft
  ports:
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
  name: redraft
  labels:
    app.kubernetes.io/name: redraft
spec:
  selector:
    app.kubernetes.io/name: redraft
  sessionAffinity: ClientIP
  ports:
    - name: redis
      port: 6379
      targetPort: redis
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redraft
  labels:
    app.kubernetes.io/name: redraft
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: redraft
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redraft
  labels:
    app.kubernetes.io/name: redraft
spec:
  serviceName: redraft-nodes
  # At the first start this must be the number of --bootstrap-expect. Later it may be higher.
  replicas: 3
  # No pod gets ready alone, so none may wait for another.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: redraft
  template:
    metadata:
      labels:
        app.kubernetes.io/name: redraft
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The wait of preStop, and 30 seconds for the shutdown.
      terminationGracePeriodSeconds: 330
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        fsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      # Two nodes on one machine fail together. This is only a wish, so that the manifest also works on a single machine.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: redraft
      containers:
        - name: redraft
          image: redraft
          imagePullPolicy: IfNotPresent
          args:
            - /etc/redraft/secret.conf
            - --bootstrap-expect=3
            - --join=redraft-nodes:6379
            - --replace-timeout=300000
            # With the name of the pod as its id, a node that has lost its volume is the same member as before.
            - --node-id=$(POD_NAME)
            - --announce-host=$(POD_NAME).redraft-nodes.$(POD_NAMESPACE).svc
            - --bind=0.0.0.0
            - --http-port=9121
            # About 70 % of the memory limit below. Once the cluster exists, change it with CONFIG SET.
            - --maxmemory=700mb
            # The replies of Redis 8.6. This too counts only when the cluster is created.
            - --redis-version=8.6
            # The service leads to any node, and some libraries never write to one that calls itself a replica.
            - --replica-role=master
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          ports:
            - name: redis
              containerPort: 6379
            - name: cluster
              containerPort: 16379
            - name: http
              containerPort: 9121
          # A pod that is to end keeps running until every group has a majority without it. After the wait it is stopped anyway.
          lifecycle:
            preStop:
              exec:
                command: [/redraft, ping, --safe-to-stop, --wait=5m]
          # /healthz answers from the start of the process, also while the node loads its data or waits for the others.
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
            limits:
              memory: 1Gi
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
      volumes:
        - name: secret
          secret:
            secretName: redraft
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
