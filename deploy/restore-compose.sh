#!/bin/sh
# Stops the server, and restores blockwatcher.backup. Run it in the folder of compose.yaml. See docs/guides/backups.md.
#
# The copy that `restore` keeps of the replaced database is lost with its container, so this script first saves one as
# replaced.backup. If the database is empty or too damaged to back up, run the script with SKIP_COPY=1.
#
# The container's /tmp needs room for four copies of the database. In compose.yaml it is in memory, so for a large
# database, add `-e TMPDIR=/data` after each `-T`.
set -e
umask 077 # A backup can contain secrets.

refuse() {
  echo "$1 Nothing was stopped." >&2
  exit 1
}
[ -s blockwatcher.backup ] || refuse "This folder has no blockwatcher.backup."
[ -n "$SKIP_COPY" ] || [ ! -e replaced.backup ] || refuse "Move replaced.backup away first, so that it is not overwritten."
trap '[ $? = 0 ] || echo "The restore has failed, and the server may be stopped. Run this script again, or start the server." >&2' EXIT

docker compose stop blockwatcher
if [ -z "$SKIP_COPY" ]; then
  docker compose run --rm -T blockwatcher backup - > replaced.partial
  mv replaced.partial replaced.backup
fi
docker compose run --rm -T blockwatcher restore - < blockwatcher.backup

echo "Follow the advice above, and then start the server with: docker compose up --detach"
