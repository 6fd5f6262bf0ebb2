# blockwatcher on an existing PostgreSQL database. docs/reference/containers.md creates the Secret and the ConfigMap.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: blockwatcher
spec:
  # It names no replicas, so it starts with one, and applying it again keeps their number. Further replicas are standbys.
  # An older version must not run on a database that a newer one has migrated.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: blockwatcher }
  template:
    metadata:
      labels: { app.kubernetes.io/name: blockwatcher }
    spec:
      # Longer than the drain timeout of 20 s.
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: blockwatcher
          image: registry.example.com/blockwatcher:0.12.0
          # The seeds and their ABIs are one archive, so that they change in one step. A ConfigMap cannot hold folders.
          command:
            - sh
            - -ec
            - |
              rm -rf /tmp/project
              mkdir /tmp/project
              tar -xzf /archive/seeds.tgz -C /tmp/project
              exec blockwatcher serve
          ports:
            - { name: http, containerPort: 4000 }
          envFrom:
            - secretRef: { name: blockwatcher }
          env:
            - { name: BLOCKWATCHER_SEEDS_DIR, value: /tmp/project/my-seeds }
            # Named here too, so that the pod does not start without them.
            - name: BLOCKWATCHER_API_TOKEN
              valueFrom:
                secretKeyRef: { name: blockwatcher, key: BLOCKWATCHER_API_TOKEN }
            - name: BLOCKWATCHER_DATABASE_URL
              valueFrom:
                secretKeyRef: { name: blockwatcher, key: BLOCKWATCHER_DATABASE_URL }
          # Allows ten minutes for migrations.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /servingz, port: http }
            timeoutSeconds: 5
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: seeds, mountPath: /archive }
      volumes:
        - { name: tmp, emptyDir: {} }
        - { name: seeds, configMap: { name: blockwatcher-seeds } }
---
apiVersion: v1
kind: Service
metadata:
  name: blockwatcher
spec:
  selector: { app.kubernetes.io/name: blockwatcher }
  ports:
    - { name: http, port: 4000, targetPort: http }
