# Creates or upgrades the schema and stores the routes from the image's outbox.json. Run it before each rollout.
# Don't use an init container because restarting an old pod would restore its outdated routes.
apiVersion: batch/v1
kind: Job
metadata:
  # Jobs are immutable, so delete the previous one first.
  name: outbox-migrate
  labels:
    app.kubernetes.io/name: outbox-migrate
spec:
  # A migration is safe to repeat.
  backoffLimit: 2
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        app.kubernetes.io/name: outbox-migrate
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: migrate
          image: RELAY_IMAGE
          args: [migrate, --config, outbox.json]
          # This secret contains OUTBOX_DATABASE_URL for the schema owner. The relay doesn't have access to it.
          envFrom:
            - secretRef:
                name: outbox-migrate
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
