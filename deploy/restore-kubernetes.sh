#!/bin/sh
# Stops the servers, and restores blockwatcher.backup in a pod of its own. First set your image in
# kubernetes-maintenance.yaml. See docs/guides/backups.md.
#
# The copy that `restore` keeps of the replaced database is lost with its pod, so this script first saves one as
# replaced.backup. If the database is empty or too damaged to back up, run the script with SKIP_COPY=1.
#
# The pod's /tmp needs room for four copies of the database.
set -e
umask 077 # A backup can contain secrets.

refuse() {
  echo "$1 Nothing was stopped." >&2
  exit 1
}
[ -s blockwatcher.backup ] || refuse "This folder has no blockwatcher.backup."
[ -n "$SKIP_COPY" ] || [ ! -e replaced.backup ] || refuse "Move replaced.backup away first, so that it is not overwritten."
trap '[ $? = 0 ] || echo "The restore has failed, and the servers may be stopped. Run this script again, or delete the pod blockwatcher-maintenance and start them." >&2' EXIT

kubectl scale deployment/blockwatcher --replicas=0
# Some versions of kubectl fail here if the pods are gone already. `restore` refuses to run beside a server.
kubectl wait --for=delete pod --selector=app.kubernetes.io/name=blockwatcher --timeout=2m || true
kubectl apply -f "$(dirname "$0")/kubernetes-maintenance.yaml"
kubectl wait --for=condition=Ready pod/blockwatcher-maintenance --timeout=5m
if [ -z "$SKIP_COPY" ]; then
  kubectl exec blockwatcher-maintenance -- blockwatcher backup - > replaced.partial
  mv replaced.partial replaced.backup
fi
kubectl exec -i blockwatcher-maintenance -- blockwatcher restore - < blockwatcher.backup
kubectl delete pod blockwatcher-maintenance

echo "Follow the advice above, and then start the servers with: kubectl scale deployment/blockwatcher --replicas=NUMBER"
