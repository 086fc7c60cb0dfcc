# Three register servers with mutual TLS. docs/operating/deploying.md says how to make the secret synod-tls.
apiVersion: v1
kind: ConfigMap
metadata:
  name: synod
  namespace: synod
data:
  cluster.yaml: |
    cluster: synod
    servers:
      - { id: synod-0, address: synod-0.synod.synod.svc:7001 }
      - { id: synod-1, address: synod-1.synod.synod.svc:7001 }
      - { id: synod-2, address: synod-2.synod.synod.svc:7001 }
    tls:
      ca: ../tls/ca.pem
      cert: ../tls/{id}.pem
      key: ../tls/{id}.key
    registers:
      - { key: '*', writer: any, readers: [synod-0, synod-1, synod-2] }
---
apiVersion: v1
kind: Service
metadata:
  name: synod
  namespace: synod
spec:
  clusterIP: None
  # A server becomes ready only after it has reached its peers by name.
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
  namespace: synod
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
  namespace: synod
spec:
  serviceName: synod
  # The number of servers in cluster.yaml. Scaling does not change the membership.
  replicas: 3
  # The first start needs all servers at once.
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
      terminationGracePeriodSeconds: 30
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
          command: [synod-register-server] # for a ledger: synod-paxos-server
          args:
            - --config=/etc/synod/config/cluster.yaml
            - --id=$(POD_NAME)
            - --data=/var/lib/synod/data
            - --listen=0.0.0.0:7001
            - --admin=0.0.0.0:8001
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # The root is read-only, and `synod backup --data`, `verify` and `recover` need a place on disk to copy the
            # store. With an emptyDir for that, `kubectl drain` would refuse the pod.
            - name: TMPDIR
              value: /var/lib/synod
          ports:
            - { name: grpc, containerPort: 7001 }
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
            - { name: config, mountPath: /etc/synod/config, readOnly: true }
            - { name: tls, mountPath: /etc/synod/tls, readOnly: true }
      volumes:
        - name: config
          configMap: { name: synod }
        - name: tls
          secret: { secretName: synod-tls, defaultMode: 288 } # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
