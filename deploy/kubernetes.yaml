# blockwatcher on an existing PostgreSQL database. docs/guides/deployment.md explains the settings.
#
# Push the image to your registry, and set its name below. Then start in the directory where you ran `blockwatcher init`,
# which has .env and my-seeds. In .env, set BLOCKWATCHER_PUBLIC_URL to the address where people open the console. Remove
# any quotes around its values, because kubectl takes them for part of the value, as does `docker run --env-file`.
#
# $CHECKOUT is your checkout of blockwatcher's repository, and $DATABASE_URL is your PostgreSQL URL. In place of
# Vault.json, give the ABI files outside my-seeds that your seed files name, if any. The archive can be at most 1 MiB.
#
#   echo "BLOCKWATCHER_API_TOKEN=$(openssl rand -hex 32)" >> .env
#   { grep -v '^BLOCKWATCHER_SEEDS_DIR=' .env; echo "BLOCKWATCHER_DATABASE_URL=$DATABASE_URL"; } |
#     kubectl create secret generic blockwatcher --from-env-file=/dev/stdin
#   tar -czhf seeds.tgz --exclude=.env my-seeds out/Vault.sol/Vault.json
#   kubectl create configmap blockwatcher-seeds --from-file=seeds.tgz
#   kubectl apply -f "$CHECKOUT/deploy/kubernetes.yaml"
#
# To change the seed files, replace the archive and restart the pods. Check the files first, because a server does not
# start with invalid ones. The loop restarts one pod at a time, whereas `kubectl rollout restart` stops all at once.
#
#   npx blockwatcher check my-seeds &&
#     tar -czhf seeds.tgz --exclude=.env my-seeds out/Vault.sol/Vault.json &&
#     kubectl create configmap blockwatcher-seeds --from-file=seeds.tgz --dry-run=client -o yaml | kubectl replace -f - &&
#     for pod in $(kubectl get pods --selector=app.kubernetes.io/name=blockwatcher --output=name); do
#       kubectl delete "$pod" && kubectl rollout status deployment/blockwatcher --timeout=10m || break
#     done
#
# Never split the seed files over several ConfigMaps. Kubernetes updates each at a different time, so a server could get
# a mix of old and new files, in which nothing waits for confirmations.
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
          image: registry.example.com/blockwatcher:0.14.0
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
