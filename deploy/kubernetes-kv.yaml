# The key-value store as identical instances, with mutual TLS. docs/operating/deploying.md says how to make the secret synod-tls.
apiVersion: v1
kind: Service
metadata:
  name: kv
  namespace: synod-kv
spec:
  selector:
    app.kubernetes.io/name: synod
  ports:
    - { name: client, port: 2379 }
---
apiVersion: v1
kind: Service
metadata:
  name: synod
  namespace: synod-kv
spec:
  clusterIP: None
  # The instances find each other by this name before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: synod
  ports:
    - { name: grpc, port: 7001 }
    - { name: admin, port: 8001 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: synod
  namespace: synod-kv
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: synod
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: synod
  namespace: synod-kv
spec:
  serviceName: synod
  # Three or more, and it may change. Three vote, and the others stand by as learners.
  replicas: 3
  # The first start needs three instances at once.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update would stop a pod while another one is down. Restart them with restart-pods.sh.
  updateStrategy:
    type: OnDelete
    rollingUpdate: null # clears the default in a StatefulSet that exists
  # Time for a restarted server to catch up, and for cached DNS answers to expire.
  minReadySeconds: 30
  selector:
    matchLabels:
      app.kubernetes.io/name: synod
  template:
    metadata:
      labels:
        app.kubernetes.io/name: synod
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A stop waits up to 20 seconds to hand over the vote, and some more for calls and the store.
      terminationGracePeriodSeconds: 45
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: synod
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: synod
          image: synod:0.15.0 # replace with the image that you built and pushed
          command: [synod-kv-server]
          args:
            # A volume remembers this name. Write --cluster=synod for volumes from the manifest of 0.3.0.
            - --cluster=$(POD_NAMESPACE)
            - --address=$(POD_IP):7001
            - --discover=synod.$(POD_NAMESPACE).svc:7001
            - --data=/var/lib/synod/data
            - --client=0.0.0.0:2379
            - --admin=0.0.0.0:8001
            - --tls-ca=/etc/synod/tls/ca.pem
            - --tls-cert=/etc/synod/tls/synod.$(POD_NAMESPACE).svc.pem
            - --tls-key=/etc/synod/tls/synod.$(POD_NAMESPACE).svc.key
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: { fieldPath: status.podIP }
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            # The root is read-only, and `synod backup --data`, `verify` and `recover` need a place on disk to copy the
            # store. With an emptyDir for that, `kubectl drain` would refuse the pod.
            - name: TMPDIR
              value: /var/lib/synod
          ports:
            - { name: grpc, containerPort: 7001 }
            - { name: client, containerPort: 2379 }
            - { name: admin, containerPort: 8001 }
          # Up to ten minutes to recover a large store.
          startupProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
            periodSeconds: 2
            timeoutSeconds: 2
          # The reason of an exit is the last line of the log.
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: { cpu: 500m, memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/synod }
            - { name: tls, mountPath: /etc/synod/tls, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: synod-tls, defaultMode: 288 } # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
