#!/bin/sh
# Writes blockwatcher.backup while the server runs. The pod's /tmp needs room for one copy of the database.
set -e
umask 077 # A backup can contain secrets.

# The temporary name keeps a failed backup from replacing a good one.
kubectl exec deployment/blockwatcher -- blockwatcher backup - > partial.backup
mv partial.backup blockwatcher.backup
