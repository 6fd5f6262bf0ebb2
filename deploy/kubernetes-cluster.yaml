# A patch that makes the Deployment of kubernetes.yaml a cluster. Its Secret needs BLOCKWATCHER_CLUSTER_SECRET.
#
#   kubectl patch deployment blockwatcher --patch-file deploy/kubernetes-cluster.yaml
spec:
  replicas: 3
  template:
    spec:
      containers:
        - name: blockwatcher
          ports:
            - { name: cluster, containerPort: 4100 }
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: { fieldPath: status.podIP }
            # With IPv6, write "[$(POD_IP)]:4100".
            - { name: BLOCKWATCHER_CLUSTER_ADDRESS, value: "$(POD_IP):4100" }
