#!/bin/sh
# Restores a backup beside the current data, while the nodes keep serving. Only then does it point .env at the result and recreate the nodes.
# Lists of services and of variables are split into words on purpose.
# shellcheck disable=SC2086
set -eu

fail() { echo "$0: $1" >&2; exit "${2:-1}"; }

[ $# -ge 2 ] || fail "usage: restore.sh node|node-on-scylla|node-on-cassandra s3://BUCKET/PREFIX|FILE [OPTION]..." 2
service=$1
backup=$2
shift 2
case $service in
node) schema= ;;
node-on-cassandra) schema=schema ;;
node-on-scylla) schema="schema-on-scylla" ;;
*) fail "$service is not node, node-on-scylla or node-on-cassandra" 2 ;;
esac
# With another option, such as --help or --trial, `hubbub restore` can succeed without leaving data that may replace the current data.
for option; do
    case ${option%%=*} in
    --ledger | --no-ledger | --erasures-after-restore | --pause-outbound | --allow-missing | [!-]*) ;;
    *) fail "$option is not supported; use --ledger, --no-ledger, --erasures-after-restore, --pause-outbound or --allow-missing" 2 ;;
    esac
done
case $backup in
s3://*) exec 3< /dev/null ;;
*)
    [ -f "$backup" ] || fail "$backup is not a file"
    exec 3< "$backup"
    backup=-
    ;;
esac
exec < /dev/null
# From here, Compose also reads COMPOSE_FILE in .env, and compose.override.yaml.
cd "$(dirname "$0")"
umask 077

running=$(docker compose --profile '*' ps --services | grep '^node' || true)
other=$(echo "$running" | grep -vx -e "$service" -e 'node-[0-9]*' || true)
[ -z "$other" ] || fail "the running service is $other, not $service"
nodes=$(docker compose --profile '*' config --services | grep -x -e "$service" -e 'node-[0-9]*' | xargs)
config=$(docker compose run --rm --no-deps -T "$service" config print)

# A failed attempt keeps this name for the next one, which then reuses its directory and keyspace.
[ -s .env.attempt ] || date -u +%Y%m%d_%H%M%S > .env.attempt
name=restored_$(cat .env.attempt)
places=HUBBUB_NODE_DATA_DIR=/data/$name
[ -z "$schema" ] || places="$places HUBBUB_CQL_KEYSPACE=$name"
# A bucket, or a directory outside the volume, is shared with the current data. A restore deletes nothing there.
if echo "$config" | sed -n '/^\[files\]/,/^\[/p' | grep -q '^dir = "/data/'; then places="$places HUBBUB_FILES_DIR=/data/$name/files"; fi

# The shell's variables override .env, so the new places are always passed in this way.
compose_restored() { env $places docker compose "$@"; }

trap 'echo "$0: the restore failed; the nodes, their data and .env are unchanged. The next attempt reuses $name, unless you delete .env.attempt" >&2' EXIT
trap 'exit 1' HUP INT TERM
if [ -n "$schema" ]; then
    compose_restored run --rm -T "$schema"
    set -- --to-store "$@"
fi
compose_restored run --rm --no-deps -T "$service" restore "$backup" "$@" <&3
rm .env.attempt

previous=.env.before_$name
touch .env
cp .env "$previous"
{
    grep -v -E "^(export +)?($(echo "$places" | sed 's/=[^ ]*//g; s/ /|/g'))=" .env || true
    echo "$places" | tr ' ' '\n'
} > .env.next

go_back() {
    trap '' HUP INT TERM PIPE
    docker compose stop $nodes || true
    cat "$previous" > .env
    docker compose up -d --no-build --wait --wait-timeout 600 $running ||
        fail "the nodes start with neither the restored nor the previous data. .env names the previous data, which is intact. \
Undo any recent change of the settings, and run: docker compose up -d --wait"
    fail "the restored nodes did not start, so the previous data is served again"
}
trap 'echo "$0: .env names the restored data, but the nodes did not start; see their logs" >&2' EXIT
[ -z "$running" ] || trap go_back EXIT
docker compose stop $nodes
# This keeps the owner and mode of .env.
cat .env.next > .env
rm .env.next
compose_restored up -d --no-build --wait --wait-timeout 600 $nodes || {
    docker compose logs --tail 20 $nodes >&2
    exit 1
}
trap - EXIT
echo "The restored data is served. To return to the previous data, run this in $PWD:"
echo "docker compose stop $nodes && cp $previous .env && docker compose up -d $nodes"
