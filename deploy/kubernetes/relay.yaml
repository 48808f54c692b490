# Runs `outbox run`. For instructions, see README.md in this folder.
apiVersion: v1
kind: ServiceAccount
metadata:
  # For AWS destinations, associate an IAM role with this service account.
  name: outbox-relay
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: outbox-relay
  labels:
    app.kubernetes.io/name: outbox-relay
spec:
  # With a single pod, a poison event would delay all other events.
  replicas: 2
  strategy:
    # An old pod stops only when a new one has reached the database.
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels:
      app.kubernetes.io/name: outbox-relay
  template:
    metadata:
      labels:
        app.kubernetes.io/name: outbox-relay
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '9464'
        prometheus.io/path: /metrics
    spec:
      serviceAccountName: outbox-relay
      # Services would otherwise add variables that begin with OUTBOX_.
      enableServiceLinks: false
      # Must exceed --grace-seconds, which must exceed the longest requestTimeoutMs.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: outbox-relay
      containers:
        - name: relay
          image: RELAY_IMAGE
          args: [run, --config, outbox.json, --host, 0.0.0.0, --port, '9464', --grace-seconds, '35']
          # This secret contains OUTBOX_DATABASE_URL and any variables referenced by a destination's secretEnv.
          envFrom:
            - secretRef:
                name: outbox-relay
          ports:
            - name: metrics
              containerPort: 9464
          startupProbe:
            httpGet: { path: /healthz, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 60
          # A database outage only fails the readiness probe, so pods aren't restarted.
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            timeoutSeconds: 5
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: outbox-relay
spec:
  maxUnavailable: 1
  # Allow nodes to drain during a database outage, when no pods are ready.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: outbox-relay
---
# Only used for metrics discovery, for example by a ServiceMonitor.
apiVersion: v1
kind: Service
metadata:
  name: outbox-relay
  labels:
    app.kubernetes.io/name: outbox-relay
spec:
  clusterIP: None
  # Keep scraping pods that aren't ready because the alerts depend on their metrics.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: outbox-relay
  ports:
    - name: metrics
      port: 9464
      targetPort: metrics
