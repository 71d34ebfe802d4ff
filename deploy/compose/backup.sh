#!/bin/sh
# Writes a backup, named after the time, to a bucket or to a directory of the host. Run it from cron.
set -eu
[ $# = 2 ] || { echo "usage: $0 node|node-on-scylla|node-on-cassandra s3://BUCKET|DIRECTORY" >&2; exit 2; }
service=$1
backup=${2%/}/$(date -u +%Y-%m-%dT%H%M%SZ)

back_up() (cd "$(dirname "$0")" && docker compose exec -T "$service" hubbub backup "$1")

case $backup in
s3://*) back_up "$backup" ;;
*)
    umask 077
    trap 'rm -f "$backup.partial"' EXIT
    back_up - > "$backup.partial"
    mv "$backup.partial" "$backup.tar"
    ;;
esac
