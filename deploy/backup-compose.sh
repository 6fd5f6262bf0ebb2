#!/bin/sh
# Writes blockwatcher.backup while the server runs. Run it in the folder of compose.yaml.
#
# The container's /tmp needs room for one copy of the database. In compose.yaml it is in memory, so for a large database,
# add `-e TMPDIR=/data` after `-T`.
set -e
umask 077 # A backup can contain secrets.

# The temporary name keeps a failed backup from replacing a good one.
docker compose exec -T blockwatcher blockwatcher backup - > partial.backup
mv partial.backup blockwatcher.backup
