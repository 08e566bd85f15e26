apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: analytics
spec:
  serviceName: analytics-nodes
  selector: { matchLabels: { app.kubernetes.io/name: analytics } }
  replicas: 3
  podManagementPolicy: Parallel
  # Update one node at a time and wait until it is ready. Its shards move to the other nodes and back.
  updateStrategy: { type: RollingUpdate }
  template:
    metadata: { labels: { app.kubernetes.io/name: analytics } }
    spec:
      # On SIGTERM, a node hands over its shards within stopDeadlineSeconds (30).
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app.kubernetes.io/name: analytics } }
      containers:
        - name: node
          image: analytics-actors
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          envFrom:
            - configMapRef: { name: analytics-settings }
            - secretRef: { name: analytics-database }
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: ANALYTICS__NodeId, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ANALYTICS__Advertise, value: $(POD_IP) }
            # For IPv6-only pods, use "::" here and for the other hosts below.
            - { name: ANALYTICS__Http__Host, value: 0.0.0.0 }
            - name: ANALYTICS__Http__Tokens
              value: >-
                [{"name": "ops", "tokenFile": "/secrets/ops", "rights": "steer"},
                {"name": "prometheus", "tokenFile": "/secrets/prometheus", "rights": "read"}]
            - { name: ANALYTICS__Metrics__Host, value: 0.0.0.0 }
            - { name: ANALYTICS__Cluster__TokenFile, value: /secrets/cluster }
            - { name: ANALYTICS__Grpc__Host, value: 0.0.0.0 }
          ports:
            - { name: http, containerPort: 8000 }
            - { name: metrics, containerPort: 8001 }
            - { name: cluster, containerPort: 8002 }
            - { name: grpc, containerPort: 50051 }
          startupProbe:
            httpGet: { path: /health/live, port: http }
            periodSeconds: 2
            failureThreshold: 60
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 5
            timeoutSeconds: 3
          livenessProbe:
            httpGet: { path: /health/live, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 2Gi }
          volumeMounts:
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: state, mountPath: /var/lib/analytics }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: secrets, secret: { secretName: analytics-tokens, defaultMode: 0440 } }
        # All durable state is in PostgreSQL.
        - { name: state, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
